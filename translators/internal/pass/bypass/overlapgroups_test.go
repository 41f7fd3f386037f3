package bypass

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/internal/re2match"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestCopiesListEachPathInAllItsSpellings(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(words ...string) string { return words[random.IntN(len(words))] }
	path := func() string {
		return "/shop/" + pick("a", "ab", "admin", "Keys", "v1:x") + pick("", "", "/a", "/users", "/") + pick("", fmt.Sprint(random.IntN(30)))
	}
	for _, kind := range []ir.PathKind{ir.PathExact, ir.PathPrefix, ir.PathSegments} {
		var paths []string
		for range 40 {
			paths = append(paths, path())
		}
		paths = distinct(paths)
		p := &overlapPass{Stage: &Stage{overlaps: overlapCache{limit: ir.DefaultRegexLimit}}, chunks: map[pathsKey][][]ir.ValueMatch{}}
		key := pathsKey{kind: kind, isGuarded: true}
		copies := p.conditionsFor(key, paths)
		if len(copies) < 2 || len(copies) > len(paths)/4 {
			t.Errorf("%d paths of the kind %s need %d copies", len(paths), kind, len(copies))
		}
		for range 100 {
			request := strings.Replace(path(), pick("/a", "/u", "/s"), pick("/a", "//A", "%2Fa", "/u", ";x/s"), 1) + pick("", "/", "x", "?a")
			var got, want bool
			for _, conditions := range copies {
				got = got || re2match.Full(conditions[0].Value, request)
			}
			for _, one := range paths {
				want = want || re2match.Full(onTarget(guardedPatterns(&ir.Match{PathKind: kind, Path: one}, ir.DefaultRegexLimit)...)[0].Value, request)
			}
			if got != want {
				t.Errorf("the copies for %s paths match %s: %t", kind, request, got)
			}
		}
	}
}
