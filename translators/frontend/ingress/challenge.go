package ingress

import (
	"slices"
	"strings"

	networking "k8s.io/api/networking/v1"

	"github.com/chancery-gateway/chancery/snapshot/acme"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// isSolver reports whether cert-manager added the path for an HTTP-01 challenge.
func isSolver(p *networking.HTTPIngressPath) bool {
	return p.Backend.Service != nil && acme.IsSolver(p.Path, p.Backend.Service.Name)
}

func onlySolvers(paths []networking.HTTPIngressPath) bool {
	return !slices.ContainsFunc(paths, func(p networking.HTTPIngressPath) bool { return !isSolver(&p) })
}

// challengeHost lets HTTP-01 challenges reach a name that no other host serves yet.
func (l *translation) challengeHost(name, path string) {
	if name == "" || strings.Contains(name, "*") || slices.ContainsFunc(l.out.Hosts, func(h *ir.HostFragment) bool { return h.Domain == name }) {
		return
	}
	l.out.Hosts = append(l.out.Hosts, &ir.HostFragment{
		Origin: l.o, At: path, Domain: name, SNI: name, Insecure: ir.InsecureRoute, Shared: true, Fallback: true,
		// No label has this value. The linker attaches challenge routes regardless of the selector.
		Select: map[string]string{hostLabel: "challenges only"},
	})
}
