package bypass

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/irname"
	"github.com/chancery-gateway/chancery/translators/internal/pass/attach"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var (
	codeInherited = snapshot.Notice.Code("CH-ATTACH-721", "A rule inherits the guards of another rule",
		"A header match, a regular expression or a rewrite lets the rule take requests of a guarded rule to the same Service. "+
			"Those requests must pass the other rule's guards, although no policy targets this rule.",
		"If the rule's clients cannot pass the guards, list those in optionalGuards of their policy, and in skipGuards of a policy for this rule. "+
			"Otherwise nothing needs to change.")
	codeRemovedIdentity = snapshot.Notice.Code("CH-ATTACH-722", "A rule removes the identity header of another rule",
		"A guard of another rule tells the same Service the client's identity in a header. The Service cannot tell the rules apart, so this rule "+
			"removes the value that a client sends.",
		"If clients must send the header, verify it with an externalAuth of this rule that lists it in requestHeaders, or use another Service. "+
			"If the other rule is on another host, ipAllow on this rule also keeps the header. "+
			"Otherwise nothing needs to change.")
)

// ruleNote is one part of a note about a rule, which can have many routes on many hosts.
type ruleNote struct {
	ruleName
	// source is the object whose guard has the effect.
	source string
	// details has a path or headers. It is not empty, and many notes can share it.
	details []string
}

type ruleName struct {
	object ir.Origin
	part   string
}

func noteOn(r *ir.Route, source ir.Origin, details ...string) ruleNote {
	return ruleNote{ruleName{cmp.Or(r.Origins...), irname.Part(r)}, source.String(), details}
}

// inheritedBy returns a note for each of the guards that has an effect on the rule, which can skip them.
func inheritedBy(r *rule, guards []attach.RuleGuard, example string) (notes []ruleNote) {
	for _, g := range guards {
		isOfGuard := func(f *ir.Feature) bool { return f.Traits().Protects() && slices.Contains(f.Origins, g.ID.Origin) }
		if r.Forward == nil || slices.ContainsFunc(r.Features, isOfGuard) {
			notes = append(notes, noteOn(r.Route, g.ID.Origin, example))
		}
	}
	return notes
}

func reportInherited(objects *snapshot.Snapshot, notes []ruleNote) []snapshot.Diagnostic {
	return report(objects, notes, codeInherited, func(sources, paths []string) string {
		return fmt.Sprintf("the rule inherits the guards of %s, because it takes requests for %s from a guarded rule to the same Service",
			abridge(sources), paths[0])
	})
}

func reportRemoved(objects *snapshot.Snapshot, notes []ruleNote) []snapshot.Diagnostic {
	return report(objects, notes, codeRemovedIdentity, func(sources, headers []string) string {
		return fmt.Sprintf("the rule removes a client's %s, because its Service gets that identity from a guard of %s", abridge(headers), abridge(sources))
	})
}

// report returns one diagnostic for each rule. describe gets sorted lists without duplicates.
func report(objects *snapshot.Snapshot, notes []ruleNote, code *snapshot.Code, describe func(sources, details []string) string) (out []snapshot.Diagnostic) {
	sources, details := map[ruleName][]string{}, map[ruleName][]string{}
	// The matches of a rule share their list of headers.
	type sharedList struct {
		ruleName
		first *string
	}
	isAdded := map[sharedList]bool{}
	for _, n := range notes {
		sources[n.ruleName] = append(sources[n.ruleName], n.source)
		if list := (sharedList{n.ruleName, &n.details[0]}); !isAdded[list] {
			isAdded[list] = true
			details[n.ruleName] = append(details[n.ruleName], n.details...)
		}
	}
	for name := range sources {
		if o := objects.Get(name.object.GroupKind(), name.object.Namespace, name.object.Name); o != nil {
			out = append(out, o.About(snapshot.Info, code, name.part, describe(distinct(sources[name]), distinct(details[name])), code.Cure))
		}
	}
	return out
}

func distinct(texts []string) []string { return slices.Compact(slices.Sorted(slices.Values(texts))) }

func abridge(texts []string) string {
	const shown = 3
	if len(texts) <= shown {
		return strings.Join(texts, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(texts[:shown], ", "), len(texts)-shown)
}
