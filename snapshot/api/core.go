package api

import (
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"maps"
	"slices"
	"strconv"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/internal/fieldpath"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// Built-in Kubernetes kinds have many fields that Chancery does not read, so their unknown fields are not reported.

// serviceSpec holds the fields of a Service that Chancery reads. Source: Kubernetes API reference, Service v1.
type serviceSpec struct {
	Type         string        `json:"type"`
	ClusterIP    string        `json:"clusterIP"`
	ExternalName string        `json:"externalName"`
	Ports        []servicePort `json:"ports"`
	IPFamilies   []string      `json:"ipFamilies"`
	Selector     any           `json:"selector"`

	TrafficDistribution string `json:"trafficDistribution"`
	SessionAffinity     string `json:"sessionAffinity"`
}

type servicePort struct {
	Name       string      `json:"name"`
	Protocol   string      `json:"protocol"`
	Port       int32       `json:"port"`
	TargetPort intOrString `json:"targetPort"`
	// AppProtocol is the application protocol, such as "kubernetes.io/h2c".
	AppProtocol string `json:"appProtocol"`
}

// intOrString is an integer or a string, stored as a string. It is "" when absent.
type intOrString string

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (s *intOrString) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	token, err := d.ReadToken()
	if err != nil {
		return err
	}
	switch token.Kind() {
	case '"':
		*s = intOrString(token.String())
		return nil
	case '0':
		n, err := strconv.ParseInt(token.String(), 10, 32)
		*s = intOrString(strconv.FormatInt(n, 10))
		return err
	case 'n':
		*s = ""
		return nil
	}
	return &json.SemanticError{JSONKind: token.Kind()}
}

// Example implements exampleProvider.
func (s intOrString) Example() string { return "an integer or a string" }

func decodeService(r *reader) any {
	var spec serviceSpec
	r.readMember("spec", &spec)
	selector, _ := spec.Selector.(map[string]any)
	s := &snapshot.Service{Type: spec.Type, ClusterIP: spec.ClusterIP, ExternalName: spec.ExternalName, HasSelector: len(selector) > 0}
	s.TrafficDistribution = spec.TrafficDistribution
	s.HasSessionAffinity = spec.SessionAffinity == "ClientIP"
	if len(spec.IPFamilies) > 0 {
		s.IPFamilies = spec.IPFamilies
	}
	if len(spec.Ports) > 0 {
		s.Ports = make([]snapshot.ServicePort, len(spec.Ports))
	}
	for i, p := range spec.Ports {
		s.Ports[i] = snapshot.ServicePort{Name: p.Name, Protocol: p.Protocol, Port: p.Port, TargetPort: string(p.TargetPort), AppProtocol: p.AppProtocol}
	}
	return s
}

// readMember decodes one member of the document; an absent or null one leaves the value as it is.
func (r *reader) readMember(name string, into any) {
	v := r.body.Get(name)
	if v == nil || v.Kind() == 'n' {
		return
	}
	r.decode(v, name, into)
}

// decodeSecret merges data and stringData, which takes precedence. Source: Kubernetes API reference, Secret v1.
func decodeSecret(r *reader) any {
	var data, text map[string]string
	s := &snapshot.Secret{}
	r.readMember("type", &s.Type)
	r.readMember("data", &data)
	r.readMember("stringData", &text)
	s.Data = make(map[string][]byte, len(data)+len(text))
	for _, key := range slices.Sorted(maps.Keys(data)) {
		value, err := base64.StdEncoding.DecodeString(data[key])
		if err != nil {
			r.fail(codeData, fieldpath.Member("data", key), "the value is not base64", "encode it, or put the plain value in stringData")
		}
		s.Data[key] = value
	}
	for key, value := range text {
		s.Data[key] = []byte(value)
	}
	return s
}

func decodeConfigMap(r *reader) any {
	c := &snapshot.ConfigMap{}
	r.readMember("data", &c.Data)
	return c
}

// endpointPort is a port of an EndpointSlice or of Endpoints.
type endpointPort struct {
	Name     string `json:"name"`
	Protocol string `json:"protocol"`
	Port     int32  `json:"port"`
}

// sliceEndpoint is an endpoint of an EndpointSlice.
type sliceEndpoint struct {
	Addresses  []string `json:"addresses"`
	Conditions struct {
		Ready       *bool `json:"ready"`
		Serving     *bool `json:"serving"`
		Terminating *bool `json:"terminating"`
	} `json:"conditions"`
	Zone     string `json:"zone"`
	NodeName string `json:"nodeName"`
	Hostname string `json:"hostname"`
	Hints    struct {
		ForZones []struct {
			Name string `json:"name"`
		} `json:"forZones"`
	} `json:"hints"`
}

