package emissary

import (
	"errors"
	"fmt"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"

	"github.com/chancery-gateway/chancery/translators/internal/re2size"
)

// defaultRegexMaxSize is Module regex_max_size' default.
const defaultRegexMaxSize = 200

// checkRegex checks an expression as Envoy will read it: RE2 syntax, and a program that is not larger than limit. It
// returns the number of groups.
func checkRegex(expr string, limit uint32) (groups int, err error) {
	r := analyses.of(expr)
	if r.err != nil {
		return 0, r.err
	}
	if r.size > limit && !r.exact {
		r = analyses.measure(expr)
	}
	if r.size > limit {
		return 0, fmt.Errorf("the regular expression is too large for Envoy: its RE2 program size is %d, and the limit is %d", r.size, limit)
	}
	return r.groups, nil
}

// analysis is what is known about one expression. size is the program's, or, where it is not exact, not below it.
type analysis struct {
	groups int
	size   uint32
	exact  bool
	prefix string // every match starts with it
	err    error
}

// analyses remembers results by expression: equal expressions come from many objects, and from one over and over.
var analyses cache

type cache struct {
	sync.Mutex
	known map[string]analysis
}

// maxAnalyses bounds the memory of a cache; past it the map starts afresh.
const maxAnalyses = 10000

func (c *cache) of(expr string) analysis {
	c.Lock()
	r, known := c.known[expr]
	c.Unlock()
	if known {
		return r
	}
	re, err := parseRegex(expr)
	if err != nil {
		return c.keep(expr, analysis{err: err})
	}
	return c.keep(expr, analysis{groups: re.MaxCap(), prefix: literalPrefix(re), size: re2size.Compile(re).Bound()})
}

// literalPrefix returns the case-sensitive literal that an expression starts with, or "".
func literalPrefix(re *syntax.Regexp) string {
	if re.Op == syntax.OpConcat {
		re = re.Sub[0]
	}
	if re.Op != syntax.OpLiteral || re.Flags&syntax.FoldCase != 0 || slices.Max(re.Rune) > unicode.MaxASCII {
		return ""
	}
	return string(re.Rune)
}

// measure counts the size of a valid expression exactly.
func (c *cache) measure(expr string) analysis {
	re, err := parseRegex(expr)
	if err != nil {
		return c.keep(expr, analysis{err: err})
	}
	return c.keep(expr, analysis{groups: re.MaxCap(), prefix: literalPrefix(re), size: re2size.Compile(re).Size(), exact: true})
}

func (c *cache) keep(expr string, r analysis) analysis {
	c.Lock()
	defer c.Unlock()
	if c.known == nil || len(c.known) >= maxAnalyses {
		c.known = map[string]analysis{}
	}
	c.known[expr] = r
	return r
}

// parseRegex parses an expression as Envoy does, who reads it as Latin-1: each byte is one character.
func parseRegex(expr string) (*syntax.Regexp, error) {
	latin := make([]rune, len(expr))
	for i := range len(expr) {
		latin[i] = rune(expr[i])
	}
	re, err := syntax.Parse(string(latin), syntax.Perl)
	if err != nil {
		return nil, errors.New(explainRegex(expr, err))
	}
	if escape := wideEscape(expr); escape != "" {
		return nil, errors.New("invalid escape sequence: " + escape + "; Envoy supports characters up to \\x{ff}")
	}
	return re, nil
}

// wideEscape returns the first \x{...} past Latin-1, or "".
func wideEscape(expr string) string {
	for i := 0; i+1 < len(expr); i++ {
		if expr[i] != '\\' {
			continue
		}
		rest := expr[i:]
		i++
		end := strings.IndexByte(rest, '}')
		if !strings.HasPrefix(rest, `\x{`) || end < 0 {
			continue
		}
		if n, err := strconv.ParseUint(rest[3:end], 16, 32); err == nil && n > re2size.MaxByte {
			return rest[:end+1]
		}
	}
	return ""
}

// explainRegex says what RE2 says, and what the writer may have meant.
func explainRegex(expr string, err error) string {
	text := err.Error()
	var se *syntax.Error
	if errors.As(err, &se) {
		text = string(se.Code)
		if se.Expr != "" {
			text += ": " + se.Expr
		}
		if se.Code == syntax.ErrMissingRepeatArgument && strings.HasPrefix(expr, "*") {
			text += "; in a regular expression, write \".*\" for the glob \"*\""
		}
	}
	return text
}
