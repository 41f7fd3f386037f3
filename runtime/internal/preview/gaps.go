package preview

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/hostnames"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/installation"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/assume"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

const (
	withHelp   = "pass it with --with PATH, or use --cluster"
	moduleHelp = "to check the routes of the Wasm module, pass it with --modules, as NAME.wasm for a Translator named NAME"
	regoHelp   = "fix the error of the Translator with source.rego"
)

// dispensableKinds can be hidden by RBAC without hiding a route or guard. Certificates are replaced by placeholders.
var dispensableKinds = []string{"Secret", "ConfigMap", "Endpoints", "EndpointSlice", "Pod", "LogService", "TracingService", "DevPortal"}

// gapFinder finds the gaps of one result.
type gapFinder struct {
	*Result
	// positions has the indexes in Diagnostics by object.
	positions map[snapshot.Ref][]int
	isGap     map[snapshot.Ref]bool
	// causeHelp is set if missing input may close the routes of other objects. It is the step that supplies that input.
	causeHelp string
	// unknownPolicies has a variable for each RoutePolicy that its stand-in makes invalid.
	unknownPolicies map[snapshot.Ref]string
	// assumedByNamespace caches firstAssumedServices.
	assumedByNamespace func() []snapshot.Ref
	tracker            func() *serving.Tracker
}

func (r *Result) newGapFinder() *gapFinder {
	return &gapFinder{Result: r, positions: map[snapshot.Ref][]int{}, isGap: map[snapshot.Ref]bool{}, unknownPolicies: map[snapshot.Ref]string{}}
}

func (r *Result) findGaps() {
	f := r.newGapFinder()
	f.assumedByNamespace = sync.OnceValue(r.firstAssumedServices)
	// The tracker explains closed routes with the diagnostics as the compiler wrote them.
	compiled := slices.Clone(r.Diagnostics)
	f.tracker = sync.OnceValue(func() *serving.Tracker {
		t := &serving.Tracker{Unredacted: true}
		t.Update(r.Result, compiled)
		return t
	})
	f.addUndecidedRules()
	for _, d := range r.Diagnostics {
		if d.Object.GroupKind() == v1alpha1.KindRoutePolicy {
			f.unknownPolicies[d.Object] = cmp.Or(f.unknownPolicies[d.Object], f.variableBehind(d))
		}
	}
	for i, d := range r.Diagnostics {
		f.positions[d.Object] = append(f.positions[d.Object], i)
		f.classify(i)
	}
	f.markUnknownLists()
	f.addHiddenKinds()
	f.addUnknownScopes()
	f.addMissingParents()
	f.addUnknownSelections()
	f.addUnservedRoutes()
	f.addUntranslatedRoutes()
	for _, g := range r.Input.Gaps {
		r.report(g)
	}
}

// add records a gap whose diagnostic is reported already.
func (r *Result) add(g input.Gap) input.Gap {
	g.Accepted, g.Help = r.Input.Accepts(g), cmp.Or(g.Help, g.Code.Cure)
	switch {
	case g.Severity == snapshot.Error:
	case g.Accepted:
		g.Severity = snapshot.Info
	default:
		g.Severity = snapshot.Warning
	}
	r.Gaps = append(r.Gaps, g)
	return g
}

// report records a gap and its diagnostic.
func (r *Result) report(g input.Gap) { r.Diagnostics = append(r.Diagnostics, r.add(g).Diagnostic) }

// replace records a gap whose diagnostic takes the place of the one at an index.
func (f *gapFinder) replace(i int, d snapshot.Diagnostic) {
	d.Severity = f.add(f.gapOf(f.get(d.Object), d)).Severity
	f.Diagnostics[i], f.isGap[d.Object] = d, true
}

func (r *Result) gapObjects() map[snapshot.Ref]bool {
	objects := map[snapshot.Ref]bool{}
	for _, g := range r.Gaps {
		objects[g.Object] = true
	}
	return objects
}

