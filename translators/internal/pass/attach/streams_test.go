package attach

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestPoliciesOfATCPChain(t *testing.T) {
	t.Parallel()
	tcpRef := refTo(api.KindTCPRoute, "db")
	onListener := func(l layer) ir.Attachment {
		return ir.Attachment{Target: gatewayRef, Section: "tcp", Policy: l.RoutePolicy}
	}
	onRoute := func(l layer) ir.Attachment { return ir.Attachment{Target: tcpRef, Policy: l.RoutePolicy} }
	onGateway := func(l layer) ir.Attachment { return ir.Attachment{Target: gatewayRef, Policy: l.RoutePolicy} }
	guards := func(features ...*ir.Feature) layer {
		l := layerWith(levelRoute, "p", features...)
		l.Origin.Spec = &v1alpha1.RoutePolicySpec{TargetRefs: []v1alpha1.TargetRef{{Kind: tcpRef.Kind, Name: tcpRef.Name}}}
		return l
	}
	rules := foreignLayer(api.KindSecurityPolicy, levelRoute, `"authorization": {"rules": [{"principal": {"clientCIDRs": []}}]}`, "authorization", "jwt")
	translation := generatedFrom(rules.Origin, layerWith(levelRoute, "generated"))
	translatedList := generatedFrom(rules.Origin, layerWith(levelHost, "generated", allowGuard))
	detection := optionalLayer(foreignLayer(api.KindClientTrafficPolicy, levelHost, "", "clientIPDetection"))
	for name, c := range map[string]struct {
		attachments []ir.Attachment
		closed      bool
		lists       int
		codes       string
	}{
		"a login":                         {[]ir.Attachment{onRoute(guards(passwordGuard))}, true, 0, "CH-ATTACH-012"},
		"a rejected policy":               {[]ir.Attachment{onRoute(changed(guards(), func(p *ir.RoutePolicy) { p.Closed = true }))}, true, 0, "CH-ATTACH-012"},
		"a login that the route names":    {[]ir.Attachment{onRoute(changed(guards(passwordGuard), func(p *ir.RoutePolicy) { p.Origin.Spec = &v1alpha1.RoutePolicySpec{} }))}, true, 0, ""},
		"a missing policy":                {[]ir.Attachment{{Target: tcpRef, Policy: &ir.RoutePolicy{Origin: policy("absent").Origin, Closed: true}}}, true, 0, ""},
		"a list and a rate limit":         {[]ir.Attachment{onRoute(guards(allowGuard, limitGuard))}, false, 1, ""},
		"only a rate limit":               {[]ir.Attachment{onRoute(guards(limitGuard))}, false, 0, "CH-ATTACH-012"},
		"a skipped list":                  {[]ir.Attachment{onListener(optionalLayer(guards(allowGuard))), onRoute(skippingLayer(guards(), "ipAllow"))}, false, 0, ""},
		"foreign rules":                   {[]ir.Attachment{onRoute(rules)}, true, 0, "CH-ATTACH-020 CH-ATTACH-020"},
		"foreign rules, so not open":      {[]ir.Attachment{onRoute(rules), onGateway(guards(denyGuard))}, true, 0, "CH-ATTACH-020 CH-ATTACH-020"},
		"a foreign login on the Gateway":  {[]ir.Attachment{onGateway(foreignLayer(api.KindSecurityPolicy, levelHost, "", "jwt"))}, false, 0, ""},
		"Istio's rules":                   {[]ir.Attachment{onRoute(foreignLayer(api.KindAuthorizationPolicy, levelRoute, "", "rules"))}, true, 0, "CH-ATTACH-020 CH-ATTACH-020"},
		"translated rules":                {[]ir.Attachment{onRoute(rules), onRoute(translation)}, false, 0, ""},
		"translated rules, an open route": {[]ir.Attachment{onRoute(rules), onRoute(translation), onGateway(guards(denyGuard))}, false, 0, "CH-ATTACH-015"},
		"replaced rules, an open route": {[]ir.Attachment{onRoute(foreignLayer(api.KindSecurityPolicy, levelRoute, "", "authorization")), onRoute(guards(denyGuard)),
			onGateway(layerWith(levelHost, "gateway", passwordGuard))}, false, 1, "CH-ATTACH-015"},
		"untranslated rules and a list": {[]ir.Attachment{onRoute(untranslatedLayer(foreignLayer(api.KindSecurityPolicy, levelRoute, "", "authorization", "jwt"))), onRoute(guards(allowGuard))}, false, 1, "CH-ATTACH-101"},
		"untranslated typo": {[]ir.Attachment{onRoute(untranslatedLayer(foreignLayer(api.KindSecurityPolicy, levelRoute, "", "authorisation")))},
			true, 0, "CH-ATTACH-020 CH-ATTACH-020"},
		"translated list of the Gateway": {[]ir.Attachment{onGateway(rules), onGateway(translatedList), onListener(translatedList)}, false, 1, ""},
		"an unknown address and a list":  {[]ir.Attachment{onListener(detection), onRoute(guards(allowGuard))}, true, 1, "CH-ATTACH-020 CH-ATTACH-020"},
		"an unknown address, no list":    {[]ir.Attachment{onListener(detection)}, false, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			var s Stage
			s.Update(nil, &ir.Fragments{Attachments: c.attachments})
			objects := passWith(&snapshot.Object{Ref: tcpRef, Spec: &gw.TCPRouteSpec{}}).snapshot
			chain := &ir.FilterChain{TCP: &ir.TCPChain{Listener: "tcp"}, Origins: []ir.Origin{gatewayRef, tcpRef}}
			result := s.Apply(objects, &ir.Program{Listeners: []*ir.Listener{{Origins: []ir.Origin{gatewayRef}, Chains: []*ir.FilterChain{chain}}}}, nil)
			got := result.Program.Listeners[0].Chains[0]
			if closed := slices.Contains(result.ClosedChains, got); closed != c.closed || len(got.TCP.Features) != c.lists {
				t.Errorf("closed: %t with %v, want %t with %d lists", closed, got.TCP.Features, c.closed, c.lists)
			}
			var codes []string
			for _, d := range result.Diagnostics {
				codes = append(codes, d.Code.ID)
			}
			if strings.Join(codes, " ") != c.codes {
				t.Errorf("got %v, want %s", result.Diagnostics, c.codes)
			}
		})
	}
}

