package main

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/sdk"
)

func (l *location) redirectToHTTPS() {
	wanted, forced := l.flag("ssl-redirect", true), l.flag("force-ssl-redirect", false)
	if (forced || wanted && l.server.secure) && !l.isChallenge() {
		clearText := sdk.ValueMatch{Name: "x-forwarded-proto", Kind: "exact", Value: "https", Invert: true}
		l.insertIf(clearText).RedirectTo(sdk.Redirect{HTTPS: true, Host: l.exactHost(), Code: 308})
		l.route.RequestHeaders.Set("x-forwarded-port", "443")
	}
}

// response is a redirect or a fixed response for the requests that meet its conditions.
type response struct {
	conditions []sdk.ValueMatch
	// match is set for a literal path, which is served even if no path of the Ingress covers it.
	match    *sdk.Match
	fromPeer bool
	// modifier and isEmptied are those of a location block.
	modifier  string
	isEmptied bool
	status    uint32
	// url may contain Envoy's %COMMANDS%.
	url, body   string
	contentType string
	rewrite     *sdk.Redirect
}

func (a response) applyTo(r *sdk.TargetRoute) {
	if a.rewrite != nil {
		redirectByPattern(r, *a.rewrite)
		return
	}
	// Envoy's redirect action would keep the request's query, and has no variables.
	r.Respond(a.status, a.body)
	if a.contentType != "" {
		setHeader(&r.ResponseHeaders, "content-type", strings.ReplaceAll(a.contentType, "%", "%%"))
	}
	if a.url != "" {
		setHeader(&r.ResponseHeaders, "location", a.url)
	}
}

// onlyGroups matches a substitution whose result can be empty.
var onlyGroups = regexp.MustCompile(`^(\\[1-9])+$`)

// redirectByPattern applies a result of parseRewrite. If its groups are empty, nginx redirects to /, but Envoy keeps the old path.
// A final "?", which Envoy strips as a query, prevents that. A longer pattern could instead exceed regex_max_size.
func redirectByPattern(r *sdk.TargetRoute, to sdk.Redirect) {
	if rewrite := to.RegexRewrite; rewrite != nil && onlyGroups.MatchString(rewrite.Substitution) && sdk.HostHas(abi.FeatureStripQuery) {
		if !to.StripQuery {
			// Envoy has rewritten the request to /new??a=1 by then, so its query starts with a question mark.
			setHeader(&r.ResponseHeaders, "location", "%RESP(location)%"+query)
		}
		to.RegexRewrite = &sdk.RegexRewrite{Pattern: rewrite.Pattern, Substitution: rewrite.Substitution + "?"}
		to.StripQuery = true
	}
	r.RedirectTo(to)
}

func (l *location) redirect() {
	for i, name := range []string{"permanent-redirect", "temporal-redirect"} {
		if l.text(name) == "" {
			continue
		}
		fallback := uint32(301 + i)
		status := l.number(name+"-code", fallback)
		if status < 300 || status > 308 {
			l.warn(name+"-code", "is not a redirect status, so it is ignored", "write a status from 300 to 308")
			status = fallback
		}
		answer := response{status: status}
		var err error
		if groupReference.MatchString(l.text(name)) && sdk.HostHas(abi.FeatureStripQuery) {
			answer.rewrite, err = l.redirectWithGroups(l.text(name), status)
		} else {
			answer.url, err = locationValue(l.text(name))
		}
		if err != nil {
			l.fail(name, err.Error(), "see docs/guides/ingress-nginx-migration.md for the supported variables")
		}
		l.guarded = true
		answer.applyTo(l.route)
	}
}

var (
	groupReference = regexp.MustCompile(`\$\{?[1-9]`)
	// fixedOrigin matches the start of a target whose host has no group. A group right after a whole host name begins the path.
	fixedOrigin = regexp.MustCompile(`^(/[^/]|https?://(\$host|[\w.-]+\.[A-Za-z]+)(:\d+)?(\$\{?[1-9]\}?)+(/|$)|https?://(\$host|[\w.-]+)(:\d+)?/)`)
)

// redirectWithGroups translates a target with groups of the path. Only Envoy's redirect action can insert them, and that action has
// fewer statuses and variables than a fixed response.
func (l *location) redirectWithGroups(target string, status uint32) (*sdk.Redirect, error) {
	rest, keepsScheme := strings.CutPrefix(target, "$scheme://")
	if keepsScheme {
		target = "https://" + rest
	}
	target, keepsQuery := strings.CutSuffix(target, "$is_args$args")
	switch {
	case !l.server.regex:
		return nil, errors.New(`refers to a group of the path, which needs use-regex: "true"`)
	case !fixedOrigin.MatchString(target):
		return nil, errors.New("can have groups only in its path, after a fixed host or $host")
	case strings.Contains(target, "request_uri"):
		return nil, errors.New("cannot have both groups and $request_uri")
	case !slices.Contains([]uint32{301, 302, 303, 307, 308}, status):
		return nil, errors.New("has groups, so its status must be 301, 302, 303, 307 or 308")
	}
	to, err := parseRewrite(l.wholePathPattern(), target)
	to.Code = status
	to.StripQuery = !keepsQuery // Unlike a rewrite, nginx's return directive drops the query.
	if keepsScheme {
		to.Scheme = ""
	}
	return &to, err
}

// applyResponses puts the responses of snippets in front of the route.
func (l *location) applyResponses() {
	l.guarded = l.guarded || len(l.snippet.responses) > 0
	for _, a := range slices.Concat(l.server.snippet.responses, l.snippet.responses) {
		if a.isEmptied {
			l.applyEmptied(a)
			continue
		}
		if a.match != nil && !a.fromPeer {
			l.addToHost(a)
		}
		// A literal location that rejects requests also covers longer paths and other spellings.
		if a.match == nil || a.status >= 400 {
			a.applyTo(l.insertIf(a.conditions...))
		}
	}
}

func (l *location) redirectRoot() {
	root := l.text("app-root")
	if root == "" {
		return
	}
	switch url, err := locationValue("$scheme://$http_host" + root); {
	case root == "/", root[0] != '/':
		l.warn("app-root", "is not a path below /, so it is ignored", "write a path such as /app")
	case err != nil:
		l.warn("app-root", err.Error()+", so it is ignored", "see docs/guides/ingress-nginx-migration.md for the supported variables")
	default:
		l.addToHost(response{match: &sdk.Match{PathKind: "exact", Path: "/"}, status: 302, url: url})
	}
}

// addToHost adds a route for the response's own path, once for each host of a rule.
func (l *location) addToHost(a response) {
	if l.isFirstOnHost(a.match.PathKind + a.match.Path) {
		a.applyTo(l.insertStandalone(*a.match))
	}
}

func (l *location) isFirstOnHost(key string) bool {
	hasHost := l.path.host != "" || l.route.Hostname != "*"
	return hasHost && l.first(l.route.Hostname+" "+key)
}

// insertStandalone adds a route that is ordered among those of all Ingresses by its own path.
func (l *location) insertStandalone(m sdk.Match, conditions ...sdk.ValueMatch) *sdk.TargetRoute {
	r := l.insertIf(conditions...)
	r.Standalone, r.Match.PathKind, r.Match.Path, r.Match.IgnoreCase = true, m.PathKind, m.Path, false
	return r
}
