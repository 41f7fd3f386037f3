package access

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/xdswrites"
	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// This file pairs the connections to backends and to the servers of guards, whose TLS settings the package strength compares.

// upstreamWeakenings compares the connections to each backend that both routes forward to. If a Mapping changes from https://web:443
// to http://web:443, GET / crosses the network in clear text with its cookies.
func (c *connection) upstreamWeakenings(was, now []ir.WeightedCluster, origins []ir.Origin) (out []strength.Weakening) {
	for _, old := range was {
		for _, current := range now {
			if hasCluster(was, current.Cluster) {
				continue // The name of a cluster includes a hash of its TLS settings.
			}
			service := c.next.service(current.Cluster)
			if service != c.base.service(old.Cluster) {
				continue
			}
			from, to := c.base.cluster(old.Cluster).TLS, c.next.cluster(current.Cluster).TLS
			out = listutil.AppendFound(out, c.comparison().OfBackend(service, from, to, origins))
		}
	}
	return out
}

// serverTrustWeakening compares the CAs for each server that the guards of both routes call. With a certificate of a new CA,
// another server can pose as the issuer and publish its own keys.
func (c *connection) serverTrustWeakening(was, now *ir.Route) *strength.Weakening {
	servers := xdswrites.GuardServers(c.base.chain, was)
	for _, current := range xdswrites.GuardServers(c.next.chain, now) {
		service, to := c.next.service(current), c.next.cluster(current).TLS
		same := slices.DeleteFunc(slices.Clone(servers), func(old string) bool { return c.base.service(old) != service })
		trustedLess := func(old string) bool { return c.comparison().TrustsFurtherServer(c.base.cluster(old).TLS, to) }
		if len(same) > 0 && listutil.Every(same, trustedLess) {
			server := strings.TrimPrefix(c.next.program.Target(current), ir.ServiceSetPrefix)
			return &strength.Weakening{Guard: strength.Authentication, Replaced: true, Origins: c.next.sourcesOfCA(to),
				Detail: "the guard's server " + server + " may present a certificate that was not trusted before"}
		}
	}
	return nil
}

// sourcesOfCA returns the Secrets and ConfigMaps with the CAs of t, which may be nil.
func (s side) sourcesOfCA(t *ir.UpstreamTLS) []ir.Origin {
	if t == nil {
		return nil
	}
	return s.secret(t.Validation).Sources
}
