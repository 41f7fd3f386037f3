package gatewayapi

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/ir"
)

type labelSelector = metav1.LabelSelector

// attachment is one listener that a route is attached to, with the names that it serves there.
type attachment struct {
	gateway *snapshot.Object
	owner   *snapshot.Object
	spec    *gw.Listener
	// index is the position of spec among the listeners of its object.
	index int
	// names is the intersection of the route's hostnames with the listener's hostname.
	names []string
	// hostnames are the valid entries of the route's spec.hostnames.
	hostnames []string
}

func (a *attachment) section() string { return sectionName(a.owner, a.spec.Name) }

// parents returns the distinct listeners that the route attaches to, and initializes its status for each parent that this
// installation serves. A route without hostnames inherits the hostname of each listener.
func (l *translation) parents(spec *gw.CommonRouteSpec, hostnames []gw.Hostname) (all []*attachment, owned bool) {
	var parents []ir.ParentStatus
	refs, names := spec.ParentRefs, validHostnames(hostnames)
	for i := range refs {
		p, got := l.parent(fmt.Sprintf("spec.parentRefs[%d]", i), &refs[i], names)
		if p == nil {
			continue
		}
		parents = append(parents, *p)
		for _, a := range got {
			if !slices.ContainsFunc(all, func(o *attachment) bool { return o.section() == a.section() }) {
				all = append(all, a)
			}
		}
	}
	hasGateways := func(w *listenerPlanSet) bool { return len(w.gateways) > 0 }
	if spec.UseDefaultGateways == gw.GatewayDefaultScopeAll && (len(parents) > 0 || len(refs) == 0 && planned(l.f, l.v, hasGateways)) {
		l.ignored("spec.useDefaultGateways", "default Gateways are not supported", "name the Gateway in parentRefs")
	}
	if len(parents) == 0 {
		return nil, false
	}
	for i, h := range hostnames {
		if err := checkRouteName(h); err != nil {
			l.invalid.fail(string(gw.RouteReasonUnsupportedValue), err.Error())
			l.fail(codeValue, fmt.Sprintf("spec.hostnames[%d]", i), err.Error(), "use an exact name or a wildcard such as \"*.example.com\"")
		}
	}
	l.status().Parents = parents
	return all, true
}

// validHostnames returns the valid hostnames in lower case. It returns nil only for a route without hostnames, which inherits the
// listener's hostname.
func validHostnames(hostnames []gw.Hostname) []string {
	if len(hostnames) == 0 {
		return nil
	}
	out := []string{}
	for _, h := range hostnames {
		if checkRouteName(h) == nil {
			out = append(out, strings.ToLower(string(h)))
		}
	}
	return out
}

func checkRouteName(h gw.Hostname) error {
	if h == "*" {
		return fmt.Errorf("%q is not a valid host name", h)
	}
	return checkWildcard(strings.ToLower(string(h)))
}

// parent resolves one parentRef. It returns nil if this installation does not serve the parent.
func (l *translation) parent(path string, ref *gw.ParentReference, hostnames []string) (*ir.ParentStatus, []*attachment) {
	p := &ir.ParentStatus{Parent: Parent(l.o, ref)}
	to := p.Parent.Ref()
	if to.GroupKind() != api.KindGateway && to.GroupKind() != api.KindListenerSet {
		return nil, nil
	}
	if l.f.options.SingleNamespace && to.Namespace != l.f.options.Namespace {
		return nil, nil
	}
	o := l.v.Get(to.GroupKind(), to.Namespace, to.Name)
	if o == nil {
		help := "create it, or correct the name"
		if namespace := l.findParentNamespace(to); namespace != "" {
			help = "to use the one in namespace " + namespace + ", set namespace in the parentRef"
		}
		l.warn(codeParent, path, to.String()+" does not exist or was rejected", help)
		return nil, nil
	}
	gateway, listeners, rejection := o, []gw.Listener(nil), ""
	if set, is := o.Spec.(*gw.ListenerSetSpec); is {
		parent := ParentGateway(o, set)
		if gateway = l.v.Get(parent.GroupKind(), parent.Namespace, parent.Name); gateway == nil {
			return nil, nil
		}
		for _, e := range set.Listeners {
			listeners = append(listeners, gw.Listener(e))
		}
	}
	spec, ok := gateway.Spec.(*gw.GatewaySpec)
	if !ok {
		return nil, nil
	}
	if p.Controller, _ = l.f.controller(spec.GatewayClassName, l.v); p.Controller == "" {
		return nil, nil
	}
	p.Adopted = l.f.adopts(spec.GatewayClassName, l.v)
	if gateway == o {
		listeners = spec.Listeners
	} else if !l.setAllowed(spec, gateway, o) {
		rejection = gateway.Ref.String() + " does not allow the ListenerSet"
	}
	got, reason, why, help := l.listeners(o, gateway, listeners, &p.Parent, hostnames)
	if rejection != "" {
		got, reason, why, help = nil, string(gw.RouteReasonNotAllowedByListeners), rejection, "check spec.allowedListeners of the Gateway"
	}
	if reason != "" {
		l.fail(codeParent, path, why, help)
		p.Conditions = []ir.Condition{falseCondition(string(gw.RouteConditionAccepted), reason, why)}
		return p, nil
	}
	for _, a := range got {
		p.Attached = append(p.Attached, string(a.spec.Name))
		l.reportUnknownGuard(path, a, p.Adopted)
	}
	return p, got
}

