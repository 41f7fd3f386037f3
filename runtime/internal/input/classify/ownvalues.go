package classify

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
)

// This file finds the Helm values that decide Chancery's own access, rules or tenancy. A values file does not name its chart, so
// the list leaves out the keys that many charts have, such as namespace.name. The Pods of a rendered chart show their effect.

var ownValues = strings.Fields(`platformNamespaces maxWithdrawnPercent policySources.keySecret policySources.caSecret
	admissionWebhook.create admissionWebhook.services moduleKinds
	scope.singleNamespace serveWithoutSNI jwksProxy gatewayServices gatewayServiceAnnotations adminService.snapshotPort
	ingressNginx.enabled ingressNginx.classes ingressNginx.sslPassthrough ingressNginx.defaultCertificate ingressNginx.secretNamespaces
	ingressNginx.config envoyGateway.enabled envoyGateway.classes envoyGateway.issuers envoyGateway.clientIds
	envoyGateway.harmlessExtensions module.diagnostics ambassadorConfig`)

// sharedValues are in other charts too, so they count only below the name of the subchart chancery.
var sharedValues = strings.Fields(`admissionWebhook.failurePolicy deletionProtection`)

// isOwnSetting reports whether a Helm value is such a key, or a variable for such a setting.
func (e Edit) isOwnSetting() bool {
	if e.inOwnVariable || slices.ContainsFunc(e.Keys, isDecisiveVariable) {
		return true
	}
	// The values of a subchart are below its name.
	path := strings.Join(e.Keys, ".")
	_, ofSubchart, _ := strings.Cut(path, "chancery.")
	// Other charts have an object named tenancy.
	isMode := path == "tenancy" || ofSubchart == "tenancy"
	hasOwnValue := slices.ContainsFunc(ownValues, func(value string) bool { return plain.IsWithin(path, value) || plain.IsWithin(ofSubchart, value) })
	return isMode || hasOwnValue || slices.Contains(sharedValues, ofSubchart)
}

func isDecisiveVariable(name string) bool {
	d := settings.WithVariable(strings.ToUpper(name)) // The chart does so for the keys of env.
	return d != nil && d.Mark() != settings.Harmless
}

// isOwnVariable reports whether a value is an entry of a container's env with such a variable.
func isOwnVariable(value any) bool { return isDecisiveVariable(plain.TextAt(value, "name")) }
