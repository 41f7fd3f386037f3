package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

const (
	maxBodyBytes  = 4096
	maxErrorPages = 16

	noConfigMaps = "the Wasm module reads no ConfigMap"
	helpInline   = "write the text in inline, with the type Inline"
)

var errorSenders = map[string]string{"All": "Any", "Local": "Gateway", "Backend": "Backend"}

func (t *translation) errorPages(list *sdk.Field) (pages []object) {
	for _, f := range list.List() {
		page := t.errorPage(f)
		switch {
		case page == nil:
			markRead(f)
		case len(pages) == maxErrorPages:
			t.unsupported(f, fmt.Sprintf("a route can have %d error pages", maxErrorPages), "combine the entries")
		default:
			pages = append(pages, page)
		}
	}
	return pages
}

// errorPage returns nil for an entry that it has reported.
func (t *translation) errorPage(f *sdk.Field) object {
	response, matches := f.At("response"), f.At("match", "statusCodes").List()
	status, _ := response.At("statusCode").Int()
	hasNoBody := !response.At("body").IsSet() || status/100 == 3 || status == 204 || status == 205
	if hasNoBody || len(matches) == 0 {
		t.unsupported(f, "an error page must match only status codes, must have a body, and cannot redirect", "use match.statusCodes and response.body.inline")
		return nil
	}
	var codes []int64
	for _, match := range matches {
		first, _ := match.At("value").Int()
		last := first
		if t.oneOf(match.At("type"), "Value", "Range") == "Range" {
			first, _ = match.At("range", "start").Int()
			last, _ = match.At("range", "end").Int()
		} else {
			match.At("range").Ignore() // The type selects the condition.
		}
		codes = append(codes, t.statusRange(match, first, last, 400)...)
	}
	body, ok := t.body(response.At("body"))
	from := errorSenders[t.oneOf(f.At("source"), "All", "Local", "Backend")]
	if !ok || len(codes) == 0 {
		return nil
	}
	// Without one of its conditions, the page would replace further responses.
	isCondition := func(unread *sdk.Field) bool { return !strings.HasPrefix(unread.Path(), response.Path()+".") }
	if i := slices.IndexFunc(f.Unread(), isCondition); i >= 0 {
		t.unsupported(f, "the page is left out, because "+f.Unread()[i].Path()+" has no translation", "match only status codes")
		return nil
	}
	if from == "" {
		t.unsupported(f, "the page is left out, because its source is not supported", "correct or remove source")
		return nil
	}
	slices.Sort(codes)
	return compact(object{
		"codes":       slices.Compact(codes),
		"from":        from,
		"status":      numberOr(response.At("statusCode"), nil),
		"contentType": response.At("contentType").Text(),
		"body":        body,
	})
}

func isInline(f *sdk.Field) bool { return cmp.Or(f.At("type").Text(), "Inline") == "Inline" }

// body reads the body of an error page or a direct response.
func (s *source) body(f *sdk.Field) (text string, ok bool) {
	text = f.At("inline").Text()
	switch {
	case !isInline(f):
		s.unsupported(f, noConfigMaps, helpInline)
	case len(text) > maxBodyBytes:
		s.unsupported(f, fmt.Sprintf("the body has more than %d bytes", maxBodyBytes), "shorten it, or serve it from a backend")
	case hasEnvoyVariable(text):
		s.unsupported(f, "a body cannot have Envoy variables such as %RESPONSE_CODE%", "write literal text")
	default:
		return strings.ReplaceAll(text, "%%", "%"), true
	}
	return "", false
}

// hasEnvoyVariable finds %PROTOCOL% and %REQ(name)%, but neither "100%" nor an escape such as %EF%BB.
func hasEnvoyVariable(text string) bool {
	return slices.ContainsFunc(strings.Split(text, "%")[1:], func(part string) bool {
		name, _, _ := strings.Cut(part, "(")
		return len(name) > 2 && strings.Trim(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ_") == ""
	})
}
