package emissary

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/destination"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
)

// service is a parsed "[scheme://]host[:port]" address, as in the service field of a Mapping.
type service struct {
	// scheme is "", "http" or "https".
	scheme string
	// host is lower case, without brackets and percent escapes.
	host string
	// port is 0 when the text has none.
	port uint32
	// ip is true if host is an IP literal.
	ip bool
	// extra is the path or query that followed the host and port.
	extra string
}

// invalidPort starts with Emissary's error message, because external tools search the diagnostics page for it.
const invalidPort = "found invalid port for service: %q is not a number from 1 to 65535"

// parseService parses a service address. An error message is a phrase for use inside a diagnostic.
func parseService(text string) (service, error) {
	var s service
	rest := text
	if i := strings.Index(rest, "://"); i >= 0 {
		switch scheme := strings.ToLower(rest[:i]); scheme {
		case "http", "https":
			s.scheme = scheme
		default:
			return s, fmt.Errorf("unknown scheme %q: must be http or https", rest[:i])
		}
		rest = rest[i+3:]
	} else {
		rest = strings.TrimPrefix(rest, "//")
	}
	if i := strings.IndexAny(rest, "/?#"); i >= 0 {
		if rest[i:] != "/" {
			s.extra = rest[i:]
			if path, _, found := strings.Cut(s.extra, "?"); found {
				s.extra = path + "?" // diagnostics quote extra, and a query can hold credentials
			}
		}
		rest = rest[:i]
	}
	if strings.Contains(rest, "@") {
		return s, errors.New("invalid host: character '@'; a service address cannot contain credentials")
	}
	host, port, err := splitPort(rest)
	if err != nil {
		return s, err
	}
	if port != "" {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil || n == 0 {
			return s, fmt.Errorf(invalidPort, port)
		}
		s.port = uint32(n)
	}
	if s.host, err = url.PathUnescape(host); err != nil {
		return s, fmt.Errorf("invalid host: malformed percent escape in %q", host)
	}
	if destination.Parse(s.host, "").IP.IsValid() {
		if addr, err := netip.ParseAddr(s.host); err == nil {
			s.ip, s.host = true, addr.String()
			return s, nil
		}
	}
	s.host = strings.ToLower(s.host)
	return s, httptext.CheckHostname(s.host)
}

// splitPort splits "host", "host:port", "[v6]" or "[v6]:port".
func splitPort(text string) (host, port string, err error) {
	if strings.HasPrefix(text, "[") {
		end := strings.IndexByte(text, ']')
		if end < 0 {
			return "", "", errors.New("invalid host: '[' without ']'")
		}
		host, rest := text[1:end], text[end+1:]
		if addr, _, _ := strings.Cut(host, "%"); strings.IndexByte(addr, ':') < 0 {
			return "", "", fmt.Errorf("invalid host: %q in brackets is not a valid IPv6 address", host)
		}
		if rest == "" {
			return host, "", nil
		}
		if rest[0] != ':' {
			return "", "", fmt.Errorf("invalid host: %q after the address", rest)
		}
		return host, rest[1:], nil
	}
	host, port, found := strings.Cut(text, ":")
	if found && port == "" {
		return "", "", fmt.Errorf(invalidPort, "")
	}
	if strings.IndexByte(port, ':') >= 0 {
		return "", "", errors.New("invalid host: an IPv6 address must be in brackets")
	}
	return host, port, nil
}

// qualify adds the namespace to an unqualified host, as Emissary does: not to dotted names, addresses and localhost, and
// not when the namespace is the gateway's own.
func (s service) qualify(namespace, own string) service {
	if namespace != "" && namespace != own && destination.Parse(s.host, "").Form == destination.Bare {
		s.host += "." + namespace
	}
	return s
}

// withPort fills in the default port.
func (s service) withPort(tls bool) service {
	if s.port == 0 {
		s.port = 80
		if tls {
			s.port = 443
		}
	}
	return s
}

// hostPort returns "host:port", with an IPv6 address in brackets.
func (s service) hostPort() string {
	if strings.IndexByte(s.host, ':') >= 0 {
		return "[" + s.host + "]:" + strconv.Itoa(int(s.port))
	}
	return s.host + ":" + strconv.Itoa(int(s.port))
}
