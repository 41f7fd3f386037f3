package bypass

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/irname"
	"github.com/chancery-gateway/chancery/translators/internal/re2match"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/strength"
)

var codeOvertaken = snapshot.Notice.Code("CH-ATTACH-724", "A longer prefix takes requests from a guarded regular expression",
	"On a Gateway that shares the address of Ingresses, a regular expression counts by its length, so a longer prefix comes first. "+
		"A public /application then serves /application/admin, although .*/admin has a guard. On any other Gateway, the regular expression comes first.",
	"Give the prefix the same guards, or write the guarded rule with prefixes or exact paths.")

// overtakenRegexes returns a warning for each guarded regular expression of an HTTPRoute that loses requests to a longer prefix
// without its guards. The rules are those of a virtual host on the shared address, in their order.
func overtakenRegexes(rules []*rule) (warnings []snapshot.Diagnostic) {
	if !slices.ContainsFunc(rules, isGuardedRegex) {
		return nil
	}
	var prefixes []int
	for i, r := range rules {
		isPrefix := r.paths.PathKind == ir.PathPrefix || r.paths.PathKind == ir.PathSegments
		// A rule that names its host comes first for that reason, on any Gateway.
		if isPrefix && r.host == "" && r.Forward != nil && !r.IsBuiltIn() && !r.IsChallenge() && len(r.Origins) > 0 {
			prefixes = append(prefixes, i)
		}
	}
	slices.SortStableFunc(prefixes, func(a, b int) int { return strings.Compare(rules[a].start, rules[b].start) })
	for i, regex := range rules {
		if !isGuardedRegex(regex) {
			continue
		}
		// A prefix that is longer than the expression must start with its literal text.
		first, _ := slices.BinarySearchFunc(prefixes, regex.start, func(at int, start string) int { return strings.Compare(rules[at].start, start) })
		for _, at := range prefixes[first:] {
			if !strings.HasPrefix(rules[at].start, regex.start) {
				break
			}
			if at < i && overtakes(rules[at], regex) {
				warnings = append(warnings, overtakenWarning(regex, rules[at]))
				break
			}
		}
	}
	return warnings
}

func isGuardedRegex(r *rule) bool {
	return r.Match.PathKind == ir.PathRegex && len(r.Guards) > 0 && cmp.Or(r.Origins...).Kind == "HTTPRoute"
}

// overtakes reports whether the prefix serves some requests of the regular expression without one of its guards.
func overtakes(prefix, regex *rule) bool {
	isLacking := func(f *ir.Feature) bool {
		return f.ControlsAccess() && !strength.CertainlyHas(prefix.Features, f, regex.Features)
	}
	isLonger := len(prefix.paths.Path) >= len(regex.Match.Path) // An Ingress also wins with an equal length.
	areApart := contradict(prefix.Match.Headers, regex.Match.Headers) || contradict(prefix.Match.Query, regex.Match.Query)
	if !isLonger || areApart || !slices.ContainsFunc(regex.Features, isLacking) {
		return false
	}
	if prefix.paths.PathKind == ir.PathPrefix {
		return re2match.MayStartWith(regex.Match.Path, prefix.start)
	}
	return re2match.Full(regex.Match.Path, prefix.start) || re2match.MayStartWith(regex.Match.Path, prefix.start+"/")
}

// contradict reports whether two lists require different values for one name, such as GET and POST.
func contradict(a, b []ir.ValueMatch) bool {
	isExact := func(c ir.ValueMatch) bool { return c.Kind == ir.ValueExact && !c.Invert }
	return slices.ContainsFunc(a, func(x ir.ValueMatch) bool {
		return slices.ContainsFunc(b, func(y ir.ValueMatch) bool {
			return x.Name == y.Name && isExact(x) && isExact(y) && !strings.EqualFold(x.Value, y.Value)
		})
	})
}

func overtakenWarning(regex, prefix *rule) snapshot.Diagnostic {
	other := "a longer prefix of another namespace"
	if prefix.namespace() == regex.namespace() {
		other = fmt.Sprintf("the longer prefix %s of %s", prefix.start, prefix.Origins[0])
	}
	return snapshot.Diagnostic{Severity: snapshot.Warning, Code: codeOvertaken, Object: regex.Origins[0], Path: irname.Part(regex.Route),
		Message: fmt.Sprintf("%s takes requests from %q, and lacks its guards", other, regex.Match.Path), Help: codeOvertaken.Cure}
}
