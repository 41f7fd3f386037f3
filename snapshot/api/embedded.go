package api

import (
	"fmt"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

// configAnnotation holds the objects that a Service or an Ingress embeds.
const configAnnotation = "getambassador.io/config"

var codeEmbedded = snapshot.Forbidden.Code("CH-API-013", "An annotation cannot define this object",
	"An annotation defines a Service, endpoints, a cluster-scoped object, or an object in another namespace that is not of Emissary's kinds. That would bypass the RBAC rules for the kind.",
	"Create it as an object of its own.")

// checkEmbedded returns an error about the annotated object if its annotation may not define o. Emissary's kinds may name another
// namespace, as in Emissary. The stages that read the kinds of chancery.dev check their authority.
func checkEmbedded(o *snapshot.Object) []snapshot.Diagnostic {
	parent := o.Parent
	if parent == nil || parent.Annotations[configAnnotation] == "" || o.Group == groupChancery || strings.HasSuffix("."+o.Group, "."+snapshot.EmissaryGroup) {
		return nil
	}
	var reason string
	switch k := o.GroupKind(); {
	case k == snapshot.KindService, k == snapshot.KindEndpoints, k == snapshot.KindEndpointSlice:
		reason = "an annotation cannot define Services or endpoints"
	case o.Namespace != parent.Namespace:
		reason = fmt.Sprintf("an annotation can define this kind only in namespace %s", parent.Namespace)
	default:
		return nil
	}
	return []snapshot.Diagnostic{parent.About(snapshot.Error, codeEmbedded, "metadata.annotations."+configAnnotation, o.Ref.String()+" is ignored: "+reason, codeEmbedded.Cure)}
}