func TestPoliciesOfOtherGatewaysThatCoverAStream(t *testing.T) {
	t.Parallel()
	tcpRef := refTo(api.KindTCPRoute, "db")
	gateway := &snapshot.Object{Ref: gatewayRef, Spec: &gw.GatewaySpec{Listeners: []gw.Listener{
		{Name: "http", Protocol: gw.HTTPProtocolType}, {Name: "tcp", Protocol: gw.TCPProtocolType}, {Name: "tls", Protocol: gw.TLSProtocolType},
	}}}
	whole, tcp := gw.ParentReference{Name: "g"}, gw.ParentReference{Name: "g", SectionName: new(gw.SectionName("tcp"))}
	for name, c := range map[string]struct {
		parent   gw.ParentReference
		servedBy ir.Origin
		section  string // the policy's listener of the Gateway
		want     bool
	}{
		"the whole Gateway":           {tcp, gatewayRef, "", true},
		"the route's listener":        {tcp, gatewayRef, "tcp", true},
		"another listener":            {tcp, gatewayRef, "tls", false},
		"any TCP listener":            {whole, gatewayRef, "tcp", true},
		"any TLS listener":            {whole, gatewayRef, "tls", true},
		"an HTTP listener":            {whole, gatewayRef, "http", false},
		"the chain of another parent": {whole, refTo(api.KindGateway, "other"), "", false},
		"a ListenerSet's Gateway":     {gw.ParentReference{Kind: new(gw.Kind("ListenerSet")), Name: "s"}, setRef, "", true},
	} {
		t.Run(name, func(t *testing.T) {
			spec := &gw.TCPRouteSpec{}
			spec.ParentRefs = []gw.ParentReference{c.parent}
			p := passWith(gateway, &snapshot.Object{Ref: tcpRef, Spec: spec})
			p.byTarget[gatewayRef] = []ir.Attachment{
				{Section: c.section, Policy: foreignLayer(api.KindSecurityPolicy, levelHost, "", "authorization").RoutePolicy},
				{Policy: layerWith(levelHost, "own", adminsGuard).RoutePolicy},
			}
			got := p.foreignStreamPolicies(tcpRef, &ir.FilterChain{Origins: []ir.Origin{c.servedBy, tcpRef}})
			if (len(got) == 1) != c.want || len(got) > 1 {
				t.Errorf("got %d policies, want the foreign policy: %t", len(got), c.want)
			}
		})
	}
}

