package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// This file implements mergeType. A field that only the parent sets is inherited from the parent's RoutePolicy, so its Secrets stay
// in the parent's namespace. A field that both policies set is merged here, and replaces the parent's.

const strategicMerge = "StrategicMerge"

// mergeKeys identify the elements of the lists that StrategicMerge combines. Any other list replaces the parent's.
var mergeKeys = map[string]string{
	"compression":               "type",
	"compressor":                "type",
	"httpUpgrade":               "type",
	"extAuth.contextExtensions": "name",
	"rateLimit.local.rules":     "clientSelectors",
}

// references are the fields that name an object in the namespace of the policy that sets them.
var references = []string{
	"basicAuth.users", "oidc.clientSecret", "oidc.clientIDRef",
	"extAuth.http.backendRef", "extAuth.http.backendRefs", "extAuth.grpc.backendRef", "extAuth.grpc.backendRefs",
}

// mergeParent replaces the spec with the result of the merge.
func (t *translation) mergeParent(mergeType string) {
	// A rule's policy is merged with the Gateway's, and not with the route's. The route's RoutePolicy may skip the Gateway's guards,
	// so the rule cannot inherit them, and needs a copy of every field.
	t.merges = t.ofRoute == nil
	var merged object
	for _, parent := range t.parents {
		next := t.mergedWith(parent, mergeType)
		if merged != nil && !reflect.DeepEqual(merged, next) {
			t.unsupported(t.spec.At("mergeType"), "the route's listeners have different policies, so the merge has several results",
				"use one route for each listener, or remove mergeType and write all fields in this policy")
			return
		}
		merged = next
	}
	if merged != nil {
		var item sdk.Item
		item.Value, _ = json.Marshal(object{"spec": merged}) // It was decoded from JSON.
		t.spec = item.Field("spec")
	}
}

func (t *translation) mergedWith(parent *policy, mergeType string) object {
	own := decodeSpec(t.Item)
	if parent == nil {
		return own
	}
	inherited := decodeSpec(parent.Item)
	maps.DeleteFunc(inherited, func(name string, _ any) bool { return !t.needsCopy(parent, name) })
	for _, reference := range references {
		path := strings.Split(reference, ".")
		isCopied := inherited[path[0]] != nil && parent.sets(path...) && !t.spec.At(path...).IsSet()
		if isCopied && parent.Namespace != t.Namespace {
			t.unsupported(t.spec.At("mergeType"), fmt.Sprintf("the merge needs %s of %s/%s, which is in another namespace", reference, parent.Namespace, parent.Name),
				"set "+reference+" in this policy too")
		}
	}
	return mergeObjects("", inherited, own, mergeType)
}

// needsCopy reports whether a field of the parent must be translated together with the policy's own fields.
func (t *translation) needsCopy(parent *policy, name string) bool {
	if !t.merges || t.spec.At(name).IsSet() {
		return true
	}
	// Rules name JWT providers, and providers can read the tokens of a login.
	usesTokens := t.spec.At("jwt").IsSet() || t.spec.At("oidc").IsSet() || readsClaims(t.spec)
	switch name {
	case "jwt":
		return usesTokens
	case "authorization":
		return usesTokens && readsClaims(parent.spec)
	case "oidc":
		canStayInherited := parent.Namespace != t.Namespace && !parent.sets("jwt") && !parent.sets("oidc", "cookieNames")
		return usesTokens && !canStayInherited
	}
	return false
}

func readsClaims(spec *sdk.Field) bool {
	return slices.ContainsFunc(spec.At("authorization", "rules").List(), func(rule *sdk.Field) bool {
		return rule.At("principal", "jwt").IsSet()
	})
}

func decodeSpec(item sdk.Item) (spec object) {
	_ = json.Unmarshal([]byte(item.Field("spec").JSON()), &spec) // A spec with targets is an object.
	for _, name := range bindingFields {
		delete(spec, name)
	}
	// The API server fills in this default, so a policy in a file must not inherit failOpen either.
	if auth, ok := spec["extAuth"].(object); ok && auth["failOpen"] == nil {
		auth["failOpen"] = false
	}
	return spec
}

func mergeObjects(prefix string, parent, own object, mergeType string) object {
	merged := object{}
	maps.Copy(merged, parent)
	for name, value := range own {
		switch value := value.(type) {
		case nil: // The API server removes a null.
		case object:
			inherited, _ := parent[name].(object)
			if mergeType == strategicMerge && prefix+name == "oidc.postLogoutRedirect" {
				inherited = nil // Its members exclude each other, so Envoy Gateway replaces it as a whole.
			}
			merged[name] = mergeObjects(prefix+name+".", inherited, value, mergeType)
		case []any:
			inherited, _ := parent[name].([]any)
			merged[name] = mergeLists(mergeKeys[prefix+name], inherited, value, mergeType)
		default:
			merged[name] = value
		}
	}
	return merged
}

func mergeLists(key string, parent, own []any, mergeType string) []any {
	if len(own) == 0 && parent != nil {
		return parent // Envoy Gateway omits an empty list from the patch.
	}
	if key == "" || mergeType != strategicMerge {
		return own
	}
	keyOf := func(element any) any {
		members, _ := element.(object)
		if _, isList := members[key].([]any); isList {
			return element // Rate limits with selectors add up.
		}
		return members[key]
	}
	for _, inherited := range parent {
		if !slices.ContainsFunc(own, func(element any) bool { return reflect.DeepEqual(keyOf(element), keyOf(inherited)) }) {
			own = append(own, inherited)
		}
	}
	return own
}
