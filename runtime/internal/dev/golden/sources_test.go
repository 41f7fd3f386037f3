package golden

import (
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// TestAddedObjectIsTheSourceOfItsChanges compares a golden input without one of its objects with the whole input. Half of the
// samples are objects that have another of their kind beside them.
func TestAddedObjectIsTheSourceOfItsChanges(t *testing.T) {
	t.Parallel()
	entries, err := os.ReadDir(casesDir)
	if err != nil {
		t.Fatal(err)
	}
	for seed, entry := range entries {
		t.Run(entry.Name(), func(t *testing.T) {
			t.Parallel()
			c := goldenCase(entry.Name())
			s := c.settings(t)
			objects := c.objects(t, s, "input.yaml")
			now := evaluateInTurn(t, s, objects)
			for _, added := range sampleOf(objects, uint64(seed), testenv.Effort(1, 3, 100)) {
				old := evaluateInTurn(t, s, objects.Derive(nil, []snapshot.Ref{added}, nil))
				for _, change := range plan.Compare(old, now) {
					if !namesTrueCause(change, added) {
						t.Errorf("adding %s: %s names %s", added, change.Summary(), change.Source)
					}
				}
			}
		})
	}
}

// sampleOf returns up to count objects of any kind, and up to count of a kind that has several.
func sampleOf(objects *snapshot.Snapshot, seed uint64, count int) []snapshot.Ref {
	var all []snapshot.Ref
	for _, kind := range objects.Kinds() {
		for o := range objects.List(kind) {
			all = append(all, o.Ref)
		}
	}
	slices.SortFunc(all, snapshot.Ref.Compare)
	rand.New(rand.NewPCG(seed, 0)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	first := min(count, len(all))
	isAlone := func(ref snapshot.Ref) bool { return objects.Len(ref.GroupKind()) == 1 }
	others := slices.DeleteFunc(slices.Clone(all[first:]), isAlone)
	return append(all[:first], others[:min(count, len(others))]...)
}

func namesTrueCause(change plan.Change, added snapshot.Ref) bool {
	named := change.Source.Object
	if named == added || named == (snapshot.Ref{}) || change.IsOldSource {
		return true
	}
	return indirectCause(change, added) != ""
}

// enablingKinds can put the values of other objects into effect, as a route does those of its Gateway's RoutePolicy.
const enablingKinds = "HTTPRoute GRPCRoute Ingress Mapping Service Secret Namespace IngressClass Listener Host RateLimitService Tenant Policy Translator"

// indirectCause returns the reason why a change may name another object than the added one, or "".
func indirectCause(change plan.Change, added snapshot.Ref) string {
	source := change.Source
	is := func(addedKind, field, namedKind string) bool {
		return added.Kind == addedKind && strings.HasPrefix(change.Field, field) && source.Object.Kind == namedKind
	}
	switch {
	case is("ConfigMap", "globalRateLimit", "Mapping"):
		return "the rate limit server puts the labels into effect"
	case is("Secret", "rateLimitServer", "ConfigMap"):
		return "the CA puts the server into effect"
	case source.Field != "" && slices.Contains(strings.Fields(enablingKinds), added.Kind):
		return "the added object puts a written value into effect"
	case source.By != "", source.Object.Kind == "Translator":
		return "a policy or translator chooses the value"
	case source.Object.Kind == "Tenant":
		return "a grant limits the value"
	case strings.HasSuffix(change.Field, ".content"):
		return "the added object refers to a Secret or ConfigMap"
	case strings.HasPrefix(change.Field, "response.") && source.Object.Kind == "RoutePolicy":
		return "the named policy has become invalid, and closes the route"
	case is("RoutePolicy", "backendRefs", "TCPRoute"), is("RoutePolicy", "ipDeny", "RoutePolicy"):
		return "the policy opens a closed stream route"
	case is("RoutePolicy", "reservedHeaders", "RoutePolicy"), is("RoutePolicy", "requestHeaders.remove", "RoutePolicy"):
		return "the route removes a header of the inherited policy"
	case is("RoutePolicy", "matches.queryParams", "HTTPRoute"):
		return "the guard keeps the named rule from taking the encoded form of its value"
	case is("RoutePolicy", "timeouts.request", "HTTPRoute"):
		return "the policy replaces a lower ceiling"
	case is("Gateway", "ipAllow", "RoutePolicy"):
		return "a tenant's listener inherits the guard of the added Gateway"
	case is("GatewayClass", "ipAllow", "RoutePolicy"):
		return "Ingresses inherit the guard of a Gateway of the added class"
	case is("ConfigMap", "accessLog.level", "RoutePolicy"):
		return "routeLevels puts the level into effect"
	case is("Module", "globalRateLimit", "Mapping"):
		return "default labels move a Mapping's own"
	case is("Mapping", "requestMirror", "Mapping"), is("Service", "requestMirror", "HTTPRoute"):
		return "a mirror gets its route or its backend"
	case is("AuthService", "authService", "AuthService"), is("Module", "grpcStats", "Module"), is("Policy", "grpcStats", "Module"):
		return "another object is merged into the named one"
	}
	return ""
}
