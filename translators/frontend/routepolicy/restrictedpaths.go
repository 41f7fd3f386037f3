package routepolicy

import (
	"fmt"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/policyfield"
	"github.com/chancery-gateway/chancery/translators/internal/re2check"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func (t *translation) restrictedPaths(path string, c *v1alpha1.RestrictedPaths) {
	t.Require(path+".prefixes", c.Prefixes != nil)
	t.addGuard(path, ir.Feature{RestrictedPaths: &ir.RestrictedPaths{
		Prefixes: policyfield.Each(t.Checker, path+".prefixes", c.Prefixes, t.restrictedPrefix),
		Allow:    allowList(t, path+".ipAllow", c.IPAllow, t.addressRange),
	}})
}

func (t *translation) restrictedPrefix(path, value string) string {
	m, valid := ir.RestrictedMatch(strings.TrimSuffix(value, "/"))
	limit := max(t.emissary.RegexMaxSize(t.view), ir.MinRegexLimit)
	if !valid {
		t.invalid(path, fmt.Sprintf("%q is not a valid path prefix", value),
			"use segments of letters, digits and -._~ such as /metrics; to restrict all paths, use spec.ipAllow")
	} else if _, err := re2check.Validate(m.PathSpellings(), limit); err != nil {
		t.invalid(path, fmt.Sprintf("the regular expression for the spellings of %q is too large", value),
			"use a prefix with fewer segments, or raise regex_max_size")
	}
	return m.Path
}
