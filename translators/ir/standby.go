package ir

import (
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir/sessions"
)

// Standby is the backend.standby of a RoutePolicy: a port of a Service in the policy's namespace.
type Standby struct {
	Policy  Origin
	Service string
	Port    uint32
}

// standbySeparator joins the names of two endpoint sets, as in "k8s/shop/web/80/or:k8s/shop/sorry/80". Only this name records a
// cluster's standby, so a Wasm module cannot use the set and hide the standby from policies.
const standbySeparator = "/or:"

// WithStandby returns the request for a separate set that has a standby in the same namespace. It replaces any earlier standby.
func (r EndpointRequest) WithStandby(service string, port uint32) EndpointRequest {
	own, _, _ := strings.Cut(r.Name, standbySeparator)
	r.Name = own + standbySeparator + ServiceSet(r.Namespace, service, strconv.Itoa(int(port)))
	r.StandbyService, r.StandbyPort = service, port
	return r
}

// SplitStandby returns one cluster for the backend alone and one for its standby. Without a standby, it returns c and nil.
// Draining does not make another backend, so the results name the plain endpoint sets.
func (c *Cluster) SplitStandby() (backend, standby *Cluster) {
	if sessions.IsDrainingSet(c.EndpointSet) {
		c = new(*c)
		c.EndpointSet = sessions.WithoutDraining(c.EndpointSet)
	}
	own, other, found := strings.Cut(c.EndpointSet, standbySeparator)
	if !found {
		return c, nil
	}
	backend, standby = new(*c), new(*c)
	backend.EndpointSet = own
	standby.EndpointSet, standby.Host, standby.Port = other, "", 0
	standby.Namespace, standby.Service, _, _ = ParseServiceSet(other)
	return backend, standby
}

// MapBackends applies f to each result of SplitStandby, and joins them again.
func (c *Cluster) MapBackends(f func(*Cluster) *Cluster) *Cluster {
	backend, standby := c.SplitStandby()
	if standby == nil {
		return f(backend)
	}
	joined := *f(backend)
	joined.EndpointSet += standbySeparator + f(standby).EndpointSet
	return &joined
}
