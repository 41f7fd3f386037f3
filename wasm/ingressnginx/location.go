package main

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// location is one path of the Ingress on one host, as in a location block of nginx.
type location struct {
	*ingress
	server  *server
	path    ingressPath
	route   *sdk.TargetRoute
	snippet snippet
	// guarded means that the location rejects some requests.
	guarded bool
}

// translate follows the order of nginx: redirects and fixed responses come before guards, and a canary inherits everything.
func (l *location) translate() {
	l.snippet.read(l.ingress, "configuration-snippet")
	if !l.matchPath() {
		return
	}
	l.setResponseHeaders()
	l.redirectToSlash()
	l.redirectToHTTPS()
	l.redirectRoot()
	l.setLogLevel()
	l.applyResponses()
	l.redirect()
	l.rewrite()
	match := l.route.Match

	l.allowCORS()
	l.restrictAccess()
	l.matchSubject()
	l.describeClientCertificate()
	l.limit()
	if !l.passThrough() && l.route.Forward != nil {
		l.proxy()
		l.replaceErrors()
		l.addDefaultBackend()
		l.addCanary()
	}
	if (l.guarded || l.mayClose()) && l.path.Path != "/" {
		l.rejectOtherSpellings(match)
	}
}

func (l *location) setLogLevel() {
	const name = "enable-access-log"
	switch {
	case l.flag(name, true):
	case l.target.RouteLogLevels:
		l.route.LogLevel = "Off"
	default:
		l.warn(name, "is ignored, because the installation does not let routes reduce the access log",
			"the platform can set accessLog.routeLevels in defaults.yaml of the ConfigMap chancery-defaults")
	}
}

// insertIf adds a copy of the route that takes precedence for requests with these headers.
func (l *location) insertIf(conditions ...sdk.ValueMatch) *sdk.TargetRoute {
	r := l.target.InsertBefore(l.route)
	r.Match.Headers = append(r.Match.Headers, conditions...)
	return r
}

func (l *location) addFeature(annotation string, f sdk.Feature) {
	f.At = fieldOf(annotation)
	l.route.AddFeature(f)
}

func (l *location) addGuard(annotation string, f sdk.Feature) {
	l.guarded = true
	l.addFeature(annotation, f)
}

func (l *location) isChallenge() bool {
	rest, ok := strings.CutPrefix(l.path.Path, "/.well-known/acme-challenge")
	return ok && !strings.Contains(rest, "|")
}

// exactHost returns the route's host name, or "" for a wildcard.
func (l *location) exactHost() string {
	if strings.Contains(l.route.Hostname, "*") {
		return ""
	}
	return l.route.Hostname
}

// setHeader writes a header whose value may contain Envoy's %COMMANDS%.
func setHeader(h *sdk.HeaderChanges, name, value string) {
	h.Add = slices.DeleteFunc(h.Add, func(v sdk.HeaderValue) bool { return v.Name == name })
	h.Add = append(h.Add, sdk.HeaderValue{Name: name, Value: value})
}
