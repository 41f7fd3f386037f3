package assume

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// reportedClientSettings returns a stand-in for each hidden ConfigMap whose client settings a TenantReport has.
func (a *assumptions) reportedClientSettings() (put []*snapshot.Object, isComplete map[snapshot.Ref]bool) {
	isComplete = map[snapshot.Ref]bool{}
	for _, r := range a.Reports {
		for name, settings := range r.ClientSettings() {
			ref := snapshot.Ref{Kind: snapshot.KindConfigMap.Kind}
			ref.Namespace, ref.Name, _ = strings.Cut(name, "/")
			if _, isDone := isComplete[ref]; isDone || !a.mayExist(ref) {
				continue
			}
			doc, err := placeholder(ref, "") // A Gateway can keep its CA in the same ConfigMap.
			if err != nil {
				continue // The ConfigMap stays a gap.
			}
			data := doc["data"].(plain.Object)
			if ref.Name == api.DefaultsName { // Its unknown keys are errors.
				clear(data)
			}
			data[api.KeyClientSettings] = string(settings.Values)
			put, isComplete[ref] = appendAssumed(put, doc), !settings.Partial
		}
	}
	return put, isComplete
}

// usesDefault reports whether the reader's Ingresses get the default Listeners or Host, with reported client settings or a Gateway's
// routes. An assumed object of that kind would replace them, and so lose those routes or a setting such as httpsRedirect.
func (a *assumptions) usesDefault(k snapshot.GroupKind) bool {
	isShared := func(o *snapshot.Object) bool { return o.Annotations[gatewayapi.AnnotationServesIngresses] == "true" }
	if a.hasAny(api.KindGateway, isShared) {
		return true
	}
	if len(a.Reports) == 0 || a.known.Len(ingress.Kind) == 0 {
		return false
	}
	r := a.Reports[0]
	_, hasSettings := r.ClientSettings()[a.Platform+"/"+api.DefaultsName]
	mayHaveKind := func(namespace string) bool { return r.PlatformMayHave(k, namespace) }
	return hasSettings && !slices.ContainsFunc(a.PlatformNamespaces, mayHaveKind)
}