// decodeEndpointSlice applies the API's defaults to absent conditions: ready is true, serving equals ready, and
// terminating is false. Source: Kubernetes API reference, EndpointSlice discovery.k8s.io/v1.
func decodeEndpointSlice(r *reader) any {
	var ports []endpointPort
	var endpoints []sliceEndpoint
	s := &snapshot.EndpointSlice{Service: r.object.Labels["kubernetes.io/service-name"]}
	r.readMember("addressType", &s.AddressType)
	r.readMember("ports", &ports)
	r.readMember("endpoints", &endpoints)
	s.Ports = slicePorts(ports)
	if len(endpoints) > 0 {
		s.Endpoints = make([]snapshot.Endpoint, len(endpoints))
	}
	for i, e := range endpoints {
		ready := e.Conditions.Ready == nil || *e.Conditions.Ready
		s.Endpoints[i] = snapshot.Endpoint{
			Addresses:   e.Addresses,
			Ready:       ready,
			Serving:     ready,
			Terminating: e.Conditions.Terminating != nil && *e.Conditions.Terminating,
			Zone:        e.Zone,
			NodeName:    e.NodeName,
			Hostname:    e.Hostname,
		}
		for _, zone := range e.Hints.ForZones {
			s.Endpoints[i].ForZones = append(s.Endpoints[i].ForZones, zone.Name)
		}
		if e.Conditions.Serving != nil {
			s.Endpoints[i].Serving = *e.Conditions.Serving
		}
	}
	return s
}

func slicePorts(ports []endpointPort) []snapshot.EndpointPort {
	if len(ports) == 0 {
		return nil
	}
	out := make([]snapshot.EndpointPort, len(ports))
	for i, p := range ports {
		out[i] = snapshot.EndpointPort(p)
	}
	return out
}

// decodeEndpoints converts a legacy Endpoints object to one slice for each set of ports. It returns the first slice. The
// others become additional objects, which setRawAndHash completes. Source: Kubernetes API reference, Endpoints v1.
func decodeEndpoints(r *reader) any {
	type address struct {
		IP       string `json:"ip"`
		Hostname string `json:"hostname"`
	}
	var subsets []struct {
		Addresses         []address      `json:"addresses"`
		NotReadyAddresses []address      `json:"notReadyAddresses"`
		Ports             []endpointPort `json:"ports"`
	}
	r.readMember("subsets", &subsets)
	var all []*snapshot.EndpointSlice
	for _, subset := range subsets {
		ports := slicePorts(subset.Ports)
		at := slices.IndexFunc(all, func(s *snapshot.EndpointSlice) bool { return slices.Equal(s.Ports, ports) })
		if at < 0 {
			at, all = len(all), append(all, &snapshot.EndpointSlice{Service: r.object.Name, Ports: ports})
		}
		for _, a := range subset.Addresses {
			all[at].Endpoints = append(all[at].Endpoints, snapshot.Endpoint{Addresses: []string{a.IP}, Ready: true, Serving: true, Hostname: a.Hostname})
		}
		for _, a := range subset.NotReadyAddresses {
			all[at].Endpoints = append(all[at].Endpoints, snapshot.Endpoint{Addresses: []string{a.IP}})
		}
	}
	if len(all) == 0 {
		return &snapshot.EndpointSlice{Service: r.object.Name}
	}
	for i, s := range all[1:] {
		additional := *r.object
		additional.Name += "/" + strconv.Itoa(i+1)
		additional.Spec = s
		r.others = append(r.others, &additional)
	}
	return all[0]
}

// secretKeys are the keys of Secrets that some stage reads. The values of other keys are discarded.
var secretKeys = map[string]bool{
	"tls.crt": true, "tls.key": true, "ca.crt": true, "user.key": true, "crl.pem": true,
	"cert-chain.pem": true, "key.pem": true, "root-cert.pem": true, "cert_required": true,
	".dockerconfigjson": true, "bearer-token": true, // sources of Wasm modules
	v1alpha1.KeyJWKS: true, v1alpha1.KeyClientSecret: true, v1alpha1.KeyClientID: true, v1alpha1.KeyAPIKeys: true, v1alpha1.KeyHtpasswd: true,
	v1alpha1.KeyHeaderValue: true,

	"auth":      true, // ingress-nginx's htpasswd file
	".htpasswd": true, // Envoy Gateway's
	"users":     true, // Traefik's
}

// KeyClientSettings is the key of a Gateway's client settings in a ConfigMap.
const KeyClientSettings = "client.yaml"

// UsesDataKey reports whether a stage reads this key of a Secret or ConfigMap. Sources may discard other keys.
func UsesDataKey(kind snapshot.GroupKind, key string) bool {
	switch kind {
	case snapshot.KindSecret:
		return secretKeys[key]
	case snapshot.KindConfigMap:
		return key == "ca.crt" || key == KeyClientSettings || key == KeyDefaults
	}
	return key == "ca.crt"
}
