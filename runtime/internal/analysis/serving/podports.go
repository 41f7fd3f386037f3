package serving

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeNoPodPort = snapshot.Notice.Code("CH-CLUSTER-019", "No ready pod has the route's port",
	"The Service has ready pods, but its EndpointSlices list none of them for the port that the route uses, so the requests fail. "+
		"Usually, targetPort is a name that no container declares. Only `chancery check --cluster` prints this warning.",
	"Declare the port's name in the pods, or set the Service's targetPort to a number. In an EndpointSlice, use the name of the Service's port.")

// MissingPodPorts returns a warning for each route whose Service has ready pods, but none on the route's port.
func (e *Explainer) MissingPodPorts() (warnings []snapshot.Diagnostic) {
	t := &e.t
	for _, o := range t.Routes() {
		for _, c := range t.clustersOf(t.usage(o)) {
			if port, isMissing := t.missingPodPort(c); isMissing {
				message := fmt.Sprintf("Service %s/%s has ready pods, but none on port %d (targetPort %s), so its requests fail",
					c.Namespace, c.Service, port.Port, cmp.Or(port.TargetPort, strconv.Itoa(int(port.Port))))
				warnings = append(warnings, o.Root().About(snapshot.Warning, codeNoPodPort, "", message, ""))
			}
		}
	}
	return slices.Compact(snapshot.SortDiagnostics(warnings))
}

func (t *Tracker) missingPodPort(c *ir.Cluster) (port snapshot.ServicePort, isMissing bool) {
	s := t.service(c)
	if s == nil || s.Type == "ExternalName" {
		return port, false
	}
	// The cluster's EndpointSlices do not yet have a port that a local manifest adds or renames.
	if t.result.Admitted.Get(snapshot.KindService, c.Namespace, c.Service).Source.Position.File != "" {
		return port, false
	}
	wanted := strconv.Itoa(int(c.Port))
	switch {
	case c.Discovery == ir.DiscoveryEDS && readyEndpoints(t.result, c) > 0:
		return port, false
	case c.Discovery == ir.DiscoveryEDS:
		_, _, wanted, _ = ir.ParseServiceSet(c.EndpointSet)
	case s.ClusterIP == "None": // DNS returns the pods whatever their ports are.
		return port, false
	}
	for _, p := range s.Ports { // TCP and UDP can have the same number.
		if strconv.Itoa(int(p.Port)) != wanted && p.Name != wanted {
			continue
		}
		if !t.hasPodsOnlyOnOtherPorts(c, p.Name) {
			return port, false
		}
		port = p
		isMissing = true
	}
	return port, isMissing
}

func (t *Tracker) hasPodsOnlyOnOtherPorts(c *ir.Cluster, portName string) (hasPods bool) {
	for o := range t.result.Admitted.EndpointSlices(c.Namespace, c.Service) {
		slice, ok := o.Spec.(*snapshot.EndpointSlice)
		if !ok || !slices.ContainsFunc(slice.Endpoints, acceptsRequests) {
			continue
		}
		for _, p := range slice.Ports {
			if p.Name == portName {
				return false
			}
		}
		hasPods = true
	}
	return hasPods
}
