package salvage

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// policyParts divides a rejected RoutePolicy into what can be decoded and what cannot.
type policyParts struct {
	// body is the JSON document without its broken traffic settings.
	body map[string]any
	// broken holds the text of each part with an error, apart from traffic settings.
	broken []string
	// repaired is set if there was a broken part that the policy works without.
	repaired bool
	// unknown is set if one of those parts is a field of the spec whose purpose is not known, or a misplaced field of a guard.
	unknown bool
}

func (r Rejected) policyParts() (p policyParts) {
	if r.Document != nil {
		return r.Document.policyParts()
	}
	if r.Written != nil {
		p.body = decodeJSON(r.Written.Raw)
	}
	for _, e := range r.Errors {
		if steps := resolve(p.body, e.Path); !p.isInHarmlessSetting(steps) {
			p.broken = append(p.broken, brokenText(p.body, steps))
		}
	}
	return p
}

// Each unknown field is compared with all known names. A policy that exceeds both limits is not examined, and counts as a guard.
const (
	maxErrors = 100
	maxFields = 10_000
)

func (doc *Document) policyParts() policyParts {
	p := policyParts{body: decodeJSON(doc.json)}
	if unparsed := doc.skipped + doc.unclosed; looksLikeTrafficSetting(unparsed) {
		p.repaired = true
	} else if unparsed != "" {
		p.broken = append(p.broken, unparsed)
	}
	errors := p.decodingErrors()
	isTooBroken := len(errors) > maxErrors && bytes.Count(doc.json, []byte(`":`)) > maxFields
	p.unknown = isTooBroken
	for i := 0; i < MaxRepairs && !isTooBroken; i++ {
		removed := false
		for _, e := range errors {
			if p.removeHarmless(resolve(p.body, e.Path)) {
				removed = true
			}
		}
		if !removed {
			break
		}
		p.repaired = true
		errors = p.decodingErrors()
	}
	for _, e := range errors {
		steps := resolve(p.body, e.Path)
		p.broken = append(p.broken, brokenText(p.body, steps))
		p.unknown = p.unknown || hasUnknownPurpose(steps) || p.holdsGuardField(steps)
	}
	return p
}

func (p *policyParts) decodingErrors() []snapshot.Diagnostic {
	_, found := api.Decode(encodeJSON(p.body), snapshot.Source{}, nil)
	return slices.DeleteFunc(found, func(d snapshot.Diagnostic) bool { return d.Severity != snapshot.Error })
}

// hasUnknownPurpose reports whether a broken field, which is not a traffic setting, is directly in the spec and selects no routes.
func hasUnknownPurpose(steps []any) bool {
	if len(steps) != 2 || steps[0] != "spec" {
		return false
	}
	name := fmt.Sprint(steps[1])
	return !isTargetField(name) && !isSelectorField(name)
}

// holdsGuardField reports whether the broken field is in a traffic setting that has a misplaced field other than a target.
func (p *policyParts) holdsGuardField(steps []any) bool {
	name, value := p.outerField(steps)
	if !slices.Contains(trafficSettings, name) {
		return false
	}
	return slices.ContainsFunc(misplacedFields(name, value), func(field string) bool { return !resembles(field, targetFields...) })
}

// outerField returns the field of the spec that has the steps, or a field next to the spec that may be indented too little.
func (p *policyParts) outerField(steps []any) (name string, value any) {
	isInOtherField := len(steps) > 1 && steps[0] != "spec"
	if len(steps) == 0 || isInOtherField {
		return "", nil
	}
	outer := steps[:min(len(steps), 2)]
	return fmt.Sprint(outer[len(outer)-1]), lookup(p.body, outer...)
}

func (p *policyParts) isInHarmlessSetting(steps []any) bool {
	name, value := p.outerField(steps)
	return name != "" && isHarmlessSetting(name, value)
}

