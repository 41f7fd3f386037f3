package preview

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/matchtext"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file keeps tokens out of the reports of review and diff. A URL's query can have one, and so can any header that a route tests.

const hiddenValue = "xxxxx"

func shownValue(header, value string) string {
	if slices.Contains([]string{":method", ":authority", "x-forwarded-proto"}, header) {
		return value
	}
	return hiddenValue
}

func withoutValues(conditions []ir.ValueMatch) (hidden []ir.ValueMatch) {
	for _, c := range conditions {
		c.Value = shownValue(c.Name, c.Value)
		hidden = append(hidden, c)
	}
	return hidden
}

// HideTokens removes queries and header values from the changes.
func (c *Comparison) HideTokens(changes []access.Change) {
	rules := sync.OnceValue(c.headerRules)
	hide := func(text string) string { return snapshot.RedactURLs(rules().Replace(text)) }
	for i := range changes {
		change := &changes[i]
		change.Message, change.CountsBecause = hide(change.Message), hide(change.CountsBecause)
		for j, guard := range change.Guards {
			change.Guards[j].Detail = hide(guard.Detail)
		}
		for j, guard := range change.RemainingGuards {
			change.RemainingGuards[j] = hide(guard)
		}
		if change.Request == nil {
			continue
		}
		if path, _, hasQuery := strings.Cut(change.Request.Path, "?"); hasQuery {
			change.Request.Path = path + "?" + hiddenValue
		}
		for j, h := range change.Request.Headers {
			change.Request.Headers[j].Value = shownValue(h.Name, h.Value)
		}
	}
}

// HideMatchValues removes the values of headers and query parameters from diagnostics that quote a route's match.
func (c *Comparison) HideMatchValues(lists ...[]snapshot.Diagnostic) {
	conditions := sync.OnceValue(c.matchConditions)
	for _, list := range lists {
		for i, d := range list {
			list[i].Message = snapshot.RedactURLs(conditions().Replace(d.Message))
			list[i].Help = conditions().Replace(d.Help)
		}
	}
}

// matchConditions replaces the description of each condition of a match.
func (c *Comparison) matchConditions() *strings.Replacer {
	hidden := map[string]string{}
	for route := range ir.AllRoutes(slices.Concat(c.old.Program.RouteConfigs, c.now.Program.RouteConfigs)) {
		conditions := slices.Concat(route.Match.Headers, route.Match.Query)
		for i, shown := range withoutValues(conditions) {
			if shown != conditions[i] {
				hidden[matchtext.Condition(conditions[i])] = matchtext.Condition(shown)
			}
		}
	}
	return replacerOf(hidden)
}

// headerRules replaces the description of each authorization's conditions on headers.
func (c *Comparison) headerRules() *strings.Replacer {
	describe := func(h ir.IdentityCondition) string {
		return ir.AuthorizationRule{Headers: []ir.IdentityCondition{h}}.String()
	}
	hidden := map[string]string{}
	for _, config := range slices.Concat(c.old.compared.Program.RouteConfigs, c.now.compared.Program.RouteConfigs) {
		for _, host := range config.VirtualHosts {
			for _, h := range headerConditions(host) {
				hidden[describe(h)] = describe(ir.IdentityCondition{Name: h.Name, Values: []string{hiddenValue}})
			}
		}
	}
	return replacerOf(hidden)
}

func replacerOf(hidden map[string]string) *strings.Replacer {
	var pairs []string
	for _, text := range slices.Backward(slices.Sorted(maps.Keys(hidden))) { // "a|b" must precede "a".
		pairs = append(pairs, text, hidden[text])
	}
	return strings.NewReplacer(pairs...)
}

func headerConditions(host *ir.VirtualHost) (all []ir.IdentityCondition) {
	for _, route := range host.Routes {
		for _, f := range route.Features {
			if f.Authorization == nil {
				continue
			}
			for _, rule := range slices.Concat(f.Authorization.Allow, f.Authorization.Deny) {
				all = append(all, rule.Headers...)
			}
		}
	}
	return all
}
