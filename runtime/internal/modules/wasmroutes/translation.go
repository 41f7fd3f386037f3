package wasmroutes

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
)

// translation is the work on one route object. The front end first runs as if the modules handled all that they claim, which
// yields their input. If they handle less, it runs again, which yields its diagnostics, the status and the paths to close.
type translation struct {
	*record
	stage   *Stage
	view    *snapshot.View
	outline *ingress.Outline // nil for other kinds

	assumed     assumptions
	fragments   *ir.Fragments
	diagnostics []snapshot.Diagnostic
	// failed are the bindings whose routes fail closed.
	failed     []binding
	extensions gatewayapi.Extensions
	// applied holds annotations as "key=value", because one peer represents all that have the same values.
	applied []string
	// rematched holds the fields of the Ingress paths whose match a module replaced.
	rematched    map[string]bool
	certificates map[string]*clientCertificate // by host
	// calls counts the modules that have run, and added the routes that they added.
	calls, added int
}

func (s *Stage) translate(o *snapshot.Object, v *snapshot.View, outline *ingress.Outline, selections []*selection) *translation {
	t := &translation{stage: s, view: v, outline: outline, record: &record{object: o.Ref, source: o, precedes: map[string]string{}},
		extensions: gatewayapi.Extensions{}, rematched: map[string]bool{}, certificates: map[string]*clientCertificate{}}
	var prefixes []string
	for _, x := range selections {
		prefixes = append(prefixes, x.Manifest.Attach.Annotations...)
		for _, b := range x.bindings {
			if b.extensionRef != "" {
				t.extensions[b.object] = ""
			}
		}
	}
	t.fragments = t.frontEnd(t.assumeClaims(prefixes))
	if t.fragments == nil || len(t.fragments.Routes) == 0 && outline == nil {
		return t
	}
	t.assumed.routes, t.assumed.diagnostics = slices.Clone(t.fragments.Routes), slices.Clip(t.fragments.Diagnostics)
	for i, x := range selections {
		err := t.run(x)
		if err == nil {
			continue
		}
		message := fmt.Sprintf("translator %s failed: %s", x.Name, fault.Text(err))
		if x.Required() {
			t.failedModules = append(t.failedModules, x.Name)
			t.fail(x.bindings, CodeFailed, "", message, "")
			continue
		}
		without := s.translate(o, v, outline, slices.Delete(slices.Clone(selections), i, i+1))
		without.retry = without.retry || t.retry
		without.failedModules = append(without.failedModules, x.Name)
		without.fragments.Diagnostics = append(without.fragments.Diagnostics,
			o.About(snapshot.Warning, CodeFailed, "", message+"; the object is translated without the translator", ""))
		return without
	}
	t.finish()
	return t
}

// assumptions are the claims that the first run of the front end relied on, and its result.
type assumptions struct {
	// annotations are "key=value", and paths are the fields of paths that are not usable as written.
	annotations, paths []string
	routes             []*ir.RouteFragment
	diagnostics        []snapshot.Diagnostic
}

// assumeClaims returns claims for every path and every annotation with one of the prefixes, and records their use.
func (t *translation) assumeClaims(prefixes []string) ingress.Claims {
	return ingress.Claims{
		Annotation: func(o *snapshot.Object, key string) bool {
			claimed := hasPrefix(key, prefixes)
			if claimed {
				t.assumed.annotations = append(t.assumed.annotations, key+"="+o.Annotations[key])
			}
			return claimed
		},
		Path: func(field string) bool {
			t.assumed.paths = append(t.assumed.paths, field)
			return true
		},
	}
}

// checkClaims returns the front end's result for what the modules did handle.
func (t *translation) checkClaims() ([]*ir.RouteFragment, []snapshot.Diagnostic) {
	unapplied := func(annotation string) bool { return !slices.Contains(t.applied, annotation) }
	unmatched := func(field string) bool { return !t.rematched[field] }
	if len(t.failed) == 0 && !slices.ContainsFunc(t.assumed.annotations, unapplied) && !slices.ContainsFunc(t.assumed.paths, unmatched) {
		return t.assumed.routes, t.assumed.diagnostics
	}
	checked := t.frontEnd(ingress.Claims{
		Annotation: func(o *snapshot.Object, key string) bool { return !unapplied(key + "=" + o.Annotations[key]) },
		Path:       func(field string) bool { return t.rematched[field] },
		Failed:     len(t.failed) > 0,
	})
	t.fragments.Attachments = checked.Attachments // They close the routes for the annotations that no module has applied.
	return checked.Routes, checked.Diagnostics
}

