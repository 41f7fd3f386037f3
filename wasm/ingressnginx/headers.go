package main

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// proxyHeaders replace the client's headers of the same name.
var proxyHeaders = []sdk.HeaderValue{
	{Name: "x-real-ip", Value: clientAddress}, {Name: "x-forwarded-for", Value: clientAddress}, {Name: "x-forwarded-host", Value: "%REQ(:authority)%"},
	{Name: "x-forwarded-scheme", Value: "%REQ(x-forwarded-proto)%"}, {Name: "x-scheme", Value: "%REQ(x-forwarded-proto)%"},
}

func (l *location) setRequestHeaders() {
	l.route.DropUnderscores = !allowsUnderscores() && sdk.HostHas(abi.FeatureClientHeaders)
	h := &l.route.RequestHeaders
	h.Delete("proxy", "x-forwarded-port")
	h.Add = slices.DeleteFunc(h.Add, func(v sdk.HeaderValue) bool {
		return slices.ContainsFunc(proxyHeaders, func(own sdk.HeaderValue) bool { return own.Name == v.Name })
	})
	h.Add = append(h.Add, proxyHeaders...)
	if prefix, err := headerValue(l.text("x-forwarded-prefix")); err != nil {
		l.warn("x-forwarded-prefix", err.Error()+", so it is ignored", "write a literal prefix")
	} else if prefix != "" {
		setHeader(h, "x-forwarded-prefix", prefix)
	}
	// nginx does not inherit proxy_set_header from the server block, because each location has its own.
	mergeHeaders(h, l.snippet.request)
}

// allowsUnderscores reads an entry of the ConfigMap that has no annotation. A typo such as "ture" keeps nginx's default.
func allowsUnderscores() bool {
	on, err := strconv.ParseBool(strings.TrimSpace(settings.Config["enable-underscores-in-headers"]))
	return err == nil && on
}

func (l *location) setResponseHeaders() {
	h := &l.route.ResponseHeaders
	if l.server.secure && l.flag("hsts", true) {
		value := "max-age=" + strconv.Itoa(int(l.number("hsts-max-age", 365*24*3600)))
		if l.flag("hsts-include-subdomains", true) {
			value += "; includeSubDomains"
		}
		if l.flag("hsts-preload", false) {
			value += "; preload"
		}
		h.Set("strict-transport-security", value)
	}
	mergeHeaders(h, l.server.snippet.response)
	mergeHeaders(h, l.snippet.response)
}

// mergeHeaders applies later changes on top of h. Envoy removes headers before it adds any.
func mergeHeaders(h *sdk.HeaderChanges, later sdk.HeaderChanges) {
	h.Add = slices.DeleteFunc(h.Add, func(v sdk.HeaderValue) bool { return slices.Contains(later.Remove, v.Name) })
	h.Delete(later.Remove...)
	for _, v := range later.Add {
		if !slices.Contains(h.Add, v) {
			h.Add = append(h.Add, v)
		}
	}
}

func (l *location) allowCORS() {
	if !l.flag("enable-cors", false) {
		return
	}
	c := &sdk.CORS{
		Methods: cmp.Or(l.text("cors-allow-methods"), "GET, PUT, POST, DELETE, PATCH, OPTIONS"),
		Headers: cmp.Or(l.text("cors-allow-headers"),
			"DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,Cache-Control,Content-Type,Range,Authorization"),
		ExposeHeaders: l.text("cors-expose-headers"), MaxAge: fmt.Sprint(l.number("cors-max-age", 20*24*3600)), KeepPreflights: true,
	}
	for _, origin := range splitList(cmp.Or(l.text("cors-allow-origin"), "*")) {
		if scheme, domain, wildcard := strings.Cut(origin, "://*."); wildcard {
			c.OriginRegex = append(c.OriginRegex, regexp.QuoteMeta(scheme)+`://[A-Za-z0-9-]+\.`+regexp.QuoteMeta(domain))
		} else {
			c.Origins = append(c.Origins, origin)
		}
	}
	// nginx responds with the literal origin "*", for which browsers reject credentials. Envoy echoes the origin instead, so
	// allowing credentials would let every site read a user's data.
	c.Credentials = new(l.flag("cors-allow-credentials", true) && !slices.Contains(c.Origins, "*"))
	l.route.CORS = c
	// Without this, a cache could give one origin the response for another.
	l.route.ResponseHeaders.Append("vary", "Origin")
	if l.first("enable-cors note") {
		l.out.Inform(l.item, fieldOf("enable-cors"), "only requests with Origin get CORS headers, which name that origin, and preflights get 200; "+
			`nginx sends "*" to every client, and returns 204 for every OPTIONS request`, "")
	}
}
