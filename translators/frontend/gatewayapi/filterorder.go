package gatewayapi

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// checkFilterOrder warns if earlier filters change a header that the server of an ExternalAuth filter reads or sets. Gateway API asks
// for the written order, but Envoy applies a route's header changes after all guards.
func (t *translation) checkFilterOrder(earlier *filterEffect, feature *ir.Feature) {
	auth := feature.ExternalAuth
	if auth == nil {
		return
	}
	var names []string
	if earlier.rewrite != nil && earlier.rewrite.Hostname != nil {
		names = append(names, "host")
	}
	for _, h := range earlier.request.Add {
		if usesHeader(auth, h.Name) {
			names = append(names, strings.ToLower(h.Name))
		}
	}
	// Without a list of the server's headers, only a removal suggests one of them: it is the usual defense against a forged value.
	maySetAnyHeader := auth.Service.GRPC || auth.AllResponseHeaders
	for _, name := range earlier.request.Remove {
		if maySetAnyHeader || usesHeader(auth, name) {
			names = append(names, strings.ToLower(name))
		}
	}
	if len(names) == 0 {
		return
	}
	slices.Sort(names)
	message := fmt.Sprintf("an earlier filter changes %s, but only after the call to the auth server; "+
		"the server reads the client's value, and its own value is changed", strings.Join(slices.Compact(names), ", "))
	t.warn(codeFilterOrder, feature.At, message, codeFilterOrder.Cure)
}

// usesHeader reports whether an auth server is known to receive or to set a header.
func usesHeader(auth *ir.ExternalAuth, name string) bool {
	name = strings.ToLower(name)
	receivesAll := auth.Service.GRPC && len(auth.RequestHeaders) == 0
	receives := receivesAll || name == "authorization" || slices.Contains(auth.RequestHeaders, name)
	return receives || slices.Contains(auth.ResponseHeaders, name)
}