func (t *translation) frontEnd(claims ingress.Claims) *ir.Fragments {
	switch t.source.GroupKind() {
	case ingress.Kind:
		claims.Outline = t.outline
		return t.stage.ingress.LowerWith(t.source, t.view, claims)
	case v3alpha1.KindMapping:
		return t.stage.emissary.Lower(t.source, t.view)
	}
	return t.stage.gateway.LowerWith(t.source, t.view, t.extensions)
}

// status is the response of a closed route. Gateway API asks for 500 if an ExtensionRef cannot be resolved.
func (b binding) status() uint32 {
	if b.extensionRef != "" {
		return http.StatusInternalServerError
	}
	return http.StatusServiceUnavailable
}

// fail closes the routes of the bindings and reports that on the route object.
func (t *translation) fail(bindings []binding, code *snapshot.Code, path, message, help string) {
	t.failed = append(t.failed, bindings...)
	for _, b := range bindings {
		if b.extensionRef != "" {
			t.extensions[b.object] = cmp.Or(t.extensions[b.object], message)
		}
		scope := "the routes of this " + t.source.Kind + " return"
		if b.rule > 0 {
			scope = fmt.Sprintf("spec.rules[%d] returns", b.rule-1)
		}
		text := fmt.Sprintf("%s; %s %d", message, scope, b.status())
		if len(t.fragments.Routes) == 0 {
			text = message
		}
		t.diagnostics = append(t.diagnostics, t.source.About(snapshot.Error, code, cmp.Or(path, b.extensionRef), text, help))
	}
}

// run calls one module and applies its result. After an error, the fragments are unchanged.
func (t *translation) run(x *selection) error {
	in := t.input(x)
	if len(in.bindings) == 0 {
		return nil
	}
	unit, err := in.unit(t.source)
	if err != nil {
		return err
	}
	t.calls++
	out := t.stage.call(x.Handle, unit)
	if len(out.Failures) > 0 { // a failure of the host; the outcome may hold the result for an earlier input
		t.retry = true
		return out.Failures[0].Err
	}
	if len(out.Excluded) > 0 {
		t.retry = t.retry || fault.Is(out.Excluded[0].Err, fault.Deadline)
		return out.Excluded[0].Err
	}
	for _, f := range out.Findings {
		t.report(in, f)
	}
	if !out.Changed {
		return nil
	}
	i := slices.IndexFunc(out.Items, func(i abi.Item) bool { return i.Kind == abi.KindTarget && i.Name == t.source.Name })
	if i < 0 || len(out.Items) != len(in.objects)+1 {
		return errors.New("items cannot be added or removed in phase attach")
	}
	if err := t.apply(in, out.Items[i].Value); err != nil {
		return fmt.Errorf("invalid output: %w", err)
	}
	objects := append([]snapshot.Ref{t.source.Ref}, t.attached(in.bindings)...)
	t.writes = slices.Grow(t.writes, len(out.Writes))
	for _, w := range out.Writes {
		t.writes = append(t.writes, Written(w, abi.Attach, unit.Key, objects))
	}
	return nil
}

// attached returns the distinct objects of the bindings, without the route object.
func (t *translation) attached(bindings []binding) (objects []snapshot.Ref) {
	for _, b := range bindings {
		if b.object != t.source.Ref && !slices.Contains(objects, b.object) {
			objects = append(objects, b.object)
		}
	}
	return objects
}

// CodeOf returns the code for a Wasm module's diagnostic. reported is the usual code of its phase.
func CodeOf(f wasm.Finding, reported *snapshot.Code) *snapshot.Code {
	if f.Unresolved {
		return CodeUnresolved
	}
	return reported
}

// report records a module's diagnostic. An error closes the routes that use its object.
func (t *translation) report(in *input, f wasm.Finding) {
	about, message := t.source, "translator "+f.Module+": "+f.Message
	if i := slices.IndexFunc(in.objects, func(o *snapshot.Object) bool { return f.Item != nil && itemName(o.Ref) == *f.Item }); i >= 0 {
		about = in.objects[i]
	}
	severity, code := Severities[f.Severity], CodeOf(f, CodeReported)
	if severity == snapshot.Error {
		t.failedModules = append(t.failedModules, f.Module)
	}
	if severity == snapshot.Error && about.Ref == t.source.Ref {
		t.fail(in.bindings, code, f.Path, message, f.Help)
		return
	}
	t.diagnostics = append(t.diagnostics, about.About(severity, code, f.Path, message, f.Help))
	if severity == snapshot.Error {
		t.fail(in.users[about.Ref], CodeUnresolved, "", about.Ref.String()+" is invalid", "fix the error on that object")
	}
}

