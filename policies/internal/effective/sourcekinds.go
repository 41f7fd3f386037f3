package effective

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

// DeclaresRoutes reports whether a name in match.kinds, which can include a group, is that of a source of input.route.
func DeclaresRoutes(name string) bool {
	kind, _, _ := strings.Cut(name, ".")
	return snapshot.Ref{Kind: kind}.IsRoute()
}

// DeclaresHosts is DeclaresRoutes for input.host.
func DeclaresHosts(name string) bool {
	kind, _, _ := strings.Cut(name, ".")
	return slices.Contains([]string{"Host", "Gateway", "ListenerSet", "Ingress", "TCPMapping"}, kind)
}
