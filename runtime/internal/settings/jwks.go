package settings

import (
	"errors"
	"net/url"
	"strings"
)

func init() {
	register(&Definition{Name: "jwks-proxy", Want: "a URL such as http://proxy.example.com:3128, with special characters of a password percent-encoded",
		Usage: "The `URL` of a forward proxy for fetching JWT keys. Services of the cluster and the hosts in NO_PROXY are reached directly.",
		read: func(s *Settings, v string) error {
			if v != "" && !isProxyURL(v) {
				return errors.New("is not a valid http or https URL of a proxy")
			}
			s.JWKSProxy = v
			return nil
		}})
}

func isProxyURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" {
		return false
	}
	// A path is the rest of a password with an unescaped slash, as in http://anna:12/34@proxy.
	if strings.Trim(u.Path, "/") != "" {
		return false
	}
	return u.Scheme == "http" || u.Scheme == "https"
}
