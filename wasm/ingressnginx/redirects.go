package main

import (
	"slices"
	"strings"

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
		r.RedirectTo(*a.rewrite)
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
		url, err := headerValue(l.text(name))
		if err != nil {
			l.fail(name, err.Error(), "see docs/reference/ingress-nginx.md for the supported variables")
		}
		l.guarded = true
		response{status: status, url: url}.applyTo(l.route)
	}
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
	if root := l.text("app-root"); len(root) > 1 && root[0] == '/' {
		url := "%REQ(x-forwarded-proto)%://%REQ(:authority)%" + strings.ReplaceAll(root, "%", "%%")
		l.addToHost(response{match: &sdk.Match{PathKind: "exact", Path: "/"}, status: 302, url: url})
	} else if root != "" {
		l.warn("app-root", "is not a path below /, so it is ignored", "write a path such as /app")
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
