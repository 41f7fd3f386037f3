package xdswrites

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	dnsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/clusters/dns/v3"
	compressorv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/compressor/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tcpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/tcp_proxy/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	upstreamv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/upstreams/http/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// packed has the messages that Chancery puts into the fields of the type Any that the table passes through.
var packed = map[protoreflect.Name][]proto.Message{
	"Filter":            {&hcmv3.HttpConnectionManager{}, &tcpv3.TcpProxy{}},
	"HttpFilter":        {&compressorv3.Compressor{}},
	"TransportSocket":   {&tlsv3.DownstreamTlsContext{}},
	"CustomClusterType": {&dnsv3.DnsCluster{}},
	"Cluster":           {&upstreamv3.HttpProtocolOptions{}},
}

func hasPath(m protoreflect.MessageDescriptor, path []string) bool {
	f := m.Fields().ByJSONName(path[0])
	if f == nil || len(path) == 1 {
		return f != nil
	}
	rest := path[1:]
	if f.IsList() || f.IsMap() {
		if rest[0] != "*" {
			return false
		}
		rest = rest[1:]
	}
	if f.IsMap() {
		f = f.MapValue()
	}
	if f.Message() == nil {
		return false
	}
	if f.Message().FullName() != "google.protobuf.Any" {
		return hasPath(f.Message(), rest)
	}
	return slices.ContainsFunc(packed[m.Name()], func(inner proto.Message) bool { return hasPath(inner.ProtoReflect().Descriptor(), rest) })
}

func allRows() []row {
	rows := slices.Clone(table)
	for _, r := range insertions {
		rows = append(rows, r.row)
	}
	return rows
}

func TestEveryListedPathExistsInEnvoy(t *testing.T) {
	t.Parallel()
	for _, r := range allRows() {
		for _, p := range r.parents {
			resource, err := protoregistry.GlobalTypes.FindMessageByURL(p.resourceType)
			if err != nil {
				t.Fatal(err)
			}
			for name := range strings.FieldsSeq(r.fields) {
				path := strings.Split(p.path+"/"+name, "/")[1:]
				if !hasPath(resource.Descriptor(), path) {
					t.Errorf("%s has no field %s/%s", p.resourceType, p.path, name)
				}
				if hasPath(resource.Descriptor(), append(path, "misspelled")) {
					t.Errorf("any path below %s/%s is accepted", p.path, name)
				}
			}
		}
	}
}

func write(resourceType, path string, leaves ...string) translators.Written {
	w := translators.Written{Phase: "xds", Op: "patch", Kind: "xds/" + strings.TrimPrefix(resourceType, "type.googleapis.com/"), Path: path}
	for _, leaf := range leaves {
		w.Created = append(w.Created, path+leaf)
	}
	return w
}

// insert is the write of one element at the start of a list.
func insert(resourceType, list, element string) translators.Written {
	w := write(resourceType, list+"/0")
	w.After = json.RawMessage(element)
	for range strings.Count(w.Path, "/") {
		w.Landmarks = append(w.Landmarks, json.RawMessage("{}"))
	}
	return w
}

func indexOf(program *ir.Program, w translators.Written) *Index {
	return NewIndex(&translators.Result{Program: program, Written: [][]translators.Written{{w}}})
}

