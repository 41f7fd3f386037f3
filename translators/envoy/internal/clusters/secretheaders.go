package clusters

import (
	"bytes"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	injectorv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/credential_injector/v3"
	codecv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/upstream_codec/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	genericv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/http/injected_credentials/generic/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// A header from a Secret is set by a filter of the cluster. After a filter of the listener, the value would reach the rate limit
// server, every mirror, and another team's backend if an auth server's header changes the route.

// headerValueKey is the Key of each ir.HeaderValue's SecretRef. The back end may not import it from the API types.
const headerValueKey = "header-value"

// secretHeaderFilters returns the upstream filters that set the headers. They read SDS, so a rotation leaves the cluster as it is.
func secretHeaderFilters(c *ir.Cluster, f *checks.Errors) (filters []*hcmv3.HttpFilter) {
	for _, h := range c.SecretHeaders {
		// A Wasm module that may change one namespace's clusters must not send them another namespace's Secret.
		if !slices.ContainsFunc(c.Origins, func(o ir.Origin) bool { return o.Namespace == h.SecretRef.Namespace }) {
			f.Add(checks.CodeValue, "credential", "the Secret of the header %s is in another namespace", h.Name)
		}
		checks.HeaderName("credential", h.Name, f)
		source := &genericv3.Generic{Header: h.Name, Credential: build.SDSSecret(h.SecretRef.ID())}
		injector := &injectorv3.CredentialInjector{
			Overwrite:  true,
			Credential: &corev3.TypedExtensionConfig{Name: "envoy.http.injected_credentials.generic", TypedConfig: f.Pack("credential", source)},
		}
		filters = append(filters, build.HTTPFilter("chancery.secret_header/"+h.Name, injector, f))
	}
	return append(filters, build.HTTPFilter("envoy.filters.http.upstream_codec", &codecv3.UpstreamCodec{}, f))
}

// HeaderSecret returns the SDS resource with the value of a header, or nil if the Secret was read for something else.
func HeaderSecret(s *ir.Secret) *ir.Resource {
	if !strings.HasSuffix(s.Name, ":"+headerValueKey) {
		return nil
	}
	// With the final line break of a file, Envoy 1.36 responds with 503.
	return guards.GenericSecret(s.Name, bytes.TrimSpace(s.Data[headerValueKey]))
}