// gapOf returns the gap for a diagnostic. o is its object, or nil if that is not in the snapshot.
func (r *Result) gapOf(o *snapshot.Object, d snapshot.Diagnostic) input.Gap {
	g := input.Gap{Diagnostic: d, AffectsRoutes: true}
	if d.Object.IsRoute() {
		g.Routes, g.Namespaces = 1, []string{d.Object.Namespace}
	}
	if o == nil {
		g.Digest = plain.Digest(cmp.Or(d.Digest, d.Document, r.documents.At(d.Position)))
		return g
	}
	g.Digest = o.Hash.String()
	if isNamespaceLocal(o) {
		g.Namespaces = []string{o.Namespace}
		for _, to := range references.Of(o) {
			g.Namespaces = append(g.Namespaces, to.To.Namespace)
		}
	}
	for _, host := range hostnames.Of(o) {
		g.Hosts = append(g.Hosts, r.Input.HostPattern(host))
	}
	return g
}

func (f *gapFinder) isRegoTranslator(ref snapshot.Ref) bool {
	o := f.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name)
	if o == nil {
		return false
	}
	_, isRego, _ := modules.RegoSpec(o) // The diagnostic has the error.
	return isRego
}

// hasOnlyBrokenRego reports whether a Translator has an error, and all such Translators have source.rego.
func (f *gapFinder) hasOnlyBrokenRego() (found bool) {
	for _, d := range f.Diagnostics {
		if d.Severity != snapshot.Error || d.Object.GroupKind() != modules.KindTranslator {
			continue
		}
		if !f.isRegoTranslator(d.Object) {
			return false
		}
		found = true
	}
	return found
}

// classify records the gap that the diagnostic at an index stands for, if any.
func (f *gapFinder) classify(i int) {
	d := f.Diagnostics[i]
	isError := d.Severity == snapshot.Error
	if variable := f.variableBehind(d); variable != "" {
		f.replace(i, withoutValue(d, variable))
		if !d.Object.IsRoute() {
			f.causeHelp = f.Diagnostics[i].Help
		}
		return
	}
	isUnreadable := isError && d.Position.File != "" && (d.Code.Class == snapshot.Unreadable || d.Code == gap.RenderFailed)
	isUnsubstituted := d.Code == files.Unrendered && d.Path != "" && d.Policy == ""
	switch {
	case isUnreadable && f.isGap[d.Object] && d.Object.Name != "": // a further error of the same object
	case isUnreadable, isUnsubstituted, d.Code == gap.UnseenModule:
		f.replace(i, d)
	case d.Code == gap.Unread, d.Code == gap.UnseenPolicies:
		f.add(input.Gap{Diagnostic: d})
	case isError && f.isRegoTranslator(d.Object): // No file in --modules can replace its text.
		f.replace(i, d)
	case isError && d.Object.GroupKind() == modules.KindTranslator:
		f.replace(i, withStep(d, moduleHelp))
	case f.lacksCustomTarget(d):
		f.replace(i, withStep(d, "if it is kept elsewhere, "+withHelp+"; "+moduleHelp))
	case d.Code == engine.CodeBroken && isError && !d.KeepServing:
		f.addBrokenPolicy(d)
	case isError && f.lacksSelectedNamespace(d):
		s := f.unknownAttachment(f.get(d.Object))
		d.Help = describeSelection("the "+s.parent.Kind, s.namespace) + "; " + withHelp
		f.replace(i, d)
	case isError && f.lacksObject(d) && d.Object.IsRoute():
		f.replace(i, withStep(d, stepFor(d)))
	case isError && d.Missing == snapshot.MissingModule && f.hasOnlyBrokenRego():
		f.causeHelp = cmp.Or(f.causeHelp, regoHelp)
	case isError && f.lacksObject(d):
		f.causeHelp = cmp.Or(f.causeHelp, stepFor(d))
	}
}

