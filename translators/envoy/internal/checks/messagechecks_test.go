package checks

import (
	"encoding/base64"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	routerv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// checkMessages runs CheckMessage on messages of one type, which are given as protobuf JSON.
func checkMessages(t *testing.T, empty Validated, tests []messageTest) {
	t.Helper()
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			m := proto.CloneOf(empty)
			if err := protojson.Unmarshal([]byte(tc.json), m); err != nil {
				t.Fatal(err)
			}
			var f Errors
			f.CheckMessage(m)
			if got := errorText(f); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

type messageTest struct{ name, json, want string }

func TestCheckMessageOfVirtualHosts(t *testing.T) {
	t.Parallel()
	checkMessages(t, &routev3.RouteConfiguration{}, []messageTest{
		{"distinct hosts", `{"virtualHosts": [{"name": "a", "domains": ["a"]}, {"name": "b", "domains": ["b"]}]}`, ""},
		{"same name", `{"virtualHosts": [{"name": "a", "domains": ["a"]}, {"name": "a", "domains": ["b"]}]}`,
			`virtual_hosts[1].name: virtual host 0 has the name "a" too`},
		{"same domain in another case", `{"virtualHosts": [{"name": "a", "domains": ["a"]}, {"name": "b", "domains": ["A"]}]}`,
			`virtual_hosts[1].domains: virtual host "a" has "A" too`},
		{"inner wildcard", `{"virtualHosts": [{"name": "a", "domains": ["a", "a*b"]}]}`,
			`virtual_hosts[0].domains[1]: the * in "a*b" must be first or last; Envoy would match it literally`},
		{"added header", `{"responseHeadersToAdd": [{"header": {"key": "a"}}, {"header": {"key": "host"}}]}`,
			`response_headers_to_add[1].header.key: Envoy does not allow modifying the header "host"`},
	})
}

func TestCheckMessageOfRouteMatches(t *testing.T) {
	t.Parallel()
	checkMessages(t, &routev3.RouteMatch{}, []messageTest{
		{"pseudo-header", `{"prefix": "/", "headers": [{"name": ":method"}]}`, ""},
		{"space in a header name", `{"prefix": "/", "headers": [{"name": "a b"}]}`, `headers[0].name: "a b" is not a valid header name`},
		{"all requests", `{"prefix": "/", "runtimeFraction": {"defaultValue": {"numerator": 100}}}`, ""},
		{"more than all requests", `{"prefix": "/", "runtimeFraction": {"defaultValue": {"numerator": 101}}}`,
			"runtime_fraction.default_value: 101 of 100 exceeds 100 percent"},
	})
}

func TestCheckMessageOfRouteActions(t *testing.T) {
	t.Parallel()
	checkMessages(t, &routev3.RouteAction{}, []messageTest{
		{"hash of a pseudo-header", `{"cluster": "a", "hashPolicy": [{"header": {"headerName": ":path"}}]}`, ""},
		{"hash of an invalid header", `{"cluster": "a", "hashPolicy": [{"header": {"headerName": "a b"}}]}`,
			`hash_policy[0].header.header_name: "a b" is not a valid header name`},
		{"no retry condition", `{"cluster": "a", "retryPolicy": {}}`, ""},
		{"unknown retry condition", `{"cluster": "a", "retryPolicy": {"retryOn": "5xx, 4xx"}}`,
			`retry_policy.retry_on: "4xx" is not a valid Envoy retry condition`},
	})
}

func TestCheckMessageOfClusters(t *testing.T) {
	t.Parallel()
	const reserved = `name: cluster name "chancery_unavailable" is reserved for Chancery`
	checkMessages(t, &clusterv3.Cluster{}, []messageTest{
		{"largest ring", `{"name": "a", "ringHashLbConfig": {"minimumRingSize": 1048576}}`, ""},
		{"larger ring", `{"name": "a", "ringHashLbConfig": {"minimumRingSize": 1048577}}`,
			"ring_hash_lb_config.minimum_ring_size: a table of 1048577 entries is above the limit of 1048576"},
		{"two priorities", `{"name": "a", "circuitBreakers": {"thresholds": [{}, {"priority": "HIGH"}]}}`, ""},
		{"one priority twice", `{"name": "a", "circuitBreakers": {"thresholds": [{}, {}]}}`,
			"circuit_breakers.thresholds: priority DEFAULT appears twice"},
		{"host name", `{"name": "a", "loadAssignment": {"clusterName": "a", "endpoints": [` + endpointByName + `]}}`, ""},
		{"unavailable cluster without endpoints", `{"name": "chancery_unavailable"}`, ""},
		{"unavailable cluster with EDS", `{"name": "chancery_unavailable", "type": "EDS"}`, reserved},
		{"cluster of the control plane", `{"name": "xds_cluster"}`, `name: cluster name "xds_cluster" is reserved for Chancery`},
	})
}

const endpointByName = `{"lbEndpoints": [{"endpoint": {"address": {"socketAddress": {"address": "a.test", "portValue": 80}}}}]}`

func TestCheckMessageOfEndpoints(t *testing.T) {
	t.Parallel()
	const heaviest, lightest = `{"loadBalancingWeight": 4294967295}`, `{"loadBalancingWeight": 1}`
	set := func(localities string) string { return `{"clusterName": "a", "endpoints": [` + localities + `]}` }
	checkMessages(t, &endpointv3.ClusterLoadAssignment{}, []messageTest{
		{"host name", set(endpointByName), `endpoints[0].lb_endpoints: "a.test" is not a valid IP address`},
		{"pipe", set(`{"lbEndpoints": [{"endpoint": {"address": {"pipe": {"path": "/run/a"}}}}]}`), ""},
		{"weights of endpoints", set(`{"lbEndpoints": [` + heaviest + `, ` + lightest + `]}`),
			"endpoints[0].lb_endpoints: the sum of the weights is above 4294967295"},
		{"weights of localities", set(heaviest + `, ` + lightest), "endpoints: the sum of the weights is above 4294967295"},
		{"consecutive priorities", set(heaviest + `, {"priority": 1, "loadBalancingWeight": 1}`), ""},
		{"gap between priorities", set(`{}, {"priority": 2}`), "endpoints: priority 2 exists but priority 1 does not; Envoy would never use it"},
	})
}

func TestCheckMessageOfListeners(t *testing.T) {
	t.Parallel()
	const udp = `"address": {"socketAddress": {"protocol": "UDP", "address": "::", "portValue": 53}}`
	const byName = `"filterChains": [{"filterChainMatch": {"serverNames": ["a.test"]}}]`
	const noChain = "filter_chains: none is defined"
	fromRange := func(bits string) string {
		return `{"filterChains": [{"filterChainMatch": {"prefixRanges": [{"addressPrefix": "192.0.2.0", "prefixLen": ` + bits + `}]}}]}`
	}
	checkMessages(t, &listenerv3.Listener{}, []messageTest{
		{"TCP without chains", `{}`, noChain},
		{"only a default chain", `{"defaultFilterChain": {}}`, ""},
		{"UDP without chains", `{` + udp + `}`, ""},
		{"QUIC without chains", `{` + udp + `, "udpListenerConfig": {"quicOptions": {}}}`, noChain},
		{"server name without an inspector", `{` + byName + `}`,
			"filter_chains[0].filter_chain_match.server_names: the listener has no TLS inspector"},
		{"server name with QUIC", `{` + byName + `, "udpListenerConfig": {"quicOptions": {}}}`, ""},
		{"shared port", `{"filterChains": [{"name": "a", "filterChainMatch": {"sourcePorts": [1, 2]}}, {"filterChainMatch": {"sourcePorts": [2]}}]}`,
			`filter_chains[1].filter_chain_match: filter chain "a" matches the same connections`},
		{"longest IPv4 prefix", fromRange("32"), ""},
		{"longer IPv4 prefix", fromRange("33"), "filter_chains[0].filter_chain_match.prefix_ranges[0]: 192.0.2.0/33 is not a valid CIDR range"},
	})
}

func TestCheckMessageRequiresTheRouterAsLastFilter(t *testing.T) {
	t.Parallel()
	const want = "http_filters: the last filter is not the router, so no request gets a response"
	var f Errors
	router := &hcmv3.HttpFilter{Name: "router", ConfigType: &hcmv3.HttpFilter_TypedConfig{TypedConfig: f.Pack("", &routerv3.Router{})}}
	for name, tc := range map[string]struct {
		filters []*hcmv3.HttpFilter
		want    string
	}{
		"no filters":   {nil, want},
		"router first": {[]*hcmv3.HttpFilter{router, {Name: "other"}}, want},
		"router last":  {[]*hcmv3.HttpFilter{{Name: "other"}, router}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var f Errors
			routes := &hcmv3.HttpConnectionManager_RouteConfig{RouteConfig: &routev3.RouteConfiguration{}}
			f.CheckMessage(&hcmv3.HttpConnectionManager{StatPrefix: "a", RouteSpecifier: routes, HttpFilters: tc.filters})
			if got := errorText(f); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestCheckMessageOfPackedScripts(t *testing.T) {
	t.Parallel()
	lua := func(source string) string {
		return `{"name": "a", "typedConfig": {"@type": "type.googleapis.com/envoy.extensions.filters.http.lua.v3.LuaPerRoute"` + source + `}}`
	}
	checkMessages(t, &corev3.TypedExtensionConfig{}, []messageTest{
		{"regular file", lua(`, "sourceCode": {"filename": "/a.lua"}`), ""},
		{"device", lua(`, "sourceCode": {"filename": "/dev/zero"}`), "typed_config.source_code.filename: /dev/zero is not in an allowed directory"},
		{"loop in bytes", lua(`, "sourceCode": {"inlineBytes": "` + base64.StdEncoding.EncodeToString([]byte("goto a")) + `"}`),
			"typed_config.source_code: a loop (goto) is not allowed outside a function"},
		{"rule of the packed message", lua(`, "name": ""`), "typed_config.name: value length must be at least 1 runes"},
	})
}

func TestMatchCombinationsAreBounded(t *testing.T) {
	t.Parallel()
	for ports, want := range map[int]int{100: 10_000, 101: 0} {
		m := &listenerv3.FilterChainMatch{ServerNames: make([]string, 100), SourcePorts: make([]uint32, ports)}
		if got := len(matchCombinations(m)); got != want {
			t.Errorf("100 names and %d ports: got %d keys, want %d", ports, got, want)
		}
	}
}
