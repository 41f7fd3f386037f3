package attach

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// foreignLayer returns another gateway's policy with a guard for each name. All guards but authorization and csrf are logins.
func foreignLayer(kind snapshot.GroupKind, at level, spec string, guards ...string) layer {
	p := &ir.RoutePolicy{Origin: &snapshot.Object{Ref: refTo(kind, "foreign"), Raw: []byte(`{"spec": {` + spec + `}}`)}, Closed: true}
	for _, name := range guards {
		isLogin := name != "authorization" && name != "csrf"
		p.Guards = append(p.Guards, ir.PolicyGuard{Name: name, ForeignLogin: isLogin})
	}
	return layer{RoutePolicy: p, level: at}
}

// untranslatedLayer returns the policy as it applies after a Wasm module has failed to translate it.
func untranslatedLayer(l layer) layer {
	return changed(l, func(p *ir.RoutePolicy) { p.Origin = targets.StandIn(p.Origin, p.Origin, 0) })
}

// generatedFrom returns the layer as a Wasm module's translation of the source.
func generatedFrom(source *snapshot.Object, l layer) layer {
	return changed(l, func(p *ir.RoutePolicy) { p.Origin = &snapshot.Object{Ref: p.Origin.Ref, Parent: source} })
}

func TestGuardsThatReplaceAnotherGatewaysPolicy(t *testing.T) {
	t.Parallel()
	const (
		inherited = "HTTPRoute/app/r is served with an inherited guard: "
		noLogin   = "HTTPRoute/app/r is served without authentication: "
		replaces  = " of RoutePolicy/app/p replaces SecurityPolicy/app/foreign"
	)
	login := foreignLayer(api.KindSecurityPolicy, levelRoute, "", "jwt")
	rules := foreignLayer(api.KindSecurityPolicy, levelRoute, "", "authorization")
	parentLogin := foreignLayer(api.KindSecurityPolicy, levelHost, "", "jwt")
	otherSource := &snapshot.Object{Ref: refTo(api.KindSecurityPolicy, "other")}
	own := func(features ...*ir.Feature) layer { return layerWith(levelRoute, "p", features...) }
	parent := func(features ...*ir.Feature) layer { return layerWith(levelHost, "p", features...) }
	exemption := skippingLayer(layerWith(levelRoute, "public"), "basicAuth")
	for name, c := range map[string]struct {
		layers  []layer
		closed  bool
		warning string
	}{
		"its own login":                    {layers: []layer{login, own(passwordGuard)}},
		"a rate limit":                     {layers: []layer{login, own(limitGuard)}, closed: true},
		"a guard of another class":         {layers: []layer{login, own(originGuard)}, closed: true},
		"such a guard in place of rules":   {layers: []layer{rules, own(originGuard)}, closed: true},
		"its own deny list":                {layers: []layer{login, own(denyGuard)}, closed: true},
		"an inherited login":               {layers: []layer{parent(allowGuard, passwordGuard), login}, warning: inherited + "spec.basicAuth" + replaces},
		"an inherited allow list":          {layers: []layer{parent(allowGuard), login}, warning: noLogin + "spec.ipAllow" + replaces},
		"an inherited deny list":           {layers: []layer{parent(denyGuard), login}, closed: true},
		"a deny list in place of rules":    {layers: []layer{parent(denyGuard), rules}, warning: inherited + "spec.ipDeny" + replaces},
		"a skipped guard":                  {layers: []layer{optionalLayer(parent(passwordGuard)), login, exemption}, closed: true},
		"a skipped guard of the parent":    {layers: []layer{parentLogin, optionalLayer(parent(passwordGuard)), exemption}, warning: "HTTPRoute/app/r skips its inherited guard: spec.basicAuth" + replaces},
		"its translation":                  {layers: []layer{parent(passwordGuard), login, generatedFrom(login.Origin, layerWith(levelRoute, "generated"))}},
		"a translation with its own guard": {layers: []layer{login, generatedFrom(login.Origin, own(passwordGuard))}},
		"another policy's translation":     {layers: []layer{login, generatedFrom(otherSource, own(passwordGuard))}, closed: true},
		"an extension with its own login":  {layers: []layer{foreignLayer(api.KindEnvoyExtensionPolicy, levelRoute, "", "wasm"), own(passwordGuard)}},
	} {
		t.Run(name, func(t *testing.T) {
			a := newPass().attach(forwarding(ir.PathPrefix, "/", httpRef), c.layers, c.layers)
			if a.route.Rejects() != c.closed {
				t.Errorf("got the response %+v, want closed: %t", a.route.Direct, c.closed)
			}
			wantMessages(t, slices.DeleteFunc(a.diagnostics, func(d snapshot.Diagnostic) bool { return d.Code != codeDoubtfulReplacement }), c.warning)
		})
	}
}

