package certnames

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file evaluates an edit before it is applied. Most repositories have no Secrets, so it compares their names first.

var codeLostCertificate = snapshot.Notice.Code("CH-RUN-023", "An edit would take a host's certificate away",
	"The host keeps a route, but its HTTPS ends, or it gets another Secret that is not known to name it. "+
		"That happens if you delete a host's last Ingress, whose tls had the certificate. Only the admission webhook and `chancery review` report this.",
	"Keep the host's Secret in an Ingress's tls, a Gateway's listener or a ListenerSet, or make sure that the new certificate names the host.")

// replacement is a change of certificates. to is zero if HTTPS ends.
type replacement struct {
	from, to snapshot.Ref
	// isKnown is set if the new certificate certainly lacks the host.
	isKnown bool
}

// Warnings describes the hosts that keep a route and lose their certificate. Each warning is about a route object of such a host.
// mayName reports whether the reader may know the name of a Secret.
func Warnings(old, now *translators.Result, mayName func(secret snapshot.Ref) bool) (found []snapshot.Diagnostic) {
	if slices.Equal(old.Program.Listeners, now.Program.Listeners) {
		return nil
	}
	ports := portsOf(now)
	hosts := map[replacement][]string{}
	for id, before := range portsOf(old) {
		for _, host := range before.hostsWithOtherSecrets(cmp.Or(ports[id], newPort(now))) {
			if r, isLost := replacementOf(host, before, ports); isLost {
				hosts[r] = append(hosts[r], host)
			}
		}
	}
	if len(hosts) == 0 {
		return nil
	}
	routes := firstRoutes(now)
	for r, names := range hosts {
		names = slices.DeleteFunc(names, func(host string) bool { return routes[host] == nil })
		slices.Sort(names)
		if len(names) > 0 {
			message := r.describe(abbreviate.List(slices.Compact(names), ", ", 3), mayName)
			found = append(found, routes[names[0]].About(snapshot.Warning, codeLostCertificate, "", message, codeLostCertificate.Cure))
		}
	}
	return snapshot.SortDiagnostics(found)
}

// hostsWithOtherSecrets returns the hosts of p that the next version of the port no longer presents the same Secrets for.
func (p *port) hostsWithOtherSecrets(next *port) (hosts []string) {
	isChanged := func(name string) bool {
		return !slices.Equal(certificatesOf(p.chainFor(name)), certificatesOf(next.chainFor(name)))
	}
	serverNames := maps.Clone(p.chains)
	maps.Copy(serverNames, next.chains)
	visited := map[string]bool{}
	for name := range serverNames {
		chain := p.chainFor(name)
		if certificatesOf(chain) == nil || visited[tableOf(chain)] || !isChanged(name) {
			continue
		}
		visited[tableOf(chain)] = true // Thousands of filter chains can share one.
		for host := range p.hostsBehind(chain) {
			if isChanged(host) {
				hosts = append(hosts, host)
			}
		}
	}
	return hosts
}

// certificatesOf accepts nil.
func certificatesOf(chain *ir.FilterChain) []string {
	if chain == nil || chain.TLS == nil {
		return nil
	}
	return chain.TLS.Certificates
}

// replacementOf looks at all ports, because a host can move to another Gateway together with its Secret.
func replacementOf(host string, before *port, ports map[portID]*port) (r replacement, isLost bool) {
	previous := before.secretsOf(before.chainFor(host))
	if len(previous) == 0 || len(before.routesFor(host)) == 0 {
		return r, false
	}
	r.from = cmp.Or(previous[0].Sources...)
	for _, id := range slices.SortedFunc(maps.Keys(ports), portID.compare) {
		p := ports[id]
		if len(p.routesFor(host)) == 0 {
			continue
		}
		chain := p.chainFor(host)
		presented := p.secretsOf(chain)
		isKept := slices.ContainsFunc(previous, func(s *ir.Secret) bool { return slices.Contains(certificatesOf(chain), s.Name) })
		isPassedThrough := len(presented) == 0
		if isKept || isPassedThrough || p.secretNaming(chain, host) != nil {
			return r, false
		}
		// A host that was never named loses nothing. Nor does one that leaves a wider certificate for its own.
		getsOwn := p.serverNameFor(host) == host && before.serverNameFor(host) != host
		movesToOwn := getsOwn && !p.lacks(chain, host)
		if before.lacks(before.chainFor(host), host) || movesToOwn {
			return r, false
		}
		r.to = cmp.Or(cmp.Or(presented[0].Sources...), snapshot.Ref{Name: presented[0].Name})
		r.isKnown = p.lacks(chain, host)
	}
	return r, true
}

func (id portID) compare(other portID) int {
	return cmp.Or(cmp.Compare(id.service, other.service), cmp.Compare(id.number, other.number))
}

// firstRoutes returns a route object for each host that has an HTTP route, with or without TLS.
func firstRoutes(r *translators.Result) map[string]*snapshot.Object {
	p, table := newPort(r), routesByHost{}
	for _, config := range r.Program.RouteConfigs {
		p.addRoutesOf(table, config)
	}
	first := map[string]*snapshot.Object{}
	for host, routes := range table {
		first[host] = p.object(slices.MinFunc(slices.Collect(maps.Keys(routes)), snapshot.Ref.Compare))
	}
	return first
}

func (r replacement) describe(hosts string, mayName func(snapshot.Ref) bool) string {
	name := func(secret snapshot.Ref) string {
		switch {
		case secret.GroupKind() != snapshot.KindSecret:
			return "the installation"
		case mayName(secret):
			return secret.String()
		}
		return "a Secret of another namespace"
	}
	if r.to == (snapshot.Ref{}) {
		return fmt.Sprintf("HTTPS ends for %s, which had the certificate of %s", hosts, name(r.from))
	}
	doubt := "is not known to name the host"
	if r.isKnown {
		doubt = "does not name the host"
	}
	return fmt.Sprintf("the certificate for %s changes from that of %s to that of %s, which %s", hosts, name(r.from), name(r.to), doubt)
}
