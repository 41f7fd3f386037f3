package classify

import (
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/products"
)

// serviceSettings are the fields of a Service that decide neither which clients reach it, nor which Pods and ports they reach.
const serviceSettings = `spec.ports.name spec.ports.appProtocol spec.sessionAffinity* spec.clusterIP*
	spec.internalTrafficPolicy spec.trafficDistribution spec.publishNotReadyAddresses spec.healthCheckNodePort`

var (
	// versionLabels change with each release of a chart or application.
	versionLabels = []string{"helm.sh/chart", "chart", "version", "app.kubernetes.io/version"}
	// harmlessValue matches the keys of Helm values and helmfiles that configure a workload, or that cannot admit a client.
	harmlessValue = regexp.MustCompile(`^(image.*|\w+Image(Tag)?|tag|version|resources|replicas|replicaCount|autoscaling|env|extraEnv.*|\w+Probe|healthCheck|` +
		`\w*[tT]imeouts?|log(s|ging|Level)|affinity|nodeSelector|tolerations)$`)
	// routeKind matches the kinds that are named like routes.
	routeKind = regexp.MustCompile(`^(HTTPProxy|VirtualService|VirtualServer)$|(Ingress|Route)$|IngressRoute`)
	// kindCanary stands for the route that Flagger generates from it. Monitoring tools have a kind Canary too.
	kindCanary = snapshot.GroupKind{Group: "flagger.app", Kind: "Canary"}
)

// IsNamedLikeRoute reports whether the objects of a kind are probably routes.
func IsNamedLikeRoute(kind snapshot.GroupKind) bool {
	return kind == kindCanary || routeKind.MatchString(kind.Kind)
}

// IsProductKind reports whether a kind configures a gateway or load balancer.
func IsProductKind(kind snapshot.GroupKind) bool {
	return IsNamedLikeRoute(kind) || products.Has(kind.Group, kind.Kind)
}

// IsProductAnnotation reports whether an annotation configures a gateway or load balancer.
func IsProductAnnotation(key string) bool {
	prefix, name, hasPrefix := strings.Cut(key, "/")
	return hasPrefix && products.Has(prefix, name)
}

// IsHarmless reports whether the edited field cannot admit a client.
func (e Edit) IsHarmless() bool {
	if label := e.KeyIn("labels"); slices.Contains(versionLabels, label) {
		return e.Keys[0] == "metadata" // Elsewhere, it selects pods.
	}
	if api.MeansRoutePolicies(e.KeyIn("annotations")) && !e.Within("metadata") {
		return false // It guards a generated route, which is not in the input.
	}
	if key := e.KeyIn("annotations"); key != "" && !IsProductAnnotation(key) {
		return true
	}
	if e.Within("spec.mergeType") { // Without the merge, a route loses the rate limit of its Gateway.
		return e.Old == nil && api.HasOnlyTrafficSettings(e.Kind)
	}
	return e.isListed(products.Harmless)
}

// IsIndependentOfParent reports whether no Gateway or Host can make the edited field of a route or its policy admit a client.
func (e Edit) IsIndependentOfParent() bool {
	return e.Within(`spec.cors.methods spec.cors.*headers spec.cors.*Methods spec.cors.*Headers
		spec.rules.filters.cors.*Methods spec.rules.filters.cors.*Headers
		spec.redirect_response_code spec.rules.filters.requestRedirect.statusCode`)
}

// IsGuard reports whether the edited field belongs to a guard, which can only reject requests.
func (e Edit) IsGuard() bool { return e.isListed(products.Guard) }

// IsTarget reports whether the edited field selects the objects to which a policy applies.
func (e Edit) IsTarget() bool {
	namesService := e.Kind.Kind == "DestinationRule" && e.Within("spec.host")
	return namesService || e.Within("spec.targetRef spec.targetRefs spec.targetSelectors")
}

// IsLoadBalancer reports whether the edited field of a Service may decide which clients outside the cluster reach it, or its destination.
func (e Edit) IsLoadBalancer() bool {
	return e.Within("spec") && !e.Within(serviceSettings)
}

func (e Edit) isListed(class products.Class) bool {
	if prefix, name, isAnnotation := strings.Cut(e.KeyIn("annotations"), "/"); isAnnotation {
		return class.HasAnnotation(prefix, name)
	}
	return e.Within(class.Fields(e.Kind.Group, e.Kind.Kind))
}