func TestEffectOfAWrite(t *testing.T) {
	t.Parallel()
	const (
		manager = "/filterChains/0/filters/0/typedConfig"
		options = "/typedExtensionProtocolOptions/envoy.extensions.upstreams.http.v3.HttpProtocolOptions"
		limit   = `{"name": "limit", "typedConfig": {"@type": "type.googleapis.com/envoy.extensions.filters.network.connection_limit.v3.ConnectionLimit"}}`
	)
	replacement := insert(ir.TypeListener, "/filterChains/0/filters", limit)
	replacement.Before = json.RawMessage(`{"name": "rbac"}`)
	for name, c := range map[string]struct {
		write translators.Written
		want  effect
	}{
		"a buffer size":               {write(ir.TypeCluster, "/perConnectionBufferLimitBytes"), harmless},
		"the other spelling":          {write(ir.TypeCluster, "/per_connection_buffer_limit_bytes"), harmless},
		"a field of another type":     {write(ir.TypeRouteConfig, "/perConnectionBufferLimitBytes"), unlisted},
		"below a listed field":        {write(ir.TypeListener, manager+"/accessLog/1/typedConfig"), unpredicted},
		"above a listed field":        {write(ir.TypeListener, manager+"/http2ProtocolOptions"), unlisted},
		"a whole resource":            {write(ir.TypeCluster, ""), unlisted},
		"a longer name":               {write(ir.TypeListener, manager+"/accessLogger"), unlisted},
		"a listed name further down":  {write(ir.TypeListener, manager+"/httpFilters/0/typedConfig/statPrefix"), unlisted},
		"a new parent":                {write(ir.TypeListener, manager+"/http2ProtocolOptions", "/initialStreamWindowSize"), harmless},
		"a new empty parent":          {write(ir.TypeListener, manager+"/http2ProtocolOptions", ""), harmless},
		"a new parent with CONNECT":   {write(ir.TypeListener, manager+"/http2ProtocolOptions", "/allowConnect", "/hpackTableSize"), unlisted},
		"a new parent with trailers":  {write(ir.TypeListener, manager+"/httpProtocolOptions", "/enableTrailers"), unpredicted},
		"a new empty unlisted object": {write(ir.TypeListener, manager+"/localReplyConfig", ""), unlisted},
		"a list in a new parent":      {write(ir.TypeRouteConfig, "/virtualHosts/0/routes/0/route", "/weightedClusters/clusters"), unlisted},
		"pings to a backend":          {write(ir.TypeCluster, options+"/explicitHttpConfig/http2ProtocolOptions/connectionKeepalive", "/interval"), harmless},
		"a connection's age":          {write(ir.TypeCluster, options+"/commonHttpProtocolOptions", "/maxConnectionDuration"), harmless},
		"new protocol options":        {write(ir.TypeCluster, "/typedExtensionProtocolOptions", "/x/commonHttpProtocolOptions/idleTimeout"), unlisted},
		"a new protocol":              {write(ir.TypeCluster, options+"/explicitHttpConfig/http2ProtocolOptions", "/initialStreamWindowSize"), unlisted},
		"the deprecated options":      {write(ir.TypeCluster, "/http2ProtocolOptions", "/initialStreamWindowSize"), unlisted},
		"DNS refresh":                 {write(ir.TypeCluster, "/clusterType/typedConfig/dnsRefreshRate"), harmless},
		"a route's trace":             {write(ir.TypeRouteConfig, "/virtualHosts/3/routes/12/tracing", "/overallSampling/numerator"), harmless},
		"a route's tags":              {write(ir.TypeRouteConfig, "/virtualHosts/3/routes/12/tracing", "/customTags"), unpredicted},
		"a tracer":                    {write(ir.TypeListener, manager+"/tracing/provider"), unpredicted},
		"a connection limit":          {insert(ir.TypeListener, "/filterChains/0/filters", limit), harmless},
		"another network filter":      {insert(ir.TypeListener, "/filterChains/0/filters", `{"name": "limit", "typedConfig": {"@type": "type.googleapis.com/a.B"}}`), unlisted},
		"a limit in a filter's place": {replacement, unlisted},
		"a backend's software":        {insert(ir.TypeRouteConfig, "/responseHeadersToRemove", `"X-Powered-By"`), harmless},
		"a backend's cache-control":   {insert(ir.TypeRouteConfig, "/responseHeadersToRemove", `"cache-control"`), unpredicted},
		"versions of TLS":             {write(ir.TypeListener, "/filterChains/0/transportSocket/typedConfig/commonTlsContext/tlsParams", "/tlsMinimumProtocolVersion"), unpredicted},
		"a request header":            {write(ir.TypeRouteConfig, "/virtualHosts/0/requestHeadersToAdd/0"), unpredicted},
		"curves":                      {write(ir.TypeListener, "/filterChains/0/transportSocket/typedConfig/commonTlsContext/tlsParams/ecdhCurves"), harmless},
		"early headers":               {write(ir.TypeListener, manager+"/earlyHeaderMutationExtensions"), unlisted},
		"an optional PROXY header":    {write(ir.TypeListener, "/listenerFilters/0/typedConfig/allowRequestsWithoutProxyProtocol"), unlisted},
		"the order of routes":         {write(ir.TypeRouteConfig, "/virtualHosts/0/routes/0"), unlisted},
		"CONNECT":                     {write(ir.TypeListener, manager+"/upgradeConfigs"), unlisted},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := indexOf(&ir.Program{}, c.write).All()[0].effect; got != c.want {
				t.Errorf("got the effect %d, want %d", got, c.want)
			}
		})
	}
}

func TestAnyPatchCanTurnOffAGuardThatFailsOpen(t *testing.T) {
	t.Parallel()
	const pings = "/typedExtensionProtocolOptions/x/explicitHttpConfig/http2ProtocolOptions/connectionKeepalive"
	guard := func(cluster string, failsOpen bool) *ir.Feature {
		return &ir.Feature{ExternalAuth: &ir.ExternalAuth{Service: ir.Service{Cluster: cluster}, FailOpen: failsOpen}}
	}
	route := &ir.Route{Features: []*ir.Feature{guard("open", true), guard("closed", false)}}
	chain := &ir.FilterChain{HTTP: &ir.HTTPChain{Filters: []*ir.Filter{{Config: &ir.ExtAuthz{Cluster: "service", FailureModeAllow: true}}}}}
	program := &ir.Program{
		Clusters:     []*ir.Cluster{{Name: "closed"}, {Name: "open"}, {Name: "service"}},
		Listeners:    []*ir.Listener{{Chains: []*ir.FilterChain{chain}}},
		RouteConfigs: []*ir.RouteConfig{{VirtualHosts: []*ir.VirtualHost{{Routes: []*ir.Route{route}}}}},
	}
	for _, c := range []struct {
		cluster, path string
		mayWiden      bool
	}{
		{"open", pings, true},
		{"service", pings, true},
		{"closed", pings, false},
		{"open", "/perConnectionBufferLimitBytes", true},
	} {
		w := write(ir.TypeCluster, c.path)
		w.Name = c.cluster
		if p := indexOf(program, w).All()[0]; p.MayWiden() != c.mayWiden || p.IsUnlisted() {
			t.Errorf("%+v: got the effect %d", c, p.effect)
		}
	}
}
