package salvage

import (
	"crypto/sha256"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// ClosesIfInvalid reports whether o is a RoutePolicy with a guard, or with a setting that fails like one. o may be nil.
func ClosesIfInvalid(o *snapshot.Object) bool {
	if o == nil || !object.IsRoutePolicy(o.Ref) {
		return false
	}
	spec := specOf(o)
	isSet := func(name string) bool { return spec[name] != nil }
	return api.HasGuard(o) || slices.ContainsFunc(strictSettings, isSet)
}

// ReplacementPolicy returns the RoutePolicy to compile in place of a rejected one, or nil. If only traffic settings and entries
// of ipAllow are unreadable, that is the rest of the policy. Otherwise it is a withheld policy, which closes its apparent targets
// if either version could have a guard.
func (r Rejected) ReplacementPolicy() *snapshot.Object { return r.replacement(r.policyParts()) }

func (r Rejected) replacement(p policyParts) *snapshot.Object {
	if r.isEmbeddedInOtherNamespace() {
		return nil
	}
	restIsValid := p.repaired && len(p.broken) == 0
	// The stages check an embedded object against its parent, which a document lacks.
	if restIsValid && !r.Document.isEmbedded {
		if o, _ := api.Decode(encodeJSON(p.body), r.source(), nil); o != nil {
			return o
		}
	}
	return r.withheldPolicy(p)
}

// isEmbeddedInOtherNamespace reports whether the policy is in an annotation outside the namespace that it names. A broken
// annotation in the namespace blog must not make GET /cart of the namespace shop fail.
func (r Rejected) isEmbeddedInOtherNamespace() bool {
	return r.Cause != nil && r.Cause.ParentNamespace != "" && r.Cause.ParentNamespace != r.Ref.Namespace
}

func (r Rejected) source() snapshot.Source {
	switch {
	case r.Written != nil:
		return r.Written.Source
	case r.Cause != nil:
		return snapshot.Source{Position: r.Cause.Position}
	}
	return snapshot.Source{}
}

func (r Rejected) withheldPolicy(p policyParts) *snapshot.Object {
	metadata := map[string]any{"name": r.Ref.Name, "namespace": r.Ref.Namespace}
	fromCluster := r.Document != nil && r.Document.UID != ""
	if fromCluster || r.Written != nil { // The status must refer to the rejected version.
		metadata["uid"] = lookup(p.body, "metadata", "uid")
		metadata["generation"] = lookup(p.body, "metadata", "generation")
	}
	spec := r.withheldSpec(p)
	version := r.Ref.Group + "/v1alpha1"
	raw := encodeJSON(map[string]any{"apiVersion": version, "kind": r.Ref.Kind, "metadata": metadata, "spec": spec})
	o, _ := api.Decode(raw, r.source(), nil)
	if o == nil { // Its name is invalid.
		o = &snapshot.Object{Ref: r.Ref, APIVersion: version, Spec: spec, Raw: raw, Source: r.source()}
	}
	sum := sha256.Sum256(raw)
	o.Hash = snapshot.Hash(sum[:len(o.Hash)])
	o.Withheld = true
	if r.Written != nil {
		o.Parent = r.Written.Parent
	}
	return o
}

func (r Rejected) withheldSpec(p policyParts) *v1alpha1.RoutePolicySpec {
	spec := &v1alpha1.RoutePolicySpec{
		TargetRefs:      apparentTargets(p.body, r.Document),
		TargetSelectors: r.apparentSelectors(p.body, r.Previous),
	}
	// A mistake is not a request to remove a guard. After an edit to "targetRefs: 7", GET /admin must not pass unguarded.
	wasGuard := ClosesIfInvalid(r.Previous)
	mayLackTargets := len(spec.TargetRefs) == 0 || slices.ContainsFunc(namesIn(p.broken), mayBeTarget)
	if wasGuard && mayLackTargets {
		spec.TargetRefs = appendTargets(spec.TargetRefs, specOf(r.Previous), false)
	}
	if wasGuard || p.mayHaveGuard() {
		spec.IPDeny = []string{"0.0.0.0/0", "::/0"} // The targets of a withheld policy with any guard get status 503.
	}
	hadAllowList := wasGuard && mayHaveAllowList(decodeJSON(r.Previous.Raw))
	if hadAllowList || mayHaveAllowList(p.body) {
		spec.IPAllow = []string{"0.0.0.0/32"} // Only this guard also closes the TCP and TLS listeners of a Gateway.
	}
	return spec
}

// mayHaveAllowList reports whether a policy names address lists, or has a field that resembles ipAllow.
func mayHaveAllowList(body map[string]any) bool {
	names := fieldNames(string(encodeJSON(withoutHarmlessParts(body))))
	isAllowList := func(name string) bool { return resembles(name, "ipAllow") && name != "allow" } // "allow" is a field of authorization.
	return namesLists(body["metadata"]) || slices.ContainsFunc(names, isAllowList)
}

// mayHaveGuard reports whether any part of the policy, broken or not, could restrict access. If a policy has only timeouts and
// a misspelled kind, GET /admin keeps working. With ipAllow, or with a field that Chancery does not know, it gets status 503.
func (p *policyParts) mayHaveGuard() bool {
	if p.unknown {
		return true
	}
	readable := encodeJSON(withoutHarmlessParts(p.body))
	names := append(namesIn(p.broken), fieldNames(string(readable))...)
	return namesLists(p.body["metadata"]) || slices.ContainsFunc(names, mayBeGuard) || slices.ContainsFunc(names, mayBeStrictSetting)
}

// namesLists reports whether the metadata has a key for address lists at any depth.
func namesLists(metadata any) bool {
	fields, _ := metadata.(map[string]any)
	for key, value := range fields {
		if api.MeansAllowLists(key) || namesLists(value) {
			return true
		}
	}
	return false
}

// withoutHarmlessParts returns a copy of a policy without its metadata, selectors and traffic settings. A label "auth" or a
// response header "content-security-policy" is not a guard.
func withoutHarmlessParts(body map[string]any) map[string]any {
	body = clone(body).(map[string]any)
	delete(body, "metadata")
	delete(body, "status")
	spec, _ := body["spec"].(map[string]any)
	maps.DeleteFunc(spec, func(name string, value any) bool { return isHarmlessSetting(name, value) || isSelectorField(name) })
	return body
}