func TestUntranslatedPolicyNeedsAGuardOfEachType(t *testing.T) {
	t.Parallel()
	const (
		byAddress = `"authorization": {"rules": [{"principal": {"clientCIDRs": []}}]}`
		byClaim   = `"authorization": {"rules": [{"principal": {"jwt": {}}}]}`
		byBoth    = `"authorization": {"rules": [{"principal": {"jwt": {}, "clientCIDRs": []}}]}`
	)
	failed := func(at level, spec string, guards ...string) layer {
		return untranslatedLayer(foreignLayer(api.KindSecurityPolicy, at, spec, guards...))
	}
	rules := func(spec string) layer { return failed(levelRoute, spec, "authorization") }
	kgateway := func(at level) layer { return untranslatedLayer(foreignLayer(api.KindTrafficPolicy, at, "", "jwtAuth")) }
	own := func(features ...*ir.Feature) layer { return layerWith(levelRoute, "p", features...) }
	translation := func(at level, spec string) layer {
		source := &snapshot.Object{Ref: refTo(api.KindSecurityPolicy, "other"), Raw: []byte(`{"spec": {` + spec + `}}`)}
		return skippingLayer(generatedFrom(source, layerWith(at, "generated")), translatedGuards...)
	}
	parentLogin := failed(levelHost, "", "jwt")
	for name, c := range map[string]struct {
		foreign, other layer
		replaced       bool
	}{
		"the same login":                {failed(levelRoute, "", "jwt"), own(tokenGuard), true},
		"another login":                 {failed(levelRoute, "", "jwt"), own(passwordGuard), false},
		"an inherited login":            {failed(levelRoute, "", "jwt"), layerWith(levelHost, "p", tokenGuard), false},
		"one of two logins":             {failed(levelRoute, "", "jwt", "basicAuth"), own(tokenGuard), false},
		"csrf has no equivalent":        {failed(levelRoute, "", "jwt", "csrf"), own(tokenGuard), true},
		"an unreadable policy":          {failed(levelRoute, "", ""), own(allowGuard), true},
		"an unknown field":              {failed(levelRoute, "", "jwtt"), own(tokenGuard), false},
		"kgateway's login, a login":     {kgateway(levelRoute), own(passwordGuard), true},
		"kgateway's login, a list":      {kgateway(levelRoute), own(allowGuard), false},
		"addresses, an allow list":      {rules(byAddress), own(allowGuard), true},
		"addresses, a deny list":        {rules(byAddress), own(denyGuard), false},
		"addresses, rules on addresses": {rules(byAddress), own(guardOf("p", "authorization", ir.Feature{Authorization: &ir.Authorization{Allow: officeRule}})), true},
		"addresses, rules on claims":    {rules(byAddress), own(adminsGuard), false},
		"claims, rules on claims":       {rules(byClaim), own(adminsGuard), true},
		"claims, only a login":          {rules(byClaim), own(tokenGuard), false},
		"both, both":                    {rules(byBoth), own(adminsGuard, allowGuard), true},
		"both, only claims":             {rules(byBoth), own(adminsGuard), false},
		"both, only addresses":          {rules(byBoth), own(allowGuard), false},
		"a parent's rules, a list":      {failed(levelHost, byAddress, "authorization"), own(allowGuard), false},
		"a parent's rules, skipGuards":  {failed(levelHost, byAddress, "authorization"), skippingLayer(own(allowGuard), "ipAllow"), true},
		"a narrower SecurityPolicy":     {parentLogin, translation(levelRoute, ""), true},
		"one on the same level":         {parentLogin, translation(levelHost, ""), false},
		"one that merges":               {parentLogin, translation(levelRoute, `"mergeType": "StrategicMerge"`), false},
		"one that inherits a guard":     {parentLogin, skippingLayer(translation(levelRoute, ""), "jwt"), false},
		"one below kgateway's policy":   {kgateway(levelHost), translation(levelRoute, ""), false},
		"one without the Wasm module":   {foreignLayer(api.KindSecurityPolicy, levelHost, "", "jwt"), translation(levelRoute, ""), false},
		"a RoutePolicy that skips all":  {parentLogin, skippingLayer(own(), translatedGuards...), false},
	} {
		t.Run(name, func(t *testing.T) {
			remaining := withoutReplaced(&ir.Route{}, []layer{c.foreign, c.other})
			if got := !slices.Contains(remaining, c.foreign); got != c.replaced {
				t.Errorf("replaced: %t, want %t", got, c.replaced)
			}
		})
	}
}

