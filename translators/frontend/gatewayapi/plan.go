package gatewayapi

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"maps"
	"net/netip"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// listenerPlanSet holds the results that depend on all Gateways and ListenerSets: addresses, listener conflicts and TLS overlaps.
type listenerPlanSet struct {
	gateways map[snapshot.Ref]*gatewayPlan
	sets     map[snapshot.Ref]*setPlan
}

// gatewayPlan is one Gateway that this installation serves.
type gatewayPlan struct {
	object *snapshot.Object
	spec   *gw.GatewaySpec
	client clientSettings
	// defaultsTrustProxy is set if the ConfigMap chancery-defaults has a setting for proxies, which Gateways do not inherit.
	defaultsTrustProxy bool
	// adopted is set if the class is adopted. spec then lacks the fields that are ignored.
	adopted bool
	// services is nil unless Services are provisioned for the Gateway.
	services *Services
	// addresses are the addresses that the Gateway binds, and statusAddresses those in its status. The conditions accepted and
	// usable fail if its spec has an invalid or unavailable address.
	addresses        []string
	statusAddresses  []string
	accepted, usable conditionState
	listeners        []*listenerPlan
	sets             []*setPlan
	// service is the name of its own Service, or "". requested are the addresses that its spec requests for that Service.
	service   string
	requested []string
	// pool is the pool of its class, or "" for the main pool.
	pool string
	// servesIngresses is set if the Gateway shares the default listeners, whose client settings are then in ingressClient.
	servesIngresses bool
	ingressClient   clientSettings
	// awaitsSharing is set if only its own Service keeps the Gateway from sharing them.
	awaitsSharing bool
	// sharingError is the reason why the Gateway must not share them, although it asks to.
	sharingError string
}

func (g *gatewayPlan) numbering() portNumbering { return portNumbering{g.servesIngresses} }

// setPlan is one ListenerSet whose parent is a served Gateway. It is attached unless accepted has failed.
type setPlan struct {
	object *snapshot.Object
	// gateway has no listeners and sets, so that this plan does not change with them.
	gateway   *gatewayPlan
	accepted  conditionState
	listeners []*listenerPlan
}

// listenerPlan is one listener of a Gateway or ListenerSet. conflict fails if another listener keeps it from being served.
type listenerPlan struct {
	owner *snapshot.Object
	spec  *gw.Listener
	path  string
	// bound is the port on which Envoy serves the listener, unless the Gateway has its own Service.
	bound gw.PortNumber
	// hostname is "*" for all names.
	hostname string
	conflict conditionState
	// conflictsWithOther is set if the listener loses to a listener of another object.
	conflictsWithOther bool
	// duplicateName is set if an earlier listener of the object has the same name.
	duplicateName bool
	// overlap is the condition OverlappingTLSConfig, or nil.
	overlap *ir.Condition
}

// describe names the listener in a message.
func (l *listenerPlan) describe() string {
	return l.owner.Ref.String() + " listener " + string(l.spec.Name)
}

// hostnameOf returns a listener's hostname in lower case, or "*" if it accepts all names.
func hostnameOf(l *gw.Listener) string {
	if h := strings.ToLower(string(value(l.Hostname, ""))); h != "" && hasHostnames(l) {
		return h
	}
	return "*"
}

func listenerPlans(o *snapshot.Object, listeners []gw.Listener, numbering portNumbering) []*listenerPlan {
	out := make([]*listenerPlan, len(listeners))
	for i := range listeners {
		spec := &listeners[i]
		out[i] = &listenerPlan{
			owner:         o,
			spec:          spec,
			bound:         numbering.bound(spec.Port),
			path:          fmt.Sprintf("spec.listeners[%d]", i),
			hostname:      hostnameOf(spec),
			duplicateName: slices.ContainsFunc(listeners[:i], func(earlier gw.Listener) bool { return earlier.Name == spec.Name }),
		}
		if o.ForbiddenHosts[out[i].hostname] {
			out[i].conflict.fail(string(gw.ListenerReasonHostnameConflict), "the Tenants do not grant the hostname to this namespace")
		}
	}
	return out
}

