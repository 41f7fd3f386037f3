package rulediff

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func (c *comparison) compareExceptions() {
	old, now := exceptionsByName(c.old), exceptionsByName(c.now)
	approved := map[scope][]*api.Exception{}
	for _, x := range c.old.Admitter.Exceptions() {
		approved[scopeOf(x)] = append(approved[scopeOf(x)], x)
	}
	for _, name := range keysOf(old, now) {
		was, is := old[name], now[name]
		fields := changedFields(exceptionSpec(was), exceptionSpec(is), "target")
		if len(fields) == 0 {
			continue
		}
		change := c.changeOf(cmp.Or(is, was).Object.Ref)
		change.Fields = fields
		change.Waived = c.targetsThatBecome(waived, is)
		change.Denied = c.targetsThatBecome(denied, was)
		if is != nil && !slices.ContainsFunc(approved[scopeOf(is)], func(x *api.Exception) bool { return coversException(x, is) }) {
			change.needApproval("it waives policy " + is.Spec.Policy + ", and no existing exception covers its target and expiry")
		}
	}
}

// exceptionsByName relies on the order of Exceptions: an object among the manifests follows one of the same name in --policies.
func exceptionsByName(side Side) map[string]*api.Exception {
	byName := map[string]*api.Exception{}
	for _, x := range side.Admitter.Exceptions() {
		byName[x.Object.Ref.String()] = x
	}
	return byName
}

func scopeOf(x *api.Exception) scope { return scope{x.Spec.Policy, x.Spec.Target.Namespace} }

func exceptionSpec(x *api.Exception) *api.ExceptionSpec {
	if x == nil {
		return nil
	}
	return &x.Spec
}

// targetsThatBecome returns the objects of an exception, which may be nil, that have the outcome only in the new revision.
func (c *comparison) targetsThatBecome(want outcome, x *api.Exception) (names []string) {
	if x == nil {
		return nil
	}
	for _, e := range c.effects.byScope[scopeOf(x)] {
		if e.now == want && x.Spec.Target.Is(e.object) {
			names = append(names, e.object.String())
		}
	}
	return names
}

// coversException reports whether wide waives all that narrow does, for at least as long. Both are for the same policy.
func coversException(wide, narrow *api.Exception) bool {
	w, n := wide.Spec.Target, narrow.Spec.Target
	hasObjects := w.Is(snapshot.Ref{Group: n.Group, Kind: n.Kind, Namespace: n.Namespace, Name: n.Name})
	hasRoutes := coversScope(w.Hosts, n.Hosts, hostname.Covers) && coversScope(w.Paths, n.Paths, coversPrefix)
	return hasObjects && hasRoutes && !wide.Expiry.Before(narrow.Expiry)
}

// coversScope compares the hosts or paths of two targets. nil stands for all.
func coversScope(wide, narrow *[]string, covers func(wide, narrow string) bool) bool {
	if wide == nil || narrow == nil {
		return wide == nil
	}
	return len(uncovered(*wide, *narrow, covers)) == 0
}

// coversPrefix compares whole segments: "/shop" covers "/shop/cart", but not "/shopping".
func coversPrefix(wide, narrow string) bool {
	return (&ir.Match{PathKind: ir.PathSegments, Path: wide}).Covers(&ir.Match{PathKind: ir.PathSegments, Path: narrow})
}
