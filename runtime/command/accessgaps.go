package command

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/access"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/files"
	"github.com/chancery-gateway/chancery/snapshot/kube"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ingress"
)

// dispensableKinds can be hidden by RBAC without hiding a route or guard. Certificates are replaced by placeholders.
var dispensableKinds = []string{"Secret", "ConfigMap", "Endpoints", "EndpointSlice", "Pod", "LogService", "TracingService", "DevPortal"}

// withGaps adds to an access report the reasons why the cluster can behave differently from the compiled input.
func withGaps(r access.Report, old, now *translators.Result, skipped []report.SkippedClass) access.Report {
	changed, changedGroups := map[snapshot.Ref]bool{}, map[string]bool{}
	routeChanged, hasAuth := false, false
	for range now.Snapshot.List(v3alpha1.KindAuthService) {
		hasAuth = true
	}
	for _, c := range now.Snapshot.Changes(old.Snapshot) {
		if c.Old != nil && c.New != nil && c.Old.Hash == c.New.Hash {
			continue
		}
		ref := cmp.Or(c.New, c.Old).Ref
		changed[ref], routeChanged = true, routeChanged || ref.IsRoute()
		changedGroups[ref.Group] = true
		if input.IsRelease(ref.GroupKind()) {
			r.Unchecked = append(r.Unchecked, ref.String()+" changed, but the routes that it creates are not in the input")
		}
		if mayGuardElsewhere(ref.GroupKind()) {
			r.Unchecked = append(r.Unchecked, ref.String()+" changed, but Chancery does not compare the rules of another gateway's policy")
		}
		if !hasAuth && bypassesAuth(c.New) && !bypassesAuth(c.Old) {
			r.Unchecked = append(r.Unchecked, ref.String()+" sets bypass_auth, but the input has no AuthService")
		}
	}
	if routeChanged && len(old.Program.Listeners)+len(now.Program.Listeners) == 0 {
		r.Unchecked = append(r.Unchecked, "routes changed, but the input serves no port; add its Listeners or Gateways, or use --cluster")
	}
	for _, class := range skipped {
		group, flag := api.KindGatewayClass.Group, "--adopt-gateway-classes"
		if class.Kind == ingress.KindClass.Kind {
			group, flag = ingress.KindClass.Group, "--adopt-ingress-classes"
		}
		if class.Routes > 0 && (changedGroups[group] || changedGroups[v1alpha1.KindRoutePolicy.Group]) {
			r.Unchecked = append(r.Unchecked, "the routes of "+class.Kind+" "+class.Name+" were skipped; use "+flag+" "+class.Name)
		}
	}
	for _, d := range now.Diagnostics {
		// A Host or Gateway can affect each changed route.
		mayServeChange := routeChanged && !d.Object.IsRoute()
		if isInputGap(d, changed[d.Object] || mayServeChange) {
			r.Unchecked = append(r.Unchecked, describeGap(d))
		}
	}
	slices.Sort(r.Unchecked)
	for _, d := range now.Diagnostics { // last, because the text formats abbreviate the list
		if input.IsLeftOut(d) {
			r.Unchecked = append(r.Unchecked, describeGap(d))
		}
	}
	r.Unchecked = slices.Compact(r.Unchecked)

	for _, reason := range hiddenWidenings(old, now, len(changed) > 0) {
		r.Widens = true
		r.Changes = append(r.Changes, access.Change{Kind: access.Weakened, Responsible: []snapshot.Ref{}, Message: reason})
	}
	return r
}

// isInputGap reports whether a diagnostic shows that a file is unreadable, or that a change depends on a missing object.
func isInputGap(d snapshot.Diagnostic, concernsChange bool) bool {
	switch {
	case d.Position.File == "":
		return false
	case d.Code == input.RenderFailed:
		return true
	case d.Code.Class == snapshot.Unresolved:
		return concernsChange && d.Severity != snapshot.Info
	}
	return d.Code.Class == snapshot.Unreadable && d.Severity == snapshot.Error
}

