package ir

import "io"

// WriteClusterMap writes clustermap.json. It maps the name of each cluster that is in both the program and the resource
// set to the cluster's discovery settings, current endpoints and source objects.
func WriteClusterMap(w io.Writer, p *Program, set ResourceSet) error {
	endpoints := make(map[string][]Endpoint, len(p.EndpointSets))
	for _, s := range p.EndpointSets {
		endpoints[s.Name] = s.Endpoints
	}
	b := newJSONWriter(w)
	b.literal("{")
	separator := "\n  "
	for _, c := range p.Clusters {
		if Find(set[TypeCluster], c.Name) == nil {
			continue
		}
		b.literal(separator)
		separator = ",\n  "
		b.value(c.Name)
		b.literal(": ")
		m := mappedCluster{c.Discovery, c.Host, c.Port, c.More, c.EndpointSet, nil, c.Service, c.Namespace, c.Origins}
		if c.Discovery == DiscoveryEDS {
			m.Endpoints = endpoints[c.EndpointSet]
		}
		b.value(&m)
	}
	if separator != "\n  " {
		b.literal("\n")
	}
	b.literal("}\n")
	b.flush()
	return b.err
}

// mappedCluster is one value of clustermap.json.
type mappedCluster struct {
	Discovery   Discovery  `json:"discovery"`
	Host        string     `json:"host,omitempty"`
	Port        uint32     `json:"port,omitempty"`
	More        []Target   `json:"more,omitempty"`
	EndpointSet string     `json:"endpointSet,omitempty"`
	Endpoints   []Endpoint `json:"endpoints,omitempty"`
	Service     string     `json:"service,omitempty"`
	Namespace   string     `json:"namespace,omitempty"`
	Origins     []Origin   `json:"origins,omitempty"`
}
