package assume

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/installation"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/tenantreport"
	"github.com/chancery-gateway/chancery/runtime/internal/input/objects"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// Installation describes the installation of a live cluster.
type Installation struct {
	// ID and Platform are the ambassador_id and the namespace of the installation.
	ID, Platform string
	// Reports replace the Tenants if RBAC hides those.
	Reports []*tenantreport.Report
	// PlatformNamespaces is set together with Reports.
	PlatformNamespaces []string
	// Translators are those of the pods that the command can load. Unseen has the gaps for the rest of the pods' input.
	Translators []*snapshot.Object
	Unseen      []snapshot.Diagnostic
	// UnseenPackages are the Rego packages of the pods that the command lacks. With LacksAllPackages, it has no policy source.
	UnseenPackages   []string
	LacksAllPackages bool
}

// assumptions collects the objects that replace the platform's for a reader with rights in only some namespaces. Without them, none
// of the reader's routes would be attached to a listener.
type assumptions struct {
	*Installation
	visibility
	// known has the objects that were read, from the cluster or from files.
	known   *snapshot.Snapshot
	objects map[snapshot.Ref]*snapshot.Object
}

// WithAssumptions adds the reported Tenants to a restricted view of the cluster, and the platform objects that it or the local objects need.
func (c *Installation) WithAssumptions(live *snapshot.Snapshot, local []*snapshot.Object) *snapshot.Snapshot {
	live = c.withPodInput(live)
	a := assumptions{c, visibilityOf(live.Findings()), live.Derive(local, nil, nil), map[snapshot.Ref]*snapshot.Object{}}
	if !a.restricted() {
		return live
	}
	a.emissaryPlatform()
	a.gateways(a.known)
	a.classes()
	clients, isReported := a.reportedClientSettings()
	found, put := slices.Concat(live.Findings(), a.unread(isReported)), slices.Collect(maps.Values(a.objects))
	for _, o := range put {
		found = append(found, o.About(snapshot.Info, codeAssumed, "", "the object is assumed", ""))
	}
	for _, namespace := range c.PlatformNamespaces {
		found = append(found, snapshot.Diagnostic{Severity: snapshot.Info, Code: kube.PartlyVisible, Object: snapshot.Ref{Namespace: namespace}, Detail: ofPlatform})
	}
	for _, r := range c.Reports {
		if o := r.TenantObject(); o != nil && a.hidden[policy.KindTenant] {
			put = append(put, o)
		}
	}
	return objects.Derive(live, append(put, clients...), nil, found)
}

// Parents returns the Gateways, Listeners and Hosts that routes need and that both revisions lack, with their class and
// certificates. platform is the namespace of the installation.
func Parents(old, now *Revision, platform string) (put []*snapshot.Object, err error) {
	if now.options.HasCluster {
		return nil, nil
	}
	hidden := map[snapshot.GroupKind]bool{api.KindGateway: true, api.KindGatewayClass: true, v3alpha1.KindListener: true, v3alpha1.KindHost: true}
	known := objects.Derive(old.Snapshot, objects.Of(now.Snapshot), nil, nil)
	a := assumptions{&Installation{ID: now.options.ID, Platform: platform}, visibility{hidden: hidden}, known, map[snapshot.Ref]*snapshot.Object{}}
	a.gateways(old.Snapshot, now.Snapshot)
	if len(a.objects) > 0 {
		a.add(api.KindGatewayClass, "", installedClass, plain.Object{"controllerName": "chancery.dev/gateway-controller"})
	}
	if known.Len(ingress.Kind) == 0 { // A Host would change how the Ingresses are served.
		a.emissaryPlatform()
	}
	put = slices.Collect(maps.Values(a.objects))
	for _, o := range put {
		o.Assumed = true
	}
	certificates, _ := usedReferences(objects.Derive(snapshot.Empty(), put, nil, nil))
	for ref := range certificates {
		doc, err := placeholder(ref, "")
		if err != nil {
			return nil, err
		}
		put = appendAssumed(put, doc)
	}
	return put, nil
}

