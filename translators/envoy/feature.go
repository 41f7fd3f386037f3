package envoy

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	jwtv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/internal/allowlist"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// filterOrder is the position of a filter among those of one route.
type filterOrder int

const (
	orderClientLimit filterOrder = iota
	orderBodyLimit
	orderBeforeAuth
	orderLogin
	orderJWT
	orderCredentials
	orderExternalAuth
	orderGRPCWeb
	orderAfterAuth
	orderSession
	orderRateLimit
)

// featureTranslators holds the translator of each configuration type of ir.Feature.
var featureTranslators = map[reflect.Type]func(*featureBuilder, ir.FeatureConfig){}

// registerFeature is called from the init function of a feature's file.
func registerFeature[C ir.FeatureConfig](translate func(*featureBuilder, C)) {
	featureTranslators[reflect.TypeFor[C]()] = func(b *featureBuilder, c ir.FeatureConfig) { translate(b, c.(C)) }
}

// Name prefixes of the filters of features. The names differ from those on the listener, so that a setting such as
// bypass_auth cannot disable a feature.
const (
	featurePrefix      = "chancery.feature/"
	confidentialPrefix = featurePrefix + "confidential/"
)

// featureFilter is one HTTP filter of a feature.
type featureFilter struct {
	order filterOrder
	name  string
	// entry is the mark that selects the filter in a slot.
	entry string
	// message is the configuration, or nil for a custom filter. config is its encoding, or a placeholder if secret holds that.
	message             validated
	config, routeConfig *anypb.Any
	secret              *ir.Resource
	// second is set on the first filter of a pair. It is skipped for requests with its skipMark. Only a slot can skip a filter, so
	// alone replaces the pair on a route that lacks two free slots.
	second, alone *featureFilter
	skipMark      string
	// exemptions apply if the filter runs in a slot.
	exemptions []exemption
	// counted describes a long rate limit to the counter.
	counted *routev3.RateLimit
	// origins are those of the feature.
	origins []ir.Origin
}

// mustPass reports whether a request gets 403 if it changes to the filter's route without having passed the filter.
func (x *featureFilter) mustPass() bool {
	return x.order != orderClientLimit && x.order != orderRateLimit && x.order != orderSession && x.order != orderGRPCWeb
}

// identify names the filter. Filters with the same id must have the same configuration.
func (x *featureFilter) identify(id string, confidential bool) {
	x.name, x.entry = featurePrefix+id, entryPrefix+id
	if confidential {
		x.name = confidentialPrefix + id
	}
}

// translatedFeature is the Envoy configuration of one feature.
type translatedFeature struct {
	// id is a hash of the configuration. It does not depend on secret values.
	id      string
	filters []*featureFilter
	// clients is a condition on the client's address, or nil. ranges is the number of its address ranges.
	clients *configv3.Principal
	ranges  int
	skip    skipList
	// claims are conditions that are checked after orderJWT, and evidence those that are checked after all filters.
	claims, evidence []*configv3.Principal
	// identityHeaders are removed before authentication, and hiddenHeaders after it.
	identityHeaders, hiddenHeaders []string
	secrets                        []*ir.Resource
	// remoteProviders are the JWT providers with remote keys.
	remoteProviders []*jwtv3.JwtProvider
	// errs close the feature's routes. skipped describes the entries of a Secret that the feature works without.
	errs, skipped fieldErrors
}

// featureBuilder is passed to a feature's translator. Any error closes the routes that have the feature.
type featureBuilder struct {
	translatedFeature
	// pathPrefix is that of the route, without a trailing slash. See featureKeyOf.
	pathPrefix  string
	credentials map[string]*ir.Secret
	// keyOwner is set for a feature with remote keys. See KeySource.Owner.
	keyOwner string
	// confidential is set once the translator has read a Secret.
	confidential bool
	// older is set for an Envoy before 1.40.
	older bool
}

// add appends a filter.
func (b *featureBuilder) add(order filterOrder, config validated) *featureFilter {
	if b.older {
		fitFilter(config)
	}
	x := b.addPacked(order, b.errs.pack("", config))
	x.message = config
	return x
}

