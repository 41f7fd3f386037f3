package ingress

import (
	"fmt"
	"net/http"
	"strings"

	networking "k8s.io/api/networking/v1"

	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/internal/irname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// defaultBackend adds the routes of the default backend: for the hosts of the Ingress, and for hosts that no other namespace uses.
func (l *translation) defaultBackend(spec *networking.IngressSpec) {
	if spec.DefaultBackend == nil {
		return
	}
	const at = "spec.defaultBackend"
	backendClosed := l.backendClosed(spec.DefaultBackend, at)
	add := func(name string, h ruleHost, yields ir.Yield) {
		d := &emissary.Derived{Name: irname.DefaultBackend + name, At: at, OneLabel: h.field != "", Except: h.except}
		if h.closed || backendClosed {
			d.Status = http.StatusServiceUnavailable
		}
		first := len(l.out.Routes)
		l.route(h.name, d, &api.MappingSpec{Prefix: "/", Precedence: new(int64(ir.LastPrecedence))}, spec.DefaultBackend, at)
		l.yield(first, yields)
	}
	for i, h := range l.named {
		var yields ir.Yield
		if strings.HasPrefix(h.name, "*") {
			yields = ir.YieldToOtherNamespaces
		}
		add(fmt.Sprint("-", i), h, yields)
	}

	yields := ir.YieldToOtherNamespaces
	switch {
	case l.nginx && len(spec.Rules) > 0 && !l.unnamed:
		return
	case l.nginx:
		yields |= ir.YieldToIngresses
	case len(spec.Rules) == 0 && l.inPlatform():
		yields = 0 // the platform's page for all unmatched requests
	}
	if l.nginx && l.unnamed {
		l.inform(codeNginx, at, "the default backend also serves the hosts that no Ingress names; ingress-nginx does that only for an Ingress without rules", "")
	}
	add("", ruleHost{name: "*", closed: l.closed}, yields)
	for i, host := range l.secured {
		if host != "*" && !l.isNamed[host] {
			add(fmt.Sprint("-tls-", i), ruleHost{name: host, closed: l.closed}, yields)
		}
	}
}

// reserve adds the route of a rule without paths. It returns 404 after every default backend, unless a Wasm module changes it.
func (l *translation) reserve(h ruleHost, rule int) {
	d := &emissary.Derived{Name: fmt.Sprint(rule), At: fmt.Sprintf("spec.rules[%d]", rule), OneLabel: true, Except: h.except, Status: http.StatusNotFound}
	if h.closed {
		d.Status = http.StatusServiceUnavailable
	}
	first := len(l.out.Routes)
	l.route(h.name, d, &api.MappingSpec{Prefix: "/", Precedence: new(int64(ir.LastPrecedence - 1))}, nil, "")
	for _, r := range l.out.Routes[first:] {
		r.Group += "\x00" + l.o.Ref.String() // several Ingresses may reserve one host
	}
}

// yield applies to the routes from index first on.
func (l *translation) yield(first int, to ir.Yield) {
	for _, r := range l.out.Routes[first:] {
		r.Yields = to
	}
}

// IsDefaultBackend reports whether a route is that of an Ingress' default backend.
func IsDefaultBackend(r *ir.Route) bool {
	return r != nil && irname.IsDefaultBackend(r)
}
