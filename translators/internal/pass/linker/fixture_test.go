package linker

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The fixtures are fragments as front ends make them. References have the form "namespace/name". The namespace gw is the
// platform's, shop and blog belong to tenants, and all others have no Tenant. Objects have no creation time unless createdIn gives
// them one, so the first in alphabetical order is the oldest.

func source(kind, ref string) *snapshot.Object {
	namespace, name, _ := strings.Cut(ref, "/")
	return &snapshot.Object{Ref: snapshot.Ref{Kind: kind, Namespace: namespace, Name: name}}
}

func createdIn(year int, o *snapshot.Object) *snapshot.Object {
	o.Created = time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
	return o
}

// with returns a changed copy of the value.
func with[T any](value *T, edits ...func(*T)) *T {
	out := *value
	for _, edit := range edits {
		edit(&out)
	}
	return &out
}

func grantsIn(mode tenancy.Mode) *tenancy.Grants {
	return tenancy.New(mode, []string{"gw"}, []*tenancy.Tenant{
		{Name: "shop", Namespaces: []string{"shop"}, Hosts: []string{"shop.test"}, Ports: []int{9000}},
		{Name: "blog", Namespaces: []string{"blog"}},
	})
}

func enforced() *tenancy.Grants { return grantsIn(tenancy.Enforce) }

func certificate(name string) *ir.DownstreamTLS {
	return &ir.DownstreamTLS{Certificates: []string{name}}
}

func mutualTLS(name, ca string) *ir.DownstreamTLS {
	return &ir.DownstreamTLS{Certificates: []string{name}, Validation: ca, RequireClientCertificate: true}
}

// The short names keep each row of a table on one line.
type (
	listenerF = ir.ListenerFragment
	hostF     = ir.HostFragment
	sectionF  = ir.SectionFragment
	routeF    = ir.RouteFragment
	streamF   = ir.TCPRouteFragment
)

func httpChain() *ir.HTTPChain {
	return &ir.HTTPChain{Settings: &ir.HTTPSettings{UseRemoteAddress: true}}
}

// httpListener returns the Listener "http" on port 80.
func httpListener(edits ...func(*listenerF)) *listenerF {
	return with(&listenerF{Origin: source("Listener", "gw/http"), Name: "http", Address: "0.0.0.0", Port: 80, HTTP: true,
		Security: ir.SecurityXFP, Chain: httpChain()}, edits...)
}

// httpsListener returns the Listener "https" on port 443, which serves no clear text.
func httpsListener(edits ...func(*listenerF)) *listenerF {
	return with(&listenerF{Origin: source("Listener", "gw/https"), Name: "https", Address: "0.0.0.0", Port: 443, HTTP: true, TLS: true,
		Security: ir.SecuritySecure, Chain: httpChain()}, edits...)
}

func overQUIC(l *listenerF) {
	l.Origin = source("Listener", "gw/quic")
	l.Name = "quic"
	l.UDP = true
}

func onlyNamespace(namespace string) func(*listenerF) {
	return func(l *listenerF) { l.Hosts.Namespace = namespace }
}

func host(ref, domain string, edits ...func(*hostF)) *hostF {
	return with(&hostF{Origin: source("Host", ref), Domain: domain, SNI: hostname.WithoutPort(domain), Insecure: ir.InsecureRoute}, edits...)
}

func ofIngress(h *hostF) {
	h.Origin = with(h.Origin, func(o *snapshot.Object) { o.Kind = "Ingress" })
	h.Shared = true
}

func secured(name string) func(*hostF) { return func(h *hostF) { h.TLS = certificate(name) } }

func demanding(name, ca string) func(*hostF) {
	return func(h *hostF) {
		h.TLS = mutualTLS(name, ca)
		h.Demanding = true
	}
}

func selecting(key, value string) func(*hostF) {
	return func(h *hostF) { h.Select = map[string]string{key: value} }
}

func synthesized(h *hostF)      { h.Synthesized = true }
func implied(h *hostF)          { h.Implied = true }
func fallback(h *hostF)         { h.Fallback = true }
func ingressRulesOnly(h *hostF) { h.IngressRulesOnly = true }
func closedHost(h *hostF)       { h.Closed = "the Secret is missing" }
func redirecting(h *hostF)      { h.Insecure = ir.InsecureRedirect }
func rejecting(h *hostF)        { h.Insecure = ir.InsecureReject }
func withoutOrigin(h *hostF)    { h.Origin = nil }

// section returns a listener for HTTP on port 443. It has the name of its Gateway.
func section(ref, name string, edits ...func(*sectionF)) *sectionF {
	o := source("Gateway", ref)
	return with(&sectionF{Origin: o, Gateway: o.Ref, Name: ref, Listener: o.Name, Addresses: []string{"0.0.0.0"}, Port: 443,
		Hostname: name, HTTP: httpChain()}, edits...)
}

// inGateway makes the section a listener of a ListenerSet.
func inGateway(ref string) func(*sectionF) {
	return func(s *sectionF) {
		s.Origin = with(s.Origin, func(o *snapshot.Object) { o.Kind = "ListenerSet" })
		s.Gateway = source("Gateway", ref).Ref
	}
}

