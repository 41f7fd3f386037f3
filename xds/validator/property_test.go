package validator

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// These values pass the emitter's rules, but Envoy rejects them.
var (
	badHeaders = []string{"%REQ(a?b?c)%", "%PROTOCOL(x)%", "%CEL(1+)%", "%FILTER_STATE(a:B:c:d)%"}
)

// generator generates random programs.
type generator struct {
	*rand.Rand
	cert, key, other string
	invalid          map[string]bool // "kind name"
}

func (w *generator) markInvalid(kind ir.UnitKind, name string) {
	w.invalid[string(kind)+" "+name] = true
}

func (w *generator) route(name, cluster string, bad bool) *ir.Route {
	r := &ir.Route{Name: name, Match: ir.Match{PathKind: ir.PathPrefix, Path: "/" + name + "/"}, Origins: []ir.Origin{{Kind: "Mapping", Name: name}},
		Forward: &ir.Forward{Clusters: []ir.WeightedCluster{{Cluster: cluster}}, TimeoutMillis: int64(w.IntN(5000))}}
	switch w.IntN(6) {
	case 0:
		r.Match = ir.Match{PathKind: ir.PathRegex, Path: "/" + name + "/[0-9]+"}
	case 1:
		r.Match.Headers = []ir.ValueMatch{{Name: "x-a", Kind: ir.ValueExact, Value: name}, {Name: ":method", Kind: ir.ValueRegex, Value: "GET|PUT"}}
	case 2:
		r.Match.Query = []ir.ValueMatch{{Name: "q", Kind: ir.ValuePresent}}
	case 3:
		rewrite := "/"
		r.Forward.PrefixRewrite, r.Forward.Retry = &rewrite, &ir.RetryPolicy{On: "5xx,reset"}
	case 4:
		r.Forward, r.Redirect = nil, &ir.Redirect{HTTPS: true, Code: 301}
	case 5:
		r.CORS = &ir.CORS{Origins: []string{"https://a.example.com"}}
	}
	r.RequestHeaders.Add = []ir.HeaderValue{{Name: "x-told", Value: "%REQ(x-a)%"}}
	if bad {
		w.markInvalid(ir.UnitRoute, name)
		r.RequestHeaders.Add = append(r.RequestHeaders.Add, ir.HeaderValue{Name: "x-bad", Value: badHeaders[w.IntN(len(badHeaders))]})
	}
	return r
}

// program generates a program with the given numbers of routes, hosts and invalid units.
func (w *generator) program(routes, hosts, faults int) *ir.Program {
	w.invalid = map[string]bool{}
	const clusters = 3
	at := map[int]bool{} // indexes of the invalid units: routes, then secrets, then chains, then clusters
	for len(at) < faults {
		at[w.IntN(routes+2*hosts+clusters)] = true
	}
	p := &ir.Program{Version: ir.Version}
	for i := range clusters {
		name := "c" + strconv.Itoa(i)
		c := &ir.Cluster{Name: name, Discovery: ir.DiscoveryStrictDNS, Host: name + ".example.com", Port: 80, ConnectTimeoutMillis: 3000,
			TLS: &ir.UpstreamTLS{SNI: name}, Origins: []ir.Origin{{Kind: "Mapping", Name: name}}}
		if w.IntN(2) == 0 {
			c.TLS = nil // equal to other clusters after normalization
		}
		if at[routes+2*hosts+i] {
			c.TLS = &ir.UpstreamTLS{SNI: "x", Params: ir.TLSParams{CipherSuites: []string{"NO-SUCH-CIPHER"}}}
			w.markInvalid(ir.UnitCluster, name)
		}
		p.Clusters = append(p.Clusters, c)
	}
	listener := &ir.Listener{Name: "l", Address: "192.0.2.1", Port: 443, TLSInspector: true}
	n := 0
	for h := range hosts {
		name := fmt.Sprintf("h%d", h)
		v := &ir.VirtualHost{Name: name, Domains: []string{name + ".example.com"}}
		for n < routes*(h+1)/hosts {
			v.Routes = append(v.Routes, w.route("r"+strconv.Itoa(n), "c"+strconv.Itoa(w.IntN(3)), at[n]))
			n++
		}
		key := w.key
		if at[routes+h] {
			key = w.other
			w.markInvalid(ir.UnitSecret, name)
		}
		p.Secrets = append(p.Secrets, &ir.Secret{Name: name, Certificate: []byte(w.cert + "# " + name + "\n"), Key: []byte(key)})
		tls := &ir.DownstreamTLS{Certificates: []string{name}}
		if at[routes+hosts+h] {
			tls.Params.CipherSuites = []string{"NO-SUCH-CIPHER"}
			w.markInvalid(ir.UnitChain, name)
		}
		p.RouteConfigs = append(p.RouteConfigs, &ir.RouteConfig{Name: name, VirtualHosts: []*ir.VirtualHost{v}})
		listener.Chains = append(listener.Chains, &ir.FilterChain{Name: name, Match: ir.ChainMatch{ServerNames: v.Domains, Transport: "tls"}, TLS: tls,
			HTTP: &ir.HTTPChain{RouteConfig: name, StatPrefix: "x", Settings: &ir.HTTPSettings{}}})
	}
	p.Listeners = []*ir.Listener{listener}
	return p
}

