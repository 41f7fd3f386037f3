package ingress

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/internal/annotations"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The annotations of ingress-nginx that add a host.
const (
	aliasKey = nginxPrefix + "server-alias"
	wwwKey   = nginxPrefix + "from-to-www-redirect"
)

// addedHost is a name that the annotation key of an Ingress adds to the original host of a rule.
type addedHost struct {
	name, original, key string
	by                  snapshot.Ref
}

// addedHosts returns the names that an Ingress asks for. They are not validated.
func addedHosts(o *snapshot.Object) (added []addedHost) {
	if o.Annotations[aliasKey]+o.Annotations[wwwKey] == "" || IsCanary(o) {
		return nil
	}
	hosts := routedHosts(o)
	if len(hosts) == 0 {
		hosts = []string{"*"} // for the warning
	}
	for _, name := range strings.Fields(strings.ReplaceAll(o.Annotations[aliasKey], ",", " ")) {
		added = append(added, addedHost{strings.ToLower(name), hosts[0], aliasKey, o.Ref})
	}
	if redirects, _ := strconv.ParseBool(strings.TrimSpace(o.Annotations[wwwKey])); redirects {
		for _, host := range hosts {
			name, hasWWW := strings.CutPrefix(host, "www.")
			if !hasWWW {
				name = "www." + host
			}
			added = append(added, addedHost{name, host, wwwKey, o.Ref})
		}
	}
	return slices.DeleteFunc(added, func(a addedHost) bool { return annotations.IsIgnored(o, a.key) })
}

func (h *sharedHost) collectAdded(o *snapshot.Object) {
	for _, a := range addedHosts(o) {
		repeats := func(older addedHost) bool { return older.name == a.name && older.key == a.key }
		if a.original == h.name && !slices.ContainsFunc(h.added, repeats) {
			h.added = append(h.added, a)
		}
	}
}

// AddHosts adds the aliases and www redirects of an Ingress' hosts to its fragments. Call it after all Wasm modules have run, so that
// an alias gets their guards and failures. isEnabled reports whether one of them asks for an annotation. grants may be nil.
func (f *FrontEnd) AddHosts(out *ir.Fragments, x *Outline, v *snapshot.View, grants *tenancy.Grants, isEnabled func(key string) bool) {
	for _, host := range x.Hosts {
		for _, a := range x.shared[host.Name].added {
			if isEnabled(a.key) {
				l := &translation{f: f, o: x.object, v: v, out: out}
				l.addHost(a, grants)
			}
		}
	}
}

// addHost adds the share of one Ingress of the original host, which need not have the annotation.
func (l *translation) addHost(a addedHost, grants *tenancy.Grants) {
	at, isOwn := "metadata.annotations."+a.key, a.by == l.o.Ref
	l.v.List(tenancy.Kind) // The function below is kept for later snapshots, and must not outlive these grants.
	obstacle := snapshot.Shared(l.v, l.f, "ingress/host-users", l.f.hostUsers, func(users *hostUsers) hostObstacle { return users.obstacle(a, grants) })
	if obstacle.reason == "" && a.key == aliasKey {
		// Only the routes of Ingresses are copied, so the alias would send a path that has moved to the route for /.
		if route := gatewayapi.RouteWithoutAlias(l.o.Namespace, a.original, a.name, l.f.options, l.v); route != nil {
			obstacle = hostObstacle{fmt.Sprintf("it would lack the routes and guards of %s, whose hostnames and listeners must cover it", route.Ref), route.Ref}
		}
	}
	if obstacle.reason != "" {
		if isOwn {
			l.reportSkippedHost(a, at, obstacle)
		}
		return
	}
	// If tls lists the name, it has the default backend and the rules without a host, but not the guards of the original host.
	l.out.Routes = slices.DeleteFunc(l.out.Routes, func(r *ir.RouteFragment) bool { return r.Hosts.Value == a.name && !r.Always })
	l.copyTLS(a)
	if a.key == aliasKey {
		l.copyRoutes(a)
		return
	}
	for _, h := range l.out.Hosts {
		if h.SNI == a.name {
			h.At = at // By this field, guardrails recognize a host that only redirects.
		}
	}
	if isOwn {
		first := len(l.out.Routes)
		d := &emissary.Derived{Name: "from-" + a.name, At: at, Status: http.StatusPermanentRedirect}
		l.route(a.name, d, &api.MappingSpec{Prefix: "/"}, nil, "")
		for _, r := range l.out.Routes[first:] {
			r.Route.Direct, r.Route.Redirect = nil, &ir.Redirect{Host: a.original, Code: d.Status}
			r.HostSource = ir.HostFromAnnotation
			r.Group += "\x00" + a.original // no conflict with the path "/" of an Ingress that only lists the name in tls
		}
	}
}

