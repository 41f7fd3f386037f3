package substitution

import (
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// maxExamples bounds the texts for one part of a pattern.
const maxExamples = 32

// examplePaths returns paths of the route that exercise the branches of a valid pattern.
func examplePaths(pattern string, route *ir.Match) (paths []string) {
	tree, _ := syntax.Parse(pattern, syntax.Perl)
	starts := examples(tree.Simplify())
	if route.PathKind != ir.PathRegex {
		starts = append(starts, route.Path)
	}
	routePaths := ir.Match{PathKind: route.PathKind, Path: route.Path, IgnoreCase: route.IgnoreCase}
	for _, start := range starts {
		for _, path := range []string{start, strings.TrimSuffix(start, "/") + "/x"} {
			if strings.HasPrefix(path, "/") && routePaths.Covers(&ir.Match{PathKind: ir.PathExact, Path: path}) {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

// examples returns texts that a simplified pattern matches.
func examples(re *syntax.Regexp) (texts []string) {
	switch re.Op {
	case syntax.OpLiteral:
		if re.Flags&syntax.FoldCase != 0 {
			return []string{strings.ToLower(string(re.Rune))}
		}
		return []string{string(re.Rune)}
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return []string{"x"}
	case syntax.OpCharClass:
		return classExamples(re.Rune)
	case syntax.OpCapture, syntax.OpPlus:
		return examples(re.Sub[0])
	case syntax.OpStar, syntax.OpQuest:
		return append([]string{""}, examples(re.Sub[0])...)
	case syntax.OpAlternate:
		for _, branch := range re.Sub {
			texts = append(texts, examples(branch)...)
		}
		return texts
	case syntax.OpConcat:
		texts = []string{""}
		for _, part := range re.Sub {
			texts = combinations(texts, examples(part))
		}
		return texts
	}
	return []string{""}
}

// classExamples returns one character of a class, which consists of ranges. It prefers those that are usual in a path.
func classExamples(ranges []rune) []string {
	for _, c := range "x1abcdefghijklmnopqrstuvwyz023456789X-_./" {
		for bounds := range slices.Chunk(ranges, 2) {
			if bounds[0] <= c && c <= bounds[1] {
				return []string{string(c)}
			}
		}
	}
	return nil
}

func combinations(starts, ends []string) (texts []string) {
	for _, start := range starts {
		for _, end := range ends {
			texts = append(texts, start+end)
		}
	}
	return texts[:min(len(texts), maxExamples)]
}
