package gatewayapi

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/internal/annotations"
)

// checkAnnotations closes the routes that another product's annotations guard. o is the translated object, or the Service of the
// reference at path.
func (t *translation) checkAnnotations(o *snapshot.Object, path string) {
	hasGuard := false
	for key := range o.Annotations {
		hasGuard = hasGuard || annotations.IsGuard(o, key)
	}
	if !hasGuard { // Other objects need not depend on the classes.
		return
	}
	site := annotations.Site{Target: t.object, Out: t.out}
	hasRoutes := t.object.IsRoute() || api.HasListeners(t.object.GroupKind())
	isOfFilter := strings.Contains(path, ".filters[") // A client gets no response from a mirror or an auth server.
	if hasRoutes && !isOfFilter {
		t.addClasses(&site)
	}
	rule, _, _ := strings.Cut(path, ".backendRefs[")
	site.CheckAll(o, rule)
}

func (t *translation) addClasses(site *annotations.Site) {
	for _, name := range Classes(t.object, t.view) {
		class := cmp.Or(t.view.Get(api.KindGatewayClass, "", name), &snapshot.Object{})
		switch ClassOwnership(name, &t.frontEnd.options, t.view) {
		case Owned:
			isAssumed := class.Assumed || t.hasOnlyAssumedParents()
			site.IsOwn = site.IsOwn || !isAssumed
		case Adopted:
			if spec, ok := class.Spec.(*gw.GatewayClassSpec); ok {
				name = string(spec.ControllerName)
			}
			site.Controllers = append(site.Controllers, name)
		}
	}
}

// hasOnlyAssumedParents reports whether a command has added all Gateways of a route, so that their class is assumed too.
func (t *translation) hasOnlyAssumedParents() bool {
	return t.object.IsRoute() && !slices.ContainsFunc(ParentRefs(t.object.Spec), func(ref gw.ParentReference) bool {
		to := Parent(t.object, &ref).Ref()
		parent := t.view.Get(to.GroupKind(), to.Namespace, to.Name)
		return parent != nil && !parent.Assumed
	})
}

// reportHTTPSAnnotations warns about another controller's annotation that requires HTTPS, if an HTTP listener serves the route.
func (t *translation) reportHTTPSAnnotations(attachments []*attachment) {
	isClearText := func(a *attachment) bool { return a.spec.Protocol == gw.HTTPProtocolType }
	if len(t.object.Annotations) == 0 || !slices.ContainsFunc(attachments, isClearText) {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(t.object.Annotations)) {
		if annotations.RequiresHTTPS(t.object, key, annotations.AnyController) {
			t.ignored("metadata.annotations."+key, "the annotation requires HTTPS, but the route is attached to an HTTP listener",
				"set sectionName in parentRefs to an HTTPS listener, or list the key in the annotation "+annotations.IgnoreKey)
		}
	}
}
