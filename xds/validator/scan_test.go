package validator

import (
	"strings"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// TestScan checks that scan skips only units in which a full inspection would find nothing.
func TestScan(t *testing.T) {
	read, skipped := 0, 0
	check := func(u *ir.Unit) {
		m := newMessage(u.Kind)
		if needsClusters(u.Kind) {
			return // these are decoded anyway
		}
		if !nothingToInspect(m, u.Value) {
			read++
			return
		}
		skipped++
		x := inspection{}
		if err := proto.Unmarshal(u.Value, m); err != nil {
			t.Fatal(err)
		}
		if x.walk("", m.ProtoReflect(), ""); x.risky || x.usesFiles || x.renamed { // Envoy checks the protobuf rules itself
			t.Errorf("%s %q is not inspected: %+v", u.Kind, u.Name, x)
		}
	}
	for _, s := range unitCases(t) {
		check(s.unit)
	}
	// Each kind of content that needs inspection, at every depth at which it can occur.
	disguised := &anypb.Any{TypeUrl: "else.where/envoy.extensions.filters.http.lua.v3.LuaPerRoute", Value: mustMarshal(&luav3.LuaPerRoute{})}
	for _, u := range []*ir.Unit{
		luaRoute("lua", "x = 1"), bodyFile("file", "/a"), routeWithFilterConfig("unknown", &anypb.Any{TypeUrl: "type.googleapis.com/no.such.Message"}),
		routeWithFilterConfig("disguised", disguised),
		routeWithFilterConfig("wrapped", mustAny(&routev3.FilterConfig{Config: mustAny(&luav3.LuaPerRoute{})})),
		eds("tls", upstreamTLS("a", "b")),
		eds("matched", func(c *clusterv3.Cluster) {
			upstreamTLS("a", "b")(c)
			c.TransportSocketMatches, c.TransportSocket = []*clusterv3.Cluster_TransportSocketMatch{{Name: "x", TransportSocket: c.TransportSocket}}, nil
		}),
		eds("file", func(c *clusterv3.Cluster) { c.TransportSocket = upstreamSocket(trusting(filename("/ca"))) }),
		unit(ir.UnitSecret, "file", &tlsv3.Secret{Type: &tlsv3.Secret_ValidationContext{ValidationContext: &tlsv3.CertificateValidationContext{TrustedCa: filename("/ca")}}}),
		unit(ir.UnitExtension, "lua", &corev3.TypedExtensionConfig{TypedConfig: mustAny(&luav3.Lua{})}),
	} {
		if nothingToInspect(newMessage(u.Kind), u.Value) {
			t.Errorf("%s %q is not inspected", u.Kind, u.Name)
		}
	}
	if nothingToInspect(newMessage(ir.UnitRoute), []byte{0xff}) {
		t.Error("an unreadable unit is not inspected")
	}
	if read == 0 || skipped == 0 {
		t.Errorf("%d read, %d skipped", read, skipped)
	}
}

// TestClustersShareValidation checks that clusters share a validation if and only if they differ only in names and hosts.
func TestClustersShareValidation(t *testing.T) {
	v := open(t, nil)
	dns := func(name, host string) *ir.Unit {
		return eds(name, func(c *clusterv3.Cluster) { setInlineEndpoints(c, clusterv3.Cluster_STRICT_DNS, host) })
	}
	bad := func(name string) *ir.Unit {
		return eds(name, func(c *clusterv3.Cluster) {
			setInlineEndpoints(c, clusterv3.Cluster_STATIC, "192.0.2.1")
			c.LbPolicy = clusterv3.Cluster_CLUSTER_PROVIDED
		})
	}
	static := func(name, host string) *ir.Unit {
		return eds(name, func(c *clusterv3.Cluster) { setInlineEndpoints(c, clusterv3.Cluster_STATIC, host) })
	}
	good := []*ir.Unit{eds("a", nil), eds("b", nil), dns("c", "c.example.com"), dns("d", "d.example.com"), static("e", "192.0.2.1"), static("f", "192.0.2.2")}
	wantRejected := []*ir.Unit{bad("g"), bad("h"), static("i", "i.example.com"), static("k", "k.example.com")}
	out := mustValidate(t, v, append(good, wantRejected...)...)
	if len(out.Refused) != len(wantRejected) || out.Refused[wantRejected[0]] == "" || out.Refused[wantRejected[1]] == "" || out.Refused[wantRejected[2]] == "" || out.Refused[wantRejected[3]] == "" {
		t.Errorf("rejected %v", out.Refused)
	}
	if a, b := out.Refused[wantRejected[0]], out.Refused[wantRejected[1]]; a == b {
		t.Errorf("both are called the same: %q", a)
	}
	if s := v.Status(); s.Judged != 7 { // one for a and b, one for c and d, e, f, one for g and h, i, k
		t.Errorf("validated %d", s.Judged)
	}
	// A later cluster with the same normalized value uses the cached result, even if that is a rejection.
	before := v.Status()
	next, again := dns("l", "l.example.com"), bad("m")
	if out := mustValidate(t, v, next, again); len(out.Refused) != 1 || out.Refused[again] == "" {
		t.Errorf("rejected %v", out.Refused)
	}
	if s := v.Status(); s.Judged != before.Judged || s.CacheHits != before.CacheHits+2 {
		t.Errorf("%+v, then %+v", before.Metrics, s.Metrics)
	}
	for name, want := range map[string]bool{"x": true, "": false, "\xff": false, "xdstp://x/y": false} {
		value := append(withName(nil, name), mustMarshal(&clusterv3.Cluster{LbPolicy: clusterv3.Cluster_MAGLEV})...)
		if got := normalizeCluster(value) != nil; got != want {
			t.Errorf("name %q: %v", name, got)
		}
	}
}

// TestChainsShareValidation checks that filter chains share a validation if and only if they differ only in their host.
func TestChainsShareValidation(t *testing.T) {
	v := open(t, nil)
	frame := listenerFrame("l", "192.0.2.1", 443)
	good := []*ir.Unit{chainUnit("a", frame, withCertificate("cert-a")), chainUnit("b", frame, withCertificate("cert-b")), chainUnit("c", frame, func(c *listenerv3.FilterChain) {
		withCertificate("cert-c")(c)
		c.FilterChainMatch.ServerNames = []string{"*.c.example.com", "c.example.com"}
	})}
	other := chainUnit("d", listenerFrame("other", "192.0.2.1", 443), withCertificate("cert-d"))
	bad := []*ir.Unit{chainUnit("e", frame, ciphers("NO-SUCH-CIPHER")), chainUnit("f", frame, ciphers("NO-SUCH-CIPHER"))}
	partial := chainUnit("g", frame, func(c *listenerv3.FilterChain) { c.FilterChainMatch.ServerNames = []string{"g*.example.com"} })
	out := mustValidate(t, v, append(append(good, other, partial), bad...)...)
	if len(out.Refused) != 3 || out.Refused[bad[0]] == "" || out.Refused[bad[1]] == "" || out.Refused[partial] == "" {
		t.Errorf("rejected %v", out.Refused)
	}
	if s := v.Status(); s.Judged != 4 { // one for a, b and c, d in its listener, e and f, g
		t.Errorf("validated %d", s.Judged)
	}
	for names, want := range map[string]bool{"a.example.com": true, "*.a.example.com b": true, "": false, "*": false, "a*.b": false, "a A": false, "a/b": false} {
		if got := plainServerNames(strings.Fields(names)); got != want {
			t.Errorf("%q: %v", names, got)
		}
	}
}