func (b *featureBuilder) addPacked(order filterOrder, config *anypb.Any) *featureFilter {
	x := &featureFilter{order: order, config: config}
	x.identify(b.id+"/"+strconv.Itoa(len(b.filters)), b.confidential)
	b.filters = append(b.filters, x)
	return x
}

// requireClaims denies requests with 403 unless they meet one of the conditions after their tokens have been verified.
func (b *featureBuilder) requireClaims(conditions ...*configv3.Principal) {
	b.claims = append(b.claims, anyOf(conditions))
}

// invalid reports an invalid field. The message must not contain secret values.
func (b *featureBuilder) invalid(path, format string, args ...any) {
	b.errs.add(codeValue, path, format, args...)
}

// secretData returns the selected entries of a Secret. Filters that are added afterwards are confidential.
func (b *featureBuilder) secretData(ref ir.SecretRef) map[string][]byte {
	b.confidential = true
	return b.credentials[ref.ID()].Data
}

// secretValue returns one entry of a Secret, without surrounding white space.
func (b *featureBuilder) secretValue(ref ir.SecretRef) []byte {
	value := bytes.TrimSpace(b.secretData(ref)[ref.Key])
	if len(value) == 0 {
		b.invalidSecret(ref, "key %q is missing or empty", ref.Key)
	}
	return value
}

func (b *featureBuilder) invalidSecret(ref ir.SecretRef, format string, args ...any) {
	b.errs.add(codeCredentials, "", "Secret %s/%s: %s", ref.Namespace, ref.Name, fmt.Sprintf(format, args...))
}

// skipEntries reports the invalid entries of a list of credentials. The guard works without them unless no entry is valid.
func (b *featureBuilder) skipEntries(ref ir.SecretRef, problems []string, valid int) {
	if len(problems) == 0 {
		return
	}
	message := allowlist.Summary(problems)
	if valid == 0 {
		b.invalidSecret(ref, "%s", message)
		return
	}
	b.skipped.add(codeCredentials, "", "Secret %s/%s: %s", ref.Namespace, ref.Name, message)
}

// addSecret adds a generic secret to the resource set.
func (b *featureBuilder) addSecret(name string, value []byte) *tlsv3.SdsSecretConfig {
	b.secrets = append(b.secrets, genericSecret(name, value))
	return sdsSecret(name)
}

func genericSecret(name string, value []byte) *ir.Resource {
	wire := new(fieldErrors).marshal("", &tlsv3.Secret{Name: name, Type: &tlsv3.Secret_GenericSecret{GenericSecret: &tlsv3.GenericSecret{Secret: source(value, "")}}})
	return &ir.Resource{Type: ir.TypeSecret, Name: name, Version: version(contentHash(wire)), Value: wire}
}

// hideHeaders removes request headers after every authentication filter of the route has seen them.
func (b *featureBuilder) hideHeaders(names ...string) {
	b.hiddenHeaders = append(b.hiddenHeaders, names...)
}

// checkSource validates the location of a token or key.
func (b *featureBuilder) checkSource(s ir.CredentialSource) {
	if all := s.Header + s.Query + s.Cookie; !isToken(all) || all != cmp.Or(s.Header, s.Query, s.Cookie) {
		b.invalid("from", "exactly one valid header, query parameter or cookie name is required")
	}
}

func serviceTimeout(s *ir.Service) int64 { return cmp.Or(max(s.TimeoutMillis, 0), 5000) }

func serviceURI(s *ir.Service) *corev3.HttpUri {
	return &corev3.HttpUri{
		Uri: normalURL(cmp.Or(s.URL, "http://"+s.Cluster)), HttpUpstreamType: &corev3.HttpUri_Cluster{Cluster: s.Cluster}, Timeout: millis(serviceTimeout(s)),
	}
}

// shortHash returns a hash of plain data that a tenant cannot make collide with another tenant's.
func shortHash(values ...any) string {
	text, _ := json.Marshal(values) // fails only on invalid raw JSON, which the translator rejects
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:12])
}
