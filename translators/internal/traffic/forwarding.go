package traffic

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/policyfield"
	"github.com/chancery-gateway/chancery/translators/internal/re2check"
	"github.com/chancery-gateway/chancery/translators/internal/substitution"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// These settings change the path and the protocol with which a request is forwarded.

var rewriteSetting = &setting[v1alpha1.Rewrite, ir.RegexRewrite]{
	path:      "spec.rewrite",
	from:      func(s *spec) *v1alpha1.Rewrite { return s.Rewrite },
	to:        func(s *values) **ir.RegexRewrite { return &s.Rewrite },
	translate: rewrite,
	own:       func(r *Route, _ *ir.RegexRewrite) (*ir.RegexRewrite, bool) { return nil, hasOwnRewrite(r) },
	route:     setRewrite,
}

var _ = snapshot.Notice.Code("CH-ATTACH-064", "A rewrite lets clients leave its directory",
	"This code is no longer reported. It meant that a rewrite could turn /pub../admin into /public/../admin. Such a request gets 403.",
	"Upgrade Chancery.")

func setRewrite(r *Route, to *ir.RegexRewrite) {
	r.Forward.PrefixRewrite, r.Forward.RegexRewrite = nil, to
	if message, help := substitution.CheckResults(to, &r.Match); message != "" {
		message = fmt.Sprintf("on %s, %s", r.Source.Ref, message)
		r.Diagnostics = append(r.Diagnostics, r.Rewriter.About(snapshot.Warning, substitution.CodeInvalidPath, "spec.rewrite", message, help))
	}
}

func rewrite(t policyfield.Checker, path string, c *v1alpha1.Rewrite) *ir.RegexRewrite {
	t.Require(path+".pattern", c.Pattern != "")
	groups, err := re2check.Validate(c.Pattern, math.MaxUint32) // The front end knows the size limit.
	if err != nil {
		t.Invalid(path+".pattern", err.Error(), "use RE2 syntax")
	} else if err := substitution.Check(c.Substitution, groups); err != nil {
		t.Invalid(path+".substitution", err.Error(), "")
	}
	if strings.ContainsAny(c.Substitution, " #") || strings.ContainsFunc(c.Substitution, unicode.IsControl) {
		t.Invalid(path+".substitution", `a path cannot contain a space, "#" or a control character`, "percent-encode the character")
	}
	if dollarGroup.MatchString(c.Substitution) {
		t.Invalid(path+".substitution", `"$" does not refer to a group`, `write \1 for $1 and \2 for $2, or %24 for a dollar sign`)
	}
	return substitution.WithLeadingSlash(&ir.RegexRewrite{Pattern: c.Pattern, Substitution: c.Substitution}, fitsEveryLimit)
}

// fitsEveryLimit reports whether a pattern is valid, and within the size that Envoy always accepts.
func fitsEveryLimit(pattern string) bool {
	_, err := re2check.Validate(pattern, ir.MinRegexLimit)
	return err == nil
}

// dollarGroup matches a reference to a group as nginx writes it, which Envoy would send to the backend literally.
var dollarGroup = regexp.MustCompile(`\$\{?[0-9]`)

// hasOwnRewrite does not count the rewrite to "/" that Mappings and Emissary's Ingresses have by default.
func hasOwnRewrite(r *Route) bool {
	prefix := r.Forward.PrefixRewrite
	if prefix == nil {
		return r.Forward.RegexRewrite != nil
	}
	return *prefix != "/" || r.Mapping.Rewrite != nil || r.Source.Kind == "HTTPRoute"
}

var upgradesSetting = &setting[[]string, []string]{
	path:      "spec.upgrades",
	from:      func(s *spec) *[]string { return nonNil(s.Upgrades) },
	to:        func(s *values) **[]string { return &s.Upgrades },
	translate: upgrades,
	own:       func(r *Route, _ *[]string) (*[]string, bool) { return nil, r.Mapping.AllowUpgrade != nil },
	route:     addUpgrades,
}

func nonNil[T any](list []T) *[]T {
	if list == nil {
		return nil
	}
	return &list
}

var protocolName = regexp.MustCompile(`^[\w.+-]+(/[\w.+-]+)?$`)

// tunnels are the upgrades after which a client could send requests for any path to the backend, past the guards of other routes.
var tunnels = []string{"connect", "connect-udp", "h2", "h2c", "http", "tls"}

func upgrades(t policyfield.Checker, path string, list *[]string) *[]string {
	return new(policyfield.Each(t, path, *list, func(path, name string) string {
		name = strings.ToLower(name)
		protocol, _, _ := strings.Cut(name, "/")
		if !protocolName.MatchString(name) {
			t.Invalid(path, fmt.Sprintf("%q is not a valid protocol", name), "use a value such as websocket or spdy/3.1")
		} else if slices.Contains(tunnels, protocol) {
			t.Invalid(path, fmt.Sprintf("an upgrade to %q would let requests bypass routing and guards", name), "remove the entry")
		}
		return name
	}))
}

// addUpgrades keeps the API's default, such as WebSocket for an HTTPRoute. Envoy rejects a route that lists a protocol twice.
func addUpgrades(r *Route, names *[]string) {
	for _, name := range *names {
		if !slices.ContainsFunc(r.Forward.Upgrades, func(other string) bool { return strings.EqualFold(other, name) }) {
			r.Forward.Upgrades = append(slices.Clip(r.Forward.Upgrades), name)
		}
	}
}

var grpcWebSetting = &setting[bool, ir.Feature]{
	path: "spec.grpcWeb",
	from: func(s *spec) *bool { return s.GRPCWeb },
	to:   func(s *values) **ir.Feature { return &s.GRPCWeb },
	translate: func(t policyfield.Checker, path string, enabled *bool) *ir.Feature {
		if !*enabled {
			return &ir.Feature{}
		}
		return &ir.Feature{Origins: []ir.Origin{t.Policy}, At: path, GRPCWeb: &ir.GRPCWeb{}}
	},
	route: func(r *Route, f *ir.Feature) {
		if f.GRPCWeb != nil {
			r.Features = append(r.Features, f)
		}
	},
}
