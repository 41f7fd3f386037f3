package access

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// Report lists how access widens from one result to another.
type Report struct {
	Widens  bool     `json:"widens"`
	Changes []Change `json:"changes"`
	// Unchecked lists the gaps in the input that can hide a change.
	Unchecked []string `json:"unchecked,omitempty"`
}

// Change is one route that became more open.
type Change struct {
	Kind Kind `json:"kind"`
	// Certain is false if the change may widen access, but that cannot be shown.
	Certain bool `json:"certain"`
	// Request is an example; it is nil for a change outside the IR.
	Request *simulator.Request `json:"request,omitempty"`
	// Protocol is "TCP", "TLS" or "UDP" if the route forwards whole connections. Only the port and SNI of Request matter then.
	Protocol string      `json:"protocol,omitempty"`
	Message  string      `json:"message"`
	Guards   []Weakening `json:"guards,omitempty"`
	// Route holds the objects that serve the request now, and Responsible those whose change caused it.
	Route       []snapshot.Ref `json:"route,omitempty"`
	Responsible []snapshot.Ref `json:"responsible"`
}

// Diff compares two results. tenant returns the Tenant of a namespace, or ""; a namespace without one counts as its own tenant.
func (c *Comparer) Diff(old, now *translators.Result, tenant func(namespace string) string) Report {
	report := Report{Changes: unknownChanges(old, now)}
	reported := map[string]int{}
	causes := newCauses(old, now)
	base, next := old.Effective(), now.Effective()
	exposureBefore := sync.OnceValue(func() exposure { return newExposure(base) })
	exposureAfter := sync.OnceValue(func() exposure { return newExposure(next) })
	widenings := c.Compare(base, next)
	for _, uncertain := range []bool{false, true} {
		for i := range widenings {
			w := &widenings[i]
			if w.Uncertain != uncertain {
				continue
			}
			change := Change{Kind: w.Kind, Certain: !w.Uncertain, Request: &w.Request, Guards: w.Weakenings, Route: w.Origins, Protocol: protocol(next, w)}
			change.Message = "reaches " + targets(w.Backends) + " through " + names(w.Origins)
			switch {
			case w.Kind == Weakened:
				change.Certain = change.Certain && slices.ContainsFunc(w.Weakenings, func(x Weakening) bool { return !x.Replaced })
				for _, x := range w.Weakenings {
					change.Message += "; " + x.Detail
				}
			case w.Kind == Exposed:
				change.Message += "; before, " + rejection(w.Baseline)
			case w.Route != nil && subset(services(next, w.Route), services(base, w.Baseline)):
				continue
			case builtIn(w.BaselineOrigins):
				change.Kind, change.Message = Exposed, change.Message+"; before, it reached Chancery's probes or diagnostics"
			case !builtIn(w.Origins) && !subset(owners(w.Backends, w.Origins, tenant), owners(w.BaselineBackends, w.BaselineOrigins, tenant)):
				change.Message += "; before, it reached another tenant's backend, " + targets(w.BaselineBackends)
			case w.NewRoute || builtIn(w.Origins):
				change.Kind, change.Message = Exposed, change.Message+"; before, it reached "+targets(w.BaselineBackends)
			case exposureAfter().openRoutes[w.Route] && exposureBefore().guardsAny(services(next, w.Route)):
				change.Kind = Exposed
				change.Message += "; before, it reached " + targets(w.BaselineBackends) + ", and every route to the new backend required authentication"
			default:
				continue
			}
			change.Responsible = causes.of(w)
			id := change.Message + names(change.Responsible)
			for _, r := range []*ir.Route{w.Route, w.Baseline} {
				if r != nil && !builtIn(r.Origins) {
					id += routeID(r)
				}
			}
			if at, ok := reported[id]; !ok {
				reported[id] = len(report.Changes)
				report.Changes = append(report.Changes, change)
			} else if builtIn(w.Origins) && !uncertain && len(w.Request.Path) < len(report.Changes[at].Request.Path) {
				report.Changes[at] = change // the diagnostics page matters more than the probes below it
			}
		}
	}
	var own []Change
	report.Changes = slices.DeleteFunc(report.Changes, func(c Change) bool {
		if builtIn(c.Route) {
			own = append(own, c)
		}
		return builtIn(c.Route)
	})
	report.Changes = append(report.Changes, own...)
	report.Widens = len(report.Changes) > 0
	return report
}

// DiffWithin is Diff with a bound on the searches for example requests. incomplete reports whether it stopped early.
func (c *Comparer) DiffWithin(old, now *translators.Result, tenant func(string) string, maxWork int) (changes []Change, incomplete bool) {
	c.solver.maxWork = maxWork
	changes = c.Diff(old, now, tenant).Changes
	return changes, c.solver.exhausted()
}

// builtIn reports whether the origins are those of Chancery's probe and diagnostics routes, which are reported last, as one route.
func builtIn(origins []ir.Origin) bool {
	return len(origins) == 1 && origins[0].Group == snapshot.EmissaryGroup && origins[0].Kind == "Module"
}