func https(s *sectionF) {
	s.ReadTLS = true
	s.TLS = certificate(s.Name)
}

func clientCheck(s *sectionF) {
	s.ReadTLS = true
	s.TLS = mutualTLS(s.Name, "ca")
	s.Demanding = true
}

func onPort(port uint32) func(*sectionF) { return func(s *sectionF) { s.Port = port } }
func onAddress(address string) func(*sectionF) {
	return func(s *sectionF) { s.Addresses = []string{address} }
}
func ownService(s *sectionF)    { s.Service = "own" }
func adopted(s *sectionF)       { s.Adopted = true }
func withoutHTTP(s *sectionF)   { s.HTTP = nil }
func closedSection(s *sectionF) { s.Closed = "the Secret is missing" }

func passthrough(s *sectionF) {
	s.ReadTLS = true
	s.HTTP = nil
}

func udp(s *sectionF) {
	s.UDP = true
	s.HTTP = nil
}

func forbidden(s *sectionF) {
	s.Origin = with(s.Origin, func(o *snapshot.Object) { o.ForbiddenHosts = map[string]bool{s.Hostname: true} })
}

// rejected marks a section that the front end does not serve.
type rejected struct{ *sectionF }

// mapping returns a route that has the name of its object, and the path /NAME.
func mapping(ref, name string, edits ...func(*routeF)) *routeF {
	o := source("Mapping", ref)
	f := &routeF{Origin: o, Hosts: ir.HostPattern{Value: name}, Group: name + "/" + o.Name, Route: &ir.Route{
		Name:    o.Name,
		Match:   ir.Match{PathKind: ir.PathPrefix, Path: "/" + o.Name},
		Forward: &ir.Forward{Clusters: []ir.WeightedCluster{{Cluster: o.Name}}},
		Origins: []ir.Origin{o.Ref},
	}}
	if name != "*" {
		f.Authority = &ir.ValueMatch{Name: ir.HostHeader, Kind: ir.ValueExact, Value: name}
	}
	if suffix, isWildcard := strings.CutPrefix(name, "*."); isWildcard {
		f.Authority = &ir.ValueMatch{Name: ir.HostHeader, Kind: ir.ValueSuffix, Value: "." + suffix}
	}
	return with(f, edits...)
}

func ofKind(kind string) func(*routeF) {
	return func(f *routeF) { f.Origin = with(f.Origin, func(o *snapshot.Object) { o.Kind = kind }) }
}

func ingressRule(f *routeF) {
	ofKind("Ingress")(f)
	f.Sole = true
	f.HostSource = ir.HostFromRule
}

func onSection(name, kind string) func(*routeF) {
	return func(f *routeF) {
		ofKind(kind)(f)
		f.Section = name
		f.Authority = nil
	}
}

func onPath(kind ir.PathKind, path string) func(*routeF) {
	return func(f *routeF) {
		f.Route = with(f.Route, func(r *ir.Route) { r.Match = ir.Match{PathKind: kind, Path: path} })
	}
}

func labeled(key, value string) func(*routeF) {
	return func(f *routeF) { f.Labels = map[string]string{key: value} }
}

func hostKind(kind ir.HostPatternKind) func(*routeF) { return func(f *routeF) { f.Hosts.Kind = kind } }
func weighted(percent int) func(*routeF)             { return func(f *routeF) { f.Weight = &percent } }
func sameMatch(f *routeF)                            { f.Group = "same" }
func challenge(f *routeF)                            { f.Always = true }
func shadow(f *routeF)                               { f.Shadow = true }
func anyPort(f *routeF)                              { f.AnyPort = true }

// stream returns a TCPMapping for port 443.
func stream(ref, sni string, edits ...func(*streamF)) *streamF {
	o := source("TCPMapping", ref)
	return with(&streamF{Origin: o, Port: 443, SNI: sni, Cluster: o.Name}, edits...)
}

func passingThrough(f *streamF) {
	f.Passthrough = true
	f.Port = 0
}

func streamOn(section string) func(*streamF) { return func(f *streamF) { f.Section = section } }

func addressGuard() ir.PolicyGuard {
	return ir.PolicyGuard{Feature: &ir.Feature{Addresses: &ir.AddressRules{}}}
}

// guard returns the attachment of a RoutePolicy with a mandatory guard.
func guard(kind, ref string) ir.Attachment {
	return ir.Attachment{Target: source(kind, ref).Ref, Policy: &ir.RoutePolicy{Guards: []ir.PolicyGuard{addressGuard()}}}
}

// input holds fragments, attachments and at most one *tenancy.Grants.
type input []any