func TestTrafficSettingsOfATCPChain(t *testing.T) {
	t.Parallel()
	const ignored = "RoutePolicy/app/p has fields without effect: only IP lists, timeouts.idle and backend.proxyProtocol apply to this route"
	tcpRef, idle := refTo(api.KindTCPRoute, "db"), new(int64(11))
	for name, c := range map[string]struct {
		settings   ir.TrafficSettings
		guards     []*ir.Feature
		ownCluster bool
		warning    string
	}{
		"an idle timeout":   {settings: ir.TrafficSettings{IdleTimeoutMillis: idle}},
		"a PROXY header":    {settings: ir.TrafficSettings{IdleTimeoutMillis: idle, BackendSettings: ir.BackendSettings{ProxyProtocol: new("V2")}}, ownCluster: true},
		"a request timeout": {settings: ir.TrafficSettings{IdleTimeoutMillis: idle, TimeoutMillis: idle}, warning: ignored},
		"a rate limit":      {settings: ir.TrafficSettings{IdleTimeoutMillis: idle}, guards: []*ir.Feature{limitGuard}, warning: ignored},
	} {
		t.Run(name, func(t *testing.T) {
			l := layerWith(levelRoute, "p", c.guards...)
			l.Settings = c.settings
			l.Origin.Spec = &v1alpha1.RoutePolicySpec{TargetRefs: []v1alpha1.TargetRef{{Kind: tcpRef.Kind, Name: tcpRef.Name}}}
			p := passWith(&snapshot.Object{Ref: tcpRef})
			p.byTarget[tcpRef] = []ir.Attachment{{Policy: l.RoutePolicy}}
			p.backends = map[string]*backend{}
			p.linked.Clusters = []*ir.Cluster{{Name: "db"}}
			got := p.guardStream(&ir.Listener{}, &ir.FilterChain{TCP: &ir.TCPChain{Clusters: []ir.WeightedCluster{{Cluster: "db"}}}, Origins: []ir.Origin{tcpRef}}).TCP
			if !reflect.DeepEqual(got.IdleTimeoutMillis, idle) || (got.Clusters[0].Cluster != "db") != c.ownCluster {
				t.Errorf("got %+v, want the idle timeout, and its own cluster: %t", got, c.ownCluster)
			}
			wantMessages(t, p.result.Diagnostics, c.warning)
		})
	}
}

func TestPassthroughOfAGuardedIngressIsLeftToALaterStage(t *testing.T) {
	t.Parallel()
	p := newPass(ir.Attachment{Target: ingressRef, Policy: policy("p", "basicAuth")})
	chain := &ir.FilterChain{TCP: &ir.TCPChain{}, Origins: []ir.Origin{ingressRef}}
	if got := p.guardStream(&ir.Listener{}, chain); got != chain || p.result.ClosedChains != nil {
		t.Errorf("got %+v, and the closed chains %v", got, p.result.ClosedChains)
	}
}

// moduleCeiling is a merge policy that limits each number to 1,000, as a Module resource can for a tenant.
type moduleCeiling struct{ lowerWins }

func (moduleCeiling) BoundRoute(_, _, _ *snapshot.Object, _, own map[string]int64) (map[string]int64, []snapshot.Diagnostic) {
	bounded := map[string]int64{}
	for path, n := range own {
		bounded[path] = min(n, 1000)
	}
	return bounded, nil
}

func TestCeilingLimitsTheIdleTimeoutOfATCPRoute(t *testing.T) {
	t.Parallel()
	tcpRef := refTo(api.KindTCPRoute, "db")
	own := policy("idle")
	own.Origin.Spec = &v1alpha1.RoutePolicySpec{TargetRefs: []v1alpha1.TargetRef{{Kind: tcpRef.Kind, Name: tcpRef.Name}}}
	own.Settings.IdleTimeoutMillis = new(int64(9000))
	s := Stage{Merger: moduleCeiling{}}
	s.Update(nil, &ir.Fragments{Attachments: []ir.Attachment{{Target: tcpRef, Policy: own}}})
	objects := passWith(&snapshot.Object{Ref: tcpRef, Spec: &gw.TCPRouteSpec{}}).snapshot
	chain := &ir.FilterChain{TCP: &ir.TCPChain{Listener: "tcp"}, Origins: []ir.Origin{gatewayRef, tcpRef}}
	result := s.Apply(objects, &ir.Program{Listeners: []*ir.Listener{{Origins: []ir.Origin{gatewayRef}, Chains: []*ir.FilterChain{chain}}}}, nil)
	if got := result.Program.Listeners[0].Chains[0].TCP.IdleTimeoutMillis; got == nil || *got != 1000 {
		t.Errorf("the idle timeout is %v, want 1000", got)
	}
}
