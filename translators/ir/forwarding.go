package ir

import (
	"slices"
	"strings"
)

// forwardingHeaders are those in which a proxy describes the client's request. Envoy itself protects x-forwarded-proto.
var forwardingHeaders = []string{"forwarded", "x-forwarded-for", "x-forwarded-host", "x-forwarded-port", "x-forwarded-prefix", "x-real-ip"}

// HeadersOnlyFromProxies returns the request headers that the chain accepts only from the ranges of TrustedProxies. A chain that
// counts its proxies cannot recognize them, and accepts all headers.
func (c *HTTPChain) HeadersOnlyFromProxies() []string {
	knowsItsProxies := c.TrustedProxies.Ranges != "" || c.OverwritesForwardedProto()
	if !c.ProtectForwardingHeaders || !knowsItsProxies {
		return nil
	}
	return slices.Clone(forwardingHeaders)
}

// HeadersRemovedEarly returns the headers that every request loses before Envoy determines its client and its route.
func (c *HTTPChain) HeadersRemovedEarly() []string {
	names := strings.FieldsFunc(c.RemoveRequestHeaders, func(r rune) bool { return r == ',' })
	if c.TrustedProxies.Ranges != "" { // Only a filter can compare the peer with the ranges, and filters run after routing.
		return names
	}
	return append(names, c.HeadersOnlyFromProxies()...)
}
