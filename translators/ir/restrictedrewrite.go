package ir

import (
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
)

// RewrittenToRestricted returns an unrestricted path that the route forwards as a restricted one, and that result. With a rewrite of
// /shop/ to /, they are /shop/metrics and /metrics. It returns "" if it finds none; it tries only examples.
func (r *Route) RewrittenToRestricted() (path, forwarded string) {
	var all RestrictedPaths
	for _, f := range r.Features {
		all.Prefixes = append(all.Prefixes, f.Traits().Paths...)
	}
	if r.Forward == nil || all.Prefixes == nil {
		return "", ""
	}
	rewrite := r.pathRewriter()
	if rewrite == nil {
		return "", ""
	}
	// Next to /metrics, /shop/metrics is listed because of this rewrite. Asking for /shop/shop/metrics too would never end.
	backend := RestrictedPaths{Prefixes: slices.DeleteFunc(slices.Clone(all.Prefixes), func(prefix string) bool {
		moved := rewrite(prefix)
		return len(moved) < len(prefix) && endsWithOther(prefix, moved) && all.Covers(moved)
	})}
	bypasses := func(path string) bool {
		return backend.Covers(rewrite(path)) && !all.Covers(path) && r.Match.acceptsPath(path)
	}
	candidates := all.clientPaths(r.replacedFrames())
	for _, c := range candidates {
		if path := c.start + c.end; bypasses(path) {
			return path, rewrite(path)
		}
	}
	// A pattern such as `/shop/.*\.css` matches only paths below the prefix.
	for _, c := range candidates {
		if c.end != "" {
			continue
		}
		// Searching for an ending is slow, and cannot help if the rewrite already moves this directory to an unrestricted place.
		parent := strings.TrimSuffix(c.start, "/")
		if moved := rewrite(parent + "/x"); moved != parent+"/x" && !all.Covers(moved) {
			continue
		}
		for _, path := range r.pathsBelow(parent, all.Prefixes) {
			if bypasses(path) {
				return path, rewrite(path)
			}
		}
	}
	return "", ""
}

// clientPaths returns the frames with each end of a prefix after their start. The rewrite must supply the rest of the prefix.
func (c *RestrictedPaths) clientPaths(frames []pathFrame) (paths []pathFrame) {
	for _, prefix := range c.Prefixes {
		endsWith := func(other string) bool { return endsWithOther(prefix, other) }
		minStart := 0
		if slices.ContainsFunc(c.Prefixes, endsWith) { // It may be listed for another route's rewrite.
			minStart = len("/") + 1
		}
		for start := len(prefix); start >= minStart; start-- {
			for _, frame := range frames {
				paths = append(paths, pathFrame{frame.start + prefix[start:], frame.end})
			}
		}
	}
	return paths
}

func endsWithOther(path, other string) bool {
	return other != path && strings.HasSuffix(path, strings.TrimPrefix(other, "/"))
}

// pathsBelow returns an example below the parent for the pattern of the match, and one for that of the rewrite. It avoids the
// listed prefixes, because listing an earlier example leaves its siblings open.
func (r *Route) pathsBelow(parent string, listed []string) (paths []string) {
	start := parent + "/x" // x.css is a more plausible example than .css
	for slices.ContainsFunc(listed, func(prefix string) bool { return strings.HasPrefix(prefix, start) }) {
		start += "x"
	}
	var patterns []string
	if r.Match.PathKind == PathRegex {
		patterns = append(patterns, r.Match.Path)
	}
	if rewrite := r.Forward.RegexRewrite; rewrite != nil {
		patterns = append(patterns, rewrite.Pattern)
	}
	for _, pattern := range patterns {
		path := completePath(pattern, start)
		if path == "" {
			path = completePath(pattern, parent+"/")
		}
		if path != "" {
			paths = append(paths, path)
		}
	}
	return paths
}

// pathCharacters need no escaping. The most readable come first.
const pathCharacters = "xabcdefghijklmnopqrstuvwyz1234567890-_/.ABCDEFGHIJKLMNOPQRSTUVWXYZ~:@,=+"

