package consul

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"

	consul "github.com/hashicorp/consul/api"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// endpoints turns an answer into EndpointSlices, one for each port. An instance's address is its own, else its node's; host
// names are resolved, all their addresses count, and names says that there were any.
func endpoints(ctx context.Context, dns *hostResolver, k service, entries []*consul.ServiceEntry) (objects []*snapshot.Object, troubles []trouble, names bool) {
	ports := map[int]map[netip.Addr]bool{}
	entries = slices.DeleteFunc(entries, func(e *consul.ServiceEntry) bool { return e == nil || e.Service == nil })
	hosts := make([]string, len(entries))
	for i, e := range entries {
		hosts[i] = hostOf(e)
	}
	dns.refresh(ctx, hosts)
	for i, e := range entries {
		found, err := dns.resolve(hosts[i])
		if found.stale {
			troubles = append(troubles, trouble{snapshot.Warning, codeHost, "",
				fmt.Sprintf("service %q: the DNS lookup for instance %q failed, so it keeps its previous addresses", k.name, e.Service.ID)})
		}
		if err == nil && (e.Service.Port < 1 || e.Service.Port > 65535) {
			err = fmt.Errorf("%d is not a valid port", e.Service.Port)
		}
		if err != nil {
			troubles = append(troubles, trouble{snapshot.Warning, codeHost, "",
				fmt.Sprintf("service %q: instance %q is omitted: %v", k.name, e.Service.ID, err)})
			continue
		}
		at := ports[e.Service.Port]
		if at == nil {
			at = map[netip.Addr]bool{}
			ports[e.Service.Port] = at
		}
		for _, a := range found.addresses {
			at[a.Unmap()] = true
		}
	}
	slices.SortFunc(troubles, func(a, b trouble) int { return cmp.Compare(a.text, b.text) })
	for _, port := range slices.Sorted(maps.Keys(ports)) {
		if o := slice(k, port, slices.SortedFunc(maps.Keys(ports[port]), netip.Addr.Compare)); o != nil {
			objects = append(objects, o)
		}
	}
	return objects, troubles, len(dns.known) > 0
}

// hostOf returns the address of an instance, or else that of its node.
func hostOf(e *consul.ServiceEntry) string {
	if e.Service.Address == "" && e.Node != nil {
		return e.Node.Address
	}
	return e.Service.Address
}

// slice makes the EndpointSlice of one port, in the form in which a cluster would write it.
func slice(k service, port int, addresses []netip.Addr) *snapshot.Object {
	name := snapshot.ConsulSlices(k.resolver.Name, k.name)
	type endpoint struct {
		Addresses []string `json:"addresses"`
	}
	list := make([]endpoint, len(addresses))
	for i, a := range addresses {
		list[i].Addresses = []string{a.String()}
	}
	text, err := json.Marshal(map[string]any{
		"apiVersion": "discovery.k8s.io/v1", "kind": snapshot.KindEndpointSlice.Kind,
		"metadata": map[string]any{
			"namespace": k.resolver.Namespace, "name": name + ":" + strconv.Itoa(port),
			"labels": map[string]string{"kubernetes.io/service-name": name},
		},
		"ports": []map[string]any{{"port": port}}, "endpoints": list,
	})
	if err != nil {
		return nil // texts and numbers can always be written
	}
	o, _ := api.Decode(text, snapshot.Source{}, nil)
	return o
}
