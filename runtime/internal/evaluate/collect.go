package evaluate

import (
	"fmt"
	"slices"
	"time"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// round is one compile, with its errors indexed by object.
type round struct {
	given              *snapshot.Snapshot
	result             *translators.Result
	compiler           *translators.Compiler // nil if the result is from another implementation
	errors, guardrails errorIndex
}

type errorIndex map[snapshot.Ref][]snapshot.Diagnostic

func newRound(given *snapshot.Snapshot, r *translators.Result) *round {
	errors := indexErrors(r.Diagnostics)
	for ref, list := range errors {
		errors[ref] = slices.DeleteFunc(list, func(d snapshot.Diagnostic) bool { return d.EntryOnly })
	}
	return &round{given, r, r.Intermediate.Compiler, errors, indexErrors(r.Intermediate.Guardrails)}
}

// indexErrors returns the errors that can lead to a fallback.
func indexErrors(diagnostics []snapshot.Diagnostic) (index errorIndex) {
	for i := range diagnostics {
		d := &diagnostics[i]
		if d.Severity != snapshot.Error || d.KeepServing {
			continue
		}
		if c := d.Code.Class; c == snapshot.Invalid || c == snapshot.Denied || c == snapshot.Unresolved || c == snapshot.Unreadable {
			if index == nil {
				index = errorIndex{}
			}
			index[d.Object] = append(index[d.Object], *d)
		}
	}
	return index
}

func hasClass(errors []snapshot.Diagnostic, class snapshot.Class) bool {
	return slices.ContainsFunc(errors, func(d snapshot.Diagnostic) bool { return d.Code.Class == class })
}

// forbidsPrevious reports whether a policy wants the object dropped.
func forbidsPrevious(errors []snapshot.Diagnostic) bool {
	return slices.ContainsFunc(errors, func(d snapshot.Diagnostic) bool { return d.Code.Class == snapshot.Denied && !d.KeepPrevious })
}

func (in *round) contributes(ref snapshot.Ref) bool {
	return in.compiler != nil && in.compiler.Contributes(ref)
}

func (in *round) admitted(ref snapshot.Ref) *snapshot.Object {
	if in.result.Admitted == nil {
		return get(in.result.Snapshot, ref)
	}
	return get(in.result.Admitted, ref)
}

// retained returns the earlier version that the source or the admission stage supplies for a rejected one, or nil. Those stages
// cache it; whether it is served is decided here.
func (in *round) retained(x *rejection) *snapshot.Object {
	switch {
	case x.action != asWritten:
	case x.class == snapshot.Unreadable:
		return get(in.given, x.ref)
	case x.class == snapshot.Denied && x.mayKeep && !hasClass(in.guardrails[x.ref], snapshot.Denied):
		return in.admitted(x.ref)
	}
	return nil
}

// guardrailsDeny reports whether the compiled version must go. A policy that keeps previous versions tolerates the last accepted one,
// but does not bring back a version that an earlier denial removed.
func (in *round) guardrailsDeny(x *rejection) bool {
	errors := in.guardrails[x.ref]
	return hasClass(errors, snapshot.Denied) && (x.unserved || forbidsPrevious(errors) || hashOf(get(in.result.Snapshot, x.ref)) != hashOf(x.previous))
}

// previousFails reports whether the previous version, which this round compiled, is denied or no better than the new one.
func (in *round) previousFails(x *rejection) bool {
	errors := in.errors[x.ref]
	if in.admitted(x.ref) == nil || in.guardrailsDeny(x) {
		return true
	}
	if x.class != snapshot.Invalid || !hasClass(errors, snapshot.Invalid) {
		return false
	}
	return x.ref.IsRoute() || !slices.ContainsFunc(x.errors, func(d snapshot.Diagnostic) bool { return !hasMessage(errors, d.Message) })
}

func hasMessage(errors []snapshot.Diagnostic, message string) bool {
	return slices.ContainsFunc(errors, func(d snapshot.Diagnostic) bool { return d.Message == message })
}

// expire removes and returns the rejections whose object changed or was deleted.
func (f *Fallback) expire(given *snapshot.Snapshot) (expired map[snapshot.Ref]*rejection) {
	for ref, x := range f.rejections {
		if !x.version.current(given, ref) {
			if expired == nil {
				expired = map[snapshot.Ref]*rejection{}
			}
			expired[ref] = x
			f.retire(x)
			delete(f.rejections, ref)
		}
	}
	return expired
}

// reject returns the rejection of the object's current version, creating it if necessary.
func (f *Fallback) reject(in *round, ref snapshot.Ref) *rejection {
	x := f.rejections[ref]
	if x == nil {
		o := get(in.given, ref)
		history := f.history(ref, hashOf(o))
		x = &rejection{ref: ref, version: version{hash: hashOf(o)}, written: o, since: time.Now(), previous: get(history.accepted, ref), vetoed: map[snapshot.Hash]bool{}}
		if o != nil {
			if x.requireUID(o.UID); o.Spec == nil && in.compiler != nil {
				x.generated = in.compiler.Generated(ref)
			}
		}
		f.rejections[ref] = x
		history.restore(x)
		f.adopt(in, x)
	}
	return x
}

// requireUID forgets a previous version that belongs to a deleted object of the same name.
func (x *rejection) requireUID(uid string) {
	if p := x.previous; p != nil && p.UID != "" && uid != "" && p.UID != uid {
		x.vetoed[p.Hash], x.previous = true, nil
	}
}

// collect brings the rejections up to date with the errors of the round.
func (f *Fallback) collect(in *round, expired map[snapshot.Ref]*rejection) {
	f.collectUnreadable(in, expired)
	for ref, x := range f.rejections {
		if x.action == asWritten && x.class != snapshot.Unreadable && in.classify(ref) == 0 {
			x.class, x.errors, x.mayKeep, x.optional = 0, nil, false, false // Envoy may still reject it in this round
		}
	}
	unresolved := false
	for ref, errors := range in.errors {
		unresolved = unresolved || hasClass(errors, snapshot.Unresolved)
		class := in.classify(ref)
		if x := f.rejections[ref]; class == 0 || x != nil && (x.action != asWritten || x.class == snapshot.Unreadable) {
			continue
		}
		x := f.reject(in, ref)
		x.class, x.errors = class, errors
		// A denied RoutePolicy closes its targets or stops guarding them. A previous version that passes today's policies does neither.
		x.mayKeep = class != snapshot.Unresolved && !forbidsPrevious(errors) || hasGuard(x.previous) || hasGuard(x.written)
		x.optional = class == snapshot.Invalid && x.previous == nil && len(f.accepted.Load().Kinds()) > 0 && in.breaksChains(x)
	}
	if unresolved {
		f.collectSecrets(in)
	}
	for ref, old := range expired {
		if x := f.rejections[ref]; x != nil && len(old.vetoed) > 0 {
			x.vetoed, x.tooOpen = old.vetoed, old.tooOpen
		}
	}
}

// classify returns the class of an object's rejection, or 0 if it needs no fallback.
func (in *round) classify(ref snapshot.Ref) snapshot.Class {
	errors, o := in.errors[ref], get(in.given, ref)
	switch {
	case o == nil:
	case hasClass(errors, snapshot.Denied):
		return snapshot.Denied
	case configuresEvaluation(ref):
	case hasClass(errors, snapshot.Invalid), o.Spec == nil && hasClass(errors, snapshot.Unreadable): // the latter is a Wasm module's output
		return snapshot.Invalid
	case hasClass(errors, snapshot.Unresolved) && isMapping(ref) && !in.contributes(ref):
		return snapshot.Unresolved // other kinds answer with an error status in place
	}
	return 0
}

// configuresEvaluation reports whether the object configures policies or Wasm modules, which keep their own revisions.
func configuresEvaluation(ref snapshot.Ref) bool {
	return ref.Group == policy.KindPolicy.Group && !isRoutePolicy(ref)
}

// breaksChains reports whether the back end rejected something that the object adds to every filter chain.
func (in *round) breaksChains(x *rejection) bool {
	if x.ref.IsRoute() || !slices.ContainsFunc(x.errors, func(d snapshot.Diagnostic) bool { return d.Path == "" }) {
		return false
	}
	for _, l := range in.result.Program.Listeners {
		for _, c := range l.Chains {
			if slices.Contains(sharedOrigins(c.HTTP), x.ref) {
				return true
			}
		}
	}
	return false
}

func sharedOrigins(h *ir.HTTPChain) (origins []ir.Origin) {
	if h == nil {
		return nil
	}
	if h.Settings != nil {
		origins = append(origins, h.Settings.Origins...)
	}
	if h.Tracing != nil {
		origins = append(origins, h.Tracing.Origins...)
	}
	for _, x := range h.Filters {
		origins = append(origins, x.Origins...)
	}
	for _, x := range h.AccessLogs {
		origins = append(origins, x.Origins...)
	}
	return origins
}

// collectUnits attributes each unit that Envoy rejected to those of its origins that changed, or else to those that are new.
// It returns the units for which that offers no fallback; the back end then closes or omits them.
func (f *Fallback) collectUnits(in *round, units []rejectedUnit) (refused map[*ir.Unit]string) {
	accepted := f.accepted.Load()
	for _, u := range units {
		f.options.Log.Warn("Envoy rejected part of the configuration", "kind", string(u.Kind), "name", u.Name, "origins", u.Origins, "text", u.message)
		var changed, added []*rejection
		established := slices.ContainsFunc(u.Origins, func(ref snapshot.Ref) bool { return get(accepted, ref) != nil })
		for _, ref := range u.Origins {
			if o := get(in.given, ref); o == nil || o.Hash == hashOf(get(accepted, ref)) {
				continue
			}
			switch x := f.reject(in, ref); {
			case x.action != asWritten || x.class == snapshot.Unreadable || x.class == snapshot.Denied:
			case x.usable(x.previous), x.droppedElsewhere && x.tooOpen == "":
				changed = append(changed, x)
			case x.previous == nil && established && x.tooOpen == "":
				added = append(added, x)
			}
		}
		if len(changed) == 0 {
			changed = added
		}
		for _, x := range changed {
			x.rejectedBy(fmt.Sprintf("%s %q: Envoy reports: %s", u.Kind, u.Name, u.message), Field(x.written, u.message))
		}
		if len(changed) == 0 {
			if refused == nil {
				refused = map[*ir.Unit]string{}
			}
			refused[u.Unit] = u.message
		}
	}
	return refused
}

// rejectedBy records a rejection for which the compiler has no diagnostic on this object.
func (x *rejection) rejectedBy(message, path string) {
	x.class, x.mayKeep, x.optional = snapshot.Invalid, true, x.previous == nil
	if len(x.errors) == 0 || x.errors[0].Code != CodeEnvoyRejected {
		x.errors = append([]snapshot.Diagnostic{x.written.About(snapshot.Error, CodeEnvoyRejected, path, message, "")}, x.errors...)
	}
}

// stale returns a test for rejections that must be evaluated again although their object is unchanged. The compiler does not
// see a replaced version, so it cannot report that the cause is gone.
func (f *Fallback) stale(in *round, expired map[snapshot.Ref]*rejection, reopened bool) func(*rejection) bool {
	quarantined := in.quarantinedPolicies()
	reopened, f.quarantined = reopened || f.final && !slices.Equal(quarantined, f.quarantined), quarantined
	if len(*f.substitutions.Load()) == 0 || !f.final && !reopened {
		return func(*rejection) bool { return false }
	}
	everything, context := reopened || in.result.Intermediate.Reconfigured, false
	routes := map[string]bool{} // namespaces with changed routes
	for _, c := range in.given.Changes(f.last) {
		switch ref := c.Ref(); {
		case ref.GroupKind() == snapshot.KindEndpointSlice || ref.GroupKind() == snapshot.KindEndpoints:
		case ref.IsRoute():
			routes[ref.Namespace] = true
		case ref.Kind == "Module" || configuresEvaluation(ref):
			everything = true
		default:
			context = true
		}
	}
	// Any route of a tenant counts towards the budget of its policies.
	tenants := map[string]bool{}
	for namespace := range routes {
		tenants[in.tenant(namespace)] = true
	}
	failedPolicy := func(d snapshot.Diagnostic) bool { return d.Code == engine.CodeBroken }
	var resolved []snapshot.Diagnostic
	for _, x := range expired {
		resolved = append(resolved, x.errors...)
	}
	return func(x *rejection) bool {
		switch {
		case x.action == asWritten:
			return false
		case everything:
			return true
		case x.class == snapshot.Denied && slices.ContainsFunc(x.errors, failedPolicy) && in.tenant(x.ref.Namespace) != "" && tenants[in.tenant(x.ref.Namespace)]:
			return true
		case x.class == snapshot.Denied:
			return context || x.ref.IsRoute() && (routes[x.ref.Namespace] || len(routes) > 0 && x.action == usePrevious)
		}
		// Objects that share a rejected unit get the same message, and a change of any of them may fix it.
		return context && x.ref.IsRoute() && x.class == snapshot.Invalid || len(x.errors) > 0 && hasMessage(resolved, x.errors[0].Message)
	}
}

// quarantinedPolicies returns the IDs of the quarantined platform policies. Any edit can start or end a quarantine.
func (in *round) quarantinedPolicies() (ids []string) {
	for i := range in.result.Diagnostics {
		if d := &in.result.Diagnostics[i]; d.Code == engine.CodeQuarantined && in.tenant(d.Object.Namespace) == "" {
			ids = append(ids, d.Policy)
		}
	}
	return ids
}

// tenant returns the Tenant of a namespace, or "".
func (in *round) tenant(namespace string) (name string) {
	if in.compiler != nil {
		name, _ = in.compiler.Owner(namespace)
	}
	return name
}
