package effective

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// policyResponse returns nil unless the route's direct response is that of a RoutePolicy.
func (b *builder) policyResponse(route *ir.Route) *Response {
	if !route.Direct.FromPolicy {
		return nil
	}
	out := &Response{Status: route.Direct.Status, Body: b.sharedText(route.Direct.Body)}
	for _, h := range route.ResponseHeaders.Add {
		if strings.EqualFold(h.Name, "content-type") {
			out.ContentType = h.Value
		}
	}
	return out
}

// errorPages returns the route's pages, or else those of its chain.
func (b *builder) errorPages(chain *ir.HTTPChain, route *ir.Route) (out []ErrorPage) {
	pages, _ := route.Filters[ir.FilterCustomResponse].(*ir.ErrorResponses)
	for _, f := range chain.Filters {
		if global, ok := f.Config.(*ir.ErrorResponses); ok {
			pages = cmp.Or(pages, global)
		}
	}
	if pages == nil {
		return nil
	}
	for _, p := range pages.Rules {
		out = append(out, ErrorPage{p.Status, cmp.Or(p.From, "Any"), b.sharedText(strings.ReplaceAll(p.Text, "%%", "%")), p.ContentType})
	}
	return out
}

func translatesGRPCWeb(chain *ir.HTTPChain, route *ir.Route) bool {
	return slices.ContainsFunc(route.Features, func(f *ir.Feature) bool { return f.GRPCWeb != nil }) ||
		slices.ContainsFunc(chain.Filters, func(f *ir.Filter) bool { return f.Name == ir.FilterGRPCWeb })
}
