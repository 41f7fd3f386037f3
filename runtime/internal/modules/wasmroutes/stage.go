// Package wasmroutes implements the Wasm phase attach. It selects the route objects that a module claims, gives the module their
// routes with the attached objects, and turns the result back into IR fragments. Routes that a module cannot translate fail closed.
package wasmroutes

import (
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// The diagnostic codes of the phase.
var (
	CodeReported = snapshot.Closed.Code("CH-EXTEND-010", "A translator reports a problem with a route or an attached object",
		"The message comes from the translator that it names. After an error, the affected routes fail closed.",
		"Fix the field or annotation that the diagnostic names.")
	CodeFailed = snapshot.Closed.Code("CH-EXTEND-011", "A translator failed on a route object",
		"The translator failed, exceeded a limit or returned invalid routes. The routes that it was given fail closed.",
		"Fix the translator or roll it back.")
	CodeUnresolved = snapshot.Unresolved.Code("CH-EXTEND-012", "An object that a translator needs for a route is unusable",
		"A custom object, an ExtensionRef or the translator's output names an object that is missing, invalid, denied or not granted. The affected routes fail closed.",
		"Create or fix the object, or correct the reference.")
	codeTarget = snapshot.Notice.Code("CH-EXTEND-013", "A targetRef selects no route",
		"The object has no effect on this target. A target must be an HTTPRoute, GRPCRoute, Ingress or Mapping in the same namespace.",
		"Correct spec.targetRefs, or create the target.")
)

var routeKinds = []snapshot.GroupKind{v3alpha1.KindMapping, ingress.Kind, api.KindHTTPRoute, api.KindGRPCRoute}

// Stage implements translators.Attacher for one compiler.
type Stage struct {
	emissary *emissary.FrontEnd
	ingress  *ingress.FrontEnd
	gateway  *gatewayapi.FrontEnd
	// kinds are the route kinds that have a front end.
	kinds []snapshot.GroupKind

	modules  []wasm.Handle
	call     func(wasm.Handle, wasm.Unit) wasm.Outcome
	snapshot *snapshot.Snapshot
	targets  targetIndex
	linked   ir.Rewriter[string] // with the trust anchors of each virtual host
	proxied  ir.Rewriter[struct{}]
	// keeping maps the listeners that KeepForwardingHeaders has last changed to their replacements.
	keeping map[*ir.Listener]*ir.Listener
	hosts   *ingress.HostCache
	grants  *tenancy.Grants

	mu sync.Mutex
	// records are sorted by object.
	records []*record
}

var _ translators.GrantsUser = (*Stage)(nil)

// record is what the stage keeps of a translated object.
type record struct {
	object snapshot.Ref
	source *snapshot.Object
	writes []translators.Written
	// failedModules names the modules that failed on the object or reported an error for it.
	failedModules []string
	// clientCA holds the name of the trust anchors that a route requires, by route name. hostCA holds them by host.
	clientCA, hostCA map[string]string
	// precedes holds, by route name, the route that an added route depends on.
	precedes map[string]string
	// passthrough is set if the object passes TLS through for a host, and canary if a module handles it as a canary.
	passthrough, canary bool
	// hosts are those with a route of an Ingress, and hostGuards its annotations that guard them as a whole.
	hosts, hostGuards []string
	// redirected are the hosts on which the Ingress redirects to HTTPS. clearText are its other hosts for which its namespace has no certificate.
	redirected, clearText []string
	// samePath are the peers that were selected by path.
	samePath []*snapshot.Object
	// proxySetting describes the setting according to which clients connect through a proxy, or is "".
	proxySetting string
	// retry is set after a failure that may not repeat.
	retry bool
}

// New returns a stage without modules.
func New(fronts []translators.FrontEnd) *Stage {
	s := &Stage{snapshot: snapshot.Empty()}
	for _, front := range fronts {
		switch f := front.(type) {
		case *emissary.FrontEnd:
			s.emissary, s.kinds = f, append(s.kinds, v3alpha1.KindMapping)
		case *ingress.FrontEnd:
			s.ingress, s.kinds = f, append(s.kinds, ingress.Kind)
		case *gatewayapi.FrontEnd:
			s.gateway, s.kinds = f, append(s.kinds, api.KindHTTPRoute, api.KindGRPCRoute)
		}
	}
	return s
}

// Begin starts a compile of now, the admitted part of given. It returns the objects to translate again because their modules or targetRefs changed.
func (s *Stage) Begin(given, now *snapshot.Snapshot, modules []wasm.Handle, call func(wasm.Handle, wasm.Unit) wasm.Outcome) (stale []snapshot.Ref) {
	if !slices.Equal(modules, s.modules) {
		for _, kind := range s.kinds {
			for o := range now.List(kind) {
				stale = append(stale, o.Ref)
			}
		}
	}
	if len(s.records) > 0 {
		for _, change := range now.Changes(s.snapshot) {
			if change.New == nil {
				s.store(change.Ref(), nil)
			}
		}
	}
	for _, r := range s.records {
		if r.retry {
			stale = append(stale, r.object)
		}
	}
	s.snapshot, s.modules, s.call, s.hosts = now, modules, call, &ingress.HostCache{}
	return slices.DeleteFunc(append(stale, s.targets.update(given, now, modules)...), func(ref snapshot.Ref) bool { return !slices.Contains(s.kinds, ref.GroupKind()) })
}

// SetGrants sets the tenants, or nil for none. The compiler calls it after Begin.
func (s *Stage) SetGrants(g *tenancy.Grants) { s.grants = g }

// RecordsReadsOfGrants tells the compiler that each translation that uses the grants lists tenancy.Kind, as AddHosts does.
func (s *Stage) RecordsReadsOfGrants() {}

// Lower implements translators.Attacher.
func (s *Stage) Lower(o *snapshot.Object, v *snapshot.View) (*ir.Fragments, bool) {
	if !slices.Contains(s.kinds, o.GroupKind()) {
		return nil, false
	}
	var selections []*selection
	for _, m := range s.modules {
		if x := s.selectRoutes(m, o); x != nil {
			selections = append(selections, x)
		}
	}
	var outline *ingress.Outline
	if o.GroupKind() == ingress.Kind && len(selections) > 0 {
		if outline = s.ingress.Outline(o, v, s.hosts); outline == nil {
			selections = nil
		}
	}
	if len(selections) == 0 {
		s.store(o.Ref, nil)
		return nil, false
	}
	t := s.translate(o, v, outline, selections)
	if outline != nil {
		isEnabled := func(key string) bool {
			return slices.ContainsFunc(selections, func(x *selection) bool {
				// An alias needs the routes of every Ingress of its host.
				return x.Manifest.Attach.PeerAnnotations[key] != "" && slices.Contains(x.Manifest.Attach.Always, ingress.Kind.String())
			})
		}
		s.ingress.AddHosts(t.fragments, outline, v, s.grants, isEnabled)
	}
	s.store(o.Ref, t.record)
	return t.fragments, true
}

func (s *Stage) find(ref snapshot.Ref) (int, bool) {
	return slices.BinarySearchFunc(s.records, ref, func(r *record, ref snapshot.Ref) int { return r.object.Compare(ref) })
}

// store replaces the record of an object, or deletes it if r is nil.
func (s *Stage) store(ref snapshot.Ref, r *record) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch i, found := s.find(ref); {
	case found && r == nil:
		s.records = slices.Delete(s.records, i, i+1)
	case found:
		s.records[i] = r
	case r != nil:
		s.records = slices.Insert(s.records, i, r)
	}
}

