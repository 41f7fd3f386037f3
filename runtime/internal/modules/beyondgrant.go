package modules

import (
	"fmt"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/xdswrites"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

var codeBeyondGrant = snapshot.Notice.Code("CH-EXTEND-041", "A translator patches routes outside its grant",
	"A route configuration has the routes of all namespaces, so grant.namespaces does not limit the writes in it. The write takes effect, "+
		"because it may be a guard that those routes rely on.",
	`Make the rule select only the granted routes, for example by their names. If it is meant for all, set grant.namespaces to ["*"].`)

// writesBeyondGrants warns once for each translator whose writes in a route configuration reach a namespace that it is not granted.
func (r *run) writesBeyondGrants(units []cachedUnit[*ir.Resource]) (found []snapshot.Diagnostic) {
	for _, h := range r.set.Handles(abi.XDS) {
		if slices.Contains(h.Namespaces(), "*") {
			continue
		}
		if reach := r.firstWriteBeyondGrant(h, units); reach != "" {
			found = append(found, snapshot.Diagnostic{Severity: snapshot.Warning, Code: codeBeyondGrant, Object: xdswrites.TranslatorOf(h.Name),
				Path: "spec.grant.namespaces", Help: codeBeyondGrant.Cure,
				Message: fmt.Sprintf("translator %s patches %s, which grant.namespaces does not cover", h.Name, reach)})
		}
	}
	return found
}

func (r *run) firstWriteBeyondGrant(h wasm.Handle, units []cachedUnit[*ir.Resource]) string {
	for _, u := range units {
		config := ir.Find(r.inputs.program.RouteConfigs, u.cache.members[0].Name)
		if u.cache.members[0].Type != ir.TypeRouteConfig || config == nil {
			continue
		}
		// ungranted has the result of ungrantedRoutes by the name of the virtual host.
		ungranted := map[string]map[string]snapshot.Ref{}
		for i := range u.cache.writes {
			if w := &u.cache.writes[i]; w.Module == h.Name && w.Name == config.Name {
				if reach := reachBeyondGrant(h, config, w, ungranted); reach != "" {
					return reach
				}
			}
		}
	}
	return ""
}

// reachBeyondGrant describes the ungranted requests that a write affects, or returns "".
func reachBeyondGrant(h wasm.Handle, config *ir.RouteConfig, w *translators.Written, ungranted map[string]map[string]snapshot.Ref) string {
	hostName, routeName := xdswrites.Locate(w)
	host := ir.Find(config.VirtualHosts, hostName)
	if host == nil {
		return "all hosts of a listener"
	}
	if ungranted[hostName] == nil {
		ungranted[hostName] = ungrantedRoutes(h, host)
	}
	if object, isUngranted := ungranted[hostName][routeName]; isUngranted {
		return "the requests of " + object.String()
	}
	return ""
}

// ungrantedRoutes returns the objects by the names of their routes. The name "" has the first of them.
func ungrantedRoutes(h wasm.Handle, host *ir.VirtualHost) map[string]snapshot.Ref {
	objects := map[string]snapshot.Ref{}
	for _, route := range slices.Backward(host.Routes) {
		// Chancery's probes and redirects are on every host.
		if len(route.Origins) > 0 && route.Origins[0].IsRoute() && !h.Granted(route.Origins[0].Namespace) {
			objects[route.Name] = route.Origins[0]
			objects[""] = route.Origins[0]
		}
	}
	return objects
}