func (l *translation) setAllowed(spec *gw.GatewaySpec, gateway, set *snapshot.Object) bool {
	if spec.AllowedListeners == nil || spec.AllowedListeners.Namespaces == nil {
		return false
	}
	n := spec.AllowedListeners.Namespaces
	return namespaceAllowed(l.v, value(n.From, gw.NamespacesFromNone), n.Selector, gateway.Namespace, set.Namespace)
}

// findParentNamespace returns a namespace that has a parent of this kind and name, or "".
func (l *translation) findParentNamespace(to snapshot.Ref) string {
	for o := range l.v.Lookup(parentsByName, to.Kind+"/"+to.Name) {
		return o.Namespace
	}
	return ""
}

// listeners returns the listeners of a parent that accept the route. reason is empty if there is at least one.
func (l *translation) listeners(owner, gateway *snapshot.Object, all []gw.Listener, ref *ir.ParentRef, hostnames []string) (got []*attachment, reason, why, help string) {
	named, kindAllowed, allowed := 0, 0, 0
	var available, hosts []string
	for i := range all {
		s := &all[i]
		available = append(available, fmt.Sprintf("%s (port %d)", s.Name, s.Port))
		if ref.SectionName != "" && ref.SectionName != string(s.Name) || ref.Port != 0 && ref.Port != s.Port {
			continue
		}
		named++
		if !l.allowsKind(s) {
			continue
		}
		kindAllowed++
		if !l.allowsNamespace(s, owner) {
			continue
		}
		allowed++
		hosts = append(hosts, fmt.Sprintf("%q", hostnameOf(s)))
		if names := intersect(hostnameOf(s), hostnames); len(names) > 0 {
			got = append(got, &attachment{gateway: gateway, owner: owner, spec: s, index: i, names: names, hostnames: hostnames})
		}
	}
	switch {
	case named == 0:
		return nil, string(gw.RouteReasonNoMatchingParent), fmt.Sprintf("%s has no listener%s", ref.Ref(), describeSelection(ref)), "it has " + strings.Join(available, ", ")
	case kindAllowed == 0:
		return nil, string(gw.RouteReasonNotAllowedByListeners), fmt.Sprintf("no listener of %s%s allows routes of kind %s", ref.Ref(), describeSelection(ref), l.o.Kind),
			"check the listener's protocol and allowedRoutes.kinds"
	case allowed == 0:
		return nil, string(gw.RouteReasonNotAllowedByListeners), fmt.Sprintf("no listener of %s%s allows routes of namespace %s", ref.Ref(), describeSelection(ref), l.o.Namespace),
			fmt.Sprintf("ask the Gateway's owner to select namespace %s in allowedRoutes.namespaces; by default, a listener allows only routes in its own namespace, %s", l.o.Namespace, owner.Namespace)
	case len(got) == 0:
		return nil, string(gw.RouteReasonNoMatchingListenerHostname), fmt.Sprintf("no listener of %s%s matches a hostname of the route", ref.Ref(), describeSelection(ref)),
			"spec.hostnames must intersect " + strings.Join(hosts, " or ")
	}
	return got, "", "", ""
}

func describeSelection(ref *ir.ParentRef) string {
	s := ""
	if ref.SectionName != "" {
		s += fmt.Sprintf(" named %q", ref.SectionName)
	}
	if ref.Port != 0 {
		s += fmt.Sprintf(" on port %d", ref.Port)
	}
	return s
}

// allowsKind reports whether the listener allows routes of the object's kind.
func (l *translation) allowsKind(s *gw.Listener) bool {
	kind := l.o.GroupKind()
	if !slices.Contains(routeKindsByProtocol[s.Protocol], kind) {
		return false
	}
	return s.AllowedRoutes == nil || len(s.AllowedRoutes.Kinds) == 0 || slices.ContainsFunc(s.AllowedRoutes.Kinds, func(k gw.RouteGroupKind) bool {
		return string(value(k.Group, gw.GroupName)) == kind.Group && string(k.Kind) == kind.Kind
	})
}

// allowsNamespace reports whether the listener allows routes from the object's namespace.
func (l *translation) allowsNamespace(s *gw.Listener, owner *snapshot.Object) bool {
	from, selector := gw.NamespacesFromSame, (*labelSelector)(nil)
	if a := s.AllowedRoutes; a != nil && a.Namespaces != nil {
		from, selector = value(a.Namespaces.From, gw.NamespacesFromSame), a.Namespaces.Selector
	}
	return namespaceAllowed(l.v, from, selector, owner.Namespace, l.o.Namespace)
}

// namespaceAllowed reports whether from and selector, on an object in the namespace own, allow the namespace other.
func namespaceAllowed(v *snapshot.View, from gw.FromNamespaces, selector *labelSelector, own, other string) bool {
	switch from {
	case gw.NamespacesFromAll:
		return true
	case gw.NamespacesFromSame:
		return own == other
	case gw.NamespacesFromSelector:
		s, err := metav1.LabelSelectorAsSelector(selector)
		if err != nil {
			return false
		}
		set := labels.Set{"kubernetes.io/metadata.name": other} // Kubernetes sets this label on every namespace
		if o := v.Get(snapshot.KindNamespace, "", other); o != nil {
			for k, v := range o.Labels {
				set[k] = v
			}
		}
		return s.Matches(set)
	}
	return false
}

// intersect returns the intersection of the route's hostnames with the listener's hostname.
func intersect(listener string, hostnames []string) []string {
	if hostnames == nil {
		return []string{listener}
	}
	var out []string
	for _, h := range hostnames {
		if m := intersectHostname(h, listener); m != "" && !slices.Contains(out, m) {
			out = append(out, m)
		}
	}
	return out
}
