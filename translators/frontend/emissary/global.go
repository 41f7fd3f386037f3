package emissary

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/internal/clustername"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// fallbackSecret names the Secret with the certificate of the default Host.
const fallbackSecret = "fallback-self-signed-cert"

// Ambient returns the global configuration, which belongs to no single object. It has the probe routes, and the bootstrap
// unless a Module resource sets it. If no Host exists, valid or rejected, it also has a default Host for "*". With a default
// certificate, a copy of that host for Ingress rules remains beside Hosts.
func (f *FrontEnd) Ambient(v *snapshot.View) *ir.Fragments {
	set := f.module(v)
	out := &ir.Fragments{}
	origin := f.self
	if set.object != nil {
		origin = set.object
	} else {
		out.Bootstrap = set.bootstrap
	}
	for _, p := range set.probes {
		l := &translation{f: f, o: origin, v: v, set: set, out: out}
		l.probe(p)
	}
	f.unreadableFilterPolicies(v, out)
	l := &translation{f: f, o: f.defaultHostObject(), v: v, set: set, out: out}
	l.emitDefaults()
	l.reportUnusedDefaultCertificate()
	staysForIngresses := f.HasDefaultCertificate(v, "*")
	if l.hasHosts() && !staysForIngresses {
		return out
	}
	h := l.defaultHost()
	if !l.hasHosts() {
		out.Hosts = append(out.Hosts, h)
	}
	if staysForIngresses {
		// The view hides tenants' Hosts, so the linker chooses between the two.
		limited := *h
		limited.IngressRulesOnly = true
		out.Hosts = append(out.Hosts, &limited)
	}
	return out
}

// hasHosts counts an unreadable Host too, which must not enable the default Host for all routes.
func (l *translation) hasHosts() bool { return l.ownsAny(api.KindHost) || l.v.Refused(api.KindHost) }

// HasDefaultCertificate reports whether the setting default-certificate applies to the Ingress rules for a host name. A Host
// replaces it for the names that it covers.
func (f *FrontEnd) HasDefaultCertificate(v *snapshot.View, name string) bool {
	return f.options.DefaultCertificate != "" && !f.mayHaveHost(v, name)
}

// mayHaveHost reports whether a Host covers the name. An unreadable Host of the platform can be meant for any name.
func (f *FrontEnd) mayHaveHost(v *snapshot.View, name string) bool {
	if snapshot.Shared(v, f, "emissary/unreadable-host", f.hasUnreadablePlatformHost, func(has bool) bool { return has }) {
		return true
	}
	return slices.ContainsFunc(withServerName(v, api.KindHost, name), func(o *snapshot.Object) bool { return f.Owns(o) && hostCovers(o, name) })
}

func (f *FrontEnd) hasUnreadablePlatformHost(v *snapshot.View) bool {
	return slices.ContainsFunc(v.Refusals(api.KindHost), func(d snapshot.Diagnostic) bool { return f.platform(cmp.Or(d.ParentNamespace, d.Object.Namespace)) })
}

// NeedsHost reports whether the default host stops serving the Ingress rules for a name once any Host exists. standard is false
// for an Ingress with Emissary's behavior.
func (f *FrontEnd) NeedsHost(v *snapshot.View, name string, standard bool) bool {
	if f.options.DefaultCertificate != "" { // unusedClientCheck closes the names of a TLSContext.
		return f.mayHaveHost(v, name)
	}
	return !standard || f.mayHaveHost(v, name) || f.awaitsClientCheck(v, name)
}

// awaitsClientCheck reports whether a TLSContext requires client certificates for the name, which the default host cannot verify.
func (f *FrontEnd) awaitsClientCheck(v *snapshot.View, name string) bool {
	return slices.ContainsFunc(withServerName(v, api.KindTLSContext, name), func(o *snapshot.Object) bool {
		spec, ok := o.Spec.(*api.TLSContextSpec)
		return ok && f.Owns(o) && spec.CertRequired != nil && *spec.CertRequired
	})
}

// HostForIngresses returns the default host for the Ingress rules whose names no Host covers, with its Secrets. It returns nil
// if Ambient has that host, or if the host is unusable.
func (f *FrontEnd) HostForIngresses(v *snapshot.View) *ir.Fragments {
	if f.options.DefaultCertificate != "" || f.mayHaveHost(v, "*") {
		return nil
	}
	l := &translation{f: f, o: f.defaultHostObject(), v: v, set: f.module(v), out: &ir.Fragments{}}
	h := l.defaultHost()
	if h.Closed != "" {
		return nil
	}
	h.IngressRulesOnly = true
	return &ir.Fragments{Hosts: []*ir.HostFragment{h}, Secrets: l.out.Secrets}
}

func (f *FrontEnd) defaultHostObject() *snapshot.Object {
	return &snapshot.Object{
		Ref:        snapshot.Ref{Group: snapshot.EmissaryGroup, Kind: api.KindHost.Kind, Namespace: f.options.Namespace, Name: "default-host"},
		APIVersion: api.APIVersion,
	}
}

func hostCovers(o *snapshot.Object, name string) bool {
	spec, ok := o.Spec.(*api.HostSpec)
	if !ok {
		return false
	}
	pattern, _, err := parseDomain(cmp.Or(spec.Hostname, "*"))
	return err == nil && hostname.Covers(pattern, name)
}

func (l *translation) reportUnusedDefaultCertificate() {
	if l.f.options.DefaultCertificate == "" {
		return
	}
	for o := range l.v.List(api.KindHost) {
		if hostCovers(o, "*") && l.f.Owns(o) {
			l.out.Diagnostics = append(l.out.Diagnostics, o.About(snapshot.Warning, codeHostNoEffect, "",
				"the setting default-certificate has no effect, because this Host exists", `remove the setting, and create a Host for "*" with that Secret`))
			return
		}
	}
}

