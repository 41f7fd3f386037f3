package gatewayapi

import (
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Controllers are the controllerName values of the GatewayClasses that Chancery serves.
var Controllers = []string{"chancery.dev/gateway-controller", "getambassador.io/gateway-controller"}

// annotationID picks the installation, as on other objects without the field ambassador_id.
const annotationID = "getambassador.io/ambassador-id"

// Ours returns the controllerName of a GatewayClass if it belongs to the installation with this ambassador_id, and ""
// otherwise.
func Ours(class *snapshot.Object, id string) string {
	spec, ok := class.Spec.(*gw.GatewayClassSpec)
	if !ok || !slices.Contains(Controllers, string(spec.ControllerName)) {
		return ""
	}
	classID, annotated := class.Annotations[annotationID]
	if !annotated {
		classID = "default"
	}
	if classID != id {
		return ""
	}
	return string(spec.ControllerName)
}

// class sets the status of a GatewayClass, and reports whether it belongs to this installation.
func (t *translation) class(spec *gw.GatewayClassSpec) bool {
	if Ours(t.object, t.frontEnd.options.AmbassadorID) == "" {
		if spec.ParametersRef != nil && t.frontEnd.adopts(gw.ObjectName(t.object.Name), t.view) {
			t.ignoredForAdoption("spec.parametersRef", "parameters")
		}
		return false
	}
	s := t.status()
	accepted := trueCondition(gw.GatewayClassConditionStatusAccepted, gw.GatewayClassReasonAccepted, "the GatewayClass is accepted")
	if _, ok := poolOf(spec); !ok {
		const message = "parameters are not supported, except for the name of a pool"
		accepted = falseCondition(accepted.Type, gw.GatewayClassReasonInvalidParameters, message)
		t.fail(codeClass, "spec.parametersRef", message, "remove parametersRef, or write {group: chancery.dev, kind: Pool, name: NAME}")
	}
	s.Conditions = []ir.Condition{
		accepted,
		trueCondition(gw.GatewayClassConditionStatusSupportedVersion, gw.GatewayClassReasonSupportedVersion, "the API version is supported"),
	}
	return true
}

// controller returns the controllerName of a GatewayClass, or "" if the class is not served. exists is false if the class
// is missing.
func (f *FrontEnd) controller(class gw.ObjectName, v *snapshot.View) (name string, exists bool) {
	if f.adopts(class, v) {
		return Controllers[0], true
	}
	o := v.Get(api.KindGatewayClass, "", string(class))
	if o == nil {
		return "", false
	}
	name = Ours(o, f.options.AmbassadorID)
	if name == "" {
		return "", true
	}
	if _, accepted := poolOf(o.Spec.(*gw.GatewayClassSpec)); !accepted {
		return "", true
	}
	return name, true
}
