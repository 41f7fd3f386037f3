package api

import (
	"fmt"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// DecodeAnnotation returns the objects that the annotation of a Service or an Ingress defines, and the diagnostics from reading them.
func DecodeAnnotation(parent *snapshot.Object) (objects []*snapshot.Object, found []snapshot.Diagnostic) {
	for _, d := range manifest.Annotations(parent) {
		if found = append(found, d.Warnings...); d.Err != nil {
			found = append(found, *d.Err)
			continue
		}
		children, problems := DecodeAll(d.JSON, snapshot.Source{}, parent)
		objects, found = append(objects, children...), append(found, problems...)
	}
	return objects, found
}

var codeEmbedded = snapshot.Forbidden.Code("CH-API-013", "An annotation cannot define this object",
	"An annotation defines a Service, endpoints, a cluster-scoped object, or an object in another namespace that is not of Emissary's kinds. That would bypass the RBAC rules for the kind.",
	"Create it as an object of its own.")

// checkEmbedded returns an error about the annotated object if its annotation may not define o. The compiler checks the rest, because
// that depends on the platform namespaces.
func checkEmbedded(o *snapshot.Object) []snapshot.Diagnostic {
	parent := o.Parent
	if parent == nil || parent.Annotations[manifest.Annotation] == "" || o.Group == groupChancery || strings.HasSuffix("."+o.Group, "."+snapshot.EmissaryGroup) {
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
	return []snapshot.Diagnostic{parent.About(snapshot.Error, codeEmbedded, "metadata.annotations."+manifest.Annotation, o.Ref.String()+" is ignored: "+reason, codeEmbedded.Cure)}
}
