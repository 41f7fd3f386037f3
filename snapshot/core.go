package snapshot

import "encoding/json"

// The kinds of Kubernetes itself, cut down to what some stage reads. Sources fill them; everything else that an API
// server sends is dropped during decoding.

// GroupKinds that more than one package names.
var (
	KindService       = GroupKind{Kind: "Service"}
	KindSecret        = GroupKind{Kind: "Secret"}
	KindConfigMap     = GroupKind{Kind: "ConfigMap"}
	KindNamespace     = GroupKind{Kind: "Namespace"}
	KindEndpoints     = GroupKind{Kind: "Endpoints"}
	KindEndpointSlice = GroupKind{Group: "discovery.k8s.io", Kind: "EndpointSlice"}
	// KindKnativeIngress is what Knative asks of whoever carries its requests.
	KindKnativeIngress = GroupKind{Group: "networking.internal.knative.dev", Kind: "Ingress"}
)

// EmissaryGroup is the API group of Emissary-ingress' custom resources.
const EmissaryGroup = "getambassador.io"

// Service is what is read of a core/v1 Service's spec.
type Service struct {
	Type         string        `json:"type,omitempty"`
	ClusterIP    string        `json:"clusterIP,omitempty"`
	ExternalName string        `json:"externalName,omitempty"`
	Ports        []ServicePort `json:"ports,omitempty"`
	// IPFamilies holds "IPv4", "IPv6" or both, with the primary family first.
	IPFamilies []string `json:"ipFamilies,omitempty"`
	// TrafficDistribution is a preference for nearby endpoints, such as "PreferSameZone".
	TrafficDistribution string `json:"trafficDistribution,omitempty"`
	// HasSelector is set if Kubernetes derives the Service's endpoints from the Pods of its namespace.
	HasSelector bool `json:"-"`
	// HasSessionAffinity is set if kube-proxy sends the connections of one client to the same pod.
	HasSessionAffinity bool `json:"-"`
}

// ServiceSelector reads spec.selector from the text of a Service. Service omits it, so that its edits invalidate no route. If a
// value is not a string, it returns the other labels with the error.
func ServiceSelector(service *Object) (map[string]string, error) {
	var document struct {
		Spec struct{ Selector map[string]string }
	}
	err := json.Unmarshal(service.Raw, &document)
	return document.Spec.Selector, err
}

// ServicePort is one port of a Service. TargetPort is a number or a name, "" when absent (then it equals Port).
type ServicePort struct {
	Name       string `json:"name,omitempty"`
	Protocol   string `json:"protocol,omitempty"`
	Port       int32  `json:"port"`
	TargetPort string `json:"targetPort,omitempty"`
	// AppProtocol is what is spoken, such as "kubernetes.io/h2c"; "" when absent.
	AppProtocol string `json:"appProtocol,omitempty"`
}

// Secret is a core/v1 Secret. Data values are decoded bytes. Nothing of Data may reach a log, a diagnostic or the IR's JSON.
type Secret struct {
	Type string
	Data map[string][]byte
}

// ConfigMap is a core/v1 ConfigMap: certificate authorities that Gateway API's objects name.
type ConfigMap struct {
	Data map[string]string `json:"data,omitempty"`
	// Previous is set only in the draft of a rejected version, which is compared but never served. It supplies the values of
	// invalid settings.
	Previous *ConfigMap `json:"-"`
}

// EndpointSlice is a discovery.k8s.io/v1 EndpointSlice. Sources turn a core/v1 Endpoints object into slices of this
// form too (Service is then the Endpoints' name), so that later stages know one kind only.
type EndpointSlice struct {
	// Service is the label kubernetes.io/service-name: the Service (of the same namespace) that the slice belongs to.
	Service     string
	AddressType string
	Ports       []EndpointPort
	Endpoints   []Endpoint
}

// EndpointPort is one port of a slice; Name equals the Service port's name.
type EndpointPort struct {
	Name     string `json:"name,omitempty"`
	Protocol string `json:"protocol,omitempty"`
	Port     int32  `json:"port"`
}

// Endpoint is one endpoint of a slice. Ready follows the API: an absent condition counts as ready.
type Endpoint struct {
	Addresses   []string
	Ready       bool
	Serving     bool
	Terminating bool
	Zone        string
	NodeName    string
	// ForZones are the zones whose clients should use the endpoint, from its hints.
	ForZones []string
	// Hostname is the endpoint's DNS label below its Service; "" if it has none.
	Hostname string
}
