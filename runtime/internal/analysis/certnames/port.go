package certnames

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// portID identifies a port as clients see it, so it outlasts the renaming of a listener.
type portID struct {
	service string
	number  uint32
}

// port finds the certificates and the routes that a TLS client gets from a listener.
type port struct {
	result   *translators.Result
	listener *ir.Listener
	// chains has the filter chains by server name. That of the default chain is "*".
	chains map[string]*ir.FilterChain
	// These are filled on first use. tables is indexed by the result of tableOf.
	names     map[*ir.Secret][]string
	tables    map[string]routesByHost
	presented map[string]bool
}

// routesByHost has the route objects of each host name or wildcard.
type routesByHost map[string]map[snapshot.Ref]bool

func newPort(r *translators.Result) *port {
	return &port{result: r, chains: map[string]*ir.FilterChain{}, names: map[*ir.Secret][]string{}, tables: map[string]routesByHost{}}
}

// portsOf omits the listeners for HTTP/3, which repeat the certificates of their TCP ports.
func portsOf(r *translators.Result) map[portID]*port {
	ports := map[portID]*port{}
	for _, l := range r.Program.Listeners {
		if l.UDP {
			continue
		}
		p := newPort(r)
		p.listener = l
		for _, chain := range l.Chains {
			isClearText := chain.TLS == nil && chain.HTTP != nil
			if isClearText || chain.Match.Transport == "raw_buffer" {
				continue
			}
			for _, name := range serverNamesOf(chain) {
				p.chains[name] = chain
			}
		}
		ports[portID{l.Service, l.Port}] = p
	}
	return ports
}

func serverNamesOf(chain *ir.FilterChain) []string {
	if len(chain.Match.ServerNames) == 0 {
		return []string{"*"}
	}
	return chain.Match.ServerNames
}

// serverNameFor returns the key in chains that Envoy selects for a host, or "".
func (p *port) serverNameFor(host string) string {
	for name := range hostname.CoveringByLabel(host) {
		if p.chains[name] != nil {
			return name
		}
	}
	return ""
}

func (p *port) chainFor(host string) *ir.FilterChain { return p.chains[p.serverNameFor(host)] }

// secretsOf returns the certificates of a filter chain, which may be nil.
func (p *port) secretsOf(chain *ir.FilterChain) (secrets []*ir.Secret) {
	if chain == nil || chain.TLS == nil {
		return nil
	}
	for _, name := range chain.TLS.Certificates {
		if secret := ir.Find(p.result.Program.Secrets, name); secret != nil {
			secrets = append(secrets, secret)
		}
	}
	return secrets
}

// presents reports whether any filter chain has the Secret of the program.
func (p *port) presents(name string) bool {
	if p.presented == nil {
		p.presented = map[string]bool{}
		for _, chain := range p.chains {
			for _, secret := range p.secretsOf(chain) {
				p.presented[secret.Name] = true
			}
		}
	}
	return p.presented[name]
}

// namesOf omits the common name, which current clients ignore.
func (p *port) namesOf(secret *ir.Secret) []string {
	names, isParsed := p.names[secret]
	if isParsed {
		return names
	}
	if leaf := ir.FirstCertificate(secret.Certificate); leaf != nil {
		for _, name := range leaf.DNSNames {
			names = append(names, strings.ToLower(name))
		}
		for _, address := range leaf.IPAddresses {
			names = append(names, address.String())
		}
	}
	p.names[secret] = names
	return names
}

// secretNaming returns a certificate of the filter chain that names the host, or nil.
func (p *port) secretNaming(chain *ir.FilterChain, host string) *ir.Secret {
	_, parent, _ := strings.Cut(host, ".") // The wildcard of a certificate stands for exactly one label.
	for _, secret := range p.secretsOf(chain) {
		if names := p.namesOf(secret); slices.Contains(names, host) || slices.Contains(names, "*."+parent) {
			return secret
		}
	}
	return nil
}

func (p *port) lacks(chain *ir.FilterChain, host string) bool {
	secrets := p.secretsOf(chain)
	return len(secrets) > 0 && !slices.ContainsFunc(secrets, p.hasUnknownNames) && p.secretNaming(chain, host) == nil
}

// hasUnknownNames is true for a file on Envoy's machine, and for the placeholder of a Secret that a command's input lacks.
func (p *port) hasUnknownNames(secret *ir.Secret) bool {
	isAssumed := func(ref snapshot.Ref) bool {
		o := p.object(ref)
		return o != nil && o.Assumed
	}
	return len(secret.Certificate) == 0 || slices.ContainsFunc(secret.Sources, isAssumed)
}

func (p *port) object(ref snapshot.Ref) *snapshot.Object {
	return p.result.Admitted.Get(ref.GroupKind(), ref.Namespace, ref.Name)
}

// routesFor returns the route objects that serve a host over TLS, sorted. Those for a wildcard count only if none lists the host.
func (p *port) routesFor(host string) (routes []snapshot.Ref) {
	chain := p.chainFor(host)
	if chain == nil {
		return nil
	}
	table := p.hostsBehind(chain)
	for pattern := range hostname.Covering(host) {
		for route := range table[pattern] {
			routes = append(routes, route)
		}
		if len(routes) > 0 {
			break
		}
	}
	slices.SortFunc(routes, snapshot.Ref.Compare)
	return routes
}

// tableOf returns a key that is equal for the filter chains of a port that have the same routes.
func tableOf(chain *ir.FilterChain) string {
	if chain.HTTP != nil {
		return "http " + chain.HTTP.RouteConfig
	}
	return "tcp " + chain.Name
}

func (p *port) hostsBehind(chain *ir.FilterChain) routesByHost {
	table, isKnown := p.tables[tableOf(chain)]
	if isKnown {
		return table
	}
	table = routesByHost{}
	p.tables[tableOf(chain)] = table
	if chain.HTTP == nil {
		p.addRoutes(table, serverNamesOf(chain), chain.RouteOrigins(p.listener))
		return table
	}
	if config := ir.Find(p.result.Program.RouteConfigs, chain.HTTP.RouteConfig); config != nil {
		p.addRoutesOf(table, config)
	}
	return table
}

func (p *port) addRoutesOf(table routesByHost, config *ir.RouteConfig) {
	for _, v := range config.VirtualHosts {
		for _, r := range v.Routes {
			if !r.Own {
				p.addRoutes(table, r.Match.HostsOn(v.Domains), r.Origins)
			}
		}
	}
}

func (p *port) addRoutes(table routesByHost, hosts []string, origins []ir.Origin) {
	for _, origin := range origins {
		if p.object(origin) == nil { // a built-in route
			continue
		}
		for _, host := range hosts {
			if table[host] == nil {
				table[host] = map[snapshot.Ref]bool{}
			}
			table[host][origin] = true
		}
	}
}
