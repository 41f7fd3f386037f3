package tenancy

import "github.com/chancery-gateway/chancery/snapshot"

// CodeParentDenied reports an object in the annotation of a denied object.
var CodeParentDenied = snapshot.Denied.Code("CH-TENANT-008", "Embedded object of a denied object",
	"A policy denied the object whose annotation defines this one. For a denied Service in a platform namespace, "+
		"only the embedded routes are denied, because other teams may depend on an embedded Host or Module resource.",
	"Fix the annotated object.")

// CodeRouteSize reports a route object above Tenant.MaxRouteSize. Its class lets a smaller previous version stay.
var CodeRouteSize = snapshot.Invalid.Code("CH-TENANT-014", "Route is too large",
	"The object's hosts times matches exceed spec.maxRouteSize of its Tenant. Aliases count as hosts, and listeners do not count. "+
		"The previous version stays, as for an invalid edit. Without one, the object is not served, and its requests get 503 where a "+
		"route with weaker guards would take them.",
	"Split the object, or raise the limit.")
