package api

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// grantIndex finds the tenants whose hosts or paths may overlap a new one. A grant is given as its scopes: its own key, followed
// by the keys of the wider grants that would include it.
type grantIndex struct {
	// exact holds the tenant that has a scope, and within the first by name that has the scope or a part of it.
	exact, within map[string]*Tenant
}

func (x grantIndex) addWithin(t *Tenant, scopes []string) {
	for _, scope := range scopes {
		if first := x.within[scope]; first == nil || t.Object.Name < first.Object.Name {
			x.within[scope] = t
		}
	}
}

func (x grantIndex) add(t *Tenant) {
	for _, host := range t.Spec.Hosts {
		x.exact[host] = t
		x.addWithin(t, hostScopes(host))
	}
	for _, p := range t.Spec.Paths {
		scopes := pathScopes(p)
		x.exact[scopes[0]] = t
		x.addWithin(t, scopes)
	}
}

// candidates returns the tenants to check, sorted by name.
func (x grantIndex) candidates(scopes []string) []*Tenant {
	found := []*Tenant{x.within[scopes[0]]}
	for _, scope := range scopes {
		found = append(found, x.exact[scope])
	}
	return slices.SortedFunc(slices.Values(slices.DeleteFunc(found, func(t *Tenant) bool { return t == nil })), compareNames)
}

func compareNames(a, b *Tenant) int { return cmp.Compare(a.Object.Name, b.Object.Name) }

// hostScopes leaves out "*", which is not a wildcard in a grant.
func hostScopes(host string) []string {
	scopes := slices.Collect(hostname.CoveringByLabel(host))
	return scopes[:max(1, len(scopes)-1)]
}

func pathScopes(p tenancy.Path) (scopes []string) {
	path := strings.ToLower(p.Prefix) + "/"
	for i := len(path) - 1; i >= 0; i-- {
		if path[i] == '/' {
			scopes = append(scopes, p.Host+path[:i+1])
		}
	}
	return append(scopes, hostScopes(p.Host)...)
}
