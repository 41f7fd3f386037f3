package wasmroutes

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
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
