package audit

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/inventory"
)

// locate sets the hosts, paths and exceptions of a result. If no single route has caused it, all routes of its object count.
func (r *result) locate(violations []policies.Violation, routes []inventory.Route) {
	var hosts, paths []string
	for _, v := range violations {
		x := v.Exception
		if x != nil {
			r.covering = append(r.covering, x.Object.Ref)
		}
		if x != nil && r.Result == waived {
			r.addException(x)
		}
		if x == nil || r.Result == waived {
			hosts, paths = append(hosts, v.Hosts...), append(paths, v.Path)
		}
	}
	if hosts == nil {
		for _, route := range routes {
			hosts, paths = append(hosts, route.Host), append(paths, route.Path)
		}
	}
	r.Host, r.Path = joinLists(hosts...), joinLists(paths...)
}

func (r *result) addException(x *api.Exception) {
	if slices.Contains(strings.Split(r.Exception, "; "), x.Object.Ref.String()) {
		return
	}
	add := func(list *string, value string) { *list = strings.TrimPrefix(*list+"; "+value, "; ") }
	add(&r.Exception, x.Object.Ref.String())
	add(&r.Scope, cmp.Or(x.Spec.Target.Scope(), "whole object"))
	add(&r.Expires, x.Spec.Expires)
	if created := x.Object.Created; !created.IsZero() {
		add(&r.Created, created.UTC().Format(time.RFC3339))
	}
}

// joinLists returns the sorted union of comma-separated lists.
func joinLists(lists ...string) string {
	items := slices.Compact(slices.Sorted(strings.SplitSeq(strings.Join(lists, ", "), ", ")))
	return strings.TrimPrefix(strings.Join(items, ", "), ", ")
}