// planned returns one part of the listener plans of the view's snapshot. They are computed once and shared.
func planned[P any](f *FrontEnd, v *snapshot.View, part func(*listenerPlanSet) P) P {
	return snapshot.Shared(v, f, "gatewayapi/listeners", f.planListeners, part)
}

// planListeners plans all Gateways that this installation serves, and their ListenerSets.
func (f *FrontEnd) planListeners(v *snapshot.View) *listenerPlanSet {
	plans := &listenerPlanSet{gateways: map[snapshot.Ref]*gatewayPlan{}, sets: map[snapshot.Ref]*setPlan{}}
	list := func(k snapshot.GroupKind) []*snapshot.Object {
		return slices.DeleteFunc(slices.Collect(v.List(k)), func(o *snapshot.Object) bool {
			return o.Namespace != "" && !f.watches(o.Namespace)
		})
	}
	gateways, sets := list(api.KindGateway), list(api.KindListenerSet)
	for _, o := range gateways {
		spec, ok := o.Spec.(*gw.GatewaySpec)
		if !ok {
			continue
		}
		if f.adopts(spec.GatewayClassName, v) {
			plans.gateways[o.Ref] = f.adoptedPlan(o, *spec, v)
		} else if controller, _ := f.controller(spec.GatewayClassName, v); controller != "" {
			numbering := portNumbering{ServesIngresses(o, f.options, v)}
			plans.gateways[o.Ref] = &gatewayPlan{
				object:    o,
				spec:      spec,
				client:    readClientSettings(o, v, numbering),
				listeners: listenerPlans(o, spec.Listeners, numbering),
				services:  f.services,
				service:   f.services.nameFor(o, spec),
			}
			plans.gateways[o.Ref].assignPool(v)
			f.keepPrivate(plans.gateways[o.Ref], v)
			f.planSharing(plans.gateways[o.Ref], v)
		}
	}
	byAge := slices.SortedFunc(maps.Values(plans.gateways), func(a, b *gatewayPlan) int {
		return cmp.Or(adoptedLast(a, b), snapshot.OldestFirst(a.object, b.object))
	})
	defaultsTrustProxy := f.defaultsTrustProxy(v)
	for _, g := range byAge {
		g.defaultsTrustProxy = defaultsTrustProxy && !g.adopted // An adopted Gateway has the settings of its own controller.
	}
	f.assignAddresses(byAge)
	slices.SortFunc(sets, snapshot.OldestFirst)
	for _, o := range sets {
		plans.attach(o, v)
	}
	findConflicts(byAge, !f.addresses.IsValid())
	for _, g := range byAge {
		f.findOverlaps(g, v)
	}
	return plans
}

// attach adds a ListenerSet to the Gateway that it names.
func (plans *listenerPlanSet) attach(o *snapshot.Object, v *snapshot.View) {
	parent, _ := api.GatewayOf(o) // a parent of another kind has no plan
	g := plans.gateways[parent]
	if g == nil {
		return
	}
	s := &setPlan{object: o, gateway: new(*g), listeners: listenerPlans(o, api.Listeners(o), g.numbering())}
	s.gateway.listeners, s.gateway.sets = nil, nil
	plans.sets[o.Ref] = s
	if !allowsListenerSet(v, g.spec, g.object, o) {
		message := "Gateway " + g.object.Namespace + "/" + g.object.Name + " does not allow ListenerSets of this namespace"
		s.accepted.fail(string(gw.ListenerSetReasonNotAllowed), message)
		return
	}
	g.sets = append(g.sets, s)
}

