package effective

import "slices"

// wwwRedirectField is the source of the route and the host that Chancery generates for a redirect from or to "www.".
const wwwRedirectField = "metadata.annotations.nginx.ingress.kubernetes.io/from-to-www-redirect"

func (r builtRoute) isWWWRedirect() bool { return r.source.at == wwwRedirectField && r.Redirect != nil }

// foldWWWRedirects replaces each generated redirect with a further host name on the routes that it leads to. Annotations cannot give
// the redirect a setting that a guardrail requires, but rules for host names must still see its name.
func (b *builder) foldWWWRedirects() {
	for i, redirect := range slices.Backward(b.routes) {
		if !redirect.isWWWRedirect() {
			continue
		}
		folded := false
		for _, r := range b.routes {
			if !r.isWWWRedirect() && slices.Contains(r.RequestedHosts, redirect.Redirect.Host) {
				r.Hosts = append(r.Hosts, redirect.Hosts...)
				r.RequestedHosts = append(r.RequestedHosts, redirect.RequestedHosts...)
				folded = true
			}
		}
		if folded {
			b.routes = slices.Delete(b.routes, i, i+1)
		}
	}
}