func (t *translation) finish() {
	f := t.fragments
	if t.outline != nil {
		t.requireCertificates()
		t.finishIngress()
	} else if len(t.failed) > 0 {
		f.Status = t.frontEnd(ingress.Claims{}).Status
		f.Routes = slices.DeleteFunc(f.Routes, func(r *ir.RouteFragment) bool { return r.Shadow })
		for i, r := range f.Routes {
			if n := slices.IndexFunc(t.failed, func(b binding) bool { return b.covers(r.Route) }); n >= 0 {
				f.Routes[i] = closed(r, t.failed[n].status())
			}
		}
	}
	f.Diagnostics = append(slices.DeleteFunc(f.Diagnostics, t.isAboutAppliedAnnotation), t.diagnostics...)
	f.Attachments = slices.DeleteFunc(f.Attachments, t.standsForAppliedAnnotation)
	t.pruneClusters()
	t.dropUnusedBackendWarnings()
}

// dropUnusedBackendWarnings withdraws the prediction of status 503 for a path that the modules have turned into a redirect or a
// fixed response. An Ingress must name a Service even then, so that Service often does not exist.
func (t *translation) dropUnusedBackendWarnings() {
	f := t.fragments
	if len(t.failed)+len(f.TCPRoutes) > 0 { // With passthrough, only clear text is redirected.
		return
	}
	needsBackend := map[string]bool{} // by field
	for _, r := range f.Routes {
		isClosed := r.Route.Direct != nil && r.Route.Direct.Status >= http.StatusInternalServerError
		needsBackend[r.At] = needsBackend[r.At] || r.Route.Forward != nil || r.Shadow || isClosed
	}
	f.Diagnostics = slices.DeleteFunc(f.Diagnostics, func(d snapshot.Diagnostic) bool {
		isNeeded, hasRoute := needsBackend[strings.TrimPrefix(d.Path, "spec.service")] // A Mapping's route has no field.
		return problem.IsMissingService(d.Code) && hasRoute && !isNeeded
	})
}

func (t *translation) standsForAppliedAnnotation(a ir.Attachment) bool {
	guard := a.Policy.Annotation
	return guard != nil && guard.Parts == nil && slices.Contains(t.applied, guard.Key+"="+t.source.Annotations[guard.Key])
}

func (t *translation) isAboutAppliedAnnotation(d snapshot.Diagnostic) bool {
	return problem.IsUnappliedAnnotation(d.Code) && d.Object == t.object && slices.Contains(t.applied, d.Detail+"="+t.source.Annotations[d.Detail])
}

// finishIngress drops or closes the paths that the front end rejects, given what the modules handled.
func (t *translation) finishIngress() {
	checked, diagnostics := t.checkClaims()
	t.closePassthrough(checked)
	var routes []*ir.RouteFragment
	open := map[[2]string]bool{} // by field and host
	for _, r := range checked {
		isOpen := r.Route.Direct == nil || r.Route.Direct.Status == http.StatusNotFound // a rule without paths
		if open[[2]string{r.At, r.Hosts.Value}] = isOpen; !isOpen && !t.rematched[r.At] {
			routes = append(routes, r)
		}
	}
	for _, r := range t.fragments.Routes {
		if open[[2]string{r.At, r.Hosts.Value}] {
			routes = append(routes, r)
		} else if t.rematched[r.At] {
			routes = append(routes, closed(r, http.StatusServiceUnavailable))
		}
	}
	t.fragments.Routes, t.fragments.Diagnostics = routes, diagnostics
	t.canary, t.hostGuards = ingress.IsCanary(t.source) && len(t.applied) > 0, t.outline.HostGuards
	for _, r := range routes {
		if !t.isSolver(r) && !slices.Contains(t.hosts, r.Hosts.Value) {
			t.hosts = append(t.hosts, r.Hosts.Value)
		}
	}
	t.recordRedirects(routes, t.outline.Hosts)
}

func closed(f *ir.RouteFragment, status uint32) *ir.RouteFragment {
	out := *f
	out.Route = f.Route.Closed(status, true).Because(ir.ReasonModuleFailed)
	return &out
}
