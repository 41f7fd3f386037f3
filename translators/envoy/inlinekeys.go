package envoy

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// An emitted JWT filter has remote_jwks, whether or not Chancery has the keys. Fetched keys can be symmetric, so they stay in
// secrets until Credentials.Inline, like other credentials. A rotation changes only those secrets in the result of a compile.

const (
	keySecretPrefix = "chancery.keys/"
	// remoteSuffix names an unused provider that holds the remote_jwks which inlined keys have replaced. See withoutKeys.
	remoteSuffix = "/chancery.remote"
	// jwtFilterType is part of the encoding of each resource with a JWT filter.
	jwtFilterType = "jwt_authn.v3.JwtAuthentication"
)

// keySecretName includes the server, so that a provider gets no keys if a Wasm module has pointed it to another one.
func keySecretName(p *jwtv3.JwtProvider) string {
	server := p.GetRemoteJwks().GetHttpUri()
	return keySecretPrefix + shortHash(p.PayloadInMetadata, server.GetUri(), server.GetCluster())
}

// keyInliner moves fetched keys from secrets into JWT filters. It caches the edited resources while the keys are unchanged.
type keyInliner struct {
	secrets []*ir.Resource
	inlined map[*ir.Resource]*ir.Resource
}

func (k *keyInliner) inline(set ir.ResourceSet) ir.ResourceSet {
	holdsKeys := func(r *ir.Resource) bool { return strings.HasPrefix(r.Name, keySecretPrefix) }
	var secrets []*ir.Resource
	for _, r := range set[ir.TypeSecret] {
		if holdsKeys(r) {
			secrets = append(secrets, r)
		}
	}
	if !slices.EqualFunc(secrets, k.secrets, func(a, b *ir.Resource) bool { return a.Version == b.Version }) {
		k.secrets, k.inlined = secrets, nil
	}
	if len(secrets) == 0 {
		return set
	}
	previous := k.inlined
	k.inlined = map[*ir.Resource]*ir.Resource{}
	out := replaceGuardResources(set, func(r *ir.Resource) *ir.Resource {
		k.inlined[r] = previous[r]
		if k.inlined[r] == nil {
			k.inlined[r] = editJWTFilters(r, k.inlineFilter)
		}
		return k.inlined[r]
	})
	out[ir.TypeSecret] = slices.DeleteFunc(slices.Clone(set[ir.TypeSecret]), holdsKeys)
	return out
}

func (k *keyInliner) inlineFilter(m *jwtv3.JwtAuthentication) {
	for name, p := range maps.Clone(m.Providers) {
		r := ir.Find(k.secrets, keySecretName(p))
		var secret tlsv3.Secret
		if r == nil || proto.Unmarshal(r.Value, &secret) != nil || secret.GetGenericSecret() == nil {
			continue
		}
		m.Providers[name+remoteSuffix] = &jwtv3.JwtProvider{JwksSourceSpecifier: p.JwksSourceSpecifier}
		p.JwksSourceSpecifier = &jwtv3.JwtProvider_LocalJwks{LocalJwks: secret.GetGenericSecret().Secret}
	}
}

// withoutKeys reverses keyInliner, so that a client that may not receive secrets fetches the keys itself.
func withoutKeys(r *ir.Resource) *ir.Resource {
	return editJWTFilters(r, func(m *jwtv3.JwtAuthentication) {
		for name, p := range m.Providers {
			if remote := m.Providers[name+remoteSuffix]; remote != nil {
				p.JwksSourceSpecifier = remote.JwksSourceSpecifier
				delete(m.Providers, name+remoteSuffix)
			}
		}
	})
}

// withAsyncFetch makes Envoy refresh keys in the background, and keep the last ones while that fails. It is only for files,
// because Envoy can crash when xDS replaces such a filter.
func withAsyncFetch(set ir.ResourceSet) ir.ResourceSet {
	return replaceGuardResources(set, func(r *ir.Resource) *ir.Resource {
		return editJWTFilters(r, func(m *jwtv3.JwtAuthentication) {
			for _, p := range m.Providers {
				if remote := p.GetRemoteJwks(); remote != nil {
					remote.AsyncFetch = &jwtv3.JwksAsyncFetch{FastListener: true}
				}
			}
		})
	})
}

// replaceGuardResources returns a copy of the set with each slot and route configuration replaced.
func replaceGuardResources(set ir.ResourceSet, replace func(*ir.Resource) *ir.Resource) ir.ResourceSet {
	out := maps.Clone(set)
	for _, url := range []string{ir.TypeExtension, ir.TypeRouteConfig} {
		if len(set[url]) > 0 {
			out[url] = ir.Replace(set[url], replace)
		}
	}
	return out
}

// editJWTFilters edits the filters of the JWT and OIDC guards in a slot or route configuration. It keeps the ReplicaVersion.
func editJWTFilters(r *ir.Resource, edit func(*jwtv3.JwtAuthentication)) *ir.Resource {
	if !bytes.Contains(r.Value, []byte(jwtFilterType)) {
		return r
	}
	editFilter := func(x *corev3.TypedExtensionConfig) {
		m := &jwtv3.JwtAuthentication{}
		// A custom filter can have the same type.
		if x.TypedConfig.UnmarshalTo(m) == nil && strings.HasPrefix(m.StatPrefix, jwtStatPrefix) {
			edit(m)
			x.TypedConfig.Value = new(fieldErrors).marshal("", m)
		}
	}
	out := *r
	if r.Type == ir.TypeExtension {
		out.Value = editSlot(r, featurePrefix, editFilter).Value
	} else {
		config := editTableFilters(r, featurePrefix, editFilter)
		out.Value = editRoutes(config, jwtFilterType, func(route *routev3.Route) { editOwnFilters(route, editFilter) }).Value
	}
	if bytes.Equal(out.Value, r.Value) {
		return r
	}
	out.Version = ReplicaVersion(r) + version(contentHash(out.Value))
	return &out
}
