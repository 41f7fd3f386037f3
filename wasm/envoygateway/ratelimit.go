package main

import (
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// rateLimits returns a localRateLimit for each rule that has an equivalent.
func (t *translation) rateLimits(f *sdk.Field) (limits []object) {
	if t.oneOf(f.At("type"), "Local", "Global") != "Local" {
		markRead(f.At("local")) // The deprecated type turns the other list off.
		return nil
	}
	rules := f.At("local", "rules").List()
	for _, rule := range rules {
		limit := t.rateLimit(rule)
		if limit == nil {
			markRead(rule)
			continue
		}
		if len(rules) > 1 && len(rule.At("clientSelectors").List()) == 0 {
			t.warn(rule, "this limit also counts the requests that match the other rules", "raise it to the total for all clients")
		}
		limits = append(limits, limit)
	}
	return limits
}

// rateLimit returns nil for a rule that it has reported. It checks each value, because an invalid limit would close the routes.
func (t *translation) rateLimit(rule *sdk.Field) object {
	if rule.At("shadowMode").Bool() {
		t.unsupported(rule, "a limit cannot run in shadowMode", "remove shadowMode to enforce the limit")
		return nil
	}
	requests, _ := rule.At("limit", "requests").Int()
	unit := rule.At("limit", "unit").Text()
	if requests < 1 || requests >= 1<<31 || !slices.Contains([]string{"Second", "Minute", "Hour"}, unit) {
		t.unsupported(rule.At("limit"), "a limit must allow 1 to 2147483647 requests per Second, Minute or Hour",
			"use one of these units; to reject all requests, use a SecurityPolicy")
		return nil
	}
	limit := t.buckets(rule.At("clientSelectors"))
	if limit == nil {
		t.unsupported(rule.At("clientSelectors"), "a limit cannot apply to only some requests of a route, so this rule is dropped",
			"use one Distinct header or a Distinct sourceCIDR of 0.0.0.0/0, and match paths and methods in a rule of the HTTPRoute")
		return nil
	}
	limit["requests"], limit["unit"] = requests, unit
	return limit
}

// buckets returns the fields that give each client its own bucket, or nil if the selectors have no equivalent.
func (t *translation) buckets(list *sdk.Field) object {
	selectors := list.List()
	if len(selectors) == 0 {
		return object{}
	}
	if len(selectors) > 1 || len(selectors[0].Keys()) > 1 {
		return nil
	}
	isDistinct := func(match *sdk.Field) bool {
		return match.At("type").Text() == "Distinct" && !match.At("invert").Bool()
	}
	cidr := selectors[0].At("sourceCIDR")
	if isDistinct(cidr) && slices.Contains(everyAddress, cidr.At("value").Text()) {
		return object{"perClientAddress": true}
	}
	headers := selectors[0].At("headers").List()
	if len(headers) != 1 || !isDistinct(headers[0]) {
		return nil
	}
	name := strings.ToLower(headers[0].At("name").Text())
	if name == "" || name == "host" || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-_") != "" {
		return nil
	}
	t.warn(headers[0], "requests without this header share one bucket, where Envoy Gateway does not count them", "check that all clients send the header")
	return object{"perHeader": name}
}