// hiddenWidenings returns the reasons why access may widen in routes that both sides leave out.
func hiddenWidenings(old, now *translators.Result, objectsChanged bool) (reasons []string) {
	var hidden []string
	for _, d := range now.Snapshot.Findings() {
		if d.Code == kube.Hidden && !slices.Contains(dispensableKinds, d.Object.Kind) {
			hidden = append(hidden, d.Object.Kind)
		}
	}
	if len(hidden) > 0 && objectsChanged {
		reasons = append(reasons, "RBAC hides kinds that affect routes or guards: "+strings.Join(hidden, ", "))
	}
	// A policy whose Rego is not loaded removes its routes from both sides, so the deletion of their guard would go unnoticed.
	if i := slices.IndexFunc(now.Diagnostics, isRemovedByBrokenPolicy); i >= 0 && objectsChanged {
		reasons = append(reasons, "the objects that policy "+now.Diagnostics[i].Policy+" matches are not compared; fix the policy, or load its Rego with --policies")
	}
	if !maps.Equal(unseenModuleInputs(old), unseenModuleInputs(now)) {
		reasons = append(reasons, "the Translator or a route of a Wasm module that is not checked has changed")
	}
	return reasons
}

func isRemovedByBrokenPolicy(d snapshot.Diagnostic) bool {
	return d.Code == engine.CodeBroken && d.Severity == snapshot.Error && !d.KeepServing
}

// unseenModuleInputs returns the versions of the Translators that could not be loaded, and of the routes that need a Wasm module.
func unseenModuleInputs(r *translators.Result) map[snapshot.Ref]string {
	versions := map[snapshot.Ref]string{}
	for _, d := range r.Diagnostics {
		if d.Code != input.UnseenModule {
			continue
		}
		versions[d.Object] = d.Document
		if o := r.Snapshot.Get(d.Object.GroupKind(), d.Object.Namespace, d.Object.Name); o != nil {
			versions[d.Object] = o.Hash.String()
		}
	}
	return versions
}

// mayGuardElsewhere reports whether the kind is a policy with which another gateway can limit access.
func mayGuardElsewhere(k snapshot.GroupKind) bool {
	extendsEnvoyGateway := k.Group == api.KindSecurityPolicy.Group &&
		slices.Contains([]string{"ClientTrafficPolicy", "EnvoyExtensionPolicy", "EnvoyPatchPolicy"}, k.Kind)
	return extendsEnvoyGateway || api.IsForeignPolicy(k)
}

func describeGap(d snapshot.Diagnostic) string {
	return cmp.Or(d.Position.String(), d.Object.String()) + ": " + d.Message + " [" + d.Code.ID + "]"
}

// changedUnrendered returns the files with unrendered input that can affect routing and is not the same on both sides.
// paths are the arguments of the command.
func changedUnrendered(old, now *translators.Result, paths []string) []string {
	type source struct {
		object        snapshot.Ref
		file, content string
	}
	only := map[source]string{} // the inputs of one side, to their files
	for side, r := range []*translators.Result{old, now} {
		inputs := map[source]string{}
		for _, d := range r.Diagnostics {
			if d.Code != files.Unrendered {
				continue
			}
			in := source{object: d.Object, content: d.Document}
			if d.Object.Name == "" {
				in.file, _ = filepath.Rel(paths[min(side, len(paths)-1)], d.Position.File)
			} else if o := r.Snapshot.Get(d.Object.GroupKind(), d.Object.Namespace, d.Object.Name); o != nil {
				in.content += o.Hash.String()
			}
			if in.content != "" {
				inputs[in] = d.Position.File
			}
		}
		for in, file := range inputs {
			if _, both := only[in]; both {
				delete(only, in)
			} else {
				only[in] = file
			}
		}
	}
	return slices.Compact(slices.Sorted(maps.Values(only)))
}

func bypassesAuth(o *snapshot.Object) bool {
	if o == nil {
		return false
	}
	m, ok := o.Spec.(*v3alpha1.MappingSpec)
	return ok && m.BypassAuth
}
