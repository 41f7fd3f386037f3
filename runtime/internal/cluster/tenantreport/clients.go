package tenantreport

import (
	"encoding/json"
	"maps"
	"slices"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// clientsKey is the entry of Installation.Settings that has a map from NAMESPACE/NAME to ClientSettings, as JSON. The API server
// would reject a report with a new field until its CRD is upgraded, while older commands ignore an unknown setting.
const clientsKey = "client-settings.v1"

// ClientSettings is the published part of client.yaml in a platform's ConfigMap.
type ClientSettings struct {
	Values json.RawMessage `json:"values"`
	// Partial is set if the file has further settings. Those can change the result for a request, but not a guardrail's decision.
	Partial bool `json:"partial,omitempty"`
}

// guardrailSettings lists the client settings that the input of a policy depends on. Every team reads its report, so settings such
// as trustedProxies, which help to forge a client address, must stay in Others.
type guardrailSettings struct {
	HTTPSRedirect          *bool    `yaml:"httpsRedirect" json:"httpsRedirect,omitzero"`
	TLSTerminatedPorts     []uint16 `yaml:"tlsTerminatedPorts" json:"tlsTerminatedPorts,omitzero"`
	MinTLSVersion          string   `yaml:"minTLSVersion" json:"minTLSVersion,omitzero"`
	MaxTLSVersion          string   `yaml:"maxTLSVersion" json:"maxTLSVersion,omitzero"`
	Ciphers                []string `yaml:"ciphers" json:"ciphers,omitzero"`
	ALPNProtocols          []string `yaml:"alpnProtocols" json:"alpnProtocols,omitzero"`
	HTTP3                  *bool    `yaml:"http3" json:"http3,omitzero"`
	MergeSlashes           *bool    `yaml:"mergeSlashes" json:"mergeSlashes,omitzero"`
	EscapedSlashes         string   `yaml:"escapedSlashes" json:"escapedSlashes,omitzero"`
	HeadersWithUnderscores string   `yaml:"headersWithUnderscores" json:"headersWithUnderscores,omitzero"`

	ClientValidation *clientValidation `yaml:"clientValidation" json:"clientValidation,omitzero"`

	Ports     map[string]guardrailSettings `yaml:"ports" json:"ports,omitzero"`
	Listeners map[string]guardrailSettings `yaml:"listeners" json:"listeners,omitzero"`
	Others    map[string]any               `yaml:",inline" json:"-"`
}

type clientValidation struct {
	Mode string    `yaml:"mode" json:"mode,omitzero"`
	CAs  assumedCA `yaml:"-" json:"caCertificateRefs"`
	// Names identify the platform's clients, so they only make the report Partial.
	Names []string `yaml:"subjectAltNames" json:"-"`
}

// assumedCA replaces the real references, because a member can read neither those objects nor their ReferenceGrants.
type assumedCA struct{}

func (assumedCA) MarshalJSON() ([]byte, error) {
	return []byte(`[{"kind":"ConfigMap","name":"assumed"}]`), nil
}

func (s guardrailSettings) hasOthers() bool {
	nested := slices.AppendSeq(slices.Collect(maps.Values(s.Ports)), maps.Values(s.Listeners))
	hasNames := s.ClientValidation != nil && len(s.ClientValidation.Names) > 0
	return len(s.Others) > 0 || hasNames || slices.ContainsFunc(nested, guardrailSettings.hasOthers)
}

// clientSource is the ConfigMap of a platform's Gateway, or with the zero gateway that of the Ingresses.
type clientSource struct {
	gateway   snapshot.Ref
	configMap string
	settings  ClientSettings
}

// findClientSources leaves out a file that does not decode, because a misindented line could put any setting into a published value.
func findClientSources(s *snapshot.Snapshot, ownNamespace string, platformNamespaces []string) (sources []clientSource) {
	add := func(gateway snapshot.Ref, o *snapshot.Object) {
		if o == nil {
			return
		}
		var read guardrailSettings
		text, hasFile := o.Spec.(*snapshot.ConfigMap).Data[api.KeyClientSettings]
		if !hasFile || manifest.DecodeSettings(text, &read) != nil {
			return
		}
		values, _ := json.Marshal(read) // only plain values
		sources = append(sources, clientSource{gateway, o.Namespace + "/" + o.Name, ClientSettings{values, read.hasOthers()}})
	}
	add(snapshot.Ref{}, api.Defaults(snapshot.NewView(s), ownNamespace))
	for o := range s.List(api.KindGateway) {
		spec, ok := o.Spec.(*gw.GatewaySpec)
		if !ok || spec.Infrastructure == nil || !slices.Contains(platformNamespaces, o.Namespace) {
			continue
		}
		if ref := spec.Infrastructure.ParametersRef; ref != nil && ref.Kind == "ConfigMap" {
			add(o.Ref, s.Get(snapshot.KindConfigMap, o.Namespace, ref.Name))
		}
	}
	return sources
}

// isUsableBy is false for the Ingresses of a tenant that lists its Gateways, because such a tenant may have none.
func (c clientSource) isUsableBy(t *tenancy.Tenant) bool {
	prefix := c.gateway.Namespace + "/"
	return t.Gateways == nil || slices.Contains(t.Gateways, prefix+c.gateway.Name) || slices.Contains(t.Gateways, prefix+"*")
}

func (r *Report) setClientSettings(sources []clientSource, t *tenancy.Tenant) {
	usable := map[string]ClientSettings{}
	for _, c := range sources {
		if c.isUsableBy(t) {
			usable[c.configMap] = c.settings
		}
	}
	if len(usable) == 0 {
		return
	}
	text, _ := json.Marshal(usable) // only plain values
	settings := map[string]string{clientsKey: string(text)}
	maps.Copy(settings, r.Installation.Settings) // All reports share the original.
	r.Installation.Settings = settings
}

// ClientSettings returns the reported settings by the NAMESPACE/NAME of their ConfigMaps.
func (r *Report) ClientSettings() (all map[string]ClientSettings) {
	if json.Unmarshal([]byte(r.Installation.Settings[clientsKey]), &all) != nil {
		return nil // An older gateway reports none.
	}
	return all
}