// add assumes an object, unless it is known or could have been read.
func (a *assumptions) add(k snapshot.GroupKind, namespace, name string, spec plain.Object) {
	ref := snapshot.Ref{Group: k.Group, Kind: k.Kind, Namespace: namespace, Name: name}
	if a.mayExist(ref) {
		a.put(ref, spec)
	}
}

func (a *assumptions) mayExist(ref snapshot.Ref) bool {
	return a.hides(ref) && objects.Get(a.known, ref) == nil
}

func (a *assumptions) put(ref snapshot.Ref, spec plain.Object) {
	version := "v1"
	if ref.Group == snapshot.EmissaryGroup {
		version, spec["ambassador_id"] = "v3alpha1", []string{a.ID}
	}
	metadata := plain.Object{"namespace": ref.Namespace, "name": ref.Name, "annotations": plain.Object{installation.Annotation: a.ID}}
	text, _ := json.Marshal(plain.Object{"apiVersion": ref.Group + "/" + version, "kind": ref.Kind, "metadata": metadata, "spec": spec}) // only plain values
	if o, _ := api.Decode(text, snapshot.Source{}, nil); o != nil {
		a.objects[ref] = o
	}
}

// hasAny reports whether a known object of the kind satisfies the condition.
func (a *assumptions) hasAny(k snapshot.GroupKind, condition func(*snapshot.Object) bool) bool {
	return slices.ContainsFunc(slices.Collect(a.known.List(k)), condition)
}

// emissaryPlatform assumes the chart's Listeners, a wildcard Host and a RateLimitService, unless files supply the platform's
// or a known object would conflict with them.
func (a *assumptions) emissaryPlatform() {
	platform := a.Platform
	readsListeners := a.readable[snapshot.Ref{Group: snapshot.EmissaryGroup, Kind: v3alpha1.KindListener.Kind, Namespace: platform}]
	if len(a.Reports) == 0 && readsListeners && a.known.Len(v3alpha1.KindListener) == 0 {
		platform = "platform" // --namespace names the reader's namespace, and no report names the installation's
	}
	supplied := func(k snapshot.GroupKind) bool {
		return a.hasAny(k, func(o *snapshot.Object) bool { return a.hides(o.Ref) })
	}
	limitsGlobally := a.hasAny(v1alpha1.KindRoutePolicy, func(o *snapshot.Object) bool {
		spec, ok := o.Spec.(*v1alpha1.RoutePolicySpec)
		return ok && spec.GlobalRateLimit != nil
	})
	server := snapshot.Ref{Group: snapshot.EmissaryGroup, Kind: v3alpha1.KindRateLimitService.Kind, Namespace: platform, Name: "assumed"}
	defaults := snapshot.Ref{Kind: snapshot.KindConfigMap.Kind, Namespace: platform, Name: api.DefaultsName}
	mayHaveDefaultServer := a.mayExist(defaults) && a.known.Len(v3alpha1.KindRateLimitService) == 0
	mayHaveServer := a.mayExist(server) || mayHaveDefaultServer
	if limitsGlobally && mayHaveServer && !supplied(v3alpha1.KindRateLimitService) {
		a.put(server, plain.Object{"service": "assumed:80", "protocol_version": "v3"})
	}
	if a.known.Len(v3alpha1.KindMapping)+a.known.Len(v3alpha1.KindHost)+a.known.Len(ingress.Kind) == 0 {
		return
	}
	for port, protocol := range map[int]string{8080: "HTTP", 8443: "HTTPS"} {
		taken := a.hasAny(v3alpha1.KindListener, func(o *snapshot.Object) bool {
			spec, ok := o.Spec.(*v3alpha1.ListenerSpec)
			return ok && int(spec.Port) == port
		})
		if !taken && !supplied(v3alpha1.KindListener) && !a.usesDefault(v3alpha1.KindListener) {
			a.add(v3alpha1.KindListener, platform, fmt.Sprint("assumed-", port),
				plain.Object{"port": port, "protocol": protocol, "securityModel": "XFP", "hostBinding": plain.Object{"namespace": plain.Object{"from": "ALL"}}})
		}
	}
	hasWildcard := a.hasAny(v3alpha1.KindHost, func(o *snapshot.Object) bool {
		spec, ok := o.Spec.(*v3alpha1.HostSpec)
		return ok && cmp.Or(spec.Hostname, "*") == "*"
	})
	if !hasWildcard && !supplied(v3alpha1.KindHost) && !a.usesDefault(v3alpha1.KindHost) {
		a.add(v3alpha1.KindHost, platform, "assumed",
			plain.Object{"hostname": "*", "tlsSecret": plain.Object{"name": "assumed"}, "requestPolicy": plain.Object{"insecure": plain.Object{"action": "Route"}}})
	}
}

