package compare

import "fmt"

// This file groups the effects of one kind into a sentence.

// effectKind is a kind of effect, with the words of its sentence: "VERB subject CONNECTIVE other objects".
type effectKind struct{ verb, connective string }

var (
	takesHost   = effectKind{"takes over host", "from"}
	losesHost   = effectKind{"loses host", "to"}
	drainsAll   = effectKind{"drains listener", "because"}
	drainsChain = effectKind{"drains connections of", "because"}
	takes       = effectKind{"takes over", "from"}
	shadows     = effectKind{"shadows", "of"}
	loses       = effectKind{"loses", "to an earlier route:"}
	shares      = effectKind{"shares", "with"}
	changes     = effectKind{"changes", "of"}
	configures  = effectKind{"changes the settings for", "of"}

	// kindsBySeverity lists the most severe kind first.
	kindsBySeverity = []effectKind{takesHost, losesHost, drainsAll, drainsChain, takes, shadows, loses, shares, changes, configures}
)

// group collects the effects of one kind, so that a change of a thousand routes results in one sentence. subjects are the
// hosts, listeners or matches. others are the other objects involved, or the reasons for a drain.
type group struct {
	subjects, others orderedSet
	// example is a request for the first subject, if that is a match.
	example string
}

// orderedSet is a set of strings in the order of insertion.
type orderedSet struct {
	all  []string
	seen map[string]bool
}

func (l *orderedSet) add(text string) {
	if l.seen == nil {
		l.seen = map[string]bool{}
	}
	if !l.seen[text] {
		l.seen[text], l.all = true, append(l.all, text)
	}
}

// sentence names the first subject and the first few others, and counts the rest.
func (g *group) sentence(kind effectKind) string {
	subject := g.subjects.all[0]
	if n := len(g.subjects.all); n > 1 {
		subject = fmt.Sprintf("%s (and %d more)", subject, n-1)
	}
	const maxNamed = 3
	text := kind.verb + " " + subject + " " + kind.connective + " " + g.others.abbreviate(maxNamed)
	if g.example != "" {
		text += "; for example, " + g.example
	}
	return text
}
