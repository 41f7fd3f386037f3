package emissary

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// byPrecedence returns this installation's objects of the kind in order of precedence: Chancery's namespace first, then the
// oldest. If only one object of the kind is allowed, the first is active.
func (f *FrontEnd) byPrecedence(v *snapshot.View, k snapshot.GroupKind) []*snapshot.Object {
	var out []*snapshot.Object
	for o := range v.List(k) {
		if f.Owns(o) {
			out = append(out, f.expanded(o))
		}
	}
	if k == api.KindAuthService {
		for o := range v.List(api.KindModule) {
			if o.Name == authModuleName && f.Owns(o) {
				service, _ := asAuthService(f.expanded(o))
				out = append(out, service)
			}
		}
	}
	slices.SortStableFunc(out, func(a, b *snapshot.Object) int {
		own := func(o *snapshot.Object) bool { return o.Namespace == f.options.Namespace }
		switch {
		case own(a) != own(b):
			if own(a) {
				return -1
			}
			return 1
		case a.Kind != b.Kind:
			return strings.Compare(a.Kind, b.Kind) // An AuthService takes precedence over a Module resource.
		case b.NewerThan(a):
			return -1
		case a.NewerThan(b):
			return 1
		}
		return 0
	})
	return out
}

// activeObject returns the active object of the kind, or nil. A server of the ConfigMap chancery-defaults yields only to the objects
// of Chancery's namespace.
func (f *FrontEnd) activeObject(v *snapshot.View, k snapshot.GroupKind) *snapshot.Object {
	all := f.byPrecedence(v, k)
	if configured := f.module(v).defaults.services[k]; configured != nil {
		all = slices.DeleteFunc(all, func(o *snapshot.Object) bool { return author(o) != f.options.Namespace })
		all = append(all, configured)
	}
	return cmp.Or(all...)
}

// dryRun returns a translation of another object whose fragments and diagnostics are discarded. That object's own
// translation emits them.
func (l *translation) dryRun(o *snapshot.Object) *translation {
	return &translation{f: l.f, o: o, v: l.v, set: l.set, out: &ir.Fragments{}}
}

// requireActive reports whether the object is the active one of its kind. If not, it rejects the object.
func (l *translation) requireActive(k snapshot.GroupKind) bool {
	active := l.f.activeObject(l.v, k)
	if active.Ref == l.o.Ref {
		return true
	}
	l.fail(codeServiceDuplicate, "", fmt.Sprintf("ignored: %s %s/%s takes precedence, and only one is allowed", active.Kind, active.Namespace, active.Name),
		"remove one of them; Chancery's namespace takes precedence, then the older object")
	return false
}

// serviceResolver is the resolver of gateway-wide services, regardless of the default in the Module resource.
const serviceResolver = "kubernetes-service"

// gatewayServiceCluster builds the cluster of a gateway-wide service. If the object is invalid, it discards the partial results and
// returns nil. As for every cluster, the name depends on the settings, so an edit creates a new cluster and calls in
// flight keep the old one. Envoy would abort those calls if the cluster changed in place.
func (l *translation) gatewayServiceCluster(u upstream) (*ir.Cluster, service) {
	u.gatewayWide, u.resolver = true, serviceResolver
	c, _, svc := l.cluster(u)
	if c == nil {
		l.failed = true
		l.out.Clusters, l.out.Secrets, l.out.EndpointSets = nil, nil, nil
		return nil, svc
	}
	return c, svc
}

// requireV3 requires protocol_version v3. As in Emissary, the default is v2, which Envoy no longer supports.
func (l *translation) requireV3(version string) bool {
	if version == "v3" {
		return true
	}
	if version == "" {
		version = "v2 (the default)"
	}
	l.fail(codeServiceValue, "spec.protocol_version", "protocol_version "+version+" is unsupported: Envoy supports v3 only", "protocol_version: v3")
	return false
}

// serviceTimeout reads the timeout of a gateway-wide service, which must be greater than 0.
func (l *translation) serviceTimeout(path string, m *api.Milliseconds, fallback int64) int64 {
	ms := l.millis(path, m, fallback)
	if ms == 0 {
		l.fail(codeServiceValue, path, "the timeout must be greater than 0", "use a positive number of milliseconds")
		return fallback
	}
	return ms
}
