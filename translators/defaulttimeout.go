package translators

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// defaultTimeoutAnnotation lets an admission policy give a request timeout to kinds that have no field for it.
const defaultTimeoutAnnotation = "chancery.dev/default-timeout-ms"

var codeDefaultTimeout = snapshot.Notice.Code("CH-ATTACH-030", "Invalid default timeout",
	"The annotation "+defaultTimeoutAnnotation+" is on a Mapping or is not a positive number of milliseconds, so it is ignored.", `Use a value such as "10000". If the kind has a field for the timeout, set that instead.`)

// withDefaultTimeout applies the annotation to the routes that have no request timeout of their own. If a Wasm module translated
// the object, plain returns the front end's fragments, so that the module's timeouts count as the object's. Otherwise it is nil.
func withDefaultTimeout(o *snapshot.Object, f *ir.Fragments, plain func() *ir.Fragments) *ir.Fragments {
	text, annotated := o.Annotations[defaultTimeoutAnnotation]
	if !annotated || f == nil || !o.IsRoute() {
		return f
	}
	out := *f
	ignore := func(reason, help string) *ir.Fragments {
		out.Diagnostics = append(slices.Clip(f.Diagnostics), o.About(snapshot.Warning, codeDefaultTimeout, "metadata.annotations."+defaultTimeoutAnnotation,
			reason+", so it is ignored", help))
		return &out
	}
	// Ceilings bound a Mapping's spec during admission, so the annotation would bypass them.
	if o.GroupKind() == v3alpha1.KindMapping {
		return ignore("the annotation does not apply to a Mapping", "set spec.timeout_ms")
	}
	millis, err := strconv.ParseInt(text, 10, 32)
	if err != nil || millis < 1 {
		return ignore(fmt.Sprintf("%q is not a positive number of milliseconds", text), `use a value such as "10000"`)
	}
	var original *ir.Fragments
	if plain != nil {
		original = plain()
	}
	annotation := []ir.Source{{Field: "timeouts.request", Object: o.Ref, At: "metadata.annotations." + defaultTimeoutAnnotation}}
	out.Routes = slices.Clone(f.Routes)
	for i, r := range f.Routes {
		if r.Route.Forward == nil || setsTimeout(o, r) || changedTimeout(original, r.Route) {
			continue
		}
		route, forward := *r.Route, *r.Route.Forward
		route.Forward, forward.TimeoutMillis = &forward, millis
		route.Defaults.TimeoutMillis = 0
		route.Sources = route.Sources.With(annotation...)
		out.Routes[i] = new(*r)
		out.Routes[i].Route = &route
	}
	return &out
}

// changedTimeout reports whether the route has a limited request timeout that it does not have in original, which may be nil.
func changedTimeout(original *ir.Fragments, r *ir.Route) bool {
	return original != nil && r.Forward.TimeoutMillis != 0 && !slices.ContainsFunc(original.Routes, func(f *ir.RouteFragment) bool {
		return f.Route.Rule == r.Rule && f.Route.Forward != nil && f.Route.Forward.TimeoutMillis == r.Forward.TimeoutMillis
	})
}

// setsTimeout reports whether the object itself sets how long the route's requests may take.
func setsTimeout(o *snapshot.Object, f *ir.RouteFragment) bool {
	if spec, ok := o.Spec.(*gw.HTTPRouteSpec); ok {
		n := int(f.Route.Rule)
		return n > 0 && n <= len(spec.Rules) && traffic.HasOwnTimeout(&traffic.Route{HTTPRule: spec.Rules[n-1]})
	}
	if o.GroupKind() != snapshot.KindKnativeIngress {
		return o.Annotations["nginx.ingress.kubernetes.io/proxy-read-timeout"] != ""
	}
	var ingress struct {
		Spec struct {
			Rules []struct {
				HTTP struct{ Paths []struct{ Timeout string } }
			}
		}
	}
	_ = json.Unmarshal(o.Raw, &ingress) // the front end has decoded it already
	var i, j int
	_, err := fmt.Sscanf(f.At, "spec.rules[%d].http.paths[%d]", &i, &j)
	rules := ingress.Spec.Rules
	return err == nil && i < len(rules) && j < len(rules[i].HTTP.Paths) && rules[i].HTTP.Paths[j].Timeout != ""
}
