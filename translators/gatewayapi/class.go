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
	if own, has := class.Annotations[annotationID]; has && own != id || !has && id != "default" {
		return ""
	}
	return string(spec.ControllerName)
}

// class sets the status of a GatewayClass, and reports whether it belongs to this installation.
func (l *translation) class(spec *gw.GatewayClassSpec) bool {
	if Ours(l.o, l.f.options.AmbassadorID) == "" {
		if spec.ParametersRef != nil && l.f.adopts(gw.ObjectName(l.o.Name), l.v) {
			l.ignoredForAdoption("spec.parametersRef", "parameters")
		}
		return false
	}
	s := l.status()
	accepted := trueCondition(string(gw.GatewayClassConditionStatusAccepted), string(gw.GatewayClassReasonAccepted), "the GatewayClass is accepted")
	if spec.ParametersRef != nil {
		accepted = falseCondition(accepted.Type, string(gw.GatewayClassReasonInvalidParameters), "parameters are not supported; the installation's settings apply")
		l.fail(codeClass, "spec.parametersRef", accepted.Message, "remove parametersRef")
	}
	s.Conditions = []ir.Condition{accepted,
		trueCondition(string(gw.GatewayClassConditionStatusSupportedVersion), string(gw.GatewayClassReasonSupportedVersion), "the API version is supported")}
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
	if name = Ours(o, f.options.AmbassadorID); name == "" || o.Spec.(*gw.GatewayClassSpec).ParametersRef != nil {
		return "", true
	}
	return name, true
}
