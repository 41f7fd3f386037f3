package status

import (
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// kind is a kind whose status is written. version applies if an object's own version is unknown.
type kind struct {
	snapshot.GroupKind
	plural, version string
}

func (k kind) resource() schema.GroupVersionResource {
	return schema.GroupVersionResource{Group: k.Group, Version: k.version, Resource: k.plural}
}

func emissary(k snapshot.GroupKind, plural string) kind { return kind{k, plural, "v3alpha1"} }

func chancery(name, plural string) kind {
	return kind{snapshot.GroupKind{Group: "chancery.dev", Kind: name}, plural, "v1alpha1"}
}

// conditionKinds are the kinds whose status reports the outcome in top-level conditions.
var conditionKinds = []kind{
	emissary(v3alpha1.KindAuthService, "authservices"),
	emissary(v3alpha1.KindConsulResolver, "consulresolvers"),
	emissary(v3alpha1.KindDevPortal, "devportals"),
	emissary(v3alpha1.KindHost, "hosts"),
	emissary(v3alpha1.KindKubernetesEndpointResolver, "kubernetesendpointresolvers"),
	emissary(v3alpha1.KindKubernetesServiceResolver, "kubernetesserviceresolvers"),
	emissary(v3alpha1.KindListener, "listeners"),
	emissary(v3alpha1.KindLogService, "logservices"),
	emissary(v3alpha1.KindMapping, "mappings"),
	emissary(v3alpha1.KindModule, "modules"),
	emissary(v3alpha1.KindRateLimitService, "ratelimitservices"),
	emissary(v3alpha1.KindTCPMapping, "tcpmappings"),
	emissary(v3alpha1.KindTLSContext, "tlscontexts"),
	emissary(v3alpha1.KindTracingService, "tracingservices"),
	chancery("Policy", "policies"),
	chancery("PolicyException", "policyexceptions"),
	chancery("Tenant", "tenants"),
	chancery("Translator", "translators"),
}

// byKind has every kind whose status is written, including both kinds of Ingress and those of Gateway API.
var byKind = func() map[snapshot.GroupKind]kind {
	all := map[snapshot.GroupKind]kind{
		ingress.Kind:                {ingress.Kind, "ingresses", "v1"},
		snapshot.KindKnativeIngress: {snapshot.KindKnativeIngress, "ingresses", "v1alpha1"},
	}
	for _, k := range slices.Concat(conditionKinds, gatewayKinds) {
		all[k.GroupKind] = k
	}
	return all
}()

// isConditionKind reports whether k is one of conditionKinds.
func isConditionKind(k snapshot.GroupKind) bool {
	return slices.ContainsFunc(conditionKinds, func(candidate kind) bool { return candidate.GroupKind == k })
}

// idsOf returns an object's ambassador_id. An object without that field belongs to all installations.
func idsOf(spec any) (ids v3alpha1.AmbassadorID, has bool) {
	v := reflect.ValueOf(spec)
	if v.Kind() != reflect.Pointer || v.IsNil() || v.Elem().Kind() != reflect.Struct {
		return nil, false
	}
	field := v.Elem().FieldByName("AmbassadorID")
	if !field.IsValid() {
		return nil, false
	}
	ids, has = field.Interface().(v3alpha1.AmbassadorID)
	return ids, has
}
