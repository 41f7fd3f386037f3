package session

import (
	"encoding/json"
	"maps"

	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/clusterpolicy"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// predictAdmission adds the decisions of the input's ValidatingAdmissionPolicies to a result.
func (sess *Session) predictAdmission(r *preview.Result) {
	policies := clusterpolicy.Load(r.Input)
	if policies.IsEmpty() {
		return
	}
	predicted := policies.Predict(Writes(r.Input, policies.Manifests()), sess.Input.AllowUnchecked)
	r.Diagnostics = snapshot.SortDiagnostics(append(r.Diagnostics, predicted...))
}

// Writes pairs manifests of a revision with their stored versions.
func Writes(in *input.Revision, manifests []*snapshot.Object) []clusterpolicy.Write {
	writes := make([]clusterpolicy.Write, len(manifests))
	for i, o := range manifests {
		writes[i] = writeOf(in, in.AsWritten(o))
	}
	return writes
}

func writeOf(in *input.Revision, o *snapshot.Object) clusterpolicy.Write {
	if in.Stored == nil || in.Unrendered[o.Ref] {
		return clusterpolicy.Write{Object: withDefaults(o)}
	}
	old := in.AsWritten(lookUp(in.Stored, o.Ref))
	if old == nil {
		return clusterpolicy.Write{Object: withDefaults(o), IsEdit: true}
	}
	applied := withStoredClass(old, asApplied(old, o))
	compared := *old
	if isFromCluster(old) { // Its deployer adds these labels again.
		compared.Labels = maps.Clone(old.Labels)
		maps.DeleteFunc(compared.Labels, func(key, _ string) bool { return clusterpolicy.IsDeployerLabel(key) && o.Labels[key] == "" })
	}
	return clusterpolicy.Write{Object: withDefaults(applied), Old: withDefaults(old), IsEdit: !isUnchanged(&compared, applied)}
}

// withStoredClass gives an Ingress without a class that of its version in a cluster. The API server has set the default class there,
// and an apply keeps it.
func withStoredClass(old, now *snapshot.Object) *snapshot.Object {
	const field = "spec.ingressClassName"
	if !isFromCluster(old) || now.GroupKind() != ingress.Kind || ingress.ClassOf(now) != "" {
		return now
	}
	class := plain.TextAt(plain.Decode(old.Raw), field)
	if class == "" {
		return now
	}
	fields := plain.Decode(now.Raw)
	plain.Set(fields, field, class)
	applied := *now
	applied.Raw, _ = json.Marshal(fields) // decoded JSON
	return &applied
}
