package attach

import (
	"net/http"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/internal/re2size"
	"github.com/chancery-gateway/chancery/translators/internal/routecache"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// spellingCache holds the results of ambiguousRoute for one size limit, so that all hosts with a route share its rejection.
type spellingCache struct {
	limit  uint32
	routes routecache.Cache[*ir.Route]
}

func (c *spellingCache) rejection(r *ir.Route) *ir.Route {
	rejection, ok := c.routes.Entries[r]
	if !ok {
		rejection = ambiguousRoute(r.Match, c.limit)
		c.routes.Entries[r] = rejection
	}
	return rejection
}

// ambiguousRoute returns a route that rejects every spelling of the path and host that m matches.
// It returns nil if that needs a regular expression above the size limit.
func ambiguousRoute(m ir.Match, limit uint32) *ir.Route {
	if !matchesAllPaths(&m) {
		m.PathKind, m.Path, m.IgnoreCase = ir.PathRegex, m.PathSpellings(), false
		if !fits(m.Path, limit) {
			return nil
		}
	}
	if i := hostNameAt(&m); i >= 0 {
		host := m.Headers[i]
		pattern := `(?i)` + regexp.QuoteMeta(strings.TrimSuffix(host.Value, ":")) + `\.?(?::.*)?`
		m.Headers = slices.Clone(m.Headers)
		if host.Kind == ir.ValueSuffix {
			pattern, m.Headers = ".*"+pattern, slices.Delete(m.Headers, i, i+1)
		} else { // requests for other hosts do not run the regular expression
			m.Headers[i].Kind, m.Headers[i].Value = ir.ValuePrefix, strings.TrimSuffix(host.Value, ":")
		}
		if !fits(pattern, limit) {
			return nil
		}
		m.Headers = append(m.Headers, ir.ValueMatch{Name: host.Name, Kind: ir.ValueRegex, Value: pattern})
	}
	m.Fraction = nil
	return (&ir.Route{Name: ir.AmbiguousRouteName, Match: m, Origins: []ir.Origin{}}).Closed(http.StatusForbidden, true).Because(ir.ReasonAmbiguous)
}

func matchesAllPaths(m *ir.Match) bool {
	return (&ir.Match{PathKind: m.PathKind, Path: m.Path}).Covers(&ir.Match{PathKind: ir.PathPrefix, Path: "/"})
}

// hostNameAt returns the position of the first condition that names a host without a specific port, or -1. Such a condition
// misses "a.test." and either "a.test" or "a.test:80". A regular expression chooses its own spellings.
func hostNameAt(m *ir.Match) int {
	for i, h := range m.RequiredHosts() {
		if h.Regex {
			continue
		}
		requiresAnyPort := h.Port == ir.AnyPort && h.Possible == ir.WithPort
		if h.Port == "" || requiresAnyPort {
			return i
		}
	}
	return -1
}

func fits(pattern string, limit uint32) bool {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return false
	}
	program := re2size.Compile(re)
	return program.Bound() <= limit || program.Size() <= limit
}