func TestClientTrafficPolicyClosesTheRoutesThatNeedIt(t *testing.T) {
	t.Parallel()
	certificates := foreignLayer(api.KindClientTrafficPolicy, levelHost, "", "tls.clientValidation")
	detection := optionalLayer(foreignLayer(api.KindClientTrafficPolicy, levelHost, "", "clientIPDetection"))
	for name, c := range map[string]struct {
		layers []layer
		own    []*ir.Feature
		closed bool
	}{
		"certificates, whatever the guards": {layers: []layer{certificates, layerWith(levelRoute, "p", passwordGuard)}, closed: true},
		"a login needs no address":          {layers: []layer{detection, layerWith(levelRoute, "p", passwordGuard, limitGuard)}},
		"a policy's list":                   {layers: []layer{detection, layerWith(levelRoute, "p", allowGuard)}, closed: true},
		"the route's own list":              {layers: []layer{detection}, own: []*ir.Feature{allowGuard}, closed: true},
		"a skipped list":                    {layers: []layer{detection, optionalLayer(layerWith(levelHost, "p", allowGuard)), skippingLayer(layerWith(levelRoute, "public"), "ipAllow")}},
	} {
		t.Run(name, func(t *testing.T) {
			a := newPass().attach(forwarding(ir.PathPrefix, "/", httpRef).WithFeatures(c.own...), c.layers, c.layers)
			if a.route.Rejects() != c.closed {
				t.Errorf("got the response %+v, want closed: %t", a.route.Direct, c.closed)
			}
		})
	}
}

func TestClosedRouteNamesTheFieldAndTheFixOfAnotherGatewaysPolicy(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		foreign    layer
		path, help string
	}{
		"a SecurityPolicy":     {foreignLayer(api.KindSecurityPolicy, levelHost, "", "jwt"), "spec.jwt", "The Wasm module envoy-gateway can apply"},
		"a failed translation": {untranslatedLayer(foreignLayer(api.KindSecurityPolicy, levelHost, "", "jwt")), "spec", "fix the Wasm module's error"},
		"an extension":         {foreignLayer(api.KindEnvoyExtensionPolicy, levelHost, "", "wasm"), "spec.wasm", `{"harmlessExtensions": ["app/foreign"]}`},
		"client certificates":  {foreignLayer(api.KindClientTrafficPolicy, levelHost, "", "tls.clientValidation"), "spec.tls.clientValidation", "spec.tls.frontend"},
		"the client's address": {foreignLayer(api.KindClientTrafficPolicy, levelHost, "", "clientIPDetection"), "spec.clientIPDetection", "trustedProxies"},
	} {
		t.Run(name, func(t *testing.T) {
			layers := []layer{c.foreign}
			got := newPass().attach(forwarding(ir.PathPrefix, "/", httpRef), layers, layers).diagnostics
			if len(got) != 2 || got[1].Object != httpRef {
				t.Fatalf("got %v, want an error for the policy and a warning for the route", got)
			}
			if got[0].Path != c.path || !strings.Contains(got[0].Help, c.help) {
				t.Errorf("got %s (%s), want %s (%s)", got[0].Path, got[0].Help, c.path, c.help)
			}
			if want := "Chancery cannot apply " + c.path + " of " + refTo(c.foreign.Origin.GroupKind(), "foreign").String(); !strings.HasPrefix(got[1].Message, want) {
				t.Errorf("got %q, want the prefix %q", got[1].Message, want)
			}
		})
	}
}

// A Wasm module can add a route without an origin.
func TestRouteWithoutAnOriginGetsGuardsButNoSettings(t *testing.T) {
	t.Parallel()
	foreign := foreignLayer(api.KindSecurityPolicy, levelHost, "", "jwt")
	parent := changed(layerWith(levelHost, "p", passwordGuard), func(p *ir.RoutePolicy) {
		p.Settings = ir.TrafficSettings{TimeoutMillis: new(int64(5)), LogLevel: new("Off")}
	})
	r := forwarding(ir.PathPrefix, "/")
	if a := newPass().attach(r, []layer{foreign}, nil); !a.route.Rejects() {
		t.Error("another gateway's policy leaves the route open")
	}
	layers := []layer{foreign, parent}
	got := newPass().attach(r, layers, layers).route
	if !slices.Equal(got.Features, []*ir.Feature{passwordGuard}) || got.Forward.TimeoutMillis != 0 || got.LogLevel != "" {
		t.Errorf("got the guards %v, the timeout %d and the log level %q", got.Features, got.Forward.TimeoutMillis, got.LogLevel)
	}
}
