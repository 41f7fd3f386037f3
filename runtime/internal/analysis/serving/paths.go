package serving

import (
	"regexp"
	"slices"
	"strings"

	networking "k8s.io/api/networking/v1"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// MayMatchPath reports whether a route object could match a path if it were served. It reads the spec, because the program may lack
// the object. Every path counts as a prefix in any letter case, so that near misses are included.
func MayMatchPath(o *snapshot.Object, path string) bool {
	return slices.ContainsFunc(pathPatternsOf(o), func(p pathPattern) bool { return p.matches(path) })
}

// pathPattern is one path of a route object. The zero value matches every path.
type pathPattern struct {
	// prefix is in lower case. regex is nil if the prefix is the whole condition.
	prefix string
	regex  *regexp.Regexp
}

// comparablePath also lets /shop match the prefix /shop/.
func comparablePath(path string) string { return strings.ToLower(path) + "/" }

func (p pathPattern) matches(path string) bool {
	if !strings.HasPrefix(comparablePath(path), p.prefix) {
		return false
	}
	return p.regex == nil || p.regex.MatchString(path)
}

// newPathPattern lets an invalid pattern match every path.
func newPathPattern(text string, isRegex bool) pathPattern {
	if !isRegex {
		if !strings.HasPrefix(text, "/") {
			return pathPattern{}
		}
		return pathPattern{prefix: strings.ToLower(text)}
	}
	regex, err := regexp.Compile("(?i)^(?:" + text + ")")
	if err != nil {
		return pathPattern{}
	}
	match := ir.Match{PathKind: ir.PathRegex, Path: text}
	return pathPattern{prefix: strings.ToLower(match.CommonPrefix()), regex: regex}
}

func pathPatternsOf(o *snapshot.Object) []pathPattern {
	if o.GroupKind() == ingress.Kind {
		return ingressPatterns(ingress.Spec(o))
	}
	switch spec := o.Spec.(type) {
	case *v3alpha1.MappingSpec:
		return []pathPattern{newPathPattern(spec.Prefix, spec.PrefixRegex)}
	case *gw.HTTPRouteSpec:
		return httpRoutePatterns(spec)
	}
	return []pathPattern{{}}
}

func ingressPatterns(spec *networking.IngressSpec) (patterns []pathPattern) {
	if spec.DefaultBackend != nil {
		return []pathPattern{{}}
	}
	paths := map[string]bool{} // Many hosts can have the same path.
	for _, rule := range spec.Rules {
		if rule.HTTP == nil {
			continue
		}
		for _, p := range rule.HTTP.Paths {
			paths[p.Path] = true
		}
	}
	for path := range paths {
		patterns = append(patterns, newPathPattern(path, false))
		if path != regexp.QuoteMeta(path) { // An annotation can make it a regular expression.
			patterns = append(patterns, newPathPattern(path, true))
		}
	}
	return patterns
}

func httpRoutePatterns(spec *gw.HTTPRouteSpec) (patterns []pathPattern) {
	if len(spec.Rules) == 0 {
		return []pathPattern{{}}
	}
	for _, rule := range spec.Rules {
		if len(rule.Matches) == 0 {
			return []pathPattern{{}}
		}
		for _, m := range rule.Matches {
			if m.Path == nil || m.Path.Value == nil {
				return []pathPattern{{}}
			}
			isRegex := m.Path.Type != nil && *m.Path.Type == gw.PathMatchRegularExpression
			patterns = append(patterns, newPathPattern(*m.Path.Value, isRegex))
		}
	}
	return patterns
}
