// Package routetable lists the HTTP routes of a program by host. A route has one row for all the ports on which it is the same.
package routetable

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/system/listset"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Port is a listener's port with its transport: "clear text", "TLS" or "HTTP/3".
type Port struct {
	Number    uint32
	Transport string
}

// Host joins the virtual hosts that have the same domains. The rows of each port are in the order in which Envoy tries them.
type Host struct {
	Domains []string
	Rows    []Row
}

// Row is a route with its ports, and the filter chains of each of its route configurations.
type Row struct {
	Route  *ir.Route
	Ports  []Port
	Chains [][]*ir.FilterChain
	key    string
}

// Hosts returns the program's hosts. Routes share a row if their keys are equal, so the key must cover all that the caller shows.
func Hosts(p *ir.Program, key func(*ir.Route, []*ir.FilterChain) string) (hosts []*Host) {
	ports, chains := entryPoints(p)
	byDomains := map[string]*Host{}
	for _, config := range p.RouteConfigs {
		own := [][]*ir.FilterChain{chains[config.Name]}
		for _, v := range config.VirtualHosts {
			domains := strings.Join(v.Domains, " ")
			if byDomains[domains] == nil {
				byDomains[domains] = &Host{Domains: v.Domains}
				hosts = append(hosts, byDomains[domains])
			}
			rows := make([]Row, len(v.Routes))
			for i, r := range v.Routes {
				rows[i] = Row{r, ports[config.Name], own, key(r, own[0])}
			}
			h := byDomains[domains]
			h.Rows = merge(h.Rows, rows)
		}
	}
	return hosts
}

// merge joins the equal rows of two lists, and keeps the order of both.
func merge(first, second []Row) (merged []Row) {
	positions, next := map[string]int{}, 0
	for i, row := range slices.Backward(first) {
		positions[row.key] = i
	}
	for _, row := range second {
		if i, found := positions[row.key]; found && i >= next {
			merged = append(merged, first[next:i]...)
			row.Ports, row.Chains = listset.Union(first[i].Ports, row.Ports...), slices.Concat(first[i].Chains, row.Chains)
			next = i + 1
		}
		merged = append(merged, row)
	}
	return append(merged, first[next:]...)
}

// entryPoints returns the ports and the filter chains of each route configuration.
func entryPoints(p *ir.Program) (map[string][]Port, map[string][]*ir.FilterChain) {
	ports, chains := map[string][]Port{}, map[string][]*ir.FilterChain{}
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			if c.HTTP == nil {
				continue
			}
			config, port := c.HTTP.RouteConfig, Port{l.Port, "clear text"}
			switch {
			case l.UDP:
				port.Transport = "HTTP/3"
			case c.TLS != nil:
				port.Transport = "TLS"
			}
			ports[config], chains[config] = listset.Union(ports[config], port), append(chains[config], c)
		}
	}
	return ports, chains
}
