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
	mutationv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/header_mutation/v3"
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
	orderCredentials
	orderExternalAuth
	orderHideCredentials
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

// Name prefixes of the filters in a route's own chain. The names differ from those on the listener, so that a setting such as
// bypass_auth cannot disable a feature.
const (
	featurePrefix      = "chancery.feature/"
	confidentialPrefix = featurePrefix + "confidential/"
)

// featureFilter is one HTTP filter of a feature.
type featureFilter struct {
	order               filterOrder
	name                string
	config, routeConfig *anypb.Any
	// optional means that the route may serve requests without the filter.
	optional bool
}

// translatedFeature is the Envoy configuration of one feature.
type translatedFeature struct {
	// id is a hash of the configuration. It does not depend on secret values.
	id      string
	filters []*featureFilter
	// clients is a condition on the client's address, or nil.
	clients         *configv3.Principal
	identityHeaders []string
	secrets         []*ir.Resource
	// faults close the feature's routes. skipped describes the entries of a Secret that the feature works without.
	faults, skipped faults
}

// featureBuilder is passed to a feature's translator. Any fault closes the routes that have the feature.
type featureBuilder struct {
	translatedFeature
	// pathPrefix is that of the route, without a trailing slash. See featureKeyOf.
	pathPrefix  string
	credentials map[string]*ir.Secret
	// confidential is set once the translator has read a Secret.
	confidential bool
}

// add appends a filter.
func (b *featureBuilder) add(order filterOrder, config validated) *featureFilter {
	return b.addPacked(order, b.faults.pack("", config))
}

func (b *featureBuilder) addPacked(order filterOrder, config *anypb.Any) *featureFilter {
	prefix := featurePrefix
	if b.confidential {
		prefix = confidentialPrefix
	}
	x := &featureFilter{order: order, name: prefix + b.id + "/" + strconv.Itoa(len(b.filters)), config: config}
	b.filters = append(b.filters, x)
	return x
}

// invalid reports an invalid field. The message must not contain secret values.
func (b *featureBuilder) invalid(path, format string, args ...any) {
	b.faults.add(codeValue, path, format, args...)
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
	b.faults.add(codeCredentials, "", "Secret %s/%s: %s", ref.Namespace, ref.Name, fmt.Sprintf(format, args...))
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
	wire := b.faults.marshal("", &tlsv3.Secret{Name: name, Type: &tlsv3.Secret_GenericSecret{GenericSecret: &tlsv3.GenericSecret{Secret: source(value, "")}}})
	b.secrets = append(b.secrets, &ir.Resource{Type: ir.TypeSecret, Name: name, Version: version(contentHash(wire)), Value: wire})
	return sdsSecret(name)
}

// hideHeaders removes request headers after every authentication filter of the route has seen them.
func (b *featureBuilder) hideHeaders(names ...string) {
	if len(names) > 0 {
		b.add(orderHideCredentials, &mutationv3.HeaderMutation{Mutations: removals(names)})
	}
}

// checkSource validates the location of a token or key.
func (b *featureBuilder) checkSource(s ir.CredentialSource) {
	if all := s.Header + s.Query + s.Cookie; !token(all) || all != cmp.Or(s.Header, s.Query, s.Cookie) {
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
