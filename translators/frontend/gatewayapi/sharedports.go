package gatewayapi

import (
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/translators/internal/serviceport"
)

// portNumbering says which numbers name one port of a Gateway. On a Gateway that shares the address of Ingresses, 80 and 8080 are
// one port, and so are 443 and 8443. Messages keep the number that the user wrote.
type portNumbering struct{ isShared bool }

// bound returns the port on which Envoy serves a written port.
func (n portNumbering) bound(written gw.PortNumber) gw.PortNumber {
	if n.isShared {
		return serviceport.Target(written)
	}
	return written
}

func (n portNumbering) same(a, b gw.PortNumber) bool { return n.bound(a) == n.bound(b) }

// ofPort returns the settings of a port. If both of its numbers have an entry, that for the written one applies.
func (c *clientSettings) ofPort(written gw.PortNumber) *clientSettings {
	if own := c.byPort[written]; own != nil {
		return own
	}
	for port, ofOtherNumber := range c.byPort {
		if c.numbering.same(port, written) {
			return ofOtherNumber
		}
	}
	return c
}

// redirectPort returns the port of a redirect that names neither a scheme nor a port.
func (t *translation) redirectPort(a *attachment) uint32 {
	gateway := a.gateway.Ref
	isBehindMainService := planned(t.frontEnd, t.view, func(plans *listenerPlanSet) bool {
		g := plans.gateways[gateway]
		return g != nil && g.servesIngresses && g.usesSharedService()
	})
	if !isBehindMainService {
		return uint32(a.spec.Port)
	}
	published := t.portOfMainService(uint32(serviceport.Target(a.spec.Port)))
	if isStandardPort(int32(published)) { // A load balancer that ends TLS on 443 can forward to 80.
		return schemePorts[t.schemeOf(a)]
	}
	return published
}
