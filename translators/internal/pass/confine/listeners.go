package confine

import (
	"crypto/sha256"
	"fmt"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// This file closes single listeners of a Gateway or ListenerSet whose hostname its owner may not use.

// splitSockets separates such listeners from the object's other claims, which checkSocket accepts or rejects together.
func (s *Stage) splitSockets(o *snapshot.Object) (others, forbidden []socket) {
	for _, wanted := range s.boundSockets(o) {
		if isGatewayAPI(o) && wanted.host != "*" && !s.grants.MayClaim(s.grants.Owner(o.Namespace), wanted.host) {
			forbidden = append(forbidden, wanted)
		} else {
			others = append(others, wanted)
		}
	}
	// A tenant's object without another listener is rejected as a whole, so that it gets no address.
	if len(others) == 0 && len(forbidden) > 0 && s.grants.Owner(o.Namespace).Tenant != nil {
		return forbidden, nil
	}
	return others, forbidden
}

// withForbiddenHosts marks those listeners for the front end. Otherwise an older one would win against the tenant's own.
func (s *Stage) withForbiddenHosts(o *snapshot.Object) *snapshot.Object {
	_, forbidden := s.splitSockets(o)
	if len(forbidden) == 0 {
		return o
	}
	marked := *o
	marked.ForbiddenHosts = map[string]bool{}
	for _, l := range forbidden {
		marked.ForbiddenHosts[l.host] = true
	}
	sum := sha256.Sum256(fmt.Append(nil, o.Hash, marked.ForbiddenHosts)) // An edit of a Tenant must count as a change.
	marked.Hash = snapshot.Hash(sum[:len(o.Hash)])
	return &marked
}

func (c *confinement) reportForbiddenListeners() {
	if !api.HasListeners(c.object.GroupKind()) || c.result.Status == nil {
		return
	}
	_, forbidden := c.splitSockets(c.object)
	for _, l := range forbidden {
		v := c.hostViolation(c.owner, l.hostPath, l.host)
		v.message += "; listener " + l.name + " is not served"
		if c.owner.Tenant == nil {
			v.help = "if the platform team owns this namespace, add " + c.object.Namespace + " to the setting --platform-namespaces; otherwise " + v.help
		}
		c.report(v.about(c.object))
	}
}
