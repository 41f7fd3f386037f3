package strength

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

var (
	office   = []ir.AddressRange{{Prefix: "192.0.2.0", Bits: 24}}
	everyone = []ir.AddressRange{{Prefix: "0.0.0.0"}}
	halves   = []ir.AddressRange{{Prefix: "0.0.0.0", Bits: 1}, {Prefix: "128.0.0.0", Bits: 1}}
	admins   = ir.AuthorizationRule{Claims: []ir.IdentityCondition{{Name: "groups", Values: []string{"admins"}}}}
)

func allow(ranges ...ir.AddressRange) *ir.Feature {
	return &ir.Feature{Addresses: &ir.AddressRules{Allow: ranges}}
}

func deny(ranges ...ir.AddressRange) *ir.Feature {
	return &ir.Feature{Addresses: &ir.AddressRules{Deny: ranges}}
}

func allowRules(rules ...ir.AuthorizationRule) *ir.Feature {
	return &ir.Feature{Authorization: &ir.Authorization{Allow: rules}}
}

func token(keys string, audiences ...string) *ir.Feature {
	return &ir.Feature{JWT: &ir.JWT{Providers: []ir.JWTProvider{{Issuer: "a", JWKS: keys, Audiences: audiences}}}}
}

func limit(requests uint32) *ir.Feature {
	return &ir.Feature{LocalRateLimit: &ir.LocalRateLimit{Requests: requests, IntervalMillis: 1000}}
}

func restrict(prefixes ...string) *ir.Feature {
	return &ir.Feature{RestrictedPaths: &ir.RestrictedPaths{Prefixes: prefixes}}
}

func skippedFrom(f *ir.Feature, ranges []ir.AddressRange) *ir.Feature {
	f.SkipFrom = ranges
	return f
}

func TestStrengthOfEachGuard(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		guard             *ir.Feature
		certain, declared ir.GuardStrength
	}{
		"none":                       {nil, ir.NoGuard, ir.NoGuard},
		"rate limit":                 {limit(1), ir.NoGuard, ir.NoGuard},
		"restricted paths":           {restrict("/metrics"), ir.NoGuard, ir.NoGuard},
		"a translator's filter":      {&ir.Feature{Custom: &ir.CustomFilter{Guard: true}}, ir.NoGuard, ir.NoGuard},
		"deny list":                  {deny(office...), ir.DenyList, ir.DenyList},
		"allow list":                 {allow(office...), ir.AllowList, ir.AllowList},
		"a private /8":               {allow(ir.AddressRange{Prefix: "10.0.0.0", Bits: 8}), ir.AllowList, ir.AllowList},
		"all of IPv4":                {allow(everyone...), ir.NoGuard, ir.AllowList},
		"all of IPv6 and the office": {allow(office[0], ir.AddressRange{Prefix: "::"}), ir.NoGuard, ir.AllowList},
		"both halves":                {allow(halves...), ir.NoGuard, ir.AllowList},
		"JWT":                        {token("k"), ir.Login, ir.Login},
		"optional JWT":               {&ir.Feature{JWT: &ir.JWT{Optional: true}}, ir.NoGuard, ir.NoGuard},
		"JWT except for the office":  {skippedFrom(token("k"), office), ir.AllowList, ir.Login},
		"JWT except for everyone":    {skippedFrom(token("k"), everyone), ir.NoGuard, ir.Login},
		"failOpen":                   {&ir.Feature{ExternalAuth: &ir.ExternalAuth{FailOpen: true}}, ir.NoGuard, ir.Login},
		"admins":                     {allowRules(admins), ir.Login, ir.Login},
		"admins or the office":       {allowRules(admins, ir.AuthorizationRule{Addresses: office}), ir.AllowList, ir.Login},
		"admins or everyone":         {allowRules(admins, ir.AuthorizationRule{Addresses: everyone}), ir.NoGuard, ir.Login},
		"only deny rules":            {&ir.Feature{Authorization: &ir.Authorization{Deny: []ir.AuthorizationRule{admins}}}, ir.DenyList, ir.DenyList},
	} {
		t.Run(name, func(t *testing.T) {
			if certain, declared := Of(c.guard), Declared(c.guard); certain != c.certain || declared != c.declared {
				t.Errorf("got %d and the declared %d, want %d and %d", certain, declared, c.certain, c.declared)
			}
		})
	}
}

func TestEditsOfAGuard(t *testing.T) {
	t.Parallel()
	desk := ir.AddressRange{Prefix: "192.0.2.7", Bits: 32}
	for name, c := range map[string]struct {
		was, now      *ir.Feature
		keeps, widens bool
	}{
		"an equal list":       {allow(office...), allow(office...), true, false},
		"a stricter list":     {allow(office...), allow(desk), true, false},
		"a longer list":       {allow(desk), allow(office...), false, true},
		"all addresses":       {allow(office...), allow(everyone...), false, true},
		"a shorter deny list": {deny(office...), deny(desk), false, false},
		"a higher rate limit": {limit(1), limit(2), false, false},
		"a lower rate limit":  {limit(2), limit(1), true, false},
		"a rotated key":       {token("old", "shop"), token("new", "shop"), false, false},
		"a further audience":  {token("old", "shop"), token("new", "shop", "blog"), false, true},
		"another audience":    {token("k", "shop"), token("k", "blog"), false, false},
		"fewer audiences":     {token("k", "shop", "blog"), token("k", "shop"), true, false},
		"a skipped range":     {token("k"), skippedFrom(token("k"), office), false, true},
		"a further rule":      {allowRules(admins), allowRules(admins, ir.AuthorizationRule{Addresses: office}), false, true},
		"fewer paths":         {restrict("/a", "/b"), restrict("/a"), false, true},
		"more paths":          {restrict("/a"), restrict("/a", "/b"), true, false},
	} {
		t.Run(name, func(t *testing.T) {
			was, now := []*ir.Feature{c.was}, []*ir.Feature{c.now}
			if got := CertainlyHas(now, c.was, was); got != c.keeps {
				t.Errorf("CertainlyHas is %t", got)
			}
			widenings := CertainWidenings(ir.Guards{Features: was}, ir.Guards{Features: now}, &ir.Match{PathKind: ir.PathPrefix, Path: "/"})
			if got := len(widenings) > 0; got != c.widens {
				t.Errorf("CertainWidenings returns %v", widenings)
			}
		})
	}
}