// fragments groups the input by source object.
func (in input) fragments() map[snapshot.Ref]*ir.Fragments {
	all := map[snapshot.Ref]*ir.Fragments{}
	of := func(o *snapshot.Object) *ir.Fragments {
		var ref snapshot.Ref
		if o != nil {
			ref = o.Ref
		}
		if all[ref] == nil {
			all[ref] = &ir.Fragments{}
		}
		return all[ref]
	}
	for _, part := range in {
		switch p := part.(type) {
		case *listenerF:
			of(p.Origin).Listeners = append(of(p.Origin).Listeners, p)
		case *hostF:
			of(p.Origin).Hosts = append(of(p.Origin).Hosts, p)
		case *sectionF:
			of(p.Origin).Sections = append(of(p.Origin).Sections, p)
		case rejected:
			of(p.Origin).RejectedSections = append(of(p.Origin).RejectedSections, p.sectionF)
		case *routeF:
			of(p.Origin).Routes = append(of(p.Origin).Routes, p)
		case *streamF:
			of(p.Origin).TCPRoutes = append(of(p.Origin).TCPRoutes, p)
		case ir.Attachment:
			f := of(source("RoutePolicy", "gw/policy"))
			f.Attachments = append(f.Attachments, p)
		case *tenancy.Grants:
		default:
			panic(fmt.Sprintf("%T is not a valid input", part))
		}
	}
	return all
}

// changesSince returns the objects that differ from those of the earlier input.
func (in input) changesSince(earlier input) (changes []Change) {
	old, now := earlier.fragments(), in.fragments()
	for _, ref := range slices.SortedFunc(maps.Keys(now), snapshot.Ref.Compare) {
		if !reflect.DeepEqual(old[ref], now[ref]) {
			changes = append(changes, Change{Ref: ref, Old: old[ref], New: now[ref]})
		}
		delete(old, ref)
	}
	for _, ref := range slices.SortedFunc(maps.Keys(old), snapshot.Ref.Compare) {
		changes = append(changes, Change{Ref: ref, Old: old[ref]})
	}
	return changes
}

func (in input) and(more ...any) input { return slices.Concat(in, more) }

// linker returns a linker that has the grants, but no fragments yet.
func (in input) linker() *Linker {
	l := New()
	l.IsPlatform = func(namespace string) bool { return namespace == "gw" }
	for _, part := range in {
		if grants, ok := part.(*tenancy.Grants); ok {
			l.SetGrants(grants)
		}
	}
	return l
}

func (in input) link() Linked { return in.linker().Link(in.changesSince(nil)) }

// A view selects the lines of a result that a table compares.
type view func(Linked) []string

// chains has a line such as "https tls/a.test cert+ca" for each filter chain, with its certificates and its CA for clients.
func chains(l Linked) (lines []string) {
	for _, listener := range l.Program.Listeners {
		for _, c := range listener.Chains {
			line := strings.Replace(listener.Name, "gateway-0.0.0.0-", "", 1) + " " + c.Name
			if c.TLS != nil {
				line += " " + strings.TrimSuffix(strings.Join(c.TLS.Certificates, ",")+"+"+c.TLS.Validation, "+")
			}
			lines = append(lines, line)
		}
	}
	return lines
}

// hostsOf has a line such as "a.test b.test: api(a.test) web" for each virtual host of the route configurations whose names have
// the suffix. The parentheses hold the values of a route's header conditions, with "!" if they are inverted.
func hostsOf(suffix string) view {
	return func(l Linked) (lines []string) {
		for _, c := range l.Program.RouteConfigs {
			if !strings.HasSuffix(c.Name, suffix) {
				continue
			}
			for _, v := range c.VirtualHosts {
				line := strings.Join(v.Domains, " ") + ":"
				for _, r := range v.Routes {
					line += " " + describeRoute(r)
				}
				lines = append(lines, line)
			}
		}
		return lines
	}
}

func describeRoute(r *ir.Route) string {
	text := r.Name
	for _, h := range r.Match.Headers {
		if h.Invert {
			h.Value = "!" + h.Value
		}
		text += "(" + h.Value + ")"
	}
	if r.Direct != nil && !r.Own {
		text += fmt.Sprint("=", r.Direct.Status)
	}
	return text
}

// reports has a line such as "error CH-LINK-002 Host/gw/a" for each diagnostic.
func reports(l Linked) (lines []string) {
	for _, d := range l.Diagnostics {
		lines = append(lines, fmt.Sprint(d.Severity, " ", d.Code.ID, " ", d.Object))
	}
	return lines
}

func messages(l Linked) (lines []string) {
	for _, d := range l.Diagnostics {
		lines = append(lines, d.Message)
	}
	return lines
}

type scenario struct {
	input input
	// want has the lines of all views, separated by "; ".
	want string
}

func runScenarios(t *testing.T, rows map[string]scenario, views ...view) {
	t.Helper()
	runRows(t, rows, func(t *testing.T, c scenario) {
		linked := c.input.link()
		var lines []string
		for _, v := range views {
			lines = append(lines, v(linked)...)
		}
		testenv.Equal(t, "result", strings.Join(lines, "; "), c.want)
	})
}

// runRows runs a parallel subtest for each row.
func runRows[Row any](t *testing.T, rows map[string]Row, test func(*testing.T, Row)) {
	t.Helper()
	for name, row := range rows {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, row)
		})
	}
}
