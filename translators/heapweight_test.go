package translators_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The weights in Envoy's heap of what the back end emits, in bytes.
const (
	routeWeight = 2000
	regexWeight = 1200
	// A value of a claim has six of these matchers.
	valueMatcherWeight = 170
	// Envoy keeps each byte in a protobuf and in the objects that it builds from that, and both have an overhead.
	byteWeight = 4
	// smallTableWeight is that of the copies which the layout keeps in any table.
	smallTableWeight = smallTable * routeWeight
)

var clusterWeights = map[clusterv3.Cluster_LbPolicy]int64{
	clusterv3.Cluster_ROUND_ROBIN: 28_000, clusterv3.Cluster_RING_HASH: 96_000, clusterv3.Cluster_MAGLEV: 72_000,
}

// emittedWeight returns the weight of a result's routes, and that of each cluster in ascending order.
func emittedWeight(t *testing.T, r *translators.Result) (routes int64, clusters []int64) {
	t.Helper()
	size := sizeOfRoutes(t, r)
	for _, resource := range r.Resources[ir.TypeCluster] {
		c := &clusterv3.Cluster{}
		if err := proto.Unmarshal(resource.Value, c); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(c.Name, "shop") {
			clusters = append(clusters, clusterWeights[c.LbPolicy])
		}
	}
	slices.Sort(clusters)
	return int64(routeWeight*size.routes + regexWeight*size.regexes + valueMatcherWeight*size.valueMatchers + byteWeight*size.bytes), clusters
}

// weighedSite is a heapSite whose tenant shop has no limit in reach. The names of its routes start with "route".
type weighedSite struct {
	heapSite
	sharedRouteConfigs int
}

func newWeighedSite() weighedSite {
	ports := each(64, ", ", "{name: p#, port: 1#}")
	return weighedSite{heapSite: newHeapSite("maxRouteHeapMiB: 100000").with("shards", resource("Service", "shop/shards", "selector: {a: b}, ports: ["+ports+"]"))}
}

// weighedRoute is an HTTPRoute of the tenant shop.
type weighedRoute struct {
	hosts []string
	// Each rule has the same number of matches and backends.
	rules, matches, backends int
	// filters are those of each rule, and policy the fields of the route's RoutePolicy. Both may be empty.
	filters, backendFilters, policy string
	onOwnListeners                  bool
}

func (s weighedSite) add(r weighedRoute) {
	name := fmt.Sprint("route", len(s.heapSite))
	var rules []string
	for i := range r.rules {
		var backends []string
		for j := range max(1, r.backends) {
			backends = append(backends, fmt.Sprintf("{name: shards, port: 1%d, filters: [%s]}", (i*r.backends+j)%64, r.backendFilters))
		}
		matches := each(r.matches, ", ", fmt.Sprintf("{path: {value: /%s-%d-#}}", name, i))
		rules = append(rules, fmt.Sprintf("{matches: [%s], filters: [%s], backendRefs: [%s]}", matches, r.filters, strings.Join(backends, ", ")))
	}
	text := heapRoute("shop/"+name, "'"+strings.Join(r.hosts, "', '")+"'", strings.Join(rules, ", "))
	if r.onOwnListeners {
		text = strings.Replace(text, "{name: g, namespace: platform}", "{kind: ListenerSet, name: set}", 1)
	}
	if r.policy != "" {
		text += heapPolicy("shop/"+name, "kind: HTTPRoute, name: "+name, r.policy)
	}
	s.heapSite[name] = text
}

// addListeners gives the first hosts of shopHosts an HTTPS listener each.
func (s weighedSite) addListeners(n int) {
	listeners := each(n, ", ", "{name: l#, port: 443, protocol: HTTPS, hostname: h#.shop.test, tls: {certificateRefs: [{name: cert}]}}")
	s.heapSite["set"] = resource("ListenerSet", "shop/set", "parentRef: {name: g, namespace: platform}, listeners: ["+listeners+"]")
}

func shopHosts(from, n int) (hosts []string) {
	for i := range n {
		hosts = append(hosts, fmt.Sprintf("h%d.shop.test", from+i))
	}
	return hosts
}

var anyShopHost = []string{"*.shop.test"}

func requiredClaims(values int, padding string) string {
	return "jwt: {providers: [{issuer: 'https://id.test', audiences: [a], remoteJwks: {url: 'http://web'}, requiredClaims: [{name: group, values: [" +
		each(values, ", ", "g#"+padding) + "]}]}]}"
}

const ringHash = "loadBalancer: {type: RingHash, header: x-user}"

func randomWeighedSite(seed uint64) weighedSite {
	random := rand.New(rand.NewPCG(seed, 21))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	s := newWeighedSite()
	hasListeners := random.IntN(3) == 0
	if hasListeners {
		s.addListeners(24)
		s.sharedRouteConfigs = random.IntN(3)
	}
	for range 3 + random.IntN(6) {
		r := weighedRoute{rules: 1 + random.IntN(6), matches: 1 + random.IntN(6), backends: []int{1, 1, 2, 12}[random.IntN(4)]}
		r.onOwnListeners = hasListeners && random.IntN(3) > 0
		pool := shopHosts(0, 24)
		random.Shuffle(len(pool), func(i, j int) { pool[i], pool[j] = pool[j], pool[i] })
		r.hosts = [][]string{anyShopHost, pool[:1], pool[:1+random.IntN(16)], pool[:16], shopHosts(8*random.IntN(3), 8)}[random.IntN(5)]
		r.filters = pick("", "", "{type: RequestHeaderModifier, requestHeaderModifier: {set: ["+each(8, ", ", "{name: x-#, value: v}")+"]}}",
			"{type: RequestMirror, requestMirror: {backendRef: {name: shards, port: 163}}}")
		// shapedSites has the heavy claims. If most routes of a host have them, their weight is below the estimate, which must not
		// rise when one of those routes is deleted.
		r.policy = pick("", "ipAllow: [10.0.0.0/8]", wildcardOrigins(1+random.IntN(24)), ringHash, "circuitBreaker: {maxRequests: 10}",
			requiredClaims([]int{1, 2, 40}[random.IntN(3)], strings.Repeat("x", random.IntN(40))))
		s.add(r)
	}
	return s
}

// shapedSites each have one kind of copy in a large number.
func shapedSites() map[string]weighedSite {
	sites := map[string]weighedSite{}
	site := func(name string) weighedSite {
		sites[name] = newWeighedSite()
		return sites[name]
	}
	origins := wildcardOrigins(16)
	overlapping, equal, disjoint := site("overlapping lists"), site("equal lists"), site("disjoint lists beside a wildcard")
	for bit := range 4 {
		var hosts []string
		for i, host := range shopHosts(0, 32) {
			if i>>bit&1 == 1 {
				hosts = append(hosts, host)
			}
		}
		overlapping.add(weighedRoute{hosts: hosts, rules: 4, matches: 6, policy: origins})
		equal.add(weighedRoute{hosts: shopHosts(0, 16), rules: 4, matches: 6, policy: origins})
	}
	disjoint.add(weighedRoute{hosts: anyShopHost, rules: 4, matches: 8, policy: origins})
	for i := range 12 {
		disjoint.add(weighedRoute{hosts: shopHosts(16*i, 16), rules: 1, matches: 4, policy: origins})
	}
	ownPaths := site("hosts with their own paths")
	ownPaths.add(weighedRoute{hosts: shopHosts(0, 16), rules: 8, matches: 8, policy: origins})
	for i := range 16 {
		ownPaths.add(weighedRoute{hosts: shopHosts(i, 1), rules: 1, matches: 1})
	}
	for _, c := range []struct{ listeners, shared int }{{12, 0}, {12, 1}, {40, 2}} {
		s := newWeighedSite()
		s.sharedRouteConfigs = c.shared
		s.addListeners(c.listeners)
		s.add(weighedRoute{hosts: anyShopHost, rules: 8, matches: 4, policy: origins, onOwnListeners: true})
		sites[fmt.Sprintf("%d certificates in %d shared tables", c.listeners, c.shared)] = s
	}
	hashed := site("clusters with a hash")
	for i := range 3 {
		hashed.add(weighedRoute{hosts: shopHosts(i, 1), rules: 4, matches: 1, backends: 16, policy: ringHash})
	}
	site("backends with filters").add(weighedRoute{hosts: anyShopHost, rules: 4, matches: 8, backends: 12, policy: origins,
		backendFilters: "{type: URLRewrite, urlRewrite: {hostname: inner.test}}"})
	// If most routes of a host have the same guards, only the virtual host has their claims.
	claims := weighedRoute{hosts: anyShopHost, rules: 8, matches: 8, policy: requiredClaims(32, strings.Repeat("x", 1000))}
	open := weighedRoute{hosts: anyShopHost, rules: 9, matches: 8}
	site("long claim values").add(claims)
	site("long claim values beside open routes").add(claims)
	sites["long claim values beside open routes"].add(open)
	site("long claim values beside one open route").add(claims)
	sites["long claim values beside one open route"].add(weighedRoute{hosts: anyShopHost, rules: 1, matches: 1})
	claims.policy += ", localRateLimit: {requests: 9, unit: Second}"
	site("long claim values with a rate limit").add(claims)
	for _, lists := range []int{3, 5} {
		s := site(fmt.Sprint(lists, " long lists of claims"))
		s.add(weighedRoute{hosts: anyShopHost, rules: 8, matches: 8, policy: requiredClaims(1, "")})
		s.add(open)
		rules := "authorization: {allow: [{claims: [{name: team#, values: [" + each(200, ", ", "t#") + "]}]}]}"
		s.heapSite["rules"] = each(lists, "", heapPolicy("shop/rules#", "kind: HTTPRoute, name: route5", rules))
	}
	return sites
}

func (s weighedSite) compileWith(t *testing.T, x translators.Extender, objects *snapshot.Snapshot) *translators.Result {
	t.Helper()
	o := tenantOptions(tenancy.Enforce)
	o.SharedRouteConfigs = s.sharedRouteConfigs
	o.Extender = x
	r := translators.New(o).Compile(objects)
	if r.Errors() > 0 {
		t.Fatal(r.Diagnostics)
	}
	return r
}

// readingModule is a Wasm module that reads all of Envoy's resources, changes none, and generates the given objects.
type readingModule struct {
	translators.Extension
	objects []*snapshot.Object
}

func (g *readingModule) Begin() translators.Extension { return g }
func (g *readingModule) Fresh() bool                  { return true }
func (g *readingModule) End() [][]translators.Written { return nil }

func (g *readingModule) Lower(*snapshot.Snapshot, func(snapshot.GroupKind) bool) translators.Lowered {
	return translators.Lowered{Objects: g.objects}
}

func (g *readingModule) Link(_ *snapshot.Snapshot, p *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	return p, nil
}

func (g *readingModule) Emit(_ *snapshot.Snapshot, set ir.ResourceSet) (ir.ResourceSet, []snapshot.Diagnostic) {
	return set, nil
}

// translated moves the HTTPRoutes and RoutePolicies of a snapshot into the output of a Wasm module.
func translated(s *snapshot.Snapshot) (*readingModule, *snapshot.Snapshot) {
	source := &snapshot.Object{Ref: snapshot.Ref{Group: "example.com", Kind: "Site", Namespace: "shop", Name: "site"}}
	g := &readingModule{}
	var remove []snapshot.Ref
	for _, kind := range s.Kinds() {
		for o := range s.List(kind) {
			if o.Kind == "HTTPRoute" || o.Kind == "RoutePolicy" {
				generated := *o
				generated.Parent = source
				g.objects = append(g.objects, &generated)
				remove = append(remove, o.Ref)
			}
		}
	}
	slices.SortFunc(g.objects, func(a, b *snapshot.Object) int { return a.Compare(b.Ref) })
	return g, s.Derive([]*snapshot.Object{source}, remove, nil)
}

func TestEstimateIsNearTheWeightOfTheEmittedRoutes(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	empty, _ := emittedWeight(t, newWeighedSite().compile(t))
	sites := shapedSites()
	for seed := range uint64(testenv.Effort(2, 8, 200)) {
		sites[fmt.Sprint("seed ", seed)] = randomWeighedSite(seed)
	}
	for name, site := range sites {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := site.compileWith(t, nil, site.load(t))
			heap := r.Intermediate.RouteHeap["shop"]
			routes, clusters := emittedWeight(t, r)
			// One cluster for each match is free, and it can be any of them.
			least, most := routes-empty-smallTableWeight, routes-empty
			counted := len(clusters) - int(heap.ForMatches/16_000)
			for i, weight := range clusters {
				most += weight
				if i < counted {
					least += weight
				}
			}
			t.Logf("%s: the estimate is %s, and the weight %s to %s", name, tenancy.MiB(heap.Estimate), tenancy.MiB(least), tenancy.MiB(most))
			if 3*heap.Estimate < least || heap.Estimate > 2*most {
				t.Error("the estimate must be between a third of the weight and twice the weight")
			}
		})
	}
}

func TestOnlyATenantsRoutesRaiseTheEstimateOfRandomSites(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	neighbors := heapRoute("blog/home", "'*.blog.test'", pathRules(4, "/")) + each(4, "", heapRoute("platform/h#", "h#.shop.test, other#.shop.test", pathRules(2, "/own"))) +
		resource("Service", "legacy/web", "ports: [{port: 80}]") + heapRoute("legacy/all", "", pathRules(4, "/legacy")) +
		heapPolicy("platform/p", "kind: Gateway, name: g", "circuitBreaker: {maxConnections: 9}")
	for seed := range uint64(testenv.Effort(3, 4, 200)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			site := randomWeighedSite(seed)
			estimate := func(x translators.Extender, objects *snapshot.Snapshot) int64 {
				return site.compileWith(t, x, objects).Intermediate.RouteHeap["shop"].Estimate
			}
			objects := site.load(t)
			want := estimate(nil, objects)
			without := func(ref snapshot.Ref) int64 { return estimate(nil, objects.Derive(nil, []snapshot.Ref{ref}, nil)) }
			testenv.Same(t, "with neighbors", estimate(nil, site.with("neighbors", neighbors).load(t)), want)
			testenv.Same(t, "from a Wasm module that also reads the resources", estimate(translated(objects)), want)
			testenv.Same(t, "without the Service", without(snapshot.Ref{Kind: "Service", Namespace: "shop", Name: "shards"}), want)
			routes := slices.DeleteFunc(slices.Sorted(maps.Keys(site.heapSite)), func(name string) bool { return !strings.HasPrefix(name, "route") })
			for _, name := range routes[:testenv.Effort(1, 2, len(routes))] {
				rest := maps.Clone(site.heapSite)
				delete(rest, name)
				if got := estimate(nil, rest.load(t)); got > want {
					t.Errorf("without %s, the estimate rises from %d to %d", name, want, got)
				}
			}
		})
	}
}

func TestEditsOfRandomSitesGiveTheEstimateOfAFreshCompile(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	o := tenantOptions(tenancy.Enforce)
	o.SharedRouteConfigs = 2
	compiler, objects := translators.New(o), snapshot.Empty()
	site := newWeighedSite()
	site.sharedRouteConfigs = o.SharedRouteConfigs
	for step := range uint64(testenv.Effort(3, 8, 200)) {
		// Each step replaces one route with that of another site, or changes the listeners.
		site.addListeners(20 + int(step/3%4))
		name := fmt.Sprint("route", 6+step%2)
		site.heapSite[name] = cmp.Or(randomWeighedSite(step).heapSite[name], site.heapSite[name])
		objects = reusing(objects, site.load(t))
		got, want := compiler.Compile(objects), site.compileWith(t, nil, objects)
		testenv.Equal(t, fmt.Sprint("step ", step), got.Intermediate.RouteHeap, want.Intermediate.RouteHeap)
	}
}

func TestClosedRoutesLoseOnlyTheClustersThatNoOtherRouteHas(t *testing.T) {
	t.Parallel()
	s := newWeighedSite()
	s.heapSite["shop"] = heapTenant("shop", "maxRouteHeapMiB: 2")
	s.add(weighedRoute{hosts: shopHosts(0, 1), rules: 4, matches: 1, backends: 16, policy: ringHash})
	// These share 16 clusters, which count once.
	for i := range 12 {
		s.add(weighedRoute{hosts: shopHosts(1+i, 1), rules: 1, matches: 1, backends: 16})
	}
	r := s.compile(t)
	testenv.EqualLines(t, overLimit(r), "shop/route5")
	_, clusters := emittedWeight(t, r)
	testenv.Same(t, "clusters", len(clusters), 16)
}

func TestSuggestedLimitServesTheRoutes(t *testing.T) {
	t.Parallel()
	sites := shapedSites()
	for name, cause := range map[string]string{
		"overlapping lists":                  "which Envoy repeats for the tenant's different lists of host names",
		"12 certificates in 0 shared tables": "which Envoy repeats in 12 route tables for the tenant's listeners",
		"clusters with a hash":               "mostly for the clusters of its backendRefs",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			site := sites[name]
			site.heapSite["shop"] = heapTenant("shop", "maxRouteHeapMiB: 1")
			r := site.compile(t)
			d := r.Diagnostics[slices.IndexFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Code == tenancy.CodeRouteHeap })]
			_, suggested, _ := strings.Cut(d.Help, "raise spec.maxRouteHeapMiB of the Tenant to ")
			if !strings.HasSuffix(d.Message, cause) {
				t.Errorf("%q lacks %q", d.Message, cause)
			}
			site.heapSite["shop"] = heapTenant("shop", "maxRouteHeapMiB: "+suggested)
			testenv.EqualLines(t, overLimit(site.compile(t)))
		})
	}
}

func TestRulesWithACanaryFitTheDefaultLimit(t *testing.T) {
	t.Parallel()
	// A hundredth of 1,500 rules, each with its own two backends, must need less than a hundredth of the default.
	s := newWeighedSite()
	s.add(weighedRoute{hosts: shopHosts(0, 1), rules: 15, matches: 1, backends: 2})
	heap := s.compile(t).Intermediate.RouteHeap["shop"]
	if needed := 100 * (heap.Estimate - heap.ForMatches); needed <= 0 || needed > 96<<20 {
		t.Errorf("1,500 rules need %s beyond their allowance", tenancy.MiB(needed))
	}
}
