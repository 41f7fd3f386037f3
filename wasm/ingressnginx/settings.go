package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

var settings struct {
	// Classes restricts the defaults to these IngressClasses. Empty means all.
	Classes []string `json:"classes"`
	// Config holds the supported entries of the ingress-nginx ConfigMap.
	Config map[string]string `json:"config"`
	// SSLPassthrough corresponds to the controller flag --enable-ssl-passthrough.
	SSLPassthrough bool `json:"sslPassthrough"`
}

// ignoredEntries has the warnings about ConfigMap entries that are not applied. Entries without a replacement share one,
// because a report abbreviates a long list of warnings.
var ignoredEntries []string

// proxyKeys are the ConfigMap entries with which ingress-nginx takes the client's address from a proxy.
var proxyKeys = []string{"enable-real-ip", "use-forwarded-headers", "use-proxy-protocol"}

// proxyEntries lists the proxyKeys that are turned on.
var proxyEntries []string

// hasGlobalModSecurity is the ConfigMap's enable-modsecurity, which closes each Ingress that does not override it.
var hasGlobalModSecurity bool

// configKeys are the supported ConfigMap entries. Most are the default for the annotation with the same name.
var configKeys = []string{
	"custom-http-errors", "denylist-source-range", "force-ssl-redirect", "global-auth-response-headers", "global-auth-signin",
	"global-auth-url", "hsts", "hsts-include-subdomains", "hsts-max-age", "hsts-preload", "limit-rate", "limit-req-status-code",
	"load-balance", "proxy-body-size", "proxy-buffer-size", "proxy-connect-timeout", "proxy-next-upstream", "proxy-next-upstream-tries",
	"proxy-read-timeout", "proxy-send-timeout", "service-upstream", "ssl-redirect", "whitelist-source-range",
	"enable-underscores-in-headers",
}

// restrictingWords mark the entries that could restrict access. They also catch misspelled and future entries.
var restrictingWords = []string{
	"auth", "allowlist", "whitelist", "denylist", "blacklist", "source-range", "block", "snippet", "modsecurity", "owasp", "bind-address", "plugins",
}

// harmlessKeys contain one of restrictingWords, but no request is let through if they are ignored.
var harmlessKeys = []string{
	"allow-snippet-annotations", "annotation-value-word-blocklist", "enable-auth-access-log", "global-auth-always-set-cookie",
	"global-auth-cache-duration", "global-auth-cache-key", "global-auth-request-redirect", "global-auth-signin-redirect-param",
	"nginx-status-ipv4-whitelist", "nginx-status-ipv6-whitelist", "no-auth-locations", "stream-snippet",
	"enable-modsecurity", "enable-owasp-modsecurity-crs", // checkModSecurity closes the Ingresses that these two protect.
}

const inClientSettings = " in client.yaml of the ConfigMap chancery-defaults"

const behindProxy = "set trustedProxies" + inClientSettings +
	", so that address lists and force-ssl-redirect see the client behind a proxy"

// replacements say how to get the effect of an ignored entry.
var replacements = map[string]string{
	"allow-cross-namespace-resources": "list the namespaces of shared Secrets in the setting ingress-secret-namespaces",
	"allow-snippet-annotations":       "supported snippets are always applied",
	"enable-modsecurity":              "while it is on, an Ingress closes unless it turns ModSecurity off or sets DetectionOnly",
	"enable-real-ip":                  behindProxy,
	"keep-alive-requests":             "set clients.maxRequestsPerConnection in defaults.yaml of the ConfigMap chancery-defaults",
	"large-client-header-buffers":     "set maxRequestHeadersKB" + inClientSettings,
	"proxy-real-ip-cidr":              behindProxy,
	"skip-access-log-urls":            "set accessLog.level in a RoutePolicy, or the annotation enable-access-log",
	"ssl-ciphers":                     "set ciphers" + inClientSettings,
	"ssl-protocols":                   "set minTLSVersion" + inClientSettings,
	"use-forwarded-headers":           behindProxy,
	"use-gzip":                        "set compression in a RoutePolicy",
	"use-proxy-protocol":              "set proxyProtocol" + inClientSettings,
}

func configure(text json.RawMessage) error {
	ignoredEntries, proxyEntries = nil, nil
	hasGlobalModSecurity = false
	if text == nil {
		return nil
	}
	if err := json.Unmarshal(text, &settings); err != nil {
		return err
	}
	hasGlobalModSecurity = !isOff(strings.TrimSpace(settings.Config["enable-modsecurity"]))
	var restricting, unreplaced []string
	for _, key := range slices.Sorted(maps.Keys(settings.Config)) {
		if slices.Contains(configKeys, key) {
			continue
		}
		value := strings.TrimSpace(settings.Config[key])
		if slices.Contains(proxyKeys, key) && !isOff(value) {
			proxyEntries = append(proxyEntries, key)
		}
		if mayRestrictAccess(key, value) {
			restricting = append(restricting, strconv.Quote(key))
		}
		if replacement := replacements[key]; replacement != "" {
			ignoredEntries = append(ignoredEntries, fmt.Sprintf("config entry %q is not applied; %s", key, replacement))
		} else {
			unreplaced = append(unreplaced, strconv.Quote(key))
		}
		delete(settings.Config, key) // It must not become the default of an annotation.
	}
	if unreplaced != nil {
		ignoredEntries = append(ignoredEntries, "config entries that have no effect: "+strings.Join(unreplaced, ", "))
	}
	if restricting != nil {
		return fmt.Errorf("config entries that could restrict access are not supported: %s; replace each with a RoutePolicy, then remove it", strings.Join(restricting, ", "))
	}
	return nil
}

// isOff reports whether an entry is empty or false. A typo such as "ture" is neither.
func isOff(value string) bool {
	on, err := strconv.ParseBool(cmp.Or(value, "false"))
	return err == nil && !on
}

func mayRestrictAccess(key, value string) bool {
	if key == "modsecurity-snippet" { // Its rules reject nothing for an Ingress in DetectionOnly, and no other Ingress with them is served.
		return mayEnableEngine(value)
	}
	isDefault := key == "global-auth-method" && value == "GET"
	return !isOff(value) && !isDefault && !slices.Contains(harmlessKeys, key) &&
		slices.ContainsFunc(restrictingWords, func(word string) bool { return strings.Contains(strings.ToLower(key), word) })
}
