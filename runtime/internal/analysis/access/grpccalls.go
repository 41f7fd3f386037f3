package access

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/listutil"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Next to an HTTPRoute for /, the linker limits a GRPCRoute without a method match to the content type of gRPC. If that HTTPRoute is
// rejected or deleted, the GRPCRoute matches every request again. Only the requests that it gains must close.

// isGRPC is the linker's condition.
var isGRPC = condition{field: "content-type", kind: ir.ValuePrefix, value: "application/grpc", fold: true}

// takesGRPCBefore reports whether served belongs to a GRPCRoute, and the rule at the position leaves its gRPC calls to an earlier one.
func (t *ruleTable) takesGRPCBefore(position int, served *rule) bool {
	if cmp.Or(served.routes[0].Origins...).Kind != "GRPCRoute" {
		return false
	}
	wanted := t.rules[position]
	isMet := func(c condition) bool {
		return c == isGRPC || slices.Contains(served.conditions, c) || slices.Contains(wanted.conditions, c)
	}
	return slices.ContainsFunc(t.forPath(served.host, "/"), func(i int) bool {
		earlier := t.rules[i]
		return i < position && earlier.total && slices.Contains(earlier.conditions, isGRPC) && listutil.Every(earlier.conditions, isMet)
	})
}

// exceptGRPC returns the closing without gRPC calls. That takes two routes, because an inverted match of a value needs the header.
func (c *closing) exceptGRPC() *closing {
	without := func(excluded condition) *closing {
		excluded.invert = true
		return closeRouteIn(c.table, c.route, append(slices.Clip(c.conditions), excluded))
	}
	out := without(isGRPC)
	out.next = without(condition{field: isGRPC.field, kind: ir.ValuePresent})
	return out
}
