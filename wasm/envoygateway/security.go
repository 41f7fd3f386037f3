package main

import (
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// securityGuards lists the guards of a RoutePolicy that a SecurityPolicy can give, with the field that gives each.
var securityGuards = []struct{ name, from string }{
	{"ipAllow", "authorization"},
	{"ipDeny", "authorization"},
	{"authorization", "authorization"},
	{"jwt", "jwt"},
	{"oidc", "oidc"},
	{"basicAuth", "basicAuth"},
	{"externalAuth", "extAuth"},
}

// security returns the specs of the RoutePolicies for a SecurityPolicy.
func (t *translation) security() []object {
	if t.isImplied {
		return t.withPrecedence(t.impliedStreamRules())
	}
	spec := compact(object{
		"cors":         t.cors(t.spec.At("cors")),
		"basicAuth":    ifSet(t.spec.At("basicAuth"), t.basicAuth),
		"externalAuth": ifSet(t.spec.At("extAuth"), t.externalAuth),
		"jwt":          ifSet(t.spec.At("jwt"), t.jwt),
		"oidc":         ifSet(t.spec.At("oidc"), t.oidc),
	})
	maps.Copy(spec, ifSet(t.spec.At("authorization"), t.authorization))
	specs := []object{spec}
	if spec["oidc"] != nil && spec["jwt"] != nil {
		specs = t.combineLoginAndJWT(spec)
	}
	t.reportUnread(t.spec)
	return t.withPrecedence(specs...)
}

// withPrecedence makes the guards replace those of wider policies. By default, the guards of RoutePolicies add up.
func (t *translation) withPrecedence(specs ...object) []object {
	for _, spec := range specs {
		var optional, skipped []string
		for _, g := range securityGuards {
			if spec[g.name] != nil {
				optional = append(optional, g.name)
			}
			if t.overrides(g.from) {
				skipped = append(skipped, g.name)
			}
		}
		spec["optionalGuards"], spec["skipGuards"] = optional, skipped
		compact(spec)
	}
	return specs
}

// overrides reports whether the targets lose the guards that they inherit from a field.
func (t *translation) overrides(field string) bool {
	switch {
	case t.isGateway, t.isImplied:
		return false
	case t.merges:
		// If this call lacks the parent, its field was not merged, and must keep applying.
		return t.spec.At(field).IsSet() && t.inherits(field)
	case t.isStream:
		// Without HTTP, an empty policy does not replace the inherited rules.
		return t.spec.At(field).IsSet()
	}
	return true
}

func (t *translation) cors(f *sdk.Field) object {
	// A RoutePolicy needs an origin. No page can have this one, because the domain is reserved.
	noOrigin := []string{"https://none.invalid"}
	if !f.IsSet() {
		if t.merges || t.isStream || !t.inherits("cors") {
			return nil
		}
		t.warn(f, "the inherited CORS policy is replaced with one that allows no origin, so preflight requests do not reach the backend",
			"if the backend handles CORS itself, set cors in this policy")
		return object{"allowOrigins": noOrigin}
	}
	origins := texts(f.At("allowOrigins"))
	if len(origins) == 0 {
		origins = noOrigin
	}
	credentials := f.At("allowCredentials").Bool()
	// With credentials, browsers ignore "*", and a RoutePolicy rejects it.
	exposed := slices.DeleteFunc(texts(f.At("exposeHeaders")), func(name string) bool { return credentials && name == "*" })
	return compact(object{
		"allowOrigins":     origins,
		"allowMethods":     splitAtCommas(texts(f.At("allowMethods"))),
		"allowHeaders":     splitAtCommas(texts(f.At("allowHeaders"))),
		"exposeHeaders":    splitAtCommas(exposed),
		"allowCredentials": credentials,
		"maxAge":           f.At("maxAge").Text(),
	})
}

// splitAtCommas accepts an entry such as "GET, POST", which works in Envoy Gateway because it joins the entries.
func splitAtCommas(entries []string) []string {
	return strings.Fields(strings.ReplaceAll(strings.Join(entries, " "), ",", " "))
}

func (t *translation) basicAuth(f *sdk.Field) object {
	return compact(object{"secretRef": t.secretRef(f.At("users")), "userHeader": f.At("forwardUsernameHeader").Text()})
}