func protocol(p *ir.Program, w *Widening) string {
	switch {
	case w.Route != nil:
		return ""
	case slices.ContainsFunc(p.Listeners, func(l *ir.Listener) bool { return l.UDP && l.Name == w.Request.Listener }):
		return "UDP"
	case w.Request.TLS:
		return "TLS"
	}
	return "TCP"
}

// unknownChanges reports xds-phase Wasm modules whose edits differ. They work below the IR, so they may add or remove any guard.
func unknownChanges(old, now *translators.Result) []Change {
	type edit struct{ module, digest, kind, name, path string }
	edits := map[edit]int{}
	for side, r := range []*translators.Result{old, now} {
		for _, w := range slices.Concat(r.Written...) {
			if w.Phase == "xds" {
				edits[edit{w.Module, w.Digest, w.Kind, w.Name, w.Path}] |= 1 << side
			}
		}
	}
	settingsChanged := len(edits) > 0 && slices.ContainsFunc(now.Snapshot.Changes(old.Snapshot), func(c snapshot.Change) bool {
		o := cmp.Or(c.New, c.Old)
		return (o.Kind == "Translator" || o.Spec == nil) && differs(c.Old, c.New)
	})
	var modules []string
	for e, sides := range edits {
		if sides != 3 || settingsChanged {
			modules = append(modules, e.module)
		}
	}
	slices.Sort(modules)
	changes := []Change{}
	for _, name := range slices.Compact(modules) {
		changes = append(changes, Change{Kind: Weakened, Responsible: []snapshot.Ref{},
			Message: fmt.Sprintf("Wasm module %s may edit Envoy resources differently, and its guards cannot be compared", name)})
	}
	return changes
}

func differs(a, b *snapshot.Object) bool {
	return (a == nil) != (b == nil) || a != nil && a.Hash != b.Hash
}

// causes knows which objects differ between two results.
type causes struct {
	changed map[snapshot.Ref]snapshot.Ref // to the object that the user edits
	all     []snapshot.Ref
}

func newCauses(old, now *translators.Result) causes {
	c := causes{changed: map[snapshot.Ref]snapshot.Ref{}}
	for _, change := range now.Admitted.Changes(old.Admitted) {
		if o := cmp.Or(change.New, change.Old); differs(change.Old, change.New) {
			c.changed[o.Ref] = cmp.Or(o.Parent, o).Ref
			c.all = append(c.all, c.changed[o.Ref])
		}
	}
	return c
}

// of returns the changed objects closest to the widening.
func (c causes) of(w *Widening) []snapshot.Ref {
	var guards []ir.Origin
	for _, x := range w.Weakenings {
		guards = append(guards, x.Origins...)
	}
	out := []snapshot.Ref{}
	for _, origins := range [][]ir.Origin{guards, slices.Concat(w.Origins, w.BaselineOrigins), slices.Concat(w.Hosts, w.BaselineHosts), w.Listeners} {
		for _, origin := range origins {
			if ref, ok := c.changed[origin]; ok && !slices.Contains(out, ref) {
				out = append(out, ref)
			}
		}
		if len(out) > 0 {
			return out
		}
	}
	// Objects that others refer to, such as a TLSContext or a Secret, are the origin of no route.
	const most = 10
	for _, ref := range c.all {
		if !strings.HasSuffix(ref.Kind, "Mapping") && !strings.HasSuffix(ref.Kind, "Route") && !strings.HasPrefix(ref.Kind, "Endpoint") && len(out) < most {
			out = append(out, ref)
		}
	}
	if len(out) == 0 {
		return append(out, c.all[:min(most, len(c.all))]...)
	}
	return out
}

func owners(backends []Backend, origins []ir.Origin, tenant func(string) string) (out []string) {
	for _, b := range backends {
		if b.Namespace == "" && len(origins) > 0 {
			b.Namespace = origins[len(origins)-1].Namespace
		}
		out = append(out, cmp.Or(tenant(b.Namespace), "namespace "+b.Namespace))
	}
	return out
}

func rejection(r *ir.Route) string {
	switch {
	case r == nil:
		return "no route matched"
	case r.Direct != nil:
		return fmt.Sprintf("it got status %d", r.Direct.Status)
	case r.Redirect != nil && (r.Redirect.HTTPS || r.Redirect.Scheme == "https"):
		return "it was redirected to HTTPS"
	}
	return "it was redirected"
}

func targets(backends []Backend) string {
	return joined(backends, func(b Backend) string { return strings.TrimPrefix(b.Target, "k8s/") })
}

func names(refs []snapshot.Ref) string { return joined(refs, snapshot.Ref.String) }

func joined[T any](list []T, text func(T) string) string {
	parts := make([]string, len(list))
	for i, x := range list {
		parts[i] = text(x)
	}
	return strings.Join(slices.Compact(parts), ", ")
}
