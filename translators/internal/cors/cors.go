// Package cors converts the origins of Gateway API filters and RoutePolicies.
package cors

import (
	"regexp"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

var defaultPorts = map[string]string{"http": ":80", "https": ":443"}

// AddOrigin allows an origin. "*" alone is any origin. In a host, it stands for one or more characters.
func AddOrigin(c *ir.CORS, origin string) { add(c, origin, ir.OriginWildcard) }

// AddLabelPattern allows an origin such as "https://pr-*.example.com", whose "*" stands for one or more characters of one label.
func AddLabelPattern(c *ir.CORS, origin string) { add(c, origin, ir.OriginLabelWildcard) }

func add(c *ir.CORS, origin, wildcard string) {
	// Browsers send an origin in lower case and without the default port.
	origin = strings.ToLower(origin)
	scheme, _, _ := strings.Cut(origin, ":")
	origin = strings.TrimSuffix(origin, defaultPorts[scheme])
	if origin == "*" || !strings.Contains(origin, "*") {
		c.Origins = append(c.Origins, origin)
	} else {
		c.OriginRegex = append(c.OriginRegex, strings.ReplaceAll(regexp.QuoteMeta(origin), `\*`, wildcard))
	}
}