// probe builds the internal route of one probe. The route attaches to every host and is ordered like any other route.
func (l *translation) probe(p probe) {
	svc, err := parseService(p.service)
	if err != nil {
		return // reported on the Module resource
	}
	tls := svc.scheme == "https"
	stats := statName("", svc)
	svc = svc.withPort(tls)
	c := &ir.Cluster{
		Host: svc.host, Port: svc.port, Discovery: ir.DiscoveryStrictDNS, DNSFamily: l.dnsFamily(upstream{}), LoadBalancer: "round_robin",
		ConnectTimeoutMillis: ir.DefaultConnectTimeout, Origins: l.origins(), StatName: stats,
	}
	if svc.ip {
		c.Discovery, c.DNSFamily = ir.DiscoveryStatic, ""
	}
	if tls {
		c.TLS = &ir.UpstreamTLS{}
	}
	c.Name = clustername.Tagged(c, "", l.scratch[:0])
	l.out.Join(&ir.Fragments{Clusters: []*ir.Cluster{c}})
	r := &ir.Route{
		Name: p.name, Role: ir.RoleDiagnostics, Match: ir.Match{PathKind: ir.PathPrefix, Path: p.prefix}, Origins: l.origins(),
		Forward: &ir.Forward{Clusters: []ir.WeightedCluster{{Cluster: c.Name}}, PrefixRewrite: &p.rewrite, TimeoutMillis: 10000},
	}
	if p.bypassAuth {
		r.Role = ir.RoleProbe
		setFilter(r, ir.FilterExtAuthz, &ir.ExtAuthzRoute{Disabled: true})
	}
	pattern := ir.HostPattern{Kind: ir.HostEvery}
	l.out.Routes = append(l.out.Routes, &ir.RouteFragment{
		Origin: l.o, Hosts: pattern, Route: r, Group: groupKey(pattern, &r.Match, 0, l.scratch[:0]), Order: orderKey(pattern, nil, &r.Match, 0, l.scratch[:0]),
		Rank: rankOf(pattern, &r.Match, 0),
	})
}

// defaultHost synthesizes a Host for "*". It uses TLS if a default or fallback certificate exists, and clear text
// otherwise.
func (l *translation) defaultHost() *ir.HostFragment {
	h := &ir.HostFragment{Origin: l.o, Domain: "*", SNI: "*", SelectAny: l.f.options.LooseLabelSelectors, Insecure: ir.InsecureRoute, Synthesized: true}
	h.ServeWithoutSNI = l.f.options.ServeWithoutSNI
	if l.applyTLSModule(h); h.TLS != nil || h.Closed != "" {
		return h
	}
	if l.useDefaultCertificate(h) {
		return h
	}
	n := secretName{namespace: l.f.options.Namespace, name: fallbackSecret}
	if l.v.Get(snapshot.KindSecret, n.namespace, n.name) == nil {
		l.reportNoHost("every hostname is served in clear text", "create a Host, or the Secret "+n.String())
		return h
	}
	h.Insecure = ir.InsecureRedirect
	name, _, err := l.certificate("", n)
	if err != nil {
		l.close(h, err.code, "", err.text)
		return h
	}
	l.reportNoHost("every hostname is served with the certificate of Secret "+n.String(), "create a Host")
	h.TLS = &ir.DownstreamTLS{Certificates: []string{name}}
	return h
}

// useDefaultCertificate reports whether the setting names a usable certificate. Clear text is still served.
func (l *translation) useDefaultCertificate(h *ir.HostFragment) bool {
	namespace, secret, set := strings.Cut(l.f.options.DefaultCertificate, "/")
	if !set {
		return false
	}
	name, _, err := l.certificate("", secretName{namespace, secret})
	if err != nil {
		l.fail(err.code, "", "the default certificate is not served: "+err.text, "fix the Secret, or the setting default-certificate")
		return false
	}
	h.TLS = &ir.DownstreamTLS{Certificates: []string{name}, Params: ir.TLSParams{ALPN: []string{"h2", "http/1.1"}}}
	return true
}

// reportNoHost reports the effect of having no Host. If there is no Listener either, it reports only if Mappings exist, because
// the routes of other APIs need neither kind.
func (l *translation) reportNoHost(effect, help string) {
	switch {
	case l.hasHosts():
	case l.v.Refused(api.KindListener) || l.ownsAny(api.KindListener):
		l.report(snapshot.Info, codeHostDefault, "", "there is no Host: "+effect, help)
	case !l.ownsAny(api.KindMapping):
	case l.f.options.DefaultListeners && l.hasIngress():
		l.report(snapshot.Info, codeHostDefault, "", "there is no Host: on the default listeners, "+effect, help)
	default:
		message := "no Listener or Host exists, so Mappings are not served"
		if l.f.options.DefaultListeners { // hasIngress does not see the Ingresses of tenants.
			message += " while there is no Ingress"
		}
		l.report(snapshot.Info, codeHostDefault, "", message, "create a Listener and a Host, or add their files to the input")
	}
}

// hasIngress reports whether there is an Ingress, for which the default listeners open.
func (l *translation) hasIngress() bool {
	for range l.v.List(snapshot.GroupKind{Group: "networking.k8s.io", Kind: "Ingress"}) {
		return true
	}
	return false
}

func (l *translation) ownsAny(kind snapshot.GroupKind) bool {
	for o := range l.v.List(kind) {
		if l.f.Owns(o) {
			return true
		}
	}
	return false
}
