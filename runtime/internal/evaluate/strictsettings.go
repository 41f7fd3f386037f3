package evaluate

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/access"
	"github.com/chancery-gateway/chancery/snapshot"
)

// strictSettings are the traffic settings of a RoutePolicy that fail like guards.
var strictSettings = []string{"rewrite", "response", "requestHeaders"}

// responseHeadersName matches spellings of responseHeaders, which is only a few edits away from requestHeaders.
var responseHeadersName = regexp.MustCompile(`(?i)^re[sp]\w*head`)

func mayBeStrictSetting(name string) bool {
	return resemblesAny(name, strictSettings) && !responseHeadersName.MatchString(name)
}

// freeFormSetting matches the start of errorPages, or of responseHeaders with fields. With a list, the latter is the wrongly indented
// field of externalAuth, and ignoring it would let clients set identity headers.
var freeFormSetting = regexp.MustCompile(`(?i)^[\s"']*(error_?pages?\b|response_?headers?["']?:[\s{"']*\w[\w-]*["']?:)`)

// isFreeFormSetting reports whether the text holds header names or pages, in which a word such as "security" does not indicate a guard.
func isFreeFormSetting(text string) bool { return freeFormSetting.MatchString(text) }

func removeFreeFormSettings(body map[string]any) {
	spec, _ := body["spec"].(map[string]any)
	maps.DeleteFunc(spec, func(name string, _ any) bool {
		text := fieldText(spec, []any{name})
		return isFreeFormSetting(text) && isTrafficSetting(text)
	})
}

// asksForNewStrictSetting reports whether a broken part names a strict setting that the previous version lacks.
func (p *policyParts) asksForNewStrictSetting(previous *snapshot.Object) bool {
	spec, _ := decodeJSON(previous.Raw)["spec"].(map[string]any)
	known := slices.DeleteFunc(slices.Clone(strictSettings), func(name string) bool { return spec[name] == nil })
	isNew := func(name string) bool { return mayBeStrictSetting(name) && !resemblesAny(name, known) }
	return slices.ContainsFunc(p.broken, func(text string) bool {
		return !strings.HasPrefix(text, "spec: externalAuth: requestHeaders") && slices.ContainsFunc(fieldNames(text), isNew)
	})
}

// isToleratedChange reports whether a weakening is a difference in the forwarded request that no rejected RoutePolicy asks for. The previous
// version of a route keeps its own rewrite and headers.
func (f *Fallback) isToleratedChange(w access.Weakening) bool {
	if w.Guard != access.MissingChange && w.Guard != access.RemovedChange {
		return false
	}
	return !slices.ContainsFunc(w.Origins, func(policy snapshot.Ref) bool {
		x := f.rejections[policy]
		if x == nil || x.drafts == nil {
			return false
		}
		return w.Guard == access.MissingChange || x.meansRemovals()
	})
}

// meansRemovals reports whether a strict setting that the policy's draft lacks is to be removed. A typo can hide the setting or its
// target, and a denied removal must not take effect.
func (x *rejection) meansRemovals() bool {
	if x.class == snapshot.Denied {
		return false
	}
	return !slices.ContainsFunc(x.policyParts().broken, func(text string) bool { return !isTrafficSetting(strings.TrimPrefix(text, "spec: ")) })
}