// assignAddresses sets the addresses of each Gateway, the oldest first. A Gateway gets the addresses that it requests, unless they
// were assigned to an older one from the range. Without a request, it gets an address from the range, which is stable until an
// older Gateway needs it, or the global bind address if there is no range.
func (f *FrontEnd) assignAddresses(byAge []*gatewayPlan) {
	taken := map[netip.Addr]bool{}
	// assigned has only the addresses that were chosen from the range. Gateways that request the same address share it.
	assigned := map[netip.Addr]*gatewayPlan{}
	for _, g := range byAge {
		g.rejectUnknownNetwork()
		requested, needsAddress := f.requestedAddresses(g, assigned)
		// On the default listeners, the routes are closed instead, because an Ingress for / would get their requests.
		if err := g.client.err; err != nil && !g.servesIngresses {
			g.accepted.fail(string(gw.GatewayReasonInvalidParameters), "infrastructure.parametersRef: "+err.Error())
		}
		if !g.accepted.ok() {
			continue // it is not served, so it reserves no address
		}
		for _, ip := range requested {
			taken[ip] = true
			g.addresses = append(g.addresses, ip.String())
		}
		if g.service != "" { // the requested addresses are those of its load balancer, not of Envoy
			g.requested = g.addresses
			g.addresses = []string{f.options.BindAddress}
			continue
		}
		g.statusAddresses = slices.Clone(g.addresses)
		if !needsAddress {
			continue
		}
		if !f.addresses.IsValid() || g.servesIngresses {
			g.addresses = append(g.addresses, f.options.BindAddress)
			continue
		}
		ip, free := freeAddress(f.addresses, g.object.Namespace+"/"+g.object.Name, taken)
		if !free {
			g.usable.fail(string(gw.GatewayReasonAddressNotAssigned), fmt.Sprintf("all addresses in the range %s are in use", f.addresses))
			continue
		}
		taken[ip] = true
		assigned[ip] = g
		g.addresses = append(g.addresses, ip.String())
		g.statusAddresses = append(g.statusAddresses, ip.String())
	}
}

// requestedAddresses returns the usable entries of a Gateway's spec.addresses, and fails its conditions for the others.
// needsAddress is set if the Gateway leaves the choice of an address to Chancery.
func (f *FrontEnd) requestedAddresses(g *gatewayPlan, assigned map[netip.Addr]*gatewayPlan) (requested []netip.Addr, needsAddress bool) {
	const unsupported, notUsable = string(gw.GatewayReasonUnsupportedAddress), string(gw.GatewayReasonAddressNotUsable)
	needsAddress = len(g.spec.Addresses) == 0
	for _, a := range g.spec.Addresses {
		if kind := value(a.Type, gw.IPAddressType); kind != gw.IPAddressType {
			g.accepted.fail(unsupported, fmt.Sprintf("addresses of type %s are not supported", kind))
			continue
		}
		if a.Value == "" {
			needsAddress = true
			continue
		}
		ip, err := netip.ParseAddr(a.Value)
		ip = ip.Unmap() // ::ffff:192.0.2.1 is 192.0.2.1
		switch {
		case err != nil || ip.Zone() != "" || ip.IsMulticast():
			g.accepted.fail(unsupported, fmt.Sprintf("%q is not a valid IP address to listen on", a.Value))
		case f.addresses.IsValid() && !f.addresses.Contains(ip):
			g.usable.fail(notUsable, fmt.Sprintf("%s is outside the Gateway address range %s", a.Value, f.addresses))
		case assigned[ip] != nil:
			g.usable.fail(notUsable, fmt.Sprintf("%s is already assigned to %s", a.Value, assigned[ip].object.Ref))
		case !slices.Contains(requested, ip):
			requested = append(requested, ip)
		}
	}
	return requested, needsAddress
}

// freeAddress returns the first free address of the range, starting at a hash of the name. It skips the first and last addresses,
// which are the network and broadcast addresses.
func freeAddress(p netip.Prefix, name string, taken map[netip.Addr]bool) (netip.Addr, bool) {
	hostBits := min(p.Addr().BitLen()-p.Bits(), 31) // of a larger range, only the start is used
	if hostBits < 2 {
		return netip.Addr{}, false
	}
	n := uint32(1)<<hostBits - 2
	h := fnv.New32a()
	h.Write([]byte(name))
	base := p.Masked().Addr().AsSlice()
	for i := range n {
		raw := slices.Clone(base)
		tail := raw[len(raw)-4:]
		host := 1 + (h.Sum32()+i)%n
		binary.BigEndian.PutUint32(tail, binary.BigEndian.Uint32(tail)|host)
		if ip, _ := netip.AddrFromSlice(raw); !taken[ip] {
			return ip, true
		}
	}
	return netip.Addr{}, false
}
