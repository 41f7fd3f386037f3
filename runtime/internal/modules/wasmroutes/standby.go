package wasmroutes

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// standby is an sdk.Standby.
type standby struct {
	Service  string `json:"service"`
	Port     uint32 `json:"port,omitempty"`
	PortName string `json:"portName,omitempty"`
}

// addStandby gives a resolved cluster the standby of its backend. An unusable standby closes no route.
func (t *translation) addStandby(c *cluster, needs *ir.Fragments) {
	requests := slices.Concat(needs.EndpointSets, t.fragments.EndpointSets)
	i := slices.IndexFunc(requests, func(r ir.EndpointRequest) bool { return r.Name == c.EndpointSet })
	if i < 0 {
		return // A DNS name has no endpoints that it could lack.
	}
	to, resolved := c.Backend.Standby, &ir.Fragments{}
	err := t.resolveBackend(&cluster{Backend: &backend{Service: to.Service, Port: to.Port, PortName: to.PortName, Endpoints: true}}, resolved)
	isLocal := requests[i].Namespace == t.source.Namespace && len(resolved.EndpointSets) == 1 && resolved.EndpointSets[0].Service == to.Service
	if err != nil || !isLocal {
		t.diagnostics = append(t.diagnostics, t.source.About(snapshot.Warning, CodeUnresolved, "",
			fmt.Sprintf("%q cannot be the standby of Service %s/%s, so the route is served without it", to.Service, c.Namespace, c.Service),
			"use two Services of the route's namespace that do not have type ExternalName"))
		return
	}
	request := requests[i].WithStandby(to.Service, resolved.EndpointSets[0].Port)
	c.EndpointSet, needs.EndpointSets = request.Name, []ir.EndpointRequest{request}
}
