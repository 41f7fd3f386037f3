package confine

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func isCustom(o ir.Origin) bool { return !api.Known(o.GroupKind()) }

// checkCustomBackend has the further checks for the cluster of a backendRef of a custom kind, which has that object as an origin.
func (r referrer) checkCustomBackend(c *ir.Cluster) *violation {
	i := slices.IndexFunc(c.Origins, isCustom)
	if i < 0 || c.Origins[i] == r.from {
		return nil
	}
	source := c.Origins[i]
	// Otherwise the object's owner could publish a private Service of the route's tenant.
	if owner := readOwner(r.grants, r.view, source.Namespace).Tenant; owner != nil && owner != r.tenant {
		if _, v := (referrer{r.grants, r.view, source, owner}).checkBackend(c); v != nil {
			v.message += "; it is an endpoint of " + source.String()
			return v
		}
	}
	if len(c.More) == 0 || r.tenant == nil {
		return nil
	}
	// Stage.Clusters replaces a tenant's Service with its checked endpoints, which needs a cluster with one target.
	for _, target := range append([]ir.Target{{Host: c.Host}}, c.More...) {
		if d := (resolver{r.grants, r.view}).resolve(target.Host); d.local() {
			return &violation{code: codeReference, message: fmt.Sprintf("%s has %s as one of several endpoints, which a tenant cannot use", source, d.service),
				help: "give the Service its own entry in backendRefs"}
		}
	}
	return nil
}
