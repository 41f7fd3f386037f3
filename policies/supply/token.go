package supply

import (
	"fmt"
	"net"
	"net/url"
	"strings"
)

// checkToken returns an error if the bearer token would reach several servers, or cross a network in clear text.
func (r Remote) checkToken(paths []string) error {
	if r.TokenFile == "" {
		return nil
	}
	var receiver string
	for _, path := range paths {
		u, err := url.Parse(path)
		getsToken := err == nil && strings.HasPrefix(u.Scheme, "http")
		if !getsToken {
			continue
		}
		host := strings.TrimSuffix(strings.ToLower(u.Host), ":443")
		if u.Scheme == "http" && !isLoopback(u.Hostname()) {
			return fmt.Errorf("the token of --policy-token-file would be sent to %s in clear text; use an https URL", host)
		}
		if receiver != "" && host != receiver {
			return fmt.Errorf("the token of --policy-token-file would be sent to both %s and %s; serve all HTTP sources from one host", receiver, host)
		}
		receiver = host
	}
	return nil
}

func isLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }
