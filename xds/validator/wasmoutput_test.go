package validator

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// editable holds decoded resources of validProgram, so that a test can edit them as a Wasm module would.
type editable struct {
	cluster   *clusterv3.Cluster
	endpoints *endpointv3.ClusterLoadAssignment
	routes    *routev3.RouteConfiguration
	host      *routev3.VirtualHost
	route     *routev3.Route
	action    *routev3.RouteAction
	listener  *listenerv3.Listener
	chain     *listenerv3.FilterChain
	manager   *hcmv3.HttpConnectionManager
	// added are additional resources. gone, if not empty, is the type whose resource is deleted.
	added []proto.Message
	gone  string
	// text, which may be nil, changes the JSON of every resource.
	text func(string) string
}

// filter puts an HTTP filter before the router.
func (h *editable) filter(name string, config proto.Message) {
	n := len(h.manager.HttpFilters) - 1
	h.manager.HttpFilters = slices.Insert(h.manager.HttpFilters, n, &hcmv3.HttpFilter{Name: name, ConfigType: &hcmv3.HttpFilter_TypedConfig{TypedConfig: mustAny(config)}})
}

// moduleRun injects one fault into the resources of a program, in the way that runtime/internal/modules applies a Wasm module's
// edits.
type moduleRun struct {
	program *ir.Program
	put     func(*editable)
	// raw are the resources with the fault, before any rule is checked. lost are those that must not be served.
	raw     ir.ResourceSet
	lost    map[resourceName]bool
	written map[string]*ir.Resource // the last resource built from each text, cached as in runtime/internal/modules
}

type resourceName struct{ url, name string }

// Begin, Fresh, Lower, Link, Emit, Refused and End implement translators.Extender and translators.Extension.
func (m *moduleRun) Begin() translators.Extension { return m }

func (m *moduleRun) Fresh() bool { return false }

func (m *moduleRun) Lower(*snapshot.Snapshot, func(snapshot.GroupKind) bool) translators.Lowered {
	return translators.Lowered{}
}

func (m *moduleRun) Link(*snapshot.Snapshot, *ir.Program) (*ir.Program, []snapshot.Diagnostic) {
	return m.program, nil
}

func (m *moduleRun) End() [][]translators.Written { return nil }

func (m *moduleRun) Refused(r *ir.Resource, text string) []snapshot.Diagnostic {
	m.lost[resourceName{r.Type, r.Name}] = true
	var out []snapshot.Diagnostic
	for _, o := range r.Origins {
		out = append(out, snapshot.Diagnostic{Severity: snapshot.Error, Code: codeWritten, Object: o, Message: text})
	}
	return out
}

var codeWritten = snapshot.NewCode("CH-TEST-001", "a written resource is not served", "In tests only.", "None.")

func decode[M proto.Message](set ir.ResourceSet, url, name string, m M) M {
	for _, r := range set[url] {
		if r.Name == name {
			if err := proto.Unmarshal(r.Value, m); err != nil {
				panic(err) // the emitter encoded it
			}
		}
	}
	return m
}

func (m *moduleRun) Emit(_ *snapshot.Snapshot, set ir.ResourceSet) (ir.ResourceSet, []snapshot.Diagnostic) {
	h := &editable{
		cluster:   decode(set, ir.TypeCluster, "guilty", &clusterv3.Cluster{}),
		endpoints: decode(set, ir.TypeEndpoint, "guilty", &endpointv3.ClusterLoadAssignment{}),
		routes:    decode(set, ir.TypeRouteConfig, "routes", &routev3.RouteConfiguration{}),
		listener:  decode(set, ir.TypeListener, "guilty", &listenerv3.Listener{}),
		manager:   &hcmv3.HttpConnectionManager{},
	}
	h.host, h.chain = h.routes.VirtualHosts[0], h.listener.FilterChains[0]
	h.route = h.host.Routes[0]
	h.action = h.route.GetRoute()
	if err := h.chain.Filters[0].GetTypedConfig().UnmarshalTo(h.manager); err != nil {
		panic(err)
	}
	m.put(h)
	if len(h.listener.FilterChains) > 0 && h.listener.FilterChains[0] == h.chain && len(h.chain.Filters) == 1 && strings.HasSuffix(h.chain.Filters[0].GetTypedConfig().GetTypeUrl(), "HttpConnectionManager") {
		h.chain.Filters[0].GetTypedConfig().Value = mustMarshal(h.manager)
	}
	final := ir.ResourceSet{}
	for url, rs := range set {
		final[url] = slices.DeleteFunc(slices.Clone(rs), func(r *ir.Resource) bool {
			return url == h.gone && (r.Name == "guilty" || r.Name == "routes")
		})
	}
	m.raw, m.lost = ir.ResourceSet{}, map[resourceName]bool{}
	var found []snapshot.Diagnostic
	for _, x := range append([]proto.Message{h.cluster, h.endpoints, h.routes, h.listener}, h.added...) {
		if typeOf(x) == h.gone {
			continue
		}
		if ds := m.write(final, x, h.text); ds != nil {
			found = append(found, ds...)
		}
	}
	return final, found
}

// write adds a message to the set, unless a rule rejects it.
func (m *moduleRun) write(set ir.ResourceSet, x proto.Message, change func(string) string) []snapshot.Diagnostic {
	url := typeOf(x)
	text, err := protojson.MarshalOptions{AllowPartial: true}.Marshal(x)
	if err != nil {
		panic(err)
	}
	if change != nil {
		text = []byte(change(string(text)))
	}
	name := nameOf(x)
	i := slices.IndexFunc(set[url], func(r *ir.Resource) bool { return r.Name == name })
	if i >= 0 && change == nil {
		if a, b := textOf(set[url][i]), textOf(&ir.Resource{Type: url, Value: mustMarshal(x)}); a == b {
			return nil
		}
	}
	if change == nil {
		m.raw[url] = append(m.raw[url], &ir.Resource{Type: url, Name: name, Value: mustMarshal(x), Origins: invalidOrigins})
	}
	r, err := envoy.Parse(url, text, invalidOrigins)
	if err != nil {
		m.lost[resourceName{url, name}] = true
		d := snapshot.Diagnostic{Severity: snapshot.Error, Code: codeWritten, Object: invalidObject, Message: err.Error()}
		var rule *envoy.Violation
		if errors.As(err, &rule) {
			d.Code = rule.Code
		}
		return []snapshot.Diagnostic{d}
	}
	if i >= 0 && set[url][i].Version == r.Version {
		return nil
	}
	if was := m.written[r.Version+r.Name]; was != nil {
		r = was
	} else if m.written == nil {
		m.written = map[string]*ir.Resource{}
	}
	m.written[r.Version+r.Name] = r
	if i >= 0 {
		set[url][i] = r
	} else {
		set[url] = append(set[url], r)
		slices.SortFunc(set[url], func(a, b *ir.Resource) int { return strings.Compare(a.Name, b.Name) })
	}
	return nil
}

func textOf(r *ir.Resource) string {
	text, err := envoy.Text(r)
	if err != nil {
		panic(err) // the types are registered
	}
	return string(text)
}

func typeOf(m proto.Message) string {
	return "type.googleapis.com/" + string(m.ProtoReflect().Descriptor().FullName())
}

func nameOf(m proto.Message) string {
	if a, ok := m.(*endpointv3.ClusterLoadAssignment); ok {
		return a.ClusterName
	}
	return m.(interface{ GetName() string }).GetName()
}

// writtenFault is a fault that a Wasm module could write into a resource.
type writtenFault struct {
	name string
	// finder is the stage that detects it. found matches the message, which for a rule has its code, path and text.
	finder, found string
	// envoy is a regular expression for Envoy's error message when it receives the fault, or "" if it accepts it.
	envoy string
	put   func(*editable)
}

const (
	// Special values of writtenFault.envoy: Envoy exits, Envoy hangs, or the fault cannot be sent.
	ends, hangs, notSent = "(ends)", "(hangs)", "(not asked)"
)

// TestInvalidWasmOutput injects faults that only a Wasm module of the xds phase can produce. Each must be harmless, or be
// detected by a rule or the validator. The test also checks how Envoy reacts to the unchecked resources.
//
//test:norace
func TestInvalidWasmOutput(t *testing.T) {
	testenv.Slow(t)
	cert, key := keyPair(t)
	_, otherKey := keyPair(t)
	v := open(t, nil)
	impatient := open(t, func(o *Options) { o.Deadline = 50 * time.Millisecond }) // for faults that are known to hang
	found := map[string]int{}
	faults := slices.Concat(writtenRoutes(), writtenListeners(t, cert, key, otherKey), writtenUpstreams())
	for _, f := range faults {
		t.Run(f.name, func(t *testing.T) {
			s := newValidProgram(cert, key)
			m := &moduleRun{program: s.Program, put: f.put}
			emitter := envoy.NewEmitter(envoy.Options{})
			emitter.SeparateChains(true)
			before := emitter.MergeChains(emitter.Emit(s.Program).Resources)
			c := translators.New(translators.Options{Extender: m})
			empty := snapshot.Empty()
			r := c.Compile(empty)
			finder, text := harmless, ""
			if len(r.Diagnostics) > 0 {
				finder, text = byRule, fmt.Sprint(r.Diagnostics[0].Code.ID, " ", r.Diagnostics[0].Message)
			}
			for round := 0; ; round++ {
				results := mustValidate(t, v, r.Changed...)
				if len(results.Refused) == 0 {
					break
				}
				for u, errorText := range results.Refused {
					text = errorText
					if !slices.Contains(u.Origins, invalidObject) {
						t.Errorf("%s %q is attributed to %v", u.Kind, u.Name, u.Origins)
					}
				}
				finder = byEnvoy
				if round == 5 {
					t.Fatalf("no end: %v", results.Refused)
				}
				c.Refuse(results.Refused)
				r = c.Compile(empty)
			}
			if finder != f.finder || !regexp.MustCompile(f.found).MatchString(text) {
				t.Errorf("found by %s: %q; want %s: %q", finder, text, f.finder, f.found)
			}
			found[finder]++
			if finder != harmless && !slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Object == invalidObject }) {
				t.Errorf("no diagnostic is about the invalid object: %v", r.Diagnostics)
			}
			if (finder == harmless) != (len(m.lost) == 0) {
				t.Errorf("found by %s, and not served is %v", finder, m.lost)
			}
			for n := range m.lost { // they must keep the version that they have without the module
				if a, b := versionOf(r.Resources, n), versionOf(before, n); a != b {
					t.Errorf("%v is served in version %q, which was %q", n, a, b)
				}
			}
			if refused := validateWhole(t, v, r.Resources); len(refused) > 0 {
				t.Errorf("as a whole, Envoy rejects the remaining resources: %v", refused)
			}
			if f.envoy == hangs {
				checkEnvoyReaction(t, impatient, m.raw, f.envoy)
			} else {
				checkEnvoyReaction(t, v, m.raw, f.envoy)
			}
		})
	}
	t.Logf("%d faults: %v", len(faults), found)
}

func versionOf(set ir.ResourceSet, n resourceName) string {
	for _, r := range set[n.url] {
		if r.Name == n.name {
			return r.Version
		}
	}
	return ""
}

// checkEnvoyReaction sends the resources to Envoy without checking any rules, and compares its reaction.
func checkEnvoyReaction(t *testing.T, v *Validator, raw ir.ResourceSet, want string) {
	t.Helper()
	switch want {
	case notSent:
	case ends, hangs:
		errorText := ""
		for _, rs := range raw {
			for _, r := range rs {
				for _, u := range envoy.Pieces(r) {
					if text := validateUninspected(t, v, u); text != "" {
						errorText = text
					}
				}
			}
		}
		if pattern := map[string]string{ends: "Envoy exits when", hangs: "stops responding after loading"}[want]; !strings.Contains(errorText, pattern) {
			t.Errorf("a real Envoy: %q, want %q", errorText, pattern)
		}
	default:
		var errorText []string
		for _, text := range validateWhole(t, v, raw) {
			errorText = append(errorText, text)
		}
		if text := strings.Join(errorText, "\n"); (text == "") != (want == "") || !regexp.MustCompile(want).MatchString(text) {
			t.Errorf("a real Envoy reports %q, want %q", text, want)
		}
	}
}

// validateUninspected sends a unit to Envoy without inspecting it, and returns the error message.
func validateUninspected(t *testing.T, v *Validator, u *ir.Unit) string {
	t.Helper()
	v.runMu.Lock()
	defer v.runMu.Unlock()
	j := &validation{v: v, ctx: t.Context(), out: Verdicts{Refused: map[*ir.Unit]string{}}}
	if err := j.sendAlone([]*candidate{{unit: u, key: key{1}, inspection: inspection{usesFiles: true}}}); err != nil {
		t.Fatal(err)
	}
	return j.out.Refused[u]
}

// TestDuplicateAddress checks that Envoy rejects a second listener on the same address, even one that does not bind. An
// emitter rule prevents that.
func TestDuplicateAddress(t *testing.T) {
	v := open(t, nil)
	if err := v.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	c := v.child
	ask := func(l *listenerv3.Listener) string {
		p := &probe{answered: make(chan struct{}), timeout: v.options.timeout(1)}
		if err := c.send(&discovery.DeltaDiscoveryResponse{TypeUrl: ir.TypeListener, Resources: []*discovery.Resource{resource(ir.TypeListener, l.Name, mustMarshal(l))}}, p); err != nil {
			t.Fatal(err)
		}
		if !c.wait(p) {
			t.Fatalf("Envoy ended: %s", c.exit)
		}
		return p.errorText
	}
	listener := func(name string, port uint32) *listenerv3.Listener {
		l := mustListener(listenerFrame(name, "192.0.2.1", port))
		l.FilterChains = []*listenerv3.FilterChain{{}}
		if err := proto.Unmarshal(c.placeholders.chain, l.FilterChains[0]); err != nil {
			t.Fatal(err)
		}
		return l
	}
	if text := ask(listener("one", 80)); text != "" {
		t.Fatal(text)
	}
	if text := ask(listener("elsewhere", 81)); text != "" {
		t.Error(text)
	}
	silent := listener("three", 80)
	silent.BindToPort = wrapperspb.Bool(false)
	for _, l := range []*listenerv3.Listener{listener("two", 80), silent} {
		if text := ask(l); !strings.Contains(text, "duplicate address") {
			t.Errorf("listener %q: %q", l.Name, text)
		}
	}
}