// completePath returns a short match of the pattern that begins with start, or "". It ignores assertions such as \b, so the
// caller must check the result.
func completePath(pattern, start string) string {
	program := regexProgram(pattern)
	if program == nil {
		return ""
	}
	// A thread is at an instruction, and has read some bytes of start. After all of them, it adds text.
	type position struct{ pc, read uint32 }
	type thread struct {
		position
		added string
	}
	seen := map[position]bool{}
	for queue := []thread{{position{uint32(program.Start), 0}, ""}}; len(queue) > 0; queue = queue[1:] {
		at := queue[0]
		if seen[at.position] {
			continue
		}
		seen[at.position] = true
		inst, unread := &program.Inst[at.pc], start[at.read:]
		at.pc = inst.Out
		switch inst.Op {
		case syntax.InstMatch:
			if unread == "" {
				return start + at.added
			}
		case syntax.InstAlt, syntax.InstAltMatch:
			queue = append(queue, at, thread{position{inst.Arg, at.read}, at.added})
		case syntax.InstCapture, syntax.InstNop, syntax.InstEmptyWidth:
			needsEnd := inst.Op == syntax.InstEmptyWidth && syntax.EmptyOp(inst.Arg) == syntax.EmptyEndText
			if !needsEnd || unread == "" {
				queue = append(queue, at)
			}
		case syntax.InstRune, syntax.InstRune1, syntax.InstRuneAny, syntax.InstRuneAnyNotNL:
			if unread != "" {
				if inst.MatchRune(rune(unread[0])) {
					queue = append(queue, thread{position{at.pc, at.read + 1}, ""})
				}
			} else if i := strings.IndexFunc(pathCharacters, inst.MatchRune); i >= 0 {
				queue = append(queue, thread{at.position, at.added + pathCharacters[i:i+1]})
			}
		}
	}
	return ""
}

// acceptsPath can miss a path in another letter case.
func (m *Match) acceptsPath(path string) bool {
	if m.PathKind == PathRegex {
		return strings.HasPrefix(path, "/") && regexCoverOf(m.Path).matches(path)
	}
	return m.paths().contains(path)
}

// pathFrame is the text around the part of a path that a rewrite keeps, such as /app/ and .html.
type pathFrame struct{ start, end string }

// replacedFrames returns examples of the text that the route's rewrite replaces. Its pattern can go deeper than the match.
func (r *Route) replacedFrames() (frames []pathFrame) {
	starts, end := []string{r.Match.paths().shortest}, ""
	if r.Match.PathKind == PathRegex {
		starts = append(starts, regexStarts(regexParts(r.Match.Path))...)
	}
	if rewrite := r.Forward.RegexRewrite; rewrite != nil {
		parts := regexParts(rewrite.Pattern)
		starts = append(starts, regexStarts(parts)...)
		for i, re := range parts {
			if i > 0 && re.Op == syntax.OpLiteral {
				end = exampleOf(re)
			}
		}
	}
	slices.Sort(starts)
	for _, start := range slices.Compact(starts) {
		frames = append(frames, pathFrame{start, ""}, pathFrame{start, end})
	}
	return slices.Compact(frames)
}

// maxRegexStarts bounds the search for a team's long pattern.
const maxRegexStarts = 8

// regexStarts returns the start of one match after each part of a pattern: /v, /v1 and /v1/ for `/v\d+/(.*)`.
func regexStarts(pattern []*syntax.Regexp) (starts []string) {
	text := ""
	var visit func(parts ...*syntax.Regexp)
	visit = func(parts ...*syntax.Regexp) {
		for _, re := range parts {
			if len(starts) == maxRegexStarts {
				return
			}
			switch re.Op {
			case syntax.OpConcat, syntax.OpCapture, syntax.OpPlus, syntax.OpQuest:
				visit(re.Sub...)
			case syntax.OpAlternate:
				visit(re.Sub[0])
			case syntax.OpLiteral, syntax.OpCharClass:
				text += exampleOf(re)
				starts = append(starts, text)
			}
		}
	}
	visit(pattern...)
	return starts
}

// exampleOf returns text that a literal or a character class matches, or "".
func exampleOf(re *syntax.Regexp) string {
	switch {
	case re.Op == syntax.OpLiteral && re.Flags&syntax.FoldCase != 0:
		return lowerASCII(string(re.Rune))
	case re.Op == syntax.OpLiteral:
		return string(re.Rune)
	}
	for _, c := range "abcdefghijklmnopqrstuvwxyz1234567890/" {
		for bounds := range slices.Chunk(re.Rune, 2) {
			if bounds[0] <= c && c <= bounds[1] {
				return string(c)
			}
		}
	}
	return ""
}

var groupReference = regexp.MustCompile(`\\(\d)`)

// pathRewriter returns the rewrite of a forwarding route, or nil if it has no valid one.
func (r *Route) pathRewriter() func(string) string {
	switch to, regex := r.Forward.PrefixRewrite, r.Forward.RegexRewrite; {
	case regex != nil:
		re, err := regexp.Compile(regex.Pattern)
		if err != nil {
			return nil
		}
		template := groupReference.ReplaceAllString(regex.Substitution, "$${$1}")
		return func(path string) string { return re.ReplaceAllString(path, template) }
	case to == nil:
		return nil
	case r.Match.PathKind == PathRegex: // Envoy replaces the matched part, which is the whole path.
		return func(string) string { return *to }
	default:
		return func(path string) string { return *to + strings.TrimPrefix(path, r.Match.paths().shortest) }
	}
}
