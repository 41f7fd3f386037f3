package confine

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/internal/re2size"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestExceptionOfAnyLengthCoversItsSpellings(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"/blog", "/docs/api", strings.Repeat("/abcdefghi", 12), "/" + strings.Repeat("ks", 100)} {
		conditions := outsidePrefix(path)
		isExcluded := func(target string) bool {
			return slices.ContainsFunc(conditions, func(c ir.ValueMatch) bool {
				switch c.Kind {
				case ir.ValueExact:
					return strings.EqualFold(target, c.Value)
				case ir.ValuePrefix:
					return strings.HasPrefix(strings.ToLower(target), c.Value)
				}
				return !holds(c, target)
			})
		}
		last := strings.LastIndexByte(path, '/')
		for _, target := range []string{path, path + "/x", path + "?q", path + ";a", path + "%2Fx", strings.ToUpper(path), "/" + path, "/;a" + path,
			path[:last] + "/%2f" + path[last+1:] + "/x"} {
			if !isExcluded(target) {
				t.Errorf("%s does not exclude %s", path, target)
			}
		}
		for _, target := range []string{"/", path + "s", "/a" + path, "/a;b", "//a", "/?to=/" + path} {
			if isExcluded(target) {
				t.Errorf("%s excludes %s", path, target)
			}
		}
		for _, c := range conditions {
			if c.Kind == ir.ValueRegex && !re2size.Fits(c.Value, ir.MinRegexLimit) {
				t.Errorf("%s is too large", c.Value)
			}
		}
	}
}
