// Package trace follows one source object to everything that it became in the linked program.
package trace

import (
	"fmt"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/matchtext"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Match describes the requests that a route matches, as in `GET prefix /shop/, header x-user = "a"`.
func Match(m *ir.Match) string { return matchtext.Describe(m) }

// Action says in words what a route does.
func Action(r *ir.Route) string {
	switch {
	case r.Redirect != nil:
		to := []string{}
		add := func(what, v string) {
			if path, _, hasQuery := strings.Cut(v, "?"); hasQuery { // It can hold a token.
				v = path + "?" + plan.HiddenValue
			}
			if v != "" {
				to = append(to, what+" "+v)
			}
		}
		if r.Redirect.HTTPS {
			to = append(to, "https")
		}
		add("scheme", r.Redirect.Scheme)
		add("host", r.Redirect.Host)
		add("path", r.Redirect.Path)
		if r.Redirect.PrefixRewrite != nil {
			add("prefix", *r.Redirect.PrefixRewrite)
		}
		if change := r.Redirect.RegexRewrite; change != nil {
			add("path", change.Pattern+" replaced by "+change.Substitution)
		}
		return fmt.Sprintf("redirect %d to %s", r.Redirect.Code, strings.Join(to, ", "))
	case r.Direct != nil:
		return fmt.Sprintf("answer %d", r.Direct.Status)
	case r.Forward != nil:
		return "forward to " + Targets(r.Forward.Clusters)
	}
	return "nothing"
}

// Targets says in words where weighted clusters lead.
func Targets(clusters []ir.WeightedCluster) string {
	if len(clusters) == 1 {
		return clusters[0].Cluster
	}
	parts := make([]string, len(clusters))
	for i, c := range clusters {
		parts[i] = fmt.Sprintf("%s (weight %d)", c.Cluster, c.Weight)
	}
	return strings.Join(parts, ", ")
}
