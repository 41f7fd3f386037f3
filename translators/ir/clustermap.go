package ir

import "io"

// WriteClusterMap writes clustermap.json: for each cluster of the program that the set holds, by name, where its endpoints come
// from, which they are at present, and the source objects.
func WriteClusterMap(w io.Writer, p *Program, set ResourceSet) error {
	endpoints := make(map[string][]Endpoint, len(p.EndpointSets))
	for _, s := range p.EndpointSets {
		endpoints[s.Name] = s.Endpoints
	}
	b := newLines(w)
	b.lit("{")
	separator := "\n  "
	for _, c := range p.Clusters {
		if Find(set[TypeCluster], c.Name) == nil {
			continue
		}
		b.lit(separator)
		separator = ",\n  "
		b.value(c.Name)
		b.lit(": ")
		m := mappedCluster{c.Discovery, c.Host, c.Port, c.More, c.EndpointSet, nil, c.Service, c.Namespace, c.Origins}
		if c.Discovery == DiscoveryEDS {
			m.Endpoints = endpoints[c.EndpointSet]
		}
		b.value(&m)
	}
	if separator != "\n  " {
		b.lit("\n")
	}
	b.lit("}\n")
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