// lacksCustomTarget reports whether a RoutePolicy names a custom object, and the input lacks that object or its Wasm module.
func (f *gapFinder) lacksCustomTarget(d snapshot.Diagnostic) bool {
	if !problem.IsMissingTarget(d.Code) || d.Related.Kind == "" || d.Object.GroupKind() != v1alpha1.KindRoutePolicy {
		return false
	}
	lacksObject := f.get(d.Related) == nil && f.Input.MayExist(d.Related)
	return lacksObject || !slices.Contains(f.moduleKinds, d.Related.GroupKind())
}

// addHiddenKinds records one gap for the kinds that --cluster may not list. The source reports each of them.
func (f *gapFinder) addHiddenKinds() {
	var kinds []string
	for _, d := range f.Snapshot.Findings() {
		if d.Code == kube.Hidden && !slices.Contains(dispensableKinds, d.Object.Kind) {
			kinds = append(kinds, d.Object.Kind)
		}
	}
	if len(kinds) > 0 {
		d := snapshot.Diagnostic{Code: kube.Hidden, Message: "RBAC hides kinds that affect routes or guards: " + strings.Join(kinds, ", ")}
		f.add(input.Gap{Diagnostic: d, OtherTenants: assume.IsTenantView(f.Snapshot)})
	}
}

// addBrokenPolicy records that a policy removes the objects that it matches, which hides the deletion of their guards.
func (f *gapFinder) addBrokenPolicy(d snapshot.Diagnostic) {
	if !slices.ContainsFunc(f.Gaps, func(g input.Gap) bool { return g.Code == d.Code && g.Policy == d.Policy }) {
		f.add(input.Gap{Diagnostic: snapshot.Diagnostic{Code: d.Code, Policy: d.Policy, Digest: d.Policy,
			Message: "the objects that policy " + d.Policy + " matches are not checked", Help: "fix the policy, or load its Rego with --policies"}})
	}
}

// stepFor returns the step that supplies the input whose absence causes an error.
func stepFor(d snapshot.Diagnostic) string {
	if d.Missing == snapshot.MissingModule {
		return moduleHelp
	}
	return "if the missing object is kept elsewhere, " + withHelp
}

func withStep(d snapshot.Diagnostic, step string) snapshot.Diagnostic {
	if d.Help != step {
		d.Help = strings.TrimPrefix(strings.TrimSuffix(d.Help, ".")+"; "+step, "; ")
	}
	return d
}

// lacksObject reports whether an error can be due to an object or Wasm module that the cluster has, and the input lacks.
func (f *gapFinder) lacksObject(d snapshot.Diagnostic) bool {
	o := f.get(d.Object)
	switch {
	case d.Missing == snapshot.MissingModule:
		return true
	case d.Code.Class != snapshot.Unresolved || o == nil:
		return false
	case problem.IsMissingPolicy(d.Code), problem.IsUnusableForWasmModule(d.Code): // a RoutePolicy that a route names, or an object of a Wasm module
		return f.Input.MayExist(refTo(v1alpha1.KindRoutePolicy, o.Namespace, ""))
	case strings.HasPrefix(d.Path, "spec.globalRateLimit"):
		mayHaveOtherServer := f.Snapshot.Len(v3alpha1.KindRateLimitService) == 0 && f.mayLackDefaults()
		return mayHaveOtherServer || f.lacksAny(v3alpha1.KindRateLimitService, "")
	}
	return slices.ContainsFunc(references.Of(o), func(to references.Reference) bool {
		if !overlaps(d.Path, to.Path) {
			return false
		}
		if parent := f.get(to.To); parent != nil && api.HasListeners(parent.GroupKind()) {
			return f.unknownAttachment(o) != nil
		}
		needsGrant := o.Group == api.KindGateway.Group && to.To.Namespace != o.Namespace
		lacksGrant := needsGrant && f.lacksAny(api.KindReferenceGrant, to.To.Namespace)
		return lacksGrant || f.lacks(to.To)
	})
}

// overlaps reports whether one field is, or is within, the other.
func overlaps(a, b string) bool {
	if len(a) < len(b) {
		a, b = b, a
	}
	rest, isPrefix := strings.CutPrefix(a, b)
	return b != "" && isPrefix && (rest == "" || rest[0] == '.' || rest[0] == '[')
}

