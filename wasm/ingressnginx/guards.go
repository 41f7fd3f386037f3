package main

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// restrictAccess adds the address lists and the authentication.
func (l *location) restrictAccess() {
	allowlist := "allowlist-source-range"
	if older := "whitelist-source-range"; l.text(older) != "" && l.text(allowlist) == "" {
		allowlist = older
	}
	allowed, denied := l.ranges(allowlist, true), l.ranges("denylist-source-range", false)
	ofSnippets, logins := slices.Concat(l.server.snippet.guards, l.snippet.guards), l.logins()
	if l.text("satisfy") == "any" && len(logins) > 0 {
		for i := range logins {
			logins[i].SkipFrom = allowed
		}
		allowed = nil
		if len(logins) > 1 || len(denied) > 0 || len(ofSnippets) > 0 {
			l.warn("satisfy", `"any" only lets the clients of the allow list skip authentication; deny lists, snippets and a second login still apply`,
				"combine one kind of authentication with allowlist-source-range")
		}
	}
	if allowed != nil {
		l.addGuard(allowlist, sdk.Feature{Addresses: &sdk.AddressRules{Allow: allowed}})
	}
	if denied != nil {
		l.addGuard("denylist-source-range", sdk.Feature{Addresses: &sdk.AddressRules{Deny: denied}})
	}
	for _, f := range slices.Concat(ofSnippets, logins) {
		l.guarded = true
		l.route.AddFeature(f)
	}
}

// ranges reads a list of address ranges. An allow list works without its invalid entries, unless it has no others.
func (in *ingress) ranges(name string, allow bool) (out []sdk.AddressRange) {
	if in.text(name) == "" {
		return nil
	}
	var invalid []int
	for i, text := range strings.Split(strings.TrimSuffix(in.text(name), ","), ",") {
		if r, ok := parseRange(strings.TrimSpace(text)); ok {
			out = append(out, r)
		} else {
			invalid = append(invalid, i+1)
		}
	}
	report, effect := in.fail, ""
	if allow && len(out) > 0 {
		report, effect = in.warn, ", so it is ignored"
	}
	for _, n := range invalid {
		report(name, fmt.Sprintf("entry %d is not a valid IP address or CIDR range%s", n, effect), "write a list such as 10.0.0.0/8,192.0.2.7")
	}
	return out
}

func parseRange(text string) (sdk.AddressRange, bool) {
	if address, err := netip.ParseAddr(text); err == nil {
		text = fmt.Sprint(text, "/", address.BitLen())
	}
	prefix, err := netip.ParsePrefix(text)
	return sdk.AddressRange{Prefix: prefix.Masked().Addr().String(), Bits: uint32(prefix.Bits())}, err == nil
}

// logins returns the authentication guards.
func (l *location) logins() (list []sdk.Feature) {
	basic, external := l.basicAuth(), l.externalAuth()
	if l.isChallenge() {
		return nil
	}
	if basic != nil {
		list = append(list, sdk.Feature{BasicAuth: basic, At: fieldOf("auth-secret")})
	}
	if external != nil {
		list = append(list, sdk.Feature{ExternalAuth: external, At: fieldOf("auth-url")})
	}
	return list
}

func (l *location) basicAuth() *sdk.BasicAuth {
	if kind := l.text("auth-type"); kind == "" && l.text("auth-secret") == "" {
		return nil
	} else if kind != "basic" {
		l.fail("auth-type", `must be "basic"`, "use auth-url for other kinds of authentication")
	}
	if cmp.Or(l.text("auth-secret-type"), "auth-file") != "auth-file" {
		l.fail("auth-secret-type", `must be "auth-file"`, `store an htpasswd file under the key "auth"`)
	}
	secret, realm := l.secret("auth-secret"), l.text("auth-realm")
	if secret == "" {
		return nil
	}
	users := sdk.SecretRef{Name: secret, Key: "auth"}
	if namespace, name, qualified := strings.Cut(secret, "/"); qualified {
		users.Namespace, users.Name = namespace, name
	}
	return &sdk.BasicAuth{Users: users, Realm: realm}
}

// authVariables are expanded for each request by sdk.ExternalAuth.
var authVariables = map[string]string{
	"scheme": "$scheme", "pass_access_scheme": "$scheme", "host": "$host", "http_host": "$http_host", "best_http_host": "$http_host",
	"request_uri": "$request_uri", "escaped_request_uri": "$escaped_request_uri", "request_method": "$request_method",
}

// authHeaders are the headers that the auth service always receives, with their values in nginx syntax.
var authHeaders = map[string]string{
	"x-forwarded-for": "$remote_addr", "x-forwarded-host": "$http_host", "x-forwarded-method": "$request_method",
	"x-forwarded-proto": "$scheme", "x-forwarded-uri": "$request_uri", "x-original-method": "$request_method",
	"x-original-uri": "$request_uri", "x-original-url": "$scheme://$http_host$request_uri", "x-real-ip": "$remote_addr",
}

// checkAuthSnippet accepts a snippet that only sets authHeaders.
func (in *ingress) checkAuthSnippet() {
	block, _, err := parseBlock(in.text("auth-snippet"), 0)
	if err != nil || slices.ContainsFunc(block, func(d directive) bool {
		return d.name != "proxy_set_header" || len(d.args) != 2 || d.args[1] == "" || authHeaders[strings.ToLower(d.args[0])] != d.args[1]
	}) {
		in.fail("auth-snippet", "can set only the headers that the auth service always receives", "see docs/guides/ingress-nginx-migration.md for these headers")
	}
}

func (l *location) externalAuth() *sdk.ExternalAuth {
	read := l.text
	if global := l.flag("enable-global-auth", true); read("auth-url") == "" {
		read = func(name string) string { return settings.Config["global-"+name] }
		if global && read("auth-url") == "" && l.text("enable-global-auth") != "" {
			l.fail("enable-global-auth", "requires global-auth-url", "copy it from the ingress-nginx ConfigMap to the Wasm module's settings")
		}
		if !global || read("auth-url") == "" {
			return nil
		}
	}
	if cmp.Or(l.text("auth-method"), "GET") != "GET" {
		l.fail("auth-method", `must be "GET"`, "the auth service receives the client's method in X-Original-Method")
	}
	if l.text("auth-proxy-set-headers") != "" {
		l.fail("auth-proxy-set-headers", "is not supported", "pass the values in the query of auth-url")
	}
	l.checkAuthSnippet()
	url := func(name string) string {
		text, err := expand(read(name), authVariables)
		if err != nil {
			l.fail(name, err.Error(), "see docs/guides/ingress-nginx-migration.md for the supported variables")
		}
		return text
	}
	scheme, rest, _ := strings.Cut(url("auth-url"), "://")
	host, path, _ := strings.Cut(rest, "/")
	if own := l.exactHost(); own != "" {
		host = strings.NewReplacer("$host", own, "$http_host", own).Replace(host)
	}
	if scheme != "http" && scheme != "https" || host == "" || strings.Contains(host, "$") {
		l.fail("auth-url", "must be an http or https URL with a fixed host", "use the DNS name of the auth service")
	}
	return &sdk.ExternalAuth{
		Service: sdk.Service{URL: scheme + "://" + host + "/" + path, TimeoutMillis: 60_000}, Subrequest: true, SignInURL: url("auth-signin"),
		ResponseHeaders: splitList(strings.ToLower(read("auth-response-headers"))), StatusOnError: 500,
	}
}
