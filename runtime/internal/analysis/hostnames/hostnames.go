// Package hostnames reads the host names that objects of each route API declare.
package hostnames

import (
	"cmp"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// Of returns the host patterns that a route object or Host names, without ports. o may be nil.
func Of(o *snapshot.Object) (names []string) {
	if o == nil {
		return nil
	}
	add := func(name string) { names = append(names, hostname.WithoutPort(strings.ToLower(cmp.Or(name, "*")))) }
	if o.GroupKind() == ingress.Kind {
		for _, r := range ingress.Spec(o).Rules {
			add(r.Host)
		}
	}
	var listed []gw.Hostname
	switch spec := o.Spec.(type) {
	case *v3alpha1.HostSpec:
		add(spec.Hostname)
	case *v3alpha1.MappingSpec:
		add(cmp.Or(spec.Hostname, spec.DeprecatedHost))
	case *gw.HTTPRouteSpec:
		listed = spec.Hostnames
	case *gw.GRPCRouteSpec:
		listed = spec.Hostnames
	}
	for _, name := range listed {
		add(string(name))
	}
	return names
}

// Overlap reports whether two lists of host patterns have a name in common. An empty list has all names.
func Overlap(a, b []string) bool {
	for _, x := range a {
		if slices.ContainsFunc(b, func(y string) bool { return hostname.Overlaps(x, y) }) {
			return true
		}
	}
	return len(a) == 0 || len(b) == 0
}
