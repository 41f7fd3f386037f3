package encode

import (
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var redirectCodes = map[uint32]routev3.RedirectAction_RedirectResponseCode{
	0:   routev3.RedirectAction_MOVED_PERMANENTLY,
	301: routev3.RedirectAction_MOVED_PERMANENTLY,
	302: routev3.RedirectAction_FOUND,
	303: routev3.RedirectAction_SEE_OTHER,
	307: routev3.RedirectAction_TEMPORARY_REDIRECT,
	308: routev3.RedirectAction_PERMANENT_REDIRECT,
}

// redirectAction appends a config.route.v3.RedirectAction. https_redirect alone drops ":80" and keeps any other port of the request. A
// port_redirect of 443 would add ":443" to the URL (both observed on Envoy 1.40).
func (w *Writer) redirectAction(n protowire.Number, r *ir.Redirect, f *checks.Errors) {
	at := w.Begin(n)
	w.text(fieldRedirectHost, r.Host)
	code, known := redirectCodes[r.Code]
	if !known {
		f.Add(checks.CodeValue, "redirect.response_code", "%d must be one of 301, 302, 303, 307, 308", r.Code)
	}
	w.number(fieldRedirectCode, uint64(code))
	if r.StripQuery {
		w.number(fieldRedirectStripQuery, 1)
	}
	w.number(fieldRedirectPort, uint64(r.Port))
	if r.HTTPS {
		w.explicitNumber(fieldRedirectHTTPS, 1)
	} else {
		w.text(fieldRedirectScheme, r.Scheme)
	}
	switch {
	case r.Path != "":
		w.explicitText(fieldRedirectPath, r.Path)
	case r.PrefixRewrite != nil:
		w.explicitText(fieldRedirectPrefixRewrite, *r.PrefixRewrite)
	case r.RegexRewrite != nil:
		w.message(fieldRedirectRegexRewrite, regexRewrite("redirect.regex_rewrite", r.RegexRewrite, f))
	}
	w.End(at)
}

func regexRewrite(path string, r *ir.RegexRewrite, f *checks.Errors) *matcherv3.RegexMatchAndSubstitute {
	checks.Substitution(path, r, f)
	return &matcherv3.RegexMatchAndSubstitute{Pattern: &matcherv3.RegexMatcher{Regex: r.Pattern}, Substitution: r.Substitution}
}
