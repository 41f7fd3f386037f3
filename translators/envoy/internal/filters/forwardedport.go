package filters

import (
	"fmt"
	"slices"

	rulesv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	mutationv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/header_mutation/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// ForwardHostAndPort sets x-forwarded-host and x-forwarded-port. Envoy's own settings for these headers keep a client's host, and
// send the pod's port.
func ForwardHostAndPort(m *hcmv3.HttpConnectionManager, c *ir.HTTPChain, f *checks.Errors) {
	if !c.OverwritesForwardedProto() && !c.TLSTerminated {
		forwardProxyPort(m, c, f)
	}
	MutateEarly(m, hostAndPort(c), f)
}

// forwardProxyPort takes the port from a trusted proxy that supplies the scheme. Only an early mutation can see whether the peer
// sent a scheme, and only a filter can compare the peer with CIDR ranges. So a temporary header carries the port between the two.
func forwardProxyPort(m *hcmv3.HttpConnectionManager, c *ir.HTTPChain, f *checks.Errors) {
	const (
		carrier = "x-chancery-port"
		claimed = `%%CEL(!('x-forwarded-proto' in request.headers) ? '%d' : ` +
			`'x-forwarded-port' in request.headers && request.headers['x-forwarded-port'] != '' ? request.headers['x-forwarded-port'] : ` +
			`request.headers['x-forwarded-proto'] == 'https' ? '443' : '80')%%`
		isTrusted = `metadata.filter_metadata['envoy.filters.http.rbac']['proxy_shadow_engine_result'] == 'allowed'`
	)
	MutateEarly(m, []*rulesv3.HeaderMutation{build.SetHeader(carrier, fmt.Sprintf(claimed, c.ForwardedPort))}, f)

	var added []*hcmv3.HttpFilter
	port := "%REQ(" + carrier + ")%"
	// Otherwise the later filter of distrustOtherPeers restores the listener's port for other peers.
	if c.TrustedProxies.Ranges != "" && !c.ProtectForwardingHeaders {
		ranges, _ := proxyRanges(c.TrustedProxies) // TrustProxies reports the error.
		rules := &configv3.RBAC{Policies: build.Policy("proxy", peersIn(ranges))}
		added = append(added, build.HTTPFilter("chancery.trusted_proxy", &rbacv3.RBAC{ShadowRulesStatPrefix: "proxy_", ShadowRules: rules}, f))
		port = `%CEL(request.headers[` + isTrusted + ` ? '` + carrier + `' : 'x-forwarded-port'])%`
	}
	late := []*rulesv3.HeaderMutation{build.SetHeader("x-forwarded-port", port), {Action: &rulesv3.HeaderMutation_Remove{Remove: carrier}}}
	added = append(added, build.HTTPFilter("chancery.forwarded_port", &mutationv3.HeaderMutation{Mutations: &mutationv3.Mutations{RequestMutations: late}}, f))
	m.HttpFilters = slices.Concat(added, m.HttpFilters)
}
