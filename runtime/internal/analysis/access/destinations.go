package access

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/destination"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// maxAliases bounds a chain of ExternalName Services.
const maxAliases = 8

// withRealDestinations returns a copy of the program whose clusters name the place to which their Services lead. An edit of a
// Service then counts like a route's move to another one. objects are those of the program, and base those of the baseline.
func withRealDestinations(p *ir.Program, objects, base *snapshot.Snapshot) *ir.Program {
	p = new(*p)
	p.Clusters = slices.Clone(p.Clusters)
	for i, c := range p.Clusters {
		p.Clusters[i] = c.MapBackends(func(c *ir.Cluster) *ir.Cluster { return withOtherPods(followAliases(c, objects), objects, base) })
	}
	return p
}

func serviceOf(c *ir.Cluster, objects *snapshot.Snapshot) (*snapshot.Object, *snapshot.Service) {
	o := objects.Get(snapshot.KindService, c.Namespace, c.Service)
	if o == nil {
		return nil, &snapshot.Service{}
	}
	spec, _ := o.Spec.(*snapshot.Service)
	return o, cmp.Or(spec, &snapshot.Service{})
}

// followAliases returns a cluster for the target of an ExternalName Service, and any other cluster as it is.
func followAliases(c *ir.Cluster, objects *snapshot.Snapshot) *ir.Cluster {
	for range maxAliases {
		_, service := serviceOf(c, objects)
		if service.Type != "ExternalName" {
			break
		}
		to := destination.Parse(service.ExternalName, "")
		c = new(*c)
		c.Host, c.Namespace, c.Service = to.Name, "", ""
		if to.Form == destination.Qualified {
			c.Namespace, c.Service = to.Namespace, to.Service
		}
	}
	return c
}

// withOtherPods returns a cluster with another target if its Service selects other Pods or another port than in the baseline.
func withOtherPods(c *ir.Cluster, objects, base *snapshot.Snapshot) *ir.Cluster {
	old, oldSpec := serviceOf(c, base)
	now, spec := serviceOf(c, objects)
	if old == nil || now == nil {
		return c
	}
	if hasSameText := old.Raw != nil && bytes.Equal(old.Raw, now.Raw); old == now || hasSameText {
		return c
	}
	port := servicePort(c)
	pods := describePods(now, spec, port)
	if pods == describePods(old, oldSpec, port) {
		return c
	}
	c = new(*c)
	c.Host, c.EndpointSet = "", ir.ServiceSet(c.Namespace, c.Service, port)+" (now "+pods+")"
	return c
}

// servicePort returns the port of a cluster's Service.
func servicePort(c *ir.Cluster) string {
	if _, _, port, ok := ir.ParseServiceSet(c.EndpointSet); ok && c.Port == 0 {
		return port
	}
	return strconv.Itoa(int(c.Port))
}

// targetPort returns the port of the Pods for the name or number of a Service's port.
func targetPort(spec *snapshot.Service, port string) string {
	for _, p := range spec.Ports {
		number := strconv.Itoa(int(p.Port))
		isNamed := number == port || p.Name == port
		if isNamed && p.Protocol != "UDP" {
			return cmp.Or(p.TargetPort, number)
		}
	}
	return port
}

// describePods returns the selector of a Service and the target of one of its ports, as in "port 8080 of the Pods with app=web".
func describePods(o *snapshot.Object, spec *snapshot.Service, port string) string {
	target := targetPort(spec, port)
	var doc struct {
		Spec struct{ Selector map[string]string }
	}
	_ = json.Unmarshal(o.Raw, &doc) // the Service is valid
	if len(doc.Spec.Selector) == 0 {
		return "port " + target + " of its own endpoints"
	}
	var labels []string
	for _, key := range slices.Sorted(maps.Keys(doc.Spec.Selector)) {
		labels = append(labels, key+"="+doc.Spec.Selector[key])
	}
	return "port " + target + " of the Pods with " + strings.Join(labels, ",")
}
