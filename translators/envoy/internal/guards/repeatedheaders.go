package guards

import (
	_ "embed"
	"slices"
	"strings"

	configv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// An HTTP auth server can send "x-groups: banned" and "x-groups: staff" as two lines, of which Envoy copies only the last. If a deny
// rule reads the header, Envoy appends each line instead. A script then moves the lines to the request's metadata, and leaves the
// last one. Allow rules and the backend thus get the same value as without the deny rule.

// lastLineScript extends oneIdentityScript with that step.
//
//go:embed lastline.lua
var lastLineScript []byte

// linesMetadata is the namespace in which lastLineScript lists the lines of each repeated header.
const linesMetadata = "chancery.lines"

// RepeatedHeaders returns the sorted names of the headers that a route's deny rules read, and that its HTTP auth servers can repeat.
func RepeatedHeaders(features []*ir.Feature) (names []string) {
	isDenied := map[string]bool{}
	for _, f := range features {
		if f == nil || f.Authorization == nil {
			continue
		}
		for _, rule := range f.Authorization.Deny {
			for _, header := range rule.Headers {
				isDenied[header.Name] = true
			}
		}
	}
	for _, f := range features {
		if f == nil || f.ExternalAuth == nil || keepsEveryLine(f.ExternalAuth) {
			continue
		}
		for _, name := range f.ExternalAuth.ResponseHeaders {
			// Envoy holds a header such as x-request-id in a single line, so it would join the values.
			if isDenied[strings.ToLower(name)] && !f.ExternalAuth.KeepsHeader(name) {
				names = append(names, strings.ToLower(name))
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// keepsEveryLine reports whether the request gets each line from the auth server anyway. oneIdentityScript compares those.
func keepsEveryLine(c *ir.ExternalAuth) bool { return c.Service.GRPC || c.Subrequest }

// divideResponseHeaders returns the headers of an auth server that replace those of the request, and the ones that Envoy appends.
func (b *featureBuilder) divideResponseHeaders(c *ir.ExternalAuth) (replacing, appended []string) {
	for _, name := range c.ResponseHeaders {
		if slices.Contains(b.RepeatedHeaders, strings.ToLower(name)) {
			appended = append(appended, name)
		} else {
			replacing = append(replacing, name)
		}
	}
	return replacing, appended
}

// hasLine is a condition on any line of a header that an auth server has repeated.
func hasLine(name string, value *matcherv3.StringMatcher) *configv3.Principal {
	line := &matcherv3.ValueMatcher{MatchPattern: &matcherv3.ValueMatcher_StringMatch{StringMatch: value}}
	lines := &matcherv3.ListMatcher{MatchPattern: &matcherv3.ListMatcher_OneOf{OneOf: line}}
	return build.HasMetadata(linesMetadata, []string{name}, &matcherv3.ValueMatcher{MatchPattern: &matcherv3.ValueMatcher_ListMatch{ListMatch: lines}})
}