// lacks reports whether the input lacks an object that the cluster may have.
func (r *Result) lacks(ref snapshot.Ref) bool {
	return api.Known(ref.GroupKind()) && r.get(ref) == nil && r.Input.MayExist(ref)
}

// lacksAny is like lacks, for all objects of a kind in a namespace. "" means all namespaces.
func (r *Result) lacksAny(k snapshot.GroupKind, namespace string) bool {
	for o := range r.Snapshot.List(k) {
		if namespace == "" || o.Namespace == namespace {
			return false
		}
	}
	return r.Input.MayExist(refTo(k, namespace, ""))
}

// addMissingParents records the routes and RoutePolicies whose Gateway, class or target is not in the input.
func (f *gapFinder) addMissingParents() {
	missingParents := map[snapshot.Ref]snapshot.Ref{}
	for _, kind := range f.Snapshot.Kinds() {
		namesItsParent := isRouteKind(kind) && kind.Group != snapshot.EmissaryGroup
		if !namesItsParent && kind != v1alpha1.KindRoutePolicy {
			continue
		}
		for o := range f.Snapshot.List(kind) {
			isWatched := !f.coverage.options.SingleNamespace || o.Namespace == f.coverage.options.Namespace
			if path, missing := f.missingParent(o); missing.Kind != "" && isWatched {
				f.addUnserved(o, path, missing.String()+" is not in the input", helpFor(missing))
				missingParents[o.Ref] = missing
			}
		}
	}
	for i, g := range f.Gaps {
		if class := missingParents[g.Object]; g.Object.IsRoute() && isClass(class.GroupKind()) {
			f.Gaps[i].LacksClass = true
			f.Gaps[i].IsClassAccepted = f.Input.Accepts(input.Gap{Diagnostic: snapshot.Diagnostic{Object: class}})
		}
	}
}

func helpFor(missing snapshot.Ref) string {
	flag := map[snapshot.GroupKind]string{api.KindGatewayClass: "--adopt-gateway-classes", ingress.KindClass: "--adopt-ingress-classes"}[missing.GroupKind()]
	if flag == "" || missing.Name == "" {
		return "if it is kept elsewhere, " + withHelp
	}
	return "pass the class with --with PATH, or check its routes with " + flag + " " + missing.Name
}

// missingParent returns the first object that decides how a route or RoutePolicy is served and that the input lacks, and the
// field that leads to it.
func (f *gapFinder) missingParent(o *snapshot.Object) (path string, missing snapshot.Ref) {
	switch spec := o.Spec.(type) {
	case *v1alpha1.RoutePolicySpec:
		for _, to := range references.Of(o) {
			if overlaps(to.Path, "spec.targetRefs") && f.lacks(to.To) {
				return to.Path, to.To
			}
			if above := f.missingAbove(to.To); above.Kind != "" {
				return to.Path, above
			}
		}
	case nil:
		if o.GroupKind() == ingress.Kind && !f.Checked(o.Ref) {
			return "spec.ingressClassName", f.missingIngressClass(o)
		}
	default:
		for i, ref := range gatewayapi.ParentRefs(spec) {
			if above := f.missingAbove(gatewayapi.Parent(o, &ref).Ref()); above.Kind != "" {
				return "spec.parentRefs[" + strconv.Itoa(i) + "]", above
			}
		}
	}
	return "", snapshot.Ref{}
}

// missingAbove returns a Gateway or ListenerSet if the input lacks it, or else its missing Gateway or class.
func (f *gapFinder) missingAbove(ref snapshot.Ref) snapshot.Ref {
	o := f.get(ref)
	switch {
	case !api.HasListeners(ref.GroupKind()):
	case f.lacks(ref):
		return ref
	case o == nil:
	case ref.GroupKind() == api.KindListenerSet:
		if parent, ok := api.GatewayOf(o); ok {
			return f.missingAbove(parent)
		}
	default:
		class := refTo(api.KindGatewayClass, "", cmp.Or(gatewayapi.Classes(o, f.coverage.view)...))
		if f.lacks(class) && !slices.Contains(f.coverage.options.AdoptGatewayClasses, class.Name) {
			return class
		}
	}
	return snapshot.Ref{}
}