// removeHarmless leaves out a broken field if that lets no further request through. It reports whether it did.
func (p *policyParts) removeHarmless(steps []any) bool {
	if len(steps) == 3 && steps[1] == "ipAllow" {
		return p.disableAllowedAddress(steps)
	}
	if !p.isInHarmlessSetting(steps) {
		return false
	}
	setting := steps[:min(len(steps), 2)]
	if slices.Equal(steps, []any{"spec", "backend", "tls"}) && lookup(p.body, steps...) != false {
		store(p.body, steps, map[string]any{}) // The author of "tls: true" does not want GET / sent in clear text.
		return true
	}
	if setting[len(setting)-1] == "backend" {
		// Only the broken field goes, so that an error next to backend.tls, or inside it, does not turn TLS off.
		setting = steps
	}
	store(p.body, setting, nil)
	return true
}

// disableAllowedAddress turns an entry of ipAllow, such as the number 10.1, into a string. The front end ignores that entry, and
// fails closed if no valid one remains. It returns false for an entry such as "- jwt: {}", which is a misplaced guard.
func (p *policyParts) disableAllowedAddress(steps []any) bool {
	text := string(encodeJSON(lookup(p.body, steps...)))
	if slices.ContainsFunc(fieldNames(text), mayBeGuard) {
		return false
	}
	store(p.body, steps, text)
	return true
}

// brokenText is fieldText for a broken part of a RoutePolicy. Of a selector, it keeps only the guards that are indented into it,
// because a label such as "auth" is not a guard.
func brokenText(body map[string]any, steps []any) string {
	text := fieldText(body, steps)
	inSelector := len(steps) >= 2 && steps[0] == "spec" && isSelectorField(fmt.Sprint(steps[1]))
	if !inSelector {
		return text
	}
	if len(steps) > 3 && steps[3] == "matchLabels" {
		return ""
	}
	guards := slices.DeleteFunc(fieldNames(text), func(name string) bool { return !isGuard(name) })
	return strings.Join(guards, "\n")
}

func namesIn(parts []string) []string { return fieldNames(strings.Join(parts, "\n")) }

// OnlyTrafficSettingsAreBroken reports whether the targets, guards and strict settings of a RoutePolicy can be taken as written.
func (r Rejected) OnlyTrafficSettingsAreBroken() bool {
	return len(r.policyParts().broken) == 0
}

// asksForNewGuard reports whether a broken part names a restriction that the previous version lacks. If that version has only
// ipDeny, "ipDenny" is the same guard and GET /admin keeps working, but "ipAlow" is a new one. previous may be nil.
func (p *policyParts) asksForNewGuard(previous *snapshot.Object) bool {
	if previous == nil {
		return false
	}
	spec := specOf(previous)
	for _, guard := range scopedGuards {
		isElsewhere := func(text string) bool { return !resembles(guard.Name(), fieldNames(text)...) }
		if spec[guard.Name()] != nil && slices.ContainsFunc(p.broken, isElsewhere) {
			// The ipAllow of some paths is not an earlier version of an "ipAlow" for the whole route.
			spec[guard.Name()] = map[string]any{guard.Scope: nil}
		}
	}
	known := fieldNames(string(encodeJSON(spec)))
	isNew := func(name string) bool { return mayBeGuard(name) && !resembles(name, known...) }
	return slices.ContainsFunc(namesIn(p.broken), isNew) || p.asksForNewStrictSetting(spec)
}

func (p *policyParts) asksForNewStrictSetting(previousSpec map[string]any) bool {
	known := slices.DeleteFunc(slices.Clone(strictSettings), func(name string) bool { return previousSpec[name] == nil })
	isNew := func(name string) bool { return mayBeStrictSetting(name) && !resembles(name, known...) }
	return slices.ContainsFunc(p.broken, func(text string) bool {
		onlySharesName := strings.HasPrefix(text, "spec: externalAuth: requestHeaders")
		return !onlySharesName && slices.ContainsFunc(fieldNames(text), isNew)
	})
}