// Report returns the fields that modules wrote, the diagnostics that involve several objects, and whether a failure should be retried.
func (s *Stage) Report() (writes [][]translators.Written, diagnostics []snapshot.Diagnostic, retry bool) {
	for _, r := range s.records {
		if retry = retry || r.retry; len(r.writes) > 0 {
			writes = append(writes, r.writes)
		}
	}
	return writes, slices.Concat(s.targets.diagnostics, s.unusedCanaries(), s.partialGuards(), s.partialRedirects()), retry
}

// HasFailed reports whether a module failed on a route object or reported an error for it.
func (s *Stage) HasFailed(module string) bool {
	return slices.ContainsFunc(s.records, func(r *record) bool { return slices.Contains(r.failedModules, module) })
}

// Units returns up to limit inputs that a compile of the snapshot gives the module if it runs first.
func Units(now *snapshot.Snapshot, fronts []translators.FrontEnd, m wasm.Handle, limit int) (units []wasm.Unit) {
	s := New(fronts)
	s.Begin(now, now, []wasm.Handle{m}, func(_ wasm.Handle, u wasm.Unit) wasm.Outcome {
		units = append(units, u)
		return wasm.Outcome{}
	})
	for _, kind := range s.kinds {
		for o := range now.List(kind) {
			if s.Lower(o, snapshot.NewView(now)); len(units) >= limit {
				return units
			}
		}
	}
	return units
}

// Kind parses "Kind.group".
func Kind(text string) snapshot.GroupKind {
	kind, group, _ := strings.Cut(text, ".")
	return snapshot.GroupKind{Group: group, Kind: kind}
}

func itemName(ref snapshot.Ref) abi.Origin {
	return abi.Origin{Kind: ref.GroupKind().String(), Namespace: ref.Namespace, Name: ref.Name}
}

// Severities maps the severities of the ABI to those of diagnostics.
var Severities = map[string]snapshot.Severity{"error": snapshot.Error, "warning": snapshot.Warning, "info": snapshot.Info}

// Written converts a write to the compiler's form.
func Written(w wasm.Write, p abi.Phase, unit string, objects []snapshot.Ref) translators.Written {
	return translators.Written{
		Module: w.Module, Digest: w.Digest.String(), Phase: string(p), Kind: w.Kind, Namespace: w.Namespace, Name: w.Name, Unit: unit, Path: w.Path,
		Op: string(w.Op), Reason: w.Reason, Objects: objects, Old: w.Old, New: w.New, Settings: w.Settings, Created: w.Created, NewParent: w.NewParent,
		Before: w.Before, After: w.After, Landmarks: w.Landmarks,
	}
}