// validateWhole sends complete resources, as the serving Envoy would receive them, and returns the error messages.
func validateWhole(t *testing.T, v *Validator, set ir.ResourceSet) map[string]string {
	t.Helper()
	v.runMu.Lock()
	defer v.runMu.Unlock()
	c, err := v.ensureChild(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	refused := map[string]string{}
	var clusters []string
	for _, url := range []string{ir.TypeSecret, ir.TypeEndpoint, ir.TypeCluster, ir.TypeRouteConfig, ir.TypeListener} {
		for _, r := range set[url] {
			if url == ir.TypeEndpoint {
				if text := wholeEndpoints(t, v, c, r); text != "" {
					refused[url+" "+r.Name] = text
				}
				continue
			}
			shown := &candidate{unit: &ir.Unit{Name: r.Name, Value: r.Value}}
			name, good := r.Name, []byte(nil)
			switch url {
			case ir.TypeSecret:
				name, good, shown.unit.Kind = probeCertificate, c.placeholders.certificate, ir.UnitSecret
				if isValidationContext(shown.unit) {
					name, good = probeTrustedCA, c.placeholders.trustedCA
				}
			case ir.TypeCluster:
				shown.unit.Kind = ir.UnitCluster
			case ir.TypeListener:
				shown.unit.Kind = ir.UnitListener
			case ir.TypeRouteConfig:
				name = probeRoutes
			}
			if shown.unit.Kind != "" {
				shown.inspection = inspect(shown.unit)
			}
			p := &probe{answered: make(chan struct{}), timeout: v.options.timeout(1000)}
			c.serial++
			if err := c.send(&discovery.DeltaDiscoveryResponse{TypeUrl: url, Resources: []*discovery.Resource{resource(url, name, withName(shown.value(), name))}}, p); err != nil {
				t.Fatal(err)
			}
			if !c.wait(p) {
				t.Fatalf("Envoy ended: %s", c.exit)
			}
			if p.errorText != "" {
				refused[url+" "+r.Name] = p.errorText
			}
			var after *discovery.DeltaDiscoveryResponse
			switch url {
			case ir.TypeSecret:
				after = &discovery.DeltaDiscoveryResponse{TypeUrl: url, Resources: []*discovery.Resource{resource(url, name, withName(good, name))}}
			case ir.TypeRouteConfig:
				continue
			case ir.TypeCluster: // later resources may refer to it
				clusters = append(clusters, name)
				continue
			default:
				after = &discovery.DeltaDiscoveryResponse{TypeUrl: url, RemovedResources: []string{name}}
			}
			if err := c.send(after, nil); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := c.send(&discovery.DeltaDiscoveryResponse{TypeUrl: ir.TypeCluster, RemovedResources: clusters}, nil); err != nil {
		t.Fatal(err)
	}
	return refused
}

// wholeEndpoints sends a cluster and then its endpoints, and returns the error message for the endpoints.
func wholeEndpoints(t *testing.T, v *Validator, c *child, r *ir.Resource) string {
	t.Helper()
	ask := func(url, name string, value []byte) string {
		p := &probe{answered: make(chan struct{}), timeout: v.options.timeout(1)}
		if err := c.send(&discovery.DeltaDiscoveryResponse{TypeUrl: url, Resources: []*discovery.Resource{resource(url, name, value)}}, p); err != nil {
			t.Fatal(err)
		}
		if !c.wait(p) {
			t.Fatalf("Envoy ended: %s", c.exit)
		}
		return p.errorText
	}
	cluster := eds(r.Name, func(c *clusterv3.Cluster) { c.EdsClusterConfig.ServiceName = r.Name })
	if text := ask(ir.TypeCluster, r.Name, cluster.Value); text != "" {
		t.Fatal(text)
	}
	text := ask(ir.TypeEndpoint, r.Name, r.Value)
	if err := c.send(&discovery.DeltaDiscoveryResponse{TypeUrl: ir.TypeCluster, RemovedResources: []string{r.Name}}, nil); err != nil {
		t.Fatal(err)
	}
	return text
}

// TestUnitsMatchFullValidation generates programs with 0, 1, 3 and 20 faults, some of which crash or hang Envoy. It checks that:
//   - Exactly the invalid units are rejected.
//   - Envoy rejects complete resources if and only if it rejects a unit.
//   - Envoy accepts the resources that are emitted without the rejected units.
func TestUnitsMatchFullValidation(t *testing.T) {
	programs := testenv.Effort(100, 200, 1200)
	v := open(t, nil)
	w := &generator{}
	w.cert, w.key = keyPair(t)
	_, w.other = keyPair(t)
	counts := map[string]int{}
	for i := range programs {
		w.Rand = rand.New(rand.NewPCG(uint64(i), 7))
		k := []int{0, 1, 3, 1}[i%4]
		routes := 1 + w.IntN(12)
		if i%20 == 1 {
			k, routes = 20, 20+w.IntN(30)
		}
		p := w.program(routes, 1+w.IntN(2), k)
		counts[fmt.Sprint("k=", k)]++
		lethal := ""
		switch i % 400 {
		case 2:
			lethal = "local o = os; o['exit'](1)"
		case 203:
			lethal = "(function() while true do end end)()"
		}
		if lethal != "" { // in the first chain, in addition to its other faults
			c := p.Listeners[0].Chains[0]
			c.HTTP.Filters = []*ir.Filter{{Name: ir.FilterLua, Config: &ir.Lua{Script: lethal + fmt.Sprint(" -- ", i)}}}
			w.markInvalid(ir.UnitChain, c.Name)
			w.markInvalid(ir.UnitExtension, ir.FilterLua)
			counts["lethal"]++
		}
		e := envoy.NewEmitter(envoy.Options{})
		out := e.Emit(p)
		results := mustValidate(t, v, out.Changed...)
		checkRejected(t, i, w.invalid, results)
		if len(out.Diagnostics) > 0 {
			t.Fatalf("program %d: the rules found something: %v", i, out.Diagnostics)
		}
		if lethal == "" {
			if refused := validateWhole(t, v, out.Resources); (len(refused) > 0) != (len(w.invalid) > 0) {
				t.Errorf("program %d: invalid %v, but as a whole %v", i, w.invalid, refused)
			}
		}
		for rounds := 0; len(results.Refused) > 0; rounds++ {
			if rounds == 5 {
				t.Fatalf("program %d: no end of rejections: %v", i, results.Refused)
			}
			e.Refuse(results.Refused)
			out = e.Emit(p)
			results = mustValidate(t, v, out.Changed...)
		}
		if refused := validateWhole(t, v, out.Resources); len(refused) > 0 {
			t.Errorf("program %d: without the invalid %v Envoy still rejects %v", i, w.invalid, refused)
		}
		if t.Failed() {
			return
		}
	}
	for _, what := range []string{"k=0", "k=1", "k=3", "k=20", "lethal"} {
		if counts[what] == 0 {
			t.Errorf("no program has %s", what)
		}
	}
	t.Logf("%d programs, %v, %+v", programs, counts, v.Status().Metrics)
}

func checkRejected(t *testing.T, i int, wantRejected map[string]bool, v Verdicts) {
	t.Helper()
	found := map[string]bool{}
	for u, text := range v.Refused {
		found[string(u.Kind)+" "+u.Name] = true
		if !wantRejected[string(u.Kind)+" "+u.Name] {
			t.Errorf("program %d: %s %q is valid: %s", i, u.Kind, u.Name, text)
		}
	}
	for g := range wantRejected {
		if !found[g] {
			t.Errorf("program %d: %s was accepted", i, g)
		}
	}
}

// TestInvalidUnitsAmongMany finds exactly the 0, 1, 3 and 20 invalid routes among 5,000.
func TestInvalidUnitsAmongMany(t *testing.T) {
	v := open(t, nil)
	for _, k := range []int{0, 1, 3, 20} {
		w := &generator{Rand: rand.New(rand.NewPCG(uint64(k), 1)), invalid: map[string]bool{}}
		var units []*ir.Unit
		bad := w.Perm(5000)[:k]
		for i := range 5000 {
			name := fmt.Sprintf("k%d-%d", k, i)
			if slices.Contains(bad, i) {
				w.markInvalid(ir.UnitRoute, name)
				units = append(units, regex(name, fmt.Sprintf("/[%d", i)))
			} else {
				units = append(units, prefix(name))
			}
		}
		before := v.Status().Metrics
		checkRejected(t, k, w.invalid, mustValidate(t, v, units...))
		after := v.Status().Metrics
		if n := after.Responses - before.Responses; n > uint64(5000/batchSize+1+k*batchSize) {
			t.Errorf("%d invalid took %d responses", k, n)
		}
		t.Logf("%d invalid of 5,000: %s, %d responses", k, after.Took-before.Took, after.Responses-before.Responses)
	}
}
