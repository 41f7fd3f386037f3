package serving

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/certnames"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// addLostHosts adds an incident for each Secret in t.LostHosts. Unless t is Unredacted, a route's message has only its own hosts.
func (t *Tracker) addLostHosts(found incidentRoutes, routes map[snapshot.Ref]*snapshot.Object) {
	type routeAndSecret struct{ route, secret snapshot.Ref }
	ofRoute := map[routeAndSecret][]string{}
	ofSecret := map[snapshot.Ref][]string{}
	for _, loss := range t.LostHosts {
		ofSecret[loss.Secret] = append(ofSecret[loss.Secret], loss.Host)
		for _, route := range loss.Routes {
			key := routeAndSecret{route, loss.Secret}
			ofRoute[key] = append(ofRoute[key], loss.Host)
		}
	}
	// Several ports can lose the same host.
	for secret, hosts := range ofSecret {
		ofSecret[secret] = slices.Compact(hosts)
	}
	for key, hosts := range ofRoute {
		o := routes[key.route]
		if o == nil {
			continue
		}
		hosts = slices.Compact(hosts)
		if t.Unredacted {
			hosts = ofSecret[key.secret]
		}
		advice := "its Secret is in another namespace"
		if t.refersTo(o, key.secret) {
			advice = "check Secret " + key.secret.Namespace + "/" + key.secret.Name + " and the references to it"
		}
		const maxNamed = 3
		named := abbreviate.List(hosts, ", ", maxNamed)
		found.add(IncidentLostHost, "the certificate no longer names "+named+", so clients that check the name reject it; "+advice, key.route)
	}
}

// Notes returns the facts about a simulated request that fail it only for some clients.
func (e *Explainer) Notes(trace *simulator.Trace) []string {
	chain := e.tlsChainOf(trace)
	host := strings.ToLower(cmp.Or(trace.Request.SNI, hostname.WithoutPort(trace.Request.Host)))
	host = strings.Trim(host, "[].") // as in "[::1]" and "shop.test."
	if chain == nil || !certnames.Lacks(e.t.result, chain, host) {
		return nil
	}
	return []string{fmt.Sprintf("the certificate of Secret %s does not name %s, so clients that check the name reject it",
		strings.Join(chain.TLS.Certificates, " or "), host)}
}
