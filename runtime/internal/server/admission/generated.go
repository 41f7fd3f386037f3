package admission

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gatewayschema"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
)

// This file reviews the objects that Wasm modules generate from a custom object, as if its author had written them. The dry run
// cannot do that: it evaluates admission policies at the gateway's enforcement point, and without the stored version.

// evaluateGenerated adds the results of the admission policies for the generated objects. It runs after evaluatePolicies.
func (a *Reviewer) evaluateGenerated(q *admissionRequest, r *admissionResponse) {
	if !r.Allowed || q.Operation == "DELETE" || a.config().Extender == nil {
		return
	}
	source, _ := decodeRequest(q.Object)
	if source == nil || isBuiltIn(source.GroupKind()) || !a.hasAdmissionPolicy() {
		return
	}
	cluster := cmp.Or(q.cluster, a.live())
	stored := map[snapshot.Ref]*snapshot.Object{}
	oldSource, _ := decodeRequest(q.OldObject)
	if oldSource != nil {
		for _, o := range a.generate(cluster, oldSource) {
			stored[o.Ref] = o
		}
	}
	generated := a.generate(cluster, source)
	guardsMore := isOtherGatewaysPolicy(source) && keepsSettings(oldSource, source) && addsGuard(slices.Collect(maps.Values(stored)), generated)
	// A policy can read the other objects, such as the RoutePolicy of a route.
	cluster = cluster.Derive(append(slices.Clone(generated), source), nil, cluster.Findings())
	for _, o := range generated {
		if a.isOfOtherController(cluster, o) {
			continue
		}
		old := stored[o.Ref]
		results, known := a.reviewGenerated(cluster, o, old)
		// Like an edit of labels, an edit that keeps the object's content is rejected only for the errors that it adds.
		keepsContent := old != nil && classify(&admissionRequest{Operation: "UPDATE", Object: o.Raw, OldObject: old.Raw}) != contentChange
		if keepsContent || classify(q) == metadataChange {
			for i, d := range results {
				if slices.ContainsFunc(known, func(k snapshot.Diagnostic) bool { return problem.VersionKeyOf(&k) == problem.VersionKeyOf(&d) }) {
					results[i].Severity = max(d.Severity, snapshot.Warning)
				}
			}
		}
		if guardsMore && o.GroupKind() == v1alpha1.KindRoutePolicy {
			r.holdDenials(results)
		} else {
			r.addPolicyResults(results, known)
		}
	}
}

// isBuiltIn reports whether a kind is closed to Wasm modules. Other gateways' policies are known kinds, but are translated.
func isBuiltIn(k snapshot.GroupKind) bool { return api.Known(k) && !api.IsForeignPolicy(k) }

func isOtherGatewaysPolicy(o *snapshot.Object) bool {
	return api.IsForeignPolicy(o.GroupKind()) || o.Group == api.KindSecurityPolicy.Group
}

func (a *Reviewer) hasAdmissionPolicy() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(a.admitter.Policies(), func(p *engine.Policy) bool { return !p.Inputs.Compiled() })
}

// generate returns the objects that the Wasm modules generate from a version of a custom object. The dry run reports a failure.
func (a *Reviewer) generate(cluster *snapshot.Snapshot, source *snapshot.Object) (generated []*snapshot.Object) {
	a.generating.Lock()
	defer a.generating.Unlock()
	if a.extender == nil {
		a.extender = a.config().ForDryRun().Extender
	}
	run := a.extender.Begin()
	if run == nil {
		return nil
	}
	defer run.End()
	objects := cluster.Derive([]*snapshot.Object{source}, nil, cluster.Findings())
	if modules, listsKinds := a.extender.(gatewayschema.KindReader); listsKinds {
		objects = a.defaults.Apply(objects, modules)
	}
	lowered := run.Lower(objects, isBuiltIn)
	if lowered.Untranslated[source.Ref] { // The output may be that of an earlier review.
		return nil
	}
	for _, o := range lowered.Objects {
		isShadowed := cluster.Get(o.GroupKind(), o.Namespace, o.Name) != nil // by a written object
		if o.Root().Ref == source.Ref && !o.Withheld && !isShadowed {
			generated = append(generated, o)
		}
	}
	return generated
}

// isOfOtherController reports whether the denial of a generated object would block only a change of another controller's traffic.
func (a *Reviewer) isOfOtherController(cluster *snapshot.Snapshot, o *snapshot.Object) bool {
	policy, isPolicy := o.Spec.(*v1alpha1.RoutePolicySpec)
	if !isPolicy || !isOtherGatewaysPolicy(o.Root()) {
		return a.isOtherIngress(cluster, o) || a.onlyAdopted(cluster, o.Raw)
	}
	options := a.config().FrontEnd().Options()
	for _, t := range policy.TargetRefs {
		target := cluster.Get(snapshot.GroupKind{Group: cmp.Or(t.Group, api.KindGateway.Group), Kind: t.Kind}, o.Namespace, t.Name)
		if target != nil && gatewayapi.OwnershipOf(target, &options, snapshot.NewView(cluster)) == gatewayapi.Owned {
			return false
		}
	}
	return true
}

// reviewGenerated returns the policies' results for a generated object, and those for its stored version, which may be nil.
func (a *Reviewer) reviewGenerated(cluster *snapshot.Snapshot, o, old *snapshot.Object) (results, known []snapshot.Diagnostic) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if old == nil {
		return forSource(o, a.admitter.Review(cluster, o, nil, "CREATE").Findings), nil
	}
	known = forSource(old, a.admitter.Review(cluster, old, old, "UPDATE").Findings)
	return forSource(o, a.admitter.Review(cluster, o, old, "UPDATE").Findings), known
}

// forSource returns the results of policies for a generated object as diagnostics of its custom object, in the gateway's words.
func forSource(o *snapshot.Object, found []snapshot.Diagnostic) (results []snapshot.Diagnostic) {
	source := o.Root()
	for _, d := range found {
		if d.Policy == "" { // The dry run reports it.
			continue
		}
		for key := range source.Labels {
			if _, isCopied := o.Labels[key]; !isCopied && strings.Contains(d.Message, key) {
				d.Help = cmp.Or(d.Help, "a generated object has only the labels that its Wasm module sets")
			}
		}
		d.Message = "the " + o.Ref.String() + " that a Wasm module generates from it: " + strings.TrimPrefix(d.Path+": ", ": ") + d.Message
		d.Object, d.Path = source.Ref, ""
		results = append(results, d)
	}
	return results
}