// reportSkippedHost sets Related and Detail for the evaluator, which must know if only a rejected object would remove the host.
func (l *translation) reportSkippedHost(a addedHost, at string, obstacle hostObstacle) {
	d := l.o.About(snapshot.Warning, codeAnnotation, at, fmt.Sprintf("host %q is not added: %s", a.name, obstacle.reason),
		"fix that, or remove the annotation; see \"Added hosts\" in docs/guides/ingress-nginx-migration.md")
	d.Related, d.Detail = obstacle.cause, a.name
	l.reportOnce(d)
}

// copyRoutes repeats the original's routes on an alias. The copies keep their names, by which later stages find the client
// certificate that a route requires, and the bucket of its rate limit.
func (l *translation) copyRoutes(a addedHost) {
	for _, original := range l.out.Routes {
		if original.Hosts.Value != a.original {
			continue
		}
		r := *original
		r.Route, r.Authority = new(*r.Route), new(*r.Authority)
		r.Hosts.Value, r.Authority.Value, r.HostSource = a.name, a.name, ir.HostFromAnnotation
		r.Group, r.Order = r.Group+"\x00"+a.name, r.Order+"\x00"+a.name
		if to := r.Route.Redirect; to != nil && to.HTTPS && to.Host == a.original {
			r.Route.Redirect = new(*to)
			r.Route.Redirect.Host = a.name
		}
		l.out.Routes = append(l.out.Routes, &r)
	}
	for _, original := range l.out.TCPRoutes {
		if original.SNI == a.original {
			r := *original
			r.SNI = a.name
			l.out.TCPRoutes = append(l.out.TCPRoutes, &r)
		}
	}
}

// copyTLS gives the name the TLS settings of the original, and also its certificate unless tls lists the name.
func (l *translation) copyTLS(a addedHost) {
	secured := func(name string) []*ir.HostFragment {
		return slices.DeleteFunc(slices.Clone(l.out.Hosts), func(h *ir.HostFragment) bool { return h.SNI != name || h.TLS == nil })
	}
	listed := secured(a.name)
	for _, original := range secured(a.original) {
		for _, h := range listed {
			if !restrictsClients(h.TLS) {
				tls := *original.TLS
				tls.Certificates = h.TLS.Certificates
				h.TLS, h.Demanding = &tls, original.Demanding
			}
		}
		if len(listed) == 0 && !l.prefersDefaultCertificate(a.name, original.TLS) {
			h := *original
			h.Domain, h.SNI, h.Implied = a.name, a.name, true
			h.KeepsTLSSettings = restrictsClients(h.TLS)
			l.out.Hosts = append(l.out.Hosts, &h)
		}
	}
}

func restrictsClients(tls *ir.DownstreamTLS) bool {
	return tls.Validation != "" || !reflect.DeepEqual(tls.Params, ir.TLSParams{ALPN: tls.Params.ALPN})
}

// prefersDefaultCertificate reports whether the original's TLS would give the name only a certificate that is not valid for it.
func (l *translation) prefersDefaultCertificate(name string, original *ir.DownstreamTLS) bool {
	isValid := func(s *ir.Secret) bool {
		leaf := ir.FirstCertificate(s.Certificate)
		return slices.Contains(original.Certificates, s.Name) && leaf != nil && leaf.VerifyHostname(name) == nil
	}
	// If the input lacks the Secret, the name would have no HTTPS, and a comparison would not see that it is served.
	namespace, secret, _ := strings.Cut(l.f.options.DefaultCertificate, "/")
	hasDefault := l.f.emissary.HasDefaultCertificate(l.v, name) && l.v.Get(snapshot.KindSecret, namespace, secret) != nil
	return hasDefault && !restrictsClients(original) && !slices.ContainsFunc(l.out.Secrets, isValid)
}
