package settings

import (
	"fmt"
	"strings"
	"testing"
)

func TestJWKSProxyIsCheckedAndItsPasswordHidden(t *testing.T) {
	for value, valid := range map[string]bool{
		"http://anna:hunter2@proxy.test:3128": true, "https://proxy.test": true,
		"proxy.test:3128": false, "socks5://anna:hunter2@proxy.test": false, "http://anna:hunter2@proxy.test:port": false, "http://": false,
		"http://anna:12/34@proxy.test": false,
	} {
		s, err := load(t, []string{"--jwks-proxy", value}, nil, "")
		shown := fmt.Sprint(err)
		if err == nil {
			shown = origin(s, "jwks-proxy").Value
		}
		if (err == nil) != valid || strings.Contains(shown, "hunter2") {
			t.Errorf("%s gives %s", value, shown)
		}
	}
}
