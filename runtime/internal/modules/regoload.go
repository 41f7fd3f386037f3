package modules

import (
	"cmp"
	"context"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
)

var codeNoChange = snapshot.Notice.Code("CH-EXTEND-040", "A Rego translator changes nothing",
	"No rule of the Translator changes an Envoy resource or a route. A condition may have a typo, no route may have its annotation, "+
		"the fields may have those values already, or an upgrade of Chancery may have changed the layout of Envoy's resources.",
	"Check that grant.namespaces and attach.annotations select your objects. "+
		"Then compare the rules with their input, which `chancery module run FILE --from PATH --format input` prints.")

// regoWait bounds how long a snapshot waits for its new Rego translators. Its endpoints do not wait.
const regoWait = time.Minute

// RegoSpec returns the spec of a Translator with source.rego. isRego is false for any other object.
func RegoSpec(o *snapshot.Object) (spec wasm.Spec, isRego bool, err error) {
	var raw struct{ Spec json.RawMessage }
	var doc struct{ Source struct{ Rego string } }
	isReadable := o.GroupKind() == KindTranslator && json.Unmarshal(o.Raw, &raw) == nil && json.Unmarshal(raw.Spec, &doc) == nil
	if !isReadable || doc.Source.Rego == "" {
		return spec, false, nil
	}
	spec, err = wasm.ParseSpec(o.Namespace+"/"+o.Name, raw.Spec, "")
	return spec, true, err
}

// TryRego compiles a result of RegoSpec without a host. requiresSignatures is set with --module-keys.
func TryRego(spec wasm.Spec, requiresSignatures bool) (*wasm.Trial, error) {
	return wasm.TryRego(spec, compileRego, requiresSignatures)
}

// isLoadingRego reports whether a new Rego translator is not yet live, held or rejected.
func (m *Modules) isLoadingRego(ctx context.Context) bool {
	expired, cancel := context.WithCancel(ctx)
	cancel()
	return m.host.SettleNewRego(expired) != nil
}

// hold makes compiles use the current modules until release. A snapshot that waits for a new Translator may also delete the one
// that it replaces.
func (m *Modules) hold() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.held == nil {
		m.held = m.host.Acquire()
	}
}

func (m *Modules) release() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.held != nil {
		m.held.Release()
		m.held = nil
	}
}

// withEndpoints returns s with the endpoints of a newer snapshot. It leaves out those of a changed or deleted Service, because
// its ports may no longer match, and its routes may move to another backend.
func withEndpoints(s, newer *snapshot.Snapshot) (_ *snapshot.Snapshot, changed bool) {
	var put []*snapshot.Object
	var removed []snapshot.Ref
	for _, c := range newer.Changes(s) {
		o := cmp.Or(c.New, c.Old)
		switch kind := o.GroupKind(); {
		case kind != snapshot.KindEndpointSlice && kind != snapshot.KindEndpoints:
		case !reflect.DeepEqual(serviceOf(s, o), serviceOf(newer, o)):
		case c.New == nil:
			removed = append(removed, o.Ref)
		default:
			put = append(put, o)
		}
	}
	return s.Advance(put, removed, s.Findings())
}

// serviceOf returns the spec of the Service that an object has the endpoints of, or nil.
func serviceOf(s *snapshot.Snapshot, endpoints *snapshot.Object) any {
	if slice, ok := endpoints.Spec.(*snapshot.EndpointSlice); ok { // The record of a Pod's address has that kind too.
		if service := s.Get(snapshot.KindService, endpoints.Namespace, slice.Service); service != nil {
			return service.Spec
		}
	}
	return nil
}

// acquire returns the modules for a compile, which must release them.
func (m *Modules) acquire() *wasm.Set {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.held == nil {
		return m.host.Acquire()
	}
	m.stale.Store(true) // The next compile may have other modules.
	return m.held.Retain()
}