// gateways assumes each hidden Gateway that an HTTPRoute or GRPCRoute names.
func (a *assumptions) gateways(sources ...*snapshot.Snapshot) {
	sections := map[snapshot.Ref]map[string]int32{}
	for _, s := range sources {
		for _, o := range slices.AppendSeq(slices.Collect(s.List(api.KindHTTPRoute)), s.List(api.KindGRPCRoute)) {
			for _, ref := range gatewayapi.ParentRefs(o.Spec) {
				parent := gatewayapi.Parent(o, &ref)
				if sections[parent.Ref()] == nil {
					sections[parent.Ref()] = map[string]int32{}
				}
				if parent.SectionName != "" || parent.Port != 0 {
					sections[parent.Ref()][cmp.Or(parent.SectionName, fmt.Sprint("port-", parent.Port))] = int32(parent.Port)
				}
			}
		}
	}
	for ref, named := range sections {
		if ref.GroupKind() == api.KindGateway {
			a.add(api.KindGateway, ref.Namespace, ref.Name, plain.Object{"gatewayClassName": "chancery", "listeners": assumedListeners(named)})
		}
	}
}

var suggestsTLS = regexp.MustCompile(`https|tls|secure|443`)

// assumedListeners returns a listener for each section name, whose port is 0 if no route names one, and covers ports 80 and 443.
func assumedListeners(named map[string]int32) (listeners []plain.Object) {
	used := map[int32]bool{}
	add := func(name string, port int32) {
		l := plain.Object{"name": name, "protocol": "HTTP", "allowedRoutes": plain.Object{"namespaces": plain.Object{"from": "All"}}}
		if port == 443 || suggestsTLS.MatchString(name) {
			l["protocol"], l["tls"], port = "HTTPS", plain.Object{"certificateRefs": []plain.Object{{"name": "assumed"}}}, cmp.Or(port, 443)
		}
		for port = cmp.Or(port, 80); used[port]; {
			port++
		}
		l["port"], used[port] = port, true
		listeners = append(listeners, l)
	}
	for _, name := range slices.Sorted(maps.Keys(named)) {
		add(name, named[name])
	}
	for _, port := range []int32{80, 443} {
		if !used[port] {
			add(fmt.Sprint("assumed-", port), port)
		}
	}
	return listeners
}

// isReportedClass reports whether a TenantReport lists the class as this installation's.
func (a *assumptions) isReportedClass(class snapshot.Ref) bool {
	lists := func(r *tenantreport.Report) bool { return slices.Contains(r.IngressClasses, class.Name) }
	return class.GroupKind() == ingress.KindClass && slices.ContainsFunc(a.Reports, lists)
}

// classes assumes that a hidden class is this installation's if a report lists it, its name suggests so, or the platform uses it.
func (a *assumptions) classes() {
	users := slices.Concat(slices.Collect(a.known.List(api.KindGateway)), slices.Collect(a.known.List(ingress.Kind)), slices.Collect(maps.Values(a.objects)))
	for _, o := range users {
		for _, r := range references.Of(o) {
			name, domain := r.To.Name, "chancery.dev"
			isOwn := strings.Contains(name, "chancery") || name == a.ID || a.isReportedClass(r.To)
			if strings.Contains(name, "ambassador") || strings.Contains(name, "emissary") {
				domain = snapshot.EmissaryGroup
			} else if !isOwn && !slices.Contains(a.PlatformNamespaces, o.Namespace) {
				continue
			}
			switch k := r.To.GroupKind(); k {
			case api.KindGatewayClass:
				a.add(k, "", name, plain.Object{"controllerName": domain + "/gateway-controller"})
			case ingress.KindClass:
				a.add(k, "", name, plain.Object{"controller": domain + "/ingress-controller"})
			}
		}
	}
}
