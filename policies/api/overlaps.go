package api

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// heldGrant is a host or path of a tenant.
type heldGrant struct {
	tenancy.Path
	tenant *Tenant
}

// grantIndex finds the host or path that overlaps a new one. Its keys are the results of scopesOf.
type grantIndex struct {
	exact    map[string]heldGrant
	excepted map[string]bool
	// within holds the grants that are a scope or a part of it. The first is that of the first tenant by name.
	within map[string][]heldGrant
}

func newGrantIndex() grantIndex {
	return grantIndex{exact: map[string]heldGrant{}, excepted: map[string]bool{}, within: map[string][]heldGrant{}}
}

func (x grantIndex) add(t *Tenant) {
	for _, p := range t.Spec.grants() {
		held, scopes := heldGrant{p, t}, scopesOf(p)
		x.exact[scopes[0]] = held
		for _, scope := range scopes {
			list := append(x.within[scope], held)
			if compareNames(t, list[0].tenant) < 0 {
				list[len(list)-1] = list[0]
				list[0] = held
			}
			x.within[scope] = list
		}
	}
	for _, e := range t.Spec.Exceptions() {
		x.excepted[scopeOf(e)] = true
	}
}

// overlapping returns a grant that shares requests with p. exceptions has the scopes that the new tenant excepts.
func (x grantIndex) overlapping(p tenancy.Path, exceptions map[string]bool) (_ heldGrant, found bool) {
	scopes := scopesOf(p)
	for _, scope := range scopes {
		if held, isGranted := x.exact[scope]; isGranted {
			return held, true
		}
		if x.excepted[scope] {
			break
		}
	}
	for _, held := range x.within[scopes[0]] {
		inner := scopesOf(held.Path)
		inner = inner[:slices.Index(inner, scopes[0])] // An exception around p itself takes nothing from p.
		if !slices.ContainsFunc(inner, func(scope string) bool { return exceptions[scope] }) {
			return held, true
		}
	}
	return heldGrant{}, false
}

// overlapHelp offers spec.except if one of the two grants is a part of the other.
func overlapHelp(a, b heldGrant) string {
	if scopeOf(a.Path) == scopeOf(b.Path) {
		return assignOnce
	}
	wider, narrower := a, b
	if b.Contains(a.Path) {
		wider, narrower = b, a
	}
	return assignOnce + ", or list " + narrower.String() + " in spec.except of " + wider.tenant.Object.Ref.String()
}

const assignOnce = "assign it to only one Tenant"

func compareNames(a, b *Tenant) int { return cmp.Compare(a.Object.Name, b.Object.Name) }

// scopesOf returns the key of a host or path, followed by the keys of the wider ones that would contain it. It leaves out "*", which
// is not a wildcard in a grant.
func scopesOf(p tenancy.Path) (scopes []string) {
	path := strings.ToLower(p.Prefix)
	for path != "" {
		scopes = append(scopes, p.Host+path)
		path = path[:strings.LastIndexByte(path, '/')]
	}
	hosts := slices.Collect(hostname.CoveringByLabel(p.Host))
	return append(scopes, hosts[:max(1, len(hosts)-1)]...)
}

// scopeOf returns the first of scopesOf.
func scopeOf(p tenancy.Path) string { return p.Host + strings.ToLower(p.Prefix) }
