// Package confine isolates tenants. It works in these steps, and does nothing if there are no tenants:
//
//   - Objects removes the objects that front ends must not read, because reading them changes other objects' fragments.
//   - Fragments limits each object's fragments to its owner's grant.
//   - Clusters replaces the DNS names and cluster IPs that a tenant could redirect, and Endpoints checks the addresses behind them.
//   - Program handles the rules that depend on the linked result, including changes by Wasm modules.
//   - Buffers limits the request bodies that the final routes hold in memory.
//
// Annotations is a separate stage, which keeps the objects in annotations within their namespace, with or without tenants.
package confine

import (
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/internal/routecache"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Stage enforces one set of grants and caches its results. It is not safe for concurrent use.
type Stage struct {
	// OwnsService reports whether a Gateway gets its own Service. Set it for the strict mode.
	OwnsService func(*snapshot.Snapshot, *snapshot.Object) bool
	// IsOnSharedAddress, which may be nil, reports whether 80 and 443 stand for 8080 and 8443 in a Gateway or ListenerSet.
	IsOnSharedAddress func(*snapshot.Snapshot, *snapshot.Object) bool
	// WasServed reports whether the served configuration has an object. It may be nil.
	WasServed func(snapshot.Ref) bool
	// KeepExcess makes Objects keep the objects over a limit, for a program that is only compared.
	KeepExcess bool
	// AmbassadorID identifies the installation's GatewayClasses.
	AmbassadorID string

	grants     *tenancy.Grants
	exceptions map[*tenancy.Tenant]exceptionIndex
	// serves reports whether the object is meant for this installation.
	serves func(*snapshot.Snapshot, *snapshot.Object) bool

	in, out     *snapshot.Snapshot
	rejected    map[snapshot.GroupKind]map[snapshot.Ref]snapshot.Diagnostic
	excess      map[snapshot.GroupKind]refSet // the objects over a limit
	diagnostics []snapshot.Diagnostic
	// excessRoots are the objects over a limit that are neither generated nor embedded.
	excessRoots map[snapshot.GroupKind]refSet
	// rescan is set from Inherit until Objects has checked all objects against the new grants.
	rescan bool

	foreign map[snapshot.Ref]foreignFragments
	tables  hostRewriter
	buffers bufferLimiter

	pins  pins
	audit audit
}

// hostRewriter is an *ir.Rewriter. The interface keeps its generic methods out of the packages that refer to a Stage.
type hostRewriter interface {
	Routes(*ir.Program, func(*ir.RouteTable[*confinedHost])) *ir.Program
}

// New returns the stage for the grants, or nil if grants is nil. serves reports whether an object is meant for this installation.
func New(grants *tenancy.Grants, serves func(*snapshot.Snapshot, *snapshot.Object) bool) *Stage {
	if grants == nil {
		return nil
	}
	return &Stage{grants: grants, serves: serves, in: snapshot.Empty(), out: snapshot.Empty(), excessRoots: map[snapshot.GroupKind]refSet{},
		rejected: map[snapshot.GroupKind]map[snapshot.Ref]snapshot.Diagnostic{}, excess: map[snapshot.GroupKind]refSet{}, audit: newAudit(),
		exceptions: indexExceptions(grants.Tenants), tables: &ir.Rewriter[*confinedHost]{}, buffers: &bufferCache{routes: routecache.New[*bufferedRoute]()}}
}

// Grants returns the stage's grants. s may be nil.
func (s *Stage) Grants() *tenancy.Grants {
	if s == nil {
		return nil
	}
	return s.grants
}

// inMode adapts a diagnostic to the warn-only mode.
func (s *Stage) inMode(d snapshot.Diagnostic) snapshot.Diagnostic {
	if !s.grants.Enforced() {
		d.Severity, d.Message = snapshot.Warning, "with --tenancy=enforce: "+d.Message
	}
	return d
}

// Restrict hides other owners' objects from the searches that a front end makes for o, such as finding a resolver by name.
// o is nil for global configuration.
func (s *Stage) Restrict(v *snapshot.View, o *snapshot.Object) {
	if !s.grants.Enforced() {
		return
	}
	var viewer *tenancy.Tenant
	if o != nil && !definesListeners(o.GroupKind()) { // listeners carry the platform's filters
		viewer = s.grants.Owner(o.Namespace).Tenant
	}
	v.Hide(func(r snapshot.Ref) bool {
		switch k := r.GroupKind(); {
		case !MayHide(k):
			return false
		case k == v3alpha1.KindTLSContext, k.Kind == "Ingress":
			owner := s.grants.Owner(r.Namespace)
			return !owner.Platform && owner.Tenant != viewer
		case k == v3alpha1.KindHost && o == nil && s.unrelatedHost(r):
			return true
		case k == v3alpha1.KindHost && viewer != nil && s.claimsNoTenantName(r):
			return true // It would cost a tenant's Ingress its implied certificates and its redirects to HTTPS.
		default:
			tenant := s.grants.Owner(r.Namespace).Tenant
			return tenant != nil && tenant != viewer
		}
	})
}

// MayHide reports whether Restrict hides objects of the kind, depending on their owner.
func MayHide(k snapshot.GroupKind) bool {
	switch k {
	case v3alpha1.KindTLSContext, v3alpha1.KindHost, v3alpha1.KindTCPMapping,
		v3alpha1.KindKubernetesServiceResolver, v3alpha1.KindKubernetesEndpointResolver, v3alpha1.KindConsulResolver:
		return true
	}
	return k.Kind == "Ingress"
}

func isGatewayAPI(o *snapshot.Object) bool { return o.Group == api.KindGateway.Group }
