package wasmroutes

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeOutOfReach = snapshot.Notice.Code("CH-EXTEND-014", "An annotation does not reach another Ingress",
	"A canary, or a guard for a whole host, affects only Ingresses in its own namespace. In ingress-nginx, it affects all namespaces.",
	"Repeat the guard in each namespace of the host. Give a canary the namespace, host, path and pathType of its main Ingress.")

// unusedCanaries reports the canary Ingresses that were in the input of no main Ingress.
func (s *Stage) unusedCanaries() (diagnostics []snapshot.Diagnostic) {
	used := map[snapshot.Ref]bool{}
	for _, r := range s.records {
		for _, o := range r.samePath {
			used[o.Ref] = used[o.Ref] || !r.canary
		}
	}
	for _, r := range s.records {
		if r.canary && !used[r.object] {
			diagnostics = append(diagnostics, r.source.About(snapshot.Warning, codeOutOfReach, "spec.rules",
				"this canary receives no requests, because no Ingress in its namespace has the same host, path and pathType", ""))
		}
	}
	return diagnostics
}

// partialGuards reports the guards for a whole host that another namespace with Ingresses for the host does not repeat.
func (s *Stage) partialGuards() (diagnostics []snapshot.Diagnostic) {
	type hostGuard struct{ host, namespace, guard string }
	// A reference to a Secret starts with the namespace.
	key := func(host string, r *record, guard string) hostGuard {
		return hostGuard{host, r.object.Namespace, strings.Replace(guard, "="+r.object.Namespace+"/", "=", 1)}
	}
	if !slices.ContainsFunc(s.records, func(r *record) bool { return len(r.hostGuards) > 0 }) {
		return nil
	}
	present, namespaces := map[hostGuard]bool{}, map[string][]string{}
	for _, r := range s.records { // sorted by namespace
		for _, host := range r.hosts {
			if known := namespaces[host]; len(known) == 0 || known[len(known)-1] != r.object.Namespace {
				namespaces[host] = append(known, r.object.Namespace)
			}
			for _, guard := range r.hostGuards {
				present[key(host, r, guard)] = true
			}
		}
	}
	checked := map[hostGuard]bool{}
	for _, r := range s.records {
		for _, host := range r.hosts {
			for _, guard := range r.hostGuards {
				k := key(host, r, guard)
				if k.namespace = ""; checked[k] {
					continue
				}
				checked[k] = true
				if i := slices.IndexFunc(namespaces[host], func(n string) bool { return !present[hostGuard{host, n, k.guard}] }); i >= 0 {
					annotation, _, _ := strings.Cut(guard, "=")
					diagnostics = append(diagnostics, r.source.About(snapshot.Warning, codeOutOfReach, "metadata.annotations."+annotation,
						fmt.Sprintf("this annotation does not guard the Ingresses that namespace %s has for host %q", namespaces[host][i], host),
						"repeat it on an Ingress in each namespace of the host"))
				}
			}
		}
	}
	return diagnostics
}

// recordRedirects sets redirected and clearText from the final routes and the hosts of an Ingress.
func (r *record) recordRedirects(routes []*ir.RouteFragment, hosts []ingress.Host) {
	wantsClearText := r.source.Annotations["nginx.ingress.kubernetes.io/ssl-redirect"] == "false"
	for _, host := range hosts {
		redirects := slices.ContainsFunc(routes, func(f *ir.RouteFragment) bool {
			return f.Hosts.Value == host.Name && f.Route.Redirect != nil && f.Route.Redirect.HTTPS
		})
		switch {
		case host.Name == "*" || !slices.Contains(r.hosts, host.Name):
		case redirects:
			r.redirected = append(r.redirected, host.Name)
		case !host.TLS && !wantsClearText:
			r.clearText = append(r.clearText, host.Name)
		}
	}
}

// partialRedirects reports the Ingresses that serve a host in clear text, although another namespace redirects it to HTTPS.
// In ingress-nginx, one tls entry redirects the paths of all namespaces.
func (s *Stage) partialRedirects() (diagnostics []snapshot.Diagnostic) {
	if !slices.ContainsFunc(s.records, func(r *record) bool { return len(r.clearText) > 0 }) {
		return nil
	}
	redirecting := map[string]string{} // a namespace, by host
	for _, r := range s.records {
		for _, host := range r.redirected {
			redirecting[host] = r.object.Namespace
		}
	}
	for _, r := range s.records {
		for _, host := range r.clearText {
			if namespace := redirecting[host]; namespace != "" && namespace != r.object.Namespace {
				diagnostics = append(diagnostics, r.source.About(snapshot.Warning, codeOutOfReach, "spec.tls",
					fmt.Sprintf("this Ingress serves host %q in clear text, because the redirect to HTTPS of namespace %s does not apply to it", host, namespace),
					`set the annotation force-ssl-redirect to "true", or ssl-redirect to "false" to accept clear text`))
			}
		}
	}
	return diagnostics
}