// regoClosesAll reports whether one Rego translator fails closed on every cluster of a unit. A typo in a path or in the grant does
// that, and a first version would otherwise go live and stop all backends.
func (r *run) regoClosesAll(u *wasm.Unit, excluded []wasm.Exclusion) bool {
	if len(excluded) == 0 {
		return false
	}
	first := excluded[0].Failure
	isRego := slices.ContainsFunc(r.set.Handles(abi.XDS), func(h wasm.Handle) bool { return h.Name == first.Module && h.IsRego() })
	hasOthers := slices.ContainsFunc(excluded, func(e wasm.Exclusion) bool { return e.Module != first.Module })
	return isRego && failsClosed(first) && !hasOthers && len(excluded) >= len(u.Items())
}

// recordServiceOutages records an outage for each Rego translator that fails closed on the clusters of all Services, even if it
// leaves other clusters alone. A failure on fewer Services is not an outage: a rejection would close routes in all granted namespaces.
func (r *run) recordServiceOutages(units []wasm.Unit, outcomes []wasm.Outcome) {
	for _, h := range r.set.Handles(abi.XDS) {
		if !h.IsRego() {
			continue
		}
		if err := failureOnAllServices(h.Name, units, outcomes); err != nil {
			r.recordOutage(h.Name, "the translator fails on the cluster of every Service: "+fault.Text(err))
		}
	}
}

// failureOnAllServices returns one of a module's errors if it closes the cluster of every Service, and otherwise nil.
func failureOnAllServices(module string, units []wasm.Unit, outcomes []wasm.Outcome) (err error) {
	isService := func(ref snapshot.Ref) bool { return ref.GroupKind() == snapshot.KindService }
	for i, u := range units {
		if u.Origins == nil || !strings.HasPrefix(u.Key, "clusters ") {
			continue
		}
		for _, origins := range u.Origins().ByItem {
			if !slices.ContainsFunc(origins, isService) {
				continue
			}
			at := slices.IndexFunc(outcomes[i].Excluded, func(e wasm.Exclusion) bool {
				return e.Module == module && failsClosed(e.Failure) && !isDenial(e.Err) && slices.Contains(origins, e.Object)
			})
			if at < 0 {
				return nil
			}
			err = outcomes[i].Excluded[at].Err
		}
	}
	return err
}

// isDenial reports whether an error is a result of the rule deny, which closes a cluster on purpose.
func isDenial(err error) bool {
	code := fault.CodeOf(err)
	return code != nil && problem.IsRegoDenial(code)
}

func (r *run) recordFailedModules(outcomes []wasm.Outcome) {
	if r.failedModules == nil {
		r.failedModules = map[string]bool{}
	}
	for _, o := range outcomes {
		for _, f := range o.Failures {
			r.failedModules[f.Module] = true
		}
		for _, e := range o.Excluded {
			r.failedModules[e.Module] = true
		}
	}
}

func (r *run) hasFailed(module string) bool {
	if r.failedModules[module] {
		return true
	}
	return r.attached != nil && r.attached.HasFailed(module)
}

// recordIdleRego records the Rego translators that may write, but have neither written nor failed in this compile.
func (r *run) recordIdleRego() {
	var idle []string
	writers := sync.OnceValue(r.activeModules)
	for _, h := range slices.Concat(r.set.Handles(abi.Attach), r.set.Handles(abi.XDS)) {
		if h.IsRego() && len(h.Manifest.Writes) > 0 && !writers()[h.Name] && !r.hasFailed(h.Name) {
			idle = append(idle, h.Name)
		}
	}
	r.modules.mu.Lock()
	defer r.modules.mu.Unlock()
	r.modules.specs.idle = idle
}

// activeModules returns the names of the modules that have written a field in this compile.
func (r *run) activeModules() map[string]bool {
	names := map[string]bool{}
	for _, unit := range r.writes {
		for i := range unit {
			if isFirstOfModule := i == 0 || unit[i].Module != unit[i-1].Module; isFirstOfModule {
				names[unit[i].Module] = true
			}
		}
	}
	return names
}

// idleWarnings returns the warnings about the results of recordIdleRego. It requires Modules.mu.
func (m *Modules) idleWarnings() (warnings []snapshot.Diagnostic) {
	for name, o := range m.specs.byName {
		if slices.Contains(m.specs.idle, name) {
			warnings = append(warnings, o.About(snapshot.Warning, codeNoChange, "spec.source.rego", "the rules change nothing", codeNoChange.Cure))
		}
	}
	return warnings
}
