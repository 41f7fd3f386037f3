package re2match

import "regexp/syntax"

// MayStartWith reports whether the pattern matches some text that starts with the prefix. It ignores assertions such as \b, and
// returns true for a pattern that only RE2 can parse.
func MayStartWith(pattern, prefix string) bool {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return true
	}
	program, _ := syntax.Compile(re.Simplify()) // never fails
	threads := threadSet{}
	threads.add(program, uint32(program.Start))
	for _, r := range prefix {
		next := threadSet{}
		for at := range threads {
			if inst := &program.Inst[at]; len(inst.Rune) > 0 && inst.MatchRune(r) {
				next.add(program, inst.Out)
			}
		}
		threads = next
	}
	return len(threads) > 0
}

// threadSet has positions in a program.
type threadSet map[uint32]bool

// add includes the positions that follow without a character.
func (s threadSet) add(program *syntax.Prog, at uint32) {
	if s[at] {
		return
	}
	s[at] = true
	switch inst := &program.Inst[at]; inst.Op {
	case syntax.InstAlt, syntax.InstAltMatch:
		s.add(program, inst.Out)
		s.add(program, inst.Arg)
	case syntax.InstCapture, syntax.InstEmptyWidth, syntax.InstNop:
		s.add(program, inst.Out)
	}
}
