package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// tokenLocation is an entry of a JWT provider's "from" in a RoutePolicy.
type tokenLocation struct {
	Header string `json:"header,omitempty"`
	Prefix string `json:"prefix,omitempty"`
	Cookie string `json:"cookie,omitempty"`
	Query  string `json:"query,omitempty"`
}

var (
	bearerToken = tokenLocation{Header: "authorization", Prefix: "Bearer "}
	queryToken  = tokenLocation{Query: "access_token"}
)

func (t *translation) jwt(f *sdk.Field) object {
	var providers []object
	for _, p := range f.At("providers").List() {
		providers = append(providers, t.jwtProvider(p))
	}
	if len(providers) == 0 {
		t.unsupported(f, "there is no provider", "write a list in providers")
		return nil
	}
	return compact(object{"providers": providers, "optional": f.At("optional").Bool()})
}

func (t *translation) jwtProvider(f *sdk.Field) object {
	markRead(f.At("name")) // Only authorization rules use it.
	var claims []object
	for _, c := range f.At("claimToHeaders").List() {
		claims = append(claims, object{"claim": literal(t.claimName(c)), "header": t.required(c.At("header"))})
	}
	provider := object{
		"issuer":          literal(f.At("issuer").Text()),
		"audiences":       literals(f.At("audiences")),
		"claimsToHeaders": claims,
		"from":            t.tokenLocations(f.At("extractFrom")),
	}
	remote, local := f.At("remoteJWKS"), f.At("localJWKS")
	switch {
	case remote.IsSet() == local.IsSet():
		t.unsupported(f, "exactly one of remoteJWKS and localJWKS must be set", "name one source of keys")
	case remote.IsSet():
		url := t.required(remote.At("uri"))
		t.checkServerOf(url, remote)
		provider["remoteJwks"] = object{"url": url, "timeout": serverTimeout}
		provider["cacheDuration"] = cmp.Or(remote.At("cacheDuration").Text(), "300s")
	case !isInline(local):
		t.unsupported(local, noConfigMaps, helpInline)
	default:
		provider["jwks"] = t.required(local.At("inline"))
	}
	return compact(provider)
}

// claimName returns the claim of an entry of claimToHeaders as a RoutePolicy names it.
func (t *translation) claimName(entry *sdk.Field) string {
	claim, path := entry.At("claim"), entry.At("claimPath")
	if !path.IsSet() {
		return t.required(claim)
	}
	if claim.IsSet() {
		t.unsupported(claim, "claimPath is set too", "remove one of the two fields")
	}
	keys := texts(path)
	hasBackslash := strings.Contains(strings.Join(keys, ""), `\`)
	for i, key := range keys {
		keys[i] = strings.ReplaceAll(key, ".", `\.`)
	}
	name := strings.Join(keys, ".")
	// Without an escaped dot, a RoutePolicy reads a name such as "urn:user.id" as one key.
	readsAsURI := len(keys) > 1 && strings.Contains(name, ":") && !strings.Contains(name, `\.`)
	if name == "" || slices.Contains(keys, "") || hasBackslash || readsAsURI {
		t.unsupported(path, "a RoutePolicy cannot name this claim", "use keys without a backslash, and without a colon if the claim is nested")
	}
	return name
}

func (t *translation) tokenLocations(f *sdk.Field) (from []tokenLocation) {
	for _, h := range f.At("headers").List() {
		from = append(from, tokenLocation{Header: strings.ToLower(t.required(h.At("name"))), Prefix: h.At("valuePrefix").Text()})
	}
	for _, name := range literals(f.At("cookies")) {
		from = append(from, tokenLocation{Cookie: name})
	}
	for _, name := range literals(f.At("params")) {
		from = append(from, tokenLocation{Query: name})
	}
	if len(from) == 0 {
		// Envoy's default includes the query parameter, and a RoutePolicy's does not.
		return []tokenLocation{bearerToken, queryToken}
	}
	return from
}
