package policies

import (
	"cmp"
	"sync"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/index"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// world is what the verdicts depend on beside the objects: the set, tenancy, exceptions.
type world struct {
	set         *engine.Set
	memory      *engine.Memory
	tenancy     *api.Tenancy
	tenants     string // what tenancy was made from
	grants      *tenancy.Grants
	accepted    acceptedObjects
	written     []*snapshot.Object // the snapshot's Policies, Tenants and PolicyExceptions, valid or not
	undecoded   []snapshot.Diagnostic
	index       *index.Index
	store       *index.Store
	data        ast.Object // from bundles; may be nil
	exceptions  []*api.Exception
	findings    []snapshot.Diagnostic
	point       api.Point
	routePoint  api.Point
	platform    []*engine.Policy
	mergers     []*engine.Policy
	byTenant    map[string][]*engine.Policy
	around      map[string]surroundings // by namespace
	owners      map[string]surroundings // by tenant, without the namespace
	labels      map[string]map[string]string
	annotations map[string]map[string]string // by namespace
	questions   map[string]*question
	mu          sync.Mutex
}

func (a *Admitter) newWorld(s *snapshot.Snapshot, supply *Supply, before *world) *world {
	if supply == nil {
		supply = &Supply{}
	}
	w := &world{point: a.options.Point, byTenant: map[string][]*engine.Policy{}, around: map[string]surroundings{}}
	w.labels, w.questions, w.owners = map[string]map[string]string{}, map[string]*question{}, map[string]surroundings{}
	w.annotations = map[string]map[string]string{}
	for o := range s.List(snapshot.KindNamespace) {
		if o.Parent == nil { // an annotation cannot label a namespace
			w.labels[o.Name], w.annotations[o.Name] = o.Labels, o.Annotations
		}
	}
	a.loadObjects(w, s, supply, before)
	w.routePoint = cmp.Or(a.options.RoutePoint, w.point)
	if !a.options.Forgetful {
		w.memory = engine.NewMemory()
	}
	for _, p := range w.set.Policies {
		switch {
		case p.IsMerge():
			if p.Spec.At(w.point) == api.EnforceDeny {
				w.mergers = append(w.mergers, p)
			}
		case w.enforcement(p) == "":
		case p.Tenant == "":
			w.platform = append(w.platform, p)
		default:
			w.byTenant[p.Tenant] = append(w.byTenant[p.Tenant], p)
		}
	}
	if before != nil && before.tenants == w.tenants {
		w.index = before.index
	} else {
		w.index = index.New(w.tenancy)
	}
	w.store = index.NewStore(w.index, supply.Data)
	w.data = supply.Data
	w.findings = append(w.findings, w.noEffect()...)
	for _, p := range w.mergers {
		w.rehearse(p)
	}
	return w
}

// enforcement returns the policy's mode at this enforcement point; "" if it is not evaluated here.
func (w *world) enforcement(p *engine.Policy) api.Enforcement {
	if p.Inputs.Compiled() {
		return p.Spec.At(w.routePoint)
	}
	return p.Spec.At(w.point)
}

// sameData reports whether policies see the same tenants, namespaces and bundle data in both.
func (w *world) sameData(other *world) bool {
	return w.index == other.index && (w.data == other.data || w.data != nil && other.data != nil && w.data.Compare(other.data) == 0)
}

// surroundings are the parts of the input that follow from the namespace.
type surroundings struct {
	namespace, tenant *ast.Term
	// scope identifies both.
	scope string
}
