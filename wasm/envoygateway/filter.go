package main

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// applyFilters applies the HTTPRouteFilters of each rule. An error about a filter closes the rules that use it.
func applyFilters(t *sdk.Target, out *sdk.Output) error {
	var filters []*source
	for _, r := range t.Routes {
		for _, item := range t.Attached(r, kindRouteFilter) {
			i := slices.IndexFunc(filters, func(s *source) bool { return s.Name == item.Name })
			if i < 0 {
				i = len(filters)
				filters = append(filters, newSource(item))
			}
			filters[i].applyFilter(&r.Route)
		}
	}
	sendDiagnostics(out, filters)
	return nil
}

func (s *source) applyFilter(r *sdk.Route) {
	spec := s.Field("spec")
	s.rewriteURL(spec.At("urlRewrite"), r)
	if f := spec.At("directResponse"); f.IsSet() {
		s.respond(f, r)
	}
	s.reportUnread(spec)
}

func (s *source) rewriteURL(f *sdk.Field, r *sdk.Route) {
	// A rule without a backend has nothing to rewrite, but its filter is still checked.
	forward := cmp.Or(r.Forward, &sdk.Forward{})
	if path := f.At("path"); path.IsSet() {
		s.oneOf(path.At("type"), "ReplaceRegexMatch")
		if forward.PrefixRewrite != nil || forward.RegexRewrite != nil {
			s.unsupported(path, "another filter of the rule rewrites the path too", "remove one of the two filters")
			return
		}
		regex := path.At("replaceRegexMatch")
		forward.RegexRewrite = &sdk.RegexRewrite{Pattern: s.required(regex.At("pattern")), Substitution: regex.At("substitution").Text()}
	}
	switch host := f.At("hostname"); {
	case !host.IsSet():
	case host.At("type").Text() != "Backend":
		s.unsupported(host, "the host cannot come from a header or from the path", "use the type Backend, or a URLRewrite filter with a fixed hostname")
	case forward.HostRewrite != "" || forward.AutoHostRewrite:
		s.unsupported(host, "another filter of the rule rewrites the host too", "remove one of the two filters")
	default:
		forward.AutoHostRewrite = true
	}
	appendHost := f.At("appendXForwardedHost")
	isDefault := !appendHost.IsSet() && f.At("hostname").IsSet()
	appends := appendHost.Bool() || isDefault
	rewritesHost := forward.AutoHostRewrite || forward.HostRewrite != ""
	if appends && rewritesHost {
		r.RequestHeaders.Add = append(r.RequestHeaders.Add, sdk.HeaderValue{Name: "x-forwarded-host", Value: "%REQ(:authority)%", Append: true})
	}
}

func (s *source) respond(f *sdk.Field, r *sdk.Route) {
	status, isSet := f.At("statusCode").Int()
	if !isSet {
		status = 200
	}
	if status < 200 || status > 599 {
		s.unsupported(f, "statusCode is not a valid status of a response", "use a code from 200 to 599")
		return
	}
	body, _ := s.body(f.At("body"))
	r.Forward, r.Redirect = nil, nil
	r.Direct = &sdk.DirectResponse{Status: uint32(status), Body: body}
	headers := &r.ResponseHeaders
	if contentType := f.At("contentType").Text(); contentType != "" {
		headers.Add = append(headers.Add, sdk.HeaderValue{Name: "content-type", Value: contentType})
	}
	for _, action := range []string{"add", "set"} {
		for _, h := range f.At("header", action).List() {
			headers.Add = append(headers.Add, sdk.HeaderValue{Name: s.required(h.At("name")), Value: h.At("value").Text(), Append: action == "add"})
		}
	}
}
