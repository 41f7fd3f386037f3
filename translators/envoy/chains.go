package envoy

import (
	"bytes"
	"cmp"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/filters"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// cachedChain is the encoding of one filter chain, with the inputs that it is valid for.
type cachedChain struct {
	refs generations
	quic bool
	// chainParts has no body if the chain is invalid.
	chainParts
	// hash is that of the name and the match.
	hash            uint64
	diagnostics     []snapshot.Diagnostic
	usesUnavailable bool
}

// chainInputs is everything outside a filter chain that its encoding depends on.
type chainInputs struct {
	quic bool
	// missing describes the clusters that the chain refers to and that do not exist.
	missing string
	// omitted names the invalid filters and access logs that it is served without.
	omitted string
	// scope and login are the slots that the chain is built with.
	scope *scope
	login *guards.Slot
}

// chainBody is the encoding of a filter chain without its name and match. The chains of the hosts with one certificate share it.
type chainBody struct {
	chainInputs
	src     *ir.FilterChain
	content []byte
	// mergedName is the name for all chains with this content, or "" if they do not serve HTTPS.
	mergedName string
	errs       checks.Errors
	// hash is that of content.
	hash uint64
	// submittedHead is the hash of the listener head with which the body was last submitted for validation.
	submittedHead uint64
}

// listener emits one listener: its head, followed by its valid filter chains.
func (e *Emitter) listener(l *ir.Listener, old *cachedResource[ir.Listener]) *cachedResource[ir.Listener] {
	if l.ProxiesDatagrams() {
		return e.datagramListener(l, old)
	}
	head, headHash, id, f := e.listenerHead(l, old)
	if len(f) > 0 {
		delete(e.chains.listeners, l.Name)
		return &cachedResource[ir.Listener]{diagnostics: f.Diagnostics(checks.UnitName("listener", l.Name), checks.EffectOmitted, l.Origins)}
	}
	builtChains := e.units.Chains
	e.prebuildChains(l)
	prev := e.chains.listeners[l.Name]
	var diagnostics []snapshot.Diagnostic
	chains := make([]*cachedChain, 0, len(l.Chains))
	owner := map[matchKey]*ir.FilterChain{}
	for _, c := range l.Chains {
		if f := checkChainMatch(l, c, owner); len(f) > 0 {
			diagnostics = append(diagnostics, f.Diagnostics(checks.UnitName("filter chain", c.Name), checks.EffectOmitted, c.Origins)...)
			continue
		}
		u := e.chain(c, l.UDP)
		diagnostics = append(diagnostics, u.diagnostics...)
		if u.body == nil {
			continue
		}
		if f := e.submitChain(c, u.body, head, headHash); len(f) > 0 {
			diagnostics = append(diagnostics, f.Diagnostics(checks.UnitName("filter chain", c.Name), checks.EffectOmitted, allOrigins(c))...)
			continue
		}
		for _, key := range matchKeys(&c.Match) {
			owner[key] = c
		}
		chains = append(chains, u)
	}
	e.chains.listeners[l.Name] = chains
	if old != nil && old.src == l && old.resource != nil && builtChains == e.units.Chains && slices.Equal(prev, chains) {
		return &cachedResource[ir.Listener]{resource: old.resource, diagnostics: diagnostics, id: id}
	}
	e.units.Listeners++
	if len(chains) == 0 {
		f.Add(checks.CodeNoChain, "filter_chains", "none is defined")
		return &cachedResource[ir.Listener]{id: id, diagnostics: append(diagnostics, f.Diagnostics(checks.UnitName("listener", l.Name), checks.EffectOmitted, l.Origins)...)}
	}
	parts, hash := make([]chainParts, len(chains)), wire.NewHashCombiner()
	hash.Add(headHash)
	for i, c := range chains {
		parts[i] = c.chainParts
		hash.Add(c.hash)
		hash.Add(c.body.hash)
	}
	if e.separateChains {
		hash.Add(0)
	}
	value := withChains(head, parts, l.UDP, !e.separateChains)
	return &cachedResource[ir.Listener]{
		id:          id,
		resource:    &ir.Resource{Type: ir.TypeListener, Name: l.Name, Version: wire.Version(hash.Sum()), Value: value, Origins: listenerOrigins(l)},
		diagnostics: diagnostics,
	}
}

// listenerHead encodes a listener without its chains, and submits it for validation unless old has the same head. id is its unit ID.
func (e *Emitter) listenerHead(l *ir.Listener, old *cachedResource[ir.Listener]) (head []byte, hash, id uint64, f checks.Errors) {
	m := listenerHead(l, e.timeouts, &f)
	f.Check("", m)
	if _, err := netip.ParseAddr(l.Address); err != nil {
		f.Add(checks.CodeValue, "address.socket_address.address", "%q is not a valid IP address", l.Address)
	}
	head = f.Marshal("", m)
	hash = wire.Hash(head)
	if len(f) > 0 || l.UDP { // a QUIC listener is invalid without chains, so it is validated only with them
		return head, hash, 0, f
	}
	id = wire.UnitID(ir.UnitListener, hash, 0)
	if old == nil || old.id != id || e.validation.isRejected(id) {
		e.validation.submit(ir.UnitListener, l.Name, head, hash, l.Origins, &f)
	}
	return head, hash, id, f
}

// submitChain submits a chain for validation with its listener's head, unless its body has been submitted with that before. It returns
// Envoy's error if the combination was rejected.
func (e *Emitter) submitChain(c *ir.FilterChain, u *chainBody, head []byte, headHash uint64) (f checks.Errors) {
	id := wire.UnitID(ir.UnitChain, u.hash, headHash)
	if e.validation.addRejection(id, &f) || u.submittedHead == headHash {
		return f
	}
	u.submittedHead = headHash
	value := append(f.Marshal("", chainHeader(c.Name, c.Match)), u.content...)
	if u.scope != nil { // Chains that differ only in their scope share a validation result.
		id, zeros := []byte(u.scope.id), strings.Repeat("0", len(u.scope.id))
		for rest := value; len(rest) > 0; {
			before, after, _ := bytes.Cut(rest, id)
			copy(rest[len(before):], zeros)
			rest = after
		}
	}
	e.validation.pending = append(e.validation.pending, &ir.Unit{Kind: ir.UnitChain, Name: c.Name, Value: value, Frame: head, Origins: allOrigins(c), ID: id})
	return nil
}

// listenerOrigins returns the objects to report if Envoy rejects the whole listener: the listener's origins and those of its Lua
// scripts, which only Envoy can validate.
func listenerOrigins(l *ir.Listener) []ir.Origin {
	origins := l.Origins
	for _, c := range l.Chains {
		if c.HTTP == nil {
			continue
		}
		for _, x := range c.HTTP.Filters {
			if _, script := x.Config.(*ir.Lua); script && len(x.Origins) > 0 && !slices.Contains(origins, x.Origins[0]) {
				origins = checks.SortOrigins(origins, x.Origins)
			}
		}
	}
	return origins
}

// checkChainMatch checks a chain's match against its listener and the earlier chains. owner holds those chains by match key.
func checkChainMatch(l *ir.Listener, c *ir.FilterChain, owner map[matchKey]*ir.FilterChain) checks.Errors {
	var f checks.Errors
	for _, key := range matchKeys(&c.Match) {
		if first := owner[key]; first != nil {
			f.Add(checks.CodeChainMatch, "filter_chain_match", "filter chain %q matches the same connections (%s)", first.Name, describeMatchKey(key))
			f[len(f)-1].Help = "the first in name order is served"
		}
	}
	if len(c.Match.ServerNames) > 0 && !l.TLSInspector && !l.UDP {
		f.Add(checks.CodeInspector, "filter_chain_match.server_names", "listener %q has no TLS inspector", l.Name)
	}
	return f
}

func describeMatchKey(key matchKey) string {
	return cmp.Or(key.transport, "any transport") + ", " + cmp.Or(key.serverName, "any server name")
}

// chain returns the encoding of a filter chain. It rebuilds the cached encoding only if a resource that the chain uses has changed.
func (e *Emitter) chain(c *ir.FilterChain, quic bool) *cachedChain {
	refs := generations{secrets: e.secrets.usable.generation, clusters: e.clusters.usable.generation, routes: e.routes.usable.generation, scopes: e.slots.generation, rejections: e.validation.generation}
	u := e.chains.chains[c]
	if u != nil && u.refs == refs && u.quic == quic {
		return u
	}
	node := c
	c, omitted, found := e.withoutInvalidOptional(c)
	var f checks.Errors
	if t := c.TLS; t != nil {
		for _, n := range t.Certificates {
			e.checkSecret("transport_socket", n, false, &f)
		}
		e.checkSecret("transport_socket", t.Validation, true, &f)
	}
	if c.HTTP != nil && !e.routes.usable.has(c.HTTP.RouteConfig) {
		f.Add(checks.CodeMissing, "http_connection_manager.rds.route_config_name", "there is no route configuration %q", c.HTTP.RouteConfig)
	}
	var lost checks.Errors
	if c.TCP != nil {
		for i := range c.TCP.Clusters {
			if n := c.TCP.Clusters[i].Cluster; !e.clusters.usable.has(n) {
				lost.Add(checks.CodeMissing, "tcp_proxy.cluster", "there is no usable cluster %q", n)
			}
		}
	}
	orphans, missing, usesUnavailable := filters.MissingServices(c, e.clusters.usable.has)
	for i := range lost {
		missing += lost[i].Message + "\n"
	}
	usesUnavailable = usesUnavailable || len(lost) > 0
	slots := e.slots.ofChain(c)
	inputs := chainInputs{quic: quic, missing: missing, omitted: omitted, scope: slots, login: slots.login()}
	if u != nil && u.body != nil && len(f) == 0 && u.body.chainInputs == inputs {
		u.refs = refs
		return u
	}
	e.units.Chains++
	body := e.chainBody(c, inputs)
	u = &cachedChain{refs: refs, quic: quic, usesUnavailable: usesUnavailable, hash: checkChainHeader(c, &f)}
	e.chains.chains[node] = u
	f = append(f, body.errs...)
	if len(f) > 0 {
		u.diagnostics = append(found, f.Diagnostics(checks.UnitName("filter chain", c.Name), checks.EffectOmitted, chainOrigins(c, quic, e.clusters.usable.has))...)
		return u
	}
	u.diagnostics = append(append(found, orphans...), lost.Diagnostics(checks.UnitName("filter chain", c.Name), "closes connections to a target", c.Origins)...)
	u.chainParts = chainParts{c.Name, c.Match, body}
	return u
}

// bodyKey returns the key under which an HTTPS chain finds the body of an equal chain. It is "" for other chains.
func bodyKey(c *ir.FilterChain) string {
	if c.TLS == nil || c.HTTP == nil || c.TCP != nil {
		return ""
	}
	return c.HTTP.RouteConfig + " " + strings.Join(c.TLS.Certificates, " ")
}

// chainBody returns the body of a chain, and encodes it unless an equal HTTPS chain has one.
func (e *Emitter) chainBody(c *ir.FilterChain, inputs chainInputs) *chainBody {
	key := bodyKey(c)
	if b := e.chains.bodies[key]; b != nil && b.chainInputs == inputs && reflect.DeepEqual(b.src.TLS, c.TLS) && reflect.DeepEqual(b.src.HTTP, c.HTTP) {
		return b
	}
	b := &chainBody{chainInputs: inputs, src: c}
	m := filterChain(c, inputs.quic, e.timeouts, inputs.scope, e.clusters.usable.has, &b.errs)
	if e.attribution && len(b.errs) == 0 {
		e.attributeChain(m, c, &b.errs)
	}
	e.fitChain(m, &b.errs)
	b.errs.Check("", m)
	b.content = b.errs.Marshal("", m)
	b.hash = wire.Hash(b.content)
	if key != "" {
		b.mergedName, e.chains.bodies[key] = contentName(c.HTTP.RouteConfig, b.content), b
	}
	return b
}

// chainOrigins returns the objects to report for an invalid chain: the chain's origins, and those of the filters or shared settings
// that cause an error.
func chainOrigins(c *ir.FilterChain, quic bool, present func(string) bool) []ir.Origin {
	if c.HTTP == nil {
		return c.Origins
	}
	var f checks.Errors
	httpManager(c.HTTP, quic, ClientTimeouts{}, &scope{}, present, &f)
	if len(f) == 0 {
		return c.Origins
	}
	origins, all := filters.InvalidOrigins(c.HTTP, present, len(f))
	if !all && c.HTTP.Settings != nil {
		origins = append(origins, c.HTTP.Settings.Origins...)
	}
	return checks.SortOrigins(c.Origins, origins)
}

// withoutAddressConflicts omits each listener that has the address of an earlier one.
func withoutAddressConflicts(nodes []*ir.Listener, resources []*ir.Resource) ([]*ir.Resource, []snapshot.Diagnostic) {
	type socket struct {
		address string
		port    uint32
		udp     bool
	}
	byName := make(map[string]*ir.Listener, len(nodes))
	for i := len(nodes) - 1; i >= 0; i-- {
		byName[nodes[i].Name] = nodes[i]
	}
	owner := map[socket]string{}
	out := resources
	var diagnostics []snapshot.Diagnostic
	for i, r := range resources {
		l := byName[r.Name]
		host, port := l.Socket()
		s := socket{host, port, l.UDP}
		if a, err := netip.ParseAddr(host); err == nil {
			s.address = a.String()
		}
		if first, taken := owner[s]; taken && (port != 0 || l.Service == "") {
			if len(diagnostics) == 0 {
				out = append([]*ir.Resource(nil), resources[:i]...)
			}
			var f checks.Errors
			f.Add(checks.CodeAddress, "address", "listener %q has the address %s and port %d", first, host, port)
			diagnostics = append(diagnostics, f.Diagnostics(checks.UnitName("listener", l.Name), checks.EffectOmitted, l.Origins)...)
			continue
		}
		owner[s] = r.Name
		if len(diagnostics) > 0 {
			out = append(out, r)
		}
	}
	return out, diagnostics
}
