package linker

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// maxPortDomains limits the domains that represent all TLS listeners of a port in the route configuration of each.
const maxPortDomains = 16

// misdirectedNames selects the requests that get status 421 on a TLS connection, because their host belongs to another listener.
//
// Gateway API asks for 404 if no listener has the host. That distinction needs every hostname in every route configuration, so on a
// port with many listeners, wildcards for their parent domains replace the hostnames. Unknown hosts in those domains get 421 too.
type misdirectedNames struct {
	// port covers all hostnames.
	port []string
	// narrower lists the hostnames directly below each wildcard, which would otherwise reach its routes.
	narrower map[string][]string
}

func newMisdirectedNames(sections []*ir.SectionFragment) misdirectedNames {
	m := misdirectedNames{narrower: map[string][]string{}}
	present := make(map[string]bool, len(sections))
	for _, s := range sections {
		present[s.Hostname] = true
	}
	labels := 0
	for name := range present {
		parent := ""
		for wider := range hostname.CoveringByLabel(name) {
			if wider != name && present[wider] {
				parent = wider
				break
			}
		}
		if parent != "" {
			m.narrower[parent] = append(m.narrower[parent], name)
		} else {
			m.port, labels = append(m.port, name), max(labels, strings.Count(name, "."))
		}
	}
	for ; len(m.port) > maxPortDomains; labels-- {
		for i, name := range m.port {
			m.port[i] = withLastLabels(name, labels)
		}
		slices.Sort(m.port)
		m.port = slices.Compact(m.port)
	}
	return m
}

// domains returns the misdirected domains on the connections of one listener, sorted.
func (m misdirectedNames) domains(own string) []string {
	out := slices.DeleteFunc(slices.Concat(m.port, m.narrower[own]), func(name string) bool { return name == own })
	slices.Sort(out)
	return out
}

// addMisdirected adds the virtual host that responds to the domains with 421, unless there are none.
func (p *configPlan) addMisdirected(domains []string) {
	if len(domains) > 0 {
		p.hosts = append(p.hosts, &hostPlan{domains: domains, fixed: misdirected})
	}
}

// withLastLabels replaces all but the last n labels of a name with a wildcard.
func withLastLabels(name string, n int) string {
	labels := strings.Split(name, ".")
	if len(labels) <= n {
		return name
	}
	return strings.Join(append([]string{"*"}, labels[len(labels)-n:]...), ".")
}
