package ingress

import (
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

// The kinds that are read.
var (
	Kind      = snapshot.GroupKind{Group: "networking.k8s.io", Kind: "Ingress"}
	KindClass = snapshot.GroupKind{Group: "networking.k8s.io", Kind: "IngressClass"}
)

const (
	// classAnnotation is the older way to name a class; its value "ambassador" needs no IngressClass.
	classAnnotation = "kubernetes.io/ingress.class"
	annotatedClass  = "ambassador"
	// defaultAnnotation marks the default IngressClass for new Ingresses that name no class.
	defaultAnnotation = "ingressclass.kubernetes.io/is-default-class"
	idAnnotation      = "getambassador.io/ambassador-id"
)

// The controller names under which an IngressClass is ours.
const (
	chanceryController = "chancery.dev/ingress-controller"
	emissaryController = "getambassador.io/ingress-controller"
)

// Ours reports whether an Ingress belongs to the installation with this ambassador_id. It must have the annotation of the class
// "ambassador" or an IngressClass with one of Chancery's controller names, and both objects must be for that id. The API server
// sets the default class when an Ingress without a class is created. Ours does the same for an Ingress that was never in a
// cluster.
func Ours(o *snapshot.Object, id string, v *snapshot.View) bool { return controllerOf(o, id, v) != "" }

// controllerOf returns the controller name under which this installation serves the Ingress, or "".
func controllerOf(o *snapshot.Object, id string, v *snapshot.View) string {
	if !isFor(o, id) {
		return ""
	}
	annotated, has := o.Annotations[classAnnotation]
	if strings.EqualFold(annotated, annotatedClass) {
		return emissaryController
	}
	if name := ClassOf(o); name != "" {
		return classController(v.Get(KindClass, "", name), id)
	}
	if has {
		return ""
	}
	if o.UID != "" {
		return adopter(o, id, v)
	}
	for c := range v.List(KindClass) {
		if name := classController(c, id); name != "" && c.Annotations[defaultAnnotation] == "true" {
			return name
		}
	}
	return adopter(o, id, v)
}

// classController returns the controller name of an IngressClass of this installation, or "". c may be nil.
func classController(c *snapshot.Object, id string) string {
	controller, ok := declaredController(c)
	if !ok || !isFor(c, id) {
		return ""
	}
	if name := strings.ToLower(controller); name == chanceryController || name == emissaryController {
		return name
	}
	return ""
}

// isFor reports whether the object's annotation names this ambassador_id. It is for kinds without that field. A missing
// annotation means "default".
func isFor(o *snapshot.Object, id string) bool {
	is := o.Annotations[idAnnotation]
	if is == "" {
		is = "default"
	}
	return is == id
}
