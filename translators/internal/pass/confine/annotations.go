package confine

import (
	"fmt"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Annotations removes the objects that a getambassador.io/config annotation may define only in a platform namespace. Unlike Stage, it
// also works without tenants.
type Annotations struct {
	isPlatform func(namespace string) bool
	// serves reports whether the object is meant for this installation.
	serves func(*snapshot.Snapshot, *snapshot.Object) bool

	in, out *snapshot.Snapshot
	ignored map[snapshot.Ref]*snapshot.Object
	closer  routeCloser
	// lacksCRDs is set if in is a snapshot of a cluster without Emissary's CRDs.
	lacksCRDs bool
}

// NewAnnotations returns the stage for an installation.
func NewAnnotations(isPlatform func(string) bool, serves func(*snapshot.Snapshot, *snapshot.Object) bool) *Annotations {
	empty := snapshot.Empty()
	return &Annotations{isPlatform: isPlatform, serves: serves, in: empty, out: empty, ignored: map[snapshot.Ref]*snapshot.Object{}}
}

// Forbids reports whether an annotation in the namespace author may not define the object.
func (a *Annotations) Forbids(author string, ref snapshot.Ref) bool {
	needsPlatform := tenancy.NeedsPlatform(author, ref) || a.forbidsRoute(ref)
	return author != "" && needsPlatform && !a.isPlatform(author)
}

// forbidsRoute reports whether the object is a route in a cluster that has never run Emissary. Its administrators do not expect that
// the right to edit a Service publishes any address.
func (a *Annotations) forbidsRoute(ref snapshot.Ref) bool { return a.lacksCRDs && ref.IsRoute() }

// ignores reports whether the object comes from an annotation that may not define it.
func (a *Annotations) ignores(given *snapshot.Snapshot, o *snapshot.Object) bool {
	if o.Parent == nil || !a.Forbids(o.Root().Namespace, o.Ref) {
		return false
	}
	if get(given, o.Ref) != nil {
		return embeds(o.Parent)
	}
	// A Wasm module has generated the object. Its source can be in an annotation.
	return a.forbidsRoute(o.Ref) && embeds(o.Parent.Parent)
}

// Objects returns s without the forbidden objects, and an error for each. given is s without the output of Wasm modules, whose
// parent can be an Ingress too.
func (a *Annotations) Objects(given, s *snapshot.Snapshot) (*snapshot.Snapshot, []snapshot.Diagnostic) {
	if s != a.in {
		a.update(given, s)
	}
	var found []snapshot.Diagnostic
	for _, o := range a.ownIgnored() {
		found = append(found, ignoredError(o))
	}
	return a.out, found
}

func (a *Annotations) update(given, s *snapshot.Snapshot) {
	var put []*snapshot.Object
	var remove []snapshot.Ref
	changes := s.Changes(a.in)
	lackedCRDs := a.lacksCRDs
	a.lacksCRDs = slices.ContainsFunc(s.Findings(), func(d snapshot.Diagnostic) bool { return d.Code == tenancy.CodeNoEmissaryCRDs })
	if a.lacksCRDs != lackedCRDs { // That affects the unchanged objects too.
		remaining := func(c snapshot.Change) bool { return c.New != nil }
		changes = append(slices.DeleteFunc(slices.Clone(changes), remaining), s.Changes(snapshot.Empty())...)
	}
	for _, c := range changes {
		ref := c.Ref()
		delete(a.ignored, ref)
		switch o := c.New; {
		case o == nil:
			remove = append(remove, ref)
		case a.ignores(given, o):
			a.ignored[ref] = o
			remove = append(remove, ref)
		default:
			put = append(put, o)
		}
	}
	previous, wasDerived := a.out, a.out != a.in
	a.in = s
	if len(a.ignored) == 0 && !slices.ContainsFunc(s.Findings(), a.isAboutForbidden) {
		a.out = s
		return
	}
	// Front ends would close the whole gateway for an unreadable Module resource.
	a.out = previous.Derive(put, remove, without(s.Findings(), a.isAboutForbidden))
	if wasDerived {
		previous.Forget()
	}
}

func (a *Annotations) isAboutForbidden(d snapshot.Diagnostic) bool {
	return a.Forbids(d.ParentNamespace, d.Object)
}

// ownIgnored returns the ignored objects that are meant for this installation, sorted.
func (a *Annotations) ownIgnored() (own []*snapshot.Object) {
	for _, ref := range slices.SortedFunc(maps.Keys(a.ignored), snapshot.Ref.Compare) {
		if o := a.ignored[ref]; isFilterPolicy(ref) || a.serves(a.in, o) {
			own = append(own, o)
		}
	}
	return own
}

func ignoredError(o *snapshot.Object) snapshot.Diagnostic {
	root := o.Root()
	v := violation{code: codeGatewayWide, help: "move it to a platform namespace; if " + root.Namespace + " is the platform's, add it to --platform-namespaces"}
	what := "this kind"
	if !tenancy.NeedsPlatform(root.Namespace, o.Ref) {
		v = violation{code: codeEmbeddedRoute, help: codeEmbeddedRoute.Cure}
		what = "a route in a cluster without Emissary's CRDs"
	} else if o.Namespace != root.Namespace {
		v = violation{code: codeIdentity, path: "metadata.namespace", help: "remove the namespace, or create it as an object of its own"}
		what = "an object in another namespace"
	}
	v.message = fmt.Sprintf("ignored: the annotation %s of %s cannot define %s, because %s is not a platform namespace",
		manifest.Annotation, root.Ref, what, root.Namespace)
	d := v.about(o)
	d.Related = root.Ref
	return d
}

// routeCloser is an *ir.Rewriter; see hostRewriter.
type routeCloser interface {
	Close(*ir.Program, func(*ir.RouteConfig, *ir.VirtualHost, *ir.Route) bool, func(*ir.Listener, *ir.FilterChain) bool) *ir.Program
}
