package tenancy

import (
	"github.com/chancery-gateway/chancery/snapshot"
)

// CodeNoEmissaryCRDs marks the snapshot of a cluster that has getambassador.io/config annotations, but no CRDs of Emissary.
var CodeNoEmissaryCRDs = snapshot.Notice.Code("CH-TENANT-018", "Annotations in a cluster without Emissary's CRDs",
	"A Service or Ingress has the annotation getambassador.io/config, and the cluster has none of Emissary's CRDs. Chancery reads the "+
		"annotation, but ignores its routes outside the platform namespaces (CH-TENANT-019). If it ignores a guard there, that closes no routes of other teams.",
	"No action is needed.")

// NeedsPlatform reports whether an annotation in the namespace author may define the object only if that is a platform namespace.
// The right to edit a Service must not be enough to configure the whole gateway, or another namespace.
func NeedsPlatform(author string, ref snapshot.Ref) bool {
	switch {
	case ref.Group == "chancery.dev": // The stages that read these kinds check their author.
		return false
	case ref.Namespace != author, GatewayWide(ref.GroupKind()):
		return true
	case ref.Group == snapshot.EmissaryGroup:
		return ref.Kind == "Listener" || ref.Kind == "ConsulResolver"
	}
	return ref.Group == "gateway.networking.k8s.io" && ref.Kind == "Gateway"
}