// missingIngressClass returns the class of an Ingress that is not served if the input lacks it. The default class has no name.
func (f *gapFinder) missingIngressClass(o *snapshot.Object) snapshot.Ref {
	class := refTo(ingress.KindClass, "", ingress.ClassOf(o))
	isOurs := cmp.Or(o.Annotations[installation.Annotation], "default") == f.coverage.options.AmbassadorID
	lacksDefault := slices.ContainsFunc(f.positions[o.Ref], func(i int) bool { return problem.IsUnknownIngressClass(f.Diagnostics[i].Code) })
	if isOurs && f.lacks(class) && (class.Name != "" || lacksDefault) {
		return class
	}
	return snapshot.Ref{}
}

// addUnserved records that an object could not be checked. If the compiler has reported the same field, its diagnostic gets the help.
func (f *gapFinder) addUnserved(o *snapshot.Object, path, reason, help string) {
	if f.isGap[o.Ref] {
		return
	}
	for _, i := range f.positions[o.Ref] {
		d := f.Diagnostics[i]
		isAboutParent := overlaps(d.Path, path) || problem.IsWithoutHost(d.Code)
		if d.Severity != snapshot.Info && d.Policy == "" && isAboutParent {
			f.replace(i, withStep(d, help))
			return
		}
	}
	d := o.About(snapshot.Warning, codeUnserved, path, "the object is not checked, because "+reason, help)
	manifest.Resolve(o.Source, &d)
	f.report(f.gapOf(o, d))
	f.isGap[o.Ref] = true
}

// addUnservedRoutes records the routes that no Listener or Host of the input serves, and those that missing input closes.
func (f *gapFinder) addUnservedRoutes() {
	mayLackListeners := f.Input.MayExist(refTo(v3alpha1.KindListener, "", ""))
	for ref, checked := range f.coverage.checked {
		o := f.get(ref)
		needsListener := mayLackListeners && ref.Group != api.KindGateway.Group && !f.coverage.routed[ref]
		mayBeUnserved := needsListener || f.causeHelp != ""
		if !checked || o == nil || f.isGap[ref] || !mayBeUnserved {
			continue
		}
		switch problem := f.tracker().Problem(o); {
		case f.causeHelp != "" && (problem.Reason == serving.Closed || problem.Reason == serving.NotAttached):
			f.addUnserved(o, "", problem.Message, f.causeHelp)
		case needsListener && f.isUnusedCanary(ref):
			f.addUnserved(o, "spec.rules", "its main Ingress is not in the input", "if the main Ingress is kept elsewhere, "+withHelp)
		case needsListener && problem.Reason == serving.NotAttached:
			f.addUnserved(o, "", "no listener of the input serves it", "if the listener or host is defined elsewhere, pass it with --with PATH, or use --cluster")
		}
	}
	// The guards of Emissary's API apply to all Mappings, which stand for them if there are any.
	if !mayLackListeners || f.Snapshot.Len(v3alpha1.KindMapping)+f.Snapshot.Len(v3alpha1.KindListener)+len(f.Program.Listeners) > 0 {
		return
	}
	for _, kind := range []snapshot.GroupKind{v3alpha1.KindAuthService, v3alpha1.KindHost, v3alpha1.KindModule} {
		for o := range f.Snapshot.List(kind) {
			if f.coverage.emissary.Owns(o) {
				f.addUnserved(o, "", "the input has no Listener", "pass the Listeners with --with PATH, or use --cluster")
			}
		}
	}
}

// isUnusedCanary reports whether a route is a canary Ingress without a main one. No Listener would serve it.
func (f *gapFinder) isUnusedCanary(route snapshot.Ref) bool {
	return slices.ContainsFunc(f.positions[route], func(i int) bool { return serving.IsUnusedCanary(&f.Diagnostics[i]) })
}
