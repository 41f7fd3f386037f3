package routepolicy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/internal/annotations"
)

var codeUnknownController = snapshot.Notice.Code("CH-ATTACH-103", "The controller of an adopted class is unknown",
	"Chancery recognizes the guards of some controllers, and closes or reports their routes. It does not know this controller, so a route "+
		"that one of its annotations protects is served without that protection. Only common names of guards get a warning.",
	"Review the annotations of the class's routes, and replace each guard with a RoutePolicy before you move traffic.")

// policyControllers are parts of the names of the controllers that guard Gateway API routes with policies that Chancery reads.
var policyControllers = []string{"envoyproxy.io", "kgateway", "istio"}

// unknownControllerNotes returns a note for each adopted class whose controller's annotations Chancery does not recognize.
func (f *FrontEnd) unknownControllerNotes(v *snapshot.View) (notes []snapshot.Diagnostic) {
	note := func(class *snapshot.Object, controller string) {
		message := fmt.Sprintf("Chancery does not know the controller %q, so its annotations are not applied, and only common guards are reported", controller)
		notes = append(notes, class.About(snapshot.Info, codeUnknownController, "", message,
			"review the annotations of the class's routes, and replace each guard with a RoutePolicy"))
	}
	for _, name := range f.options.AdoptIngressClasses {
		class, controller := classAndController(ingress.KindClass, name, v)
		if !annotations.IsKnownController(controller) {
			note(class, controller)
		}
	}
	for _, name := range f.options.AdoptGatewayClasses {
		class, controller := classAndController(api.KindGatewayClass, name, v)
		hasKnownPolicies := slices.ContainsFunc(policyControllers, func(marker string) bool { return strings.Contains(controller, marker) })
		// The name of a GatewayClass, such as "eg", does not show its controller.
		if controller != name && !hasKnownPolicies && !annotations.IsKnownController(controller) {
			note(class, controller)
		}
	}
	return notes
}

// classAndController returns an IngressClass or GatewayClass with its controller. If the class is missing or was handed over to Chancery,
// the result is its name, which is the only trace of the old controller.
func classAndController(kind snapshot.GroupKind, name string, v *snapshot.View) (class *snapshot.Object, controller string) {
	class = v.Get(kind, "", name)
	if class == nil {
		return &snapshot.Object{Ref: snapshot.Ref{Group: kind.Group, Kind: kind.Kind, Name: name}}, name
	}
	var doc struct {
		Spec struct{ Controller, ControllerName string }
	}
	_ = json.Unmarshal(class.Raw, &doc) // An unreadable class counts as missing.
	controller = cmp.Or(doc.Spec.Controller, doc.Spec.ControllerName, name)
	if strings.HasPrefix(controller, "chancery.dev/") {
		return class, name
	}
	return class, controller
}
