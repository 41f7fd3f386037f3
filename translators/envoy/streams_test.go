package envoy

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	tcpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/tcp_proxy/v3"
	udpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/udp/udp_proxy/v3"
	hashingv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/input_matchers/consistent_hashing/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// streamProgram returns a program whose only listener forwards TCP or UDP to clusters with the weights 1, 2 and so on.
func streamProgram(udp bool, clusters ...string) *ir.Program {
	prog, chain := small(), &ir.TCPChain{StatPrefix: "stream"}
	for i, name := range clusters {
		chain.Clusters = append(chain.Clusters, ir.WeightedCluster{Cluster: name, Weight: uint32(i + 1)})
	}
	prog.RouteConfigs = nil
	prog.Listeners = []*ir.Listener{{Name: "stream", Address: "127.0.0.1", Port: 5353, UDP: udp, Chains: []*ir.FilterChain{{Name: "stream", TCP: chain}}}}
	return prog
}

func udpProxyOf(t *testing.T, out Output) *udpv3.UdpProxyConfig {
	t.Helper()
	proxy := &udpv3.UdpProxyConfig{}
	if err := decodeListener(t, out.Resources[ir.TypeListener][0]).ListenerFilters[0].GetTypedConfig().UnmarshalTo(proxy); err != nil {
		t.Fatal(err)
	}
	return proxy
}

func TestUDPProxyGivesEachClusterItsShareOfTheHash(t *testing.T) {
	t.Parallel()
	prog := streamProgram(true, "a", "b")
	prog.Listeners[0].Chains[0].TCP.IdleTimeoutMillis = p(int64(5000))
	proxy := udpProxyOf(t, clean(t, emit(t, prog)))
	cases := proxy.GetMatcher().GetMatcherList().GetMatchers()
	share, first, rest := &hashingv3.ConsistentHashing{}, &udpv3.Route{}, &udpv3.Route{}
	if err := errors.Join(
		cases[0].Predicate.GetSinglePredicate().GetCustomMatch().TypedConfig.UnmarshalTo(share),
		cases[0].OnMatch.GetAction().TypedConfig.UnmarshalTo(first),
		proxy.GetMatcher().OnNoMatch.GetAction().GetTypedConfig().UnmarshalTo(rest),
	); err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprintf("%s from %d of %d, else %s, idle for %s", first.Cluster, share.Threshold, share.Modulo, rest.Cluster, proxy.IdleTimeout.AsDuration())
	if want := "a from 2 of 3, else b, idle for 5s"; got != want || len(cases) != 1 {
		t.Errorf("got %q in %d cases, want %q", got, len(cases), want)
	}
}

func TestUDPListenerWithAnotherGuardThanAListIsOmitted(t *testing.T) {
	t.Parallel()
	prog, e := streamProgram(true, "a"), NewEmitter(Options{})
	prog.Listeners[0].Chains[0].TCP.Features = []*ir.Feature{{BasicAuth: &ir.BasicAuth{}}}
	for _, clusters := range [][]*ir.Cluster{prog.Clusters, prog.Clusters[:1]} {
		prog.Clusters = clusters
		out := e.Emit(prog)
		checkMessages(t, out, `listener "stream" is omitted: udp_proxy: a feature of a UDP listener must be a list of address ranges`)
		if len(out.Resources[ir.TypeListener]) > 0 {
			t.Error("the listener is served without its guard")
		}
	}
}

func TestUDPListenerFollowsItsOriginsClustersAndValidation(t *testing.T) {
	t.Parallel()
	prog, e := streamProgram(true, "a"), NewEmitter(Options{})
	e.Emit(prog)

	prog.Listeners = []*ir.Listener{new(*prog.Listeners[0])}
	prog.Listeners[0].Origins = from("Gateway", "edge")
	same(t, e.Emit(prog), emit(t, prog))

	prog.Clusters = nil
	out := e.Emit(prog)
	same(t, out, emit(t, prog))

	e.Refuse(map[*ir.Unit]string{out.Changed[0]: "no"})
	checkMessages(t, e.Emit(prog), `listener "stream" is omitted: Envoy reports: no`)
}

func TestTCPProxyOmitsBackendsWithoutWeight(t *testing.T) {
	t.Parallel()
	prog, proxy := streamProgram(false, "a", "b"), &tcpv3.TcpProxy{}
	prog.Listeners[0].Chains[0].TCP.Clusters[0].Weight = 0
	listener := decodeListener(t, clean(t, emit(t, prog)).Resources[ir.TypeListener][0])
	if err := listener.FilterChains[0].Filters[0].GetTypedConfig().UnmarshalTo(proxy); err != nil {
		t.Fatal(err)
	}
	if got := proxy.GetWeightedClusters().Clusters; len(got) != 1 || got[0].Name != "b" {
		t.Errorf("got %v", got)
	}
}

func TestTCPChainMatchesOnlyTheAllowedClients(t *testing.T) {
	t.Parallel()
	const allowHalf = `{"addresses": {"allow": [{"prefix": "192.0.2.0", "bits": 25}]}}`
	for name, tc := range map[string]struct{ features, want string }{
		"allow list":       {allowHalf, "192.0.2.0/25"},
		"hole":             {allowHalf + `, {"addresses": {"deny": [{"prefix": "192.0.2.32", "bits": 27}]}}`, "192.0.2.0/27 192.0.2.64/26"},
		"no client":        {allowHalf + `, {"addresses": {"deny": [{"prefix": "192.0.2.0", "bits": 24}]}}`, "0.0.0.0/32"},
		"only a deny list": {`{"addresses": {"deny": [{"prefix": "0.0.0.0", "bits": 1}]}}`, "128.0.0.0/1 ::/0"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			chain := &listenerv3.FilterChain{}
			guardStream(chain, featureRoute(t, "", tc.features).Features, new(checks.Errors))
			var got []string
			for _, r := range chain.FilterChainMatch.SourcePrefixRanges {
				got = append(got, fmt.Sprint(r.AddressPrefix, "/", r.PrefixLen.Value))
			}
			if got := strings.Join(got, " "); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestOnlyTLSPassthroughNeedsNoMatchOnTheSource(t *testing.T) {
	t.Parallel()
	guarded := &ir.TCPChain{Features: []*ir.Feature{{}}}
	for name, tc := range map[string]struct {
		chain ir.FilterChain
		want  bool
	}{
		"clear text":  {ir.FilterChain{TCP: guarded}, true},
		"termination": {ir.FilterChain{TCP: guarded, Match: ir.ChainMatch{Transport: "tls"}, TLS: &ir.DownstreamTLS{}}, true},
		"passthrough": {ir.FilterChain{TCP: guarded, Match: ir.ChainMatch{Transport: "tls"}}, false},
	} {
		if got := needsSourceMatch(chainParts{body: &chainBody{src: &tc.chain}}); got != tc.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
