package ingress

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

// followsNginx reports whether the Ingress has a class that is adopted from ingress-nginx.
func (f *FrontEnd) followsNginx(o *snapshot.Object, v *snapshot.View) bool {
	return len(f.options.AdoptIngressClasses) > 0 && !f.options.EmissaryIngress && f.isNginxClass(ClassOf(o), v)
}

// isNginxClass is true for an adopted class, unless its IngressClass names a controller other than nginx and Chancery.
func (f *FrontEnd) isNginxClass(name string, v *snapshot.View) bool {
	if !slices.Contains(f.options.AdoptIngressClasses, name) {
		return false
	}
	controller, ok := declaredController(v.Get(KindClass, "", name))
	return !ok || strings.Contains(controller, "nginx") || controller == chanceryController
}

// nginxDifferences affect every Ingress, so the migration report has each of them once. docs/guides/ingress-nginx-migration.md lists them too.
var nginxDifferences = []struct{ message, help string }{
	{"repeated slashes and %2F are matched as written, and dot segments are removed from the path that the backend receives; nginx matches the decoded path and forwards the original",
		"mergeSlashes in client.yaml of the ConfigMap chancery-defaults merges slashes for both"},
	{"an ImplementationSpecific path takes precedence over an equal Prefix path", "remove one of the two"},
	{"for a Prefix path with a trailing slash, only GET and HEAD requests without the slash are redirected; other methods are forwarded", ""},
	{"some requests that nginx forwards are rejected: unescaped non-ASCII characters in an HTTP/1 URL (400), unknown methods (400), more than 100 headers (431), " +
		"upgrades other than WebSocket (403), and a host with a trailing dot (404)", "look for such requests in the access log of ingress-nginx"},
	{"TRACE requests are forwarded; nginx returns 405", ""},
	{"a failed connection to a backend returns 503 instead of 502, and a request that timed out is not retried", ""},
	{"a request that matches no path returns 404 without the redirects of its host, and the redirect to HTTPS keeps a trailing slash", ""},
	{"the TLS handshake fails for a host without a certificate, unless default-certificate is set; nginx presents a self-signed certificate", ""},
	{"a request on another host's connection gets 421 unless both hosts use the same Secret", "set serve-without-sni for a load balancer that sends no server name"},
	{"header names are lower case, X-Request-ID is replaced, X-Original-Forwarded-For is not set, and X-Forwarded-Port is set only on routes that redirect to HTTPS",
		"see keepRequestId in defaults.yaml of the ConfigMap chancery-defaults"},
}

// migrationNotes reports nginxDifferences on the first class that is adopted from ingress-nginx.
func (f *FrontEnd) migrationNotes(v *snapshot.View) (notes []snapshot.Diagnostic) {
	i := slices.IndexFunc(f.options.AdoptIngressClasses, func(name string) bool { return f.isNginxClass(name, v) })
	if i < 0 {
		return nil
	}
	class := &snapshot.Object{Ref: snapshot.Ref{Group: KindClass.Group, Kind: KindClass.Kind, Name: f.options.AdoptIngressClasses[i]}}
	for _, d := range nginxDifferences {
		notes = append(notes, class.About(snapshot.Info, codeNginxDefault, "", d.message, d.help))
	}
	return notes
}

// sharedAddressWarning warns if several classes are adopted, because an internal and an external class then have the same clients.
func (f *FrontEnd) sharedAddressWarning() []snapshot.Diagnostic {
	names := slices.Compact(slices.Sorted(slices.Values(f.options.AdoptIngressClasses)))
	if len(names) < 2 {
		return nil
	}
	class := &snapshot.Object{Ref: snapshot.Ref{Group: KindClass.Group, Kind: KindClass.Kind, Name: names[0]}}
	message := "the adopted classes " + strings.Join(names, ", ") + " share one address, so each client reaches the Ingresses of all of them"
	return []snapshot.Diagnostic{class.About(snapshot.Warning, codeSharedAddress, "", message, "if a class is internal, adopt it in a separate installation")}
}
