package translators

import "github.com/chancery-gateway/chancery/snapshot"

var codeTrafficDistribution = snapshot.Notice.Code("CH-CLUSTER-018", "A Service's trafficDistribution is ignored",
	"Envoy connects to the endpoints of the Service directly. Without --zone-routing, it selects among those of all zones and nodes.",
	"Set --zone-routing to keep traffic in the proxy's zone. The field still applies to clients of the cluster IP.")

// ignoredDistributions reports the Services with a trafficDistribution whose endpoints Envoy uses. The next call reads only those,
// and the Services whose sets are rebuilt in between.
func (t *endpointTable) ignoredDistributions(s *snapshot.Snapshot) (notes []snapshot.Diagnostic) {
	if t.zoneRouting {
		clear(t.unchecked)
		return nil
	}
	reported := map[service]bool{}
	for key := range t.unchecked {
		o := s.Get(snapshot.KindService, key.Namespace, key.Name)
		if o == nil || len(t.byService[key]) == 0 {
			continue
		}
		if spec, ok := o.Spec.(*snapshot.Service); ok && spec.TrafficDistribution != "" {
			reported[key] = true
			notes = append(notes, o.About(snapshot.Info, codeTrafficDistribution, "spec.trafficDistribution",
				"trafficDistribution has no effect on the gateway's traffic, because Envoy uses the endpoints of all zones and nodes",
				"set --zone-routing to keep traffic in the proxy's zone"))
		}
	}
	t.unchecked = reported
	return snapshot.SortDiagnostics(notes)
}
