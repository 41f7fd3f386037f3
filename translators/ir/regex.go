package ir

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
)

// Many passes ask about the same regular expressions. The results are cached by text and not stored in the routes, because
// passes and Wasm modules edit copies of routes, in which a stored result would go stale.
var (
	regexHost    = cached(parseRegexHost, maxCachedRegexes)
	regexPrefix  = cached(parseRegexPrefix, maxCachedRegexes)
	regexCoverOf = cached(parseRegexCover, maxCompiledRegexes)
	regexProgram = cached(parseRegexProgram, maxCompiledRegexes)
)

const (
	maxCachedRegexes   = 1 << 15
	maxCompiledRegexes = 1 << 10 // Each takes kilobytes.
)

func cached[T any](parse func(pattern string) T, size int) func(string) T {
	results, _ := lru.New[string, T](size) // fails only for a size below 1
	return func(pattern string) T {
		result, ok := results.Get(pattern)
		if !ok {
			result = parse(pattern)
			results.Add(pattern, result)
		}
		return result
	}
}

// parseRegexPrefix returns the text with which every match starts.
func parseRegexPrefix(pattern string) string {
	re, err := regexp.Compile(pattern)
	if err != nil {
		return ""
	}
	prefix, _ := re.LiteralPrefix()
	return prefix
}

// parseRegexProgram returns nil for an invalid pattern.
func parseRegexProgram(pattern string) *syntax.Prog {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil
	}
	program, _ := syntax.Compile(re.Simplify()) // never fails
	return program
}

// parseRegexHost reads the syntax tree from its end: ports, an optional dot, and the name.
func parseRegexHost(pattern string) HostMatch {
	parts := regexParts(pattern)
	end := len(parts)
	for end > 0 && isPort(parts[end-1]) {
		end--
	}
	ports := parts[end:]
	dot := end > 0 && parts[end-1].Op == syntax.OpQuest && isLiteral(parts[end-1].Sub[0], ".")
	if dot {
		end--
	}
	h := regexName(parts[:end])
	if len(ports) > 0 {
		h.Port, h.Possible = AnyPort, AllPorts
		h.Approximate = h.Approximate || len(ports) > 1 || !isAnyPortOrNone(ports[0])
	}
	h.Dot, h.Regex = dot, true
	return h
}

// regexParts returns the concatenated parts of a pattern, or nil if it is invalid. Envoy matches whole values, so anchors at the
// ends mean nothing.
func regexParts(pattern string) []*syntax.Regexp {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil
	}
	if re.Op != syntax.OpConcat {
		return []*syntax.Regexp{re}
	}
	parts := re.Sub
	if parts[0].Op == syntax.OpBeginText {
		parts = parts[1:]
	}
	if last := len(parts) - 1; parts[last].Op == syntax.OpEndText {
		parts = parts[:last]
	}
	return parts
}

// regexName describes the parts before the port. Only a literal at their end limits the name.
func regexName(parts []*syntax.Regexp) HostMatch {
	last := len(parts) - 1
	if last < 0 || parts[last].Op != syntax.OpLiteral {
		return hostsWithin("*")
	}
	text := lowerASCII(string(parts[last].Rune))
	name := hostname.WithoutPort(text)
	h := HostMatch{Name: name, Possible: WithoutPort, ignoreCase: parts[last].Flags&syntax.FoldCase != 0}
	isWhole := name == text && !strings.ContainsAny(name, "*[")
	if last > 0 {
		dot := strings.IndexByte(name, '.')
		if dot < 0 {
			return hostsWithin("*")
		}
		h.Name, h.oneLabel = "*"+name[dot:], isAnyLabel(parts[0])
		isWildcard := h.oneLabel || isAnyText(parts[0])
		isWhole = isWhole && last == 1 && dot == 0 && isWildcard
	}
	if !isWhole {
		return hostsWithin(h.Name)
	}
	return h
}

// isPort reports whether re matches only text that is empty or starts with a colon.
func isPort(re *syntax.Regexp) bool {
	re = unwrap(re)
	if re.Op == syntax.OpConcat {
		re = re.Sub[0]
	}
	return re.Op == syntax.OpLiteral && re.Rune[0] == ':'
}

// isAnyPortOrNone reports whether re is an optional colon with any number of digits, or with any text.
func isAnyPortOrNone(re *syntax.Regexp) bool {
	port := unwrap(re).Sub
	if re.Op != syntax.OpQuest || len(port) != 2 || !isLiteral(port[0], ":") || port[1].Op != syntax.OpStar {
		return false
	}
	return isAnyText(port[1]) || repeatsClass(port[1], '0', '9')
}

// unwrap removes the groups and question marks around re.
func unwrap(re *syntax.Regexp) *syntax.Regexp {
	for re.Op == syntax.OpQuest || re.Op == syntax.OpCapture {
		re = re.Sub[0]
	}
	return re
}

func isLiteral(re *syntax.Regexp, text string) bool {
	return re.Op == syntax.OpLiteral && string(re.Rune) == text
}

func repeats(re *syntax.Regexp) bool { return re.Op == syntax.OpStar || re.Op == syntax.OpPlus }

// repeatsClass reports whether re repeats the class with the given pairs of first and last characters.
func repeatsClass(re *syntax.Regexp, ranges ...rune) bool {
	return repeats(re) && re.Sub[0].Op == syntax.OpCharClass && slices.Equal(re.Sub[0].Rune, ranges)
}

func isAnyText(re *syntax.Regexp) bool { return repeats(re) && re.Sub[0].Op == syntax.OpAnyCharNotNL }

func isAnyLabel(re *syntax.Regexp) bool { return repeatsClass(re, 0, '.'-1, '.'+1, unicode.MaxRune) }
