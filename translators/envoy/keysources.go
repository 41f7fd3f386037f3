package envoy

import (
	"slices"
	"strings"
	"time"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// KeySource is the remote JSON Web Key Set of one provider of a JWT or OIDC guard, or the discovery document of its issuer.
type KeySource struct {
	// Owner is the guard's namespace. Sources with different owners must not share keys, because a key set can hold secrets.
	Owner string
	URL   string
	// Cluster leads to the server. Rewritten means that a Wasm module has changed how Envoy connects to it.
	Cluster   *ir.Cluster
	Rewritten bool
	// Timeout limits one fetch, and Lifetime is the time until the next, or 0 if the guard does not set it.
	Timeout, Lifetime time.Duration
	// Origins and At locate the guard, as in ir.Feature.
	Origins []ir.Origin
	At      string
	// Issuer is set for a discovery document, and Members are those of its URLs that the guard needs.
	Issuer  string
	Members []string

	secretName string
}

const discoveryTimeout = 10 * time.Second

// DiscoverySource returns the source of the discovery document of a guard's issuer. Its Cluster is nil if p lacks that.
func DiscoverySource(p *ir.Program, f *ir.Feature, issuer ir.Service, members []string) KeySource {
	return KeySource{
		Owner:   guards.KeyOwner(f),
		URL:     strings.TrimSuffix(issuer.URL, "/") + "/.well-known/openid-configuration",
		Cluster: ir.Find(p.Clusters, issuer.Cluster),
		Timeout: discoveryTimeout,
		Origins: f.Origins,
		At:      f.At,
		Issuer:  issuer.URL,
		Members: members,
	}
}

// Secret returns the resource that passes the source's keys to Credentials.Inline. The keys must be valid, because Envoy
// otherwise rejects the guards of other routes too.
func (s KeySource) Secret(keys []byte) *ir.Resource { return guards.GenericSecret(s.secretName, keys) }

// CompareCluster sets Rewritten from the cluster's resources before and after the Wasm xds phase. Either may be nil.
func (s *KeySource) CompareCluster(emitted, served *ir.Resource) {
	if emitted == nil || served == nil {
		s.Rewritten = true
		return
	}
	s.Rewritten = emitted != served && !proto.Equal(withoutTuning(emitted), withoutTuning(served))
}

// withoutTuning decodes a cluster without the settings that Wasm modules often give all clusters, and that do not affect a fetch.
func withoutTuning(cluster *ir.Resource) *clusterv3.Cluster {
	c := &clusterv3.Cluster{}
	_ = proto.Unmarshal(cluster.Value, c) // It was marshalled from this type.
	c.ConnectTimeout, c.PerConnectionBufferLimitBytes, c.UpstreamConnectionOptions = nil, nil, nil
	c.CircuitBreakers, c.OutlierDetection, c.HealthChecks = nil, nil, nil
	c.LbPolicy, c.LbConfig, c.CommonLbConfig = 0, nil, nil
	c.AltStatName, c.TrackClusterStats = "", nil
	return c
}

// KeySources returns the sources of the guards that the last Emit served, sorted. p must have the clusters of that Emit.
func (e *Emitter) KeySources(p *ir.Program) (sources []KeySource) {
	if !e.features.sawRemoteKeys {
		return nil
	}
	seen := map[*cachedFeature]bool{}
	for _, l := range e.routeCache.lists {
		if l.uses == 0 {
			continue
		}
		for _, use := range l.featuresWithSecrets() {
			if seen[use.translated] {
				continue
			}
			seen[use.translated] = true
			for _, provider := range use.translated.RemoteProviders {
				sources = append(sources, newKeySource(p, use.route, use.feature, provider))
			}
		}
	}
	slices.SortFunc(sources, func(a, b KeySource) int { return strings.Compare(a.secretName, b.secretName) })
	return slices.DeleteFunc(sources, func(s KeySource) bool { return s.Cluster == nil })
}

func newKeySource(p *ir.Program, r *ir.Route, f *ir.Feature, provider *jwtv3.JwtProvider) KeySource {
	remote := provider.GetRemoteJwks()
	return KeySource{
		Owner:      guards.KeyOwner(f),
		URL:        remote.HttpUri.Uri,
		Cluster:    ir.Find(p.Clusters, remote.HttpUri.GetCluster()),
		Timeout:    remote.HttpUri.Timeout.AsDuration(),
		Lifetime:   remote.CacheDuration.AsDuration(),
		Origins:    checks.OrElse(f.Origins, r.Origins),
		At:         f.At,
		secretName: guards.KeySecretName(provider),
	}
}
