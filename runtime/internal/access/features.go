package access

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// featureWeakenings compares the guards that belong to two routes.
func (c *connection) featureWeakenings(was, now ir.Guards, routes ...*ir.Route) (out []Weakening) {
	for _, f := range was.Features {
		class := f.Traits().Guard
		w := Weakening{Origins: slices.Clone(f.Origins)}
		var rivals []*ir.Feature
		for _, other := range now.Features {
			if other.Traits().Guard == class {
				rivals, w.Origins = append(rivals, other), append(w.Origins, other.Origins...)
			}
		}
		switch class {
		case ir.GuardAddress:
			// All address rules are compared together.
			if i := slices.IndexFunc(out, func(x Weakening) bool { return x.Guard == IPRules }); i >= 0 {
				out[i].Origins = append(out[i].Origins, f.Origins...)
				continue
			}
			w.Guard = IPRules
			if w.client = newlyAllowed(addressRules(was), addressRules(now)); w.client != "" {
				w.Detail = "client address " + w.client + " is no longer rejected"
			} else if c.clientAddressDiffers() {
				w.Detail, w.Replaced = differentHop, true
				w.Origins = slices.Concat(w.Origins, c.base.chain.Origins, c.next.chain.Origins)
			}
		case ir.GuardRateLimit:
			if !slices.ContainsFunc(rivals, func(x *ir.Feature) bool { return limitsAtLeast(x.LocalRateLimit, f.LocalRateLimit) }) {
				w.Guard, w.Detail = RateLimit, "the "+f.String()+" is raised or removed"
			}
		default:
			c.compareGuard(&w, f, rivals, was, now)
		}
		if w.Detail != "" {
			for _, r := range routes {
				w.Origins = append(w.Origins, r.Origins...)
			}
			out = append(out, w)
		}
	}
	return out
}

func addressRules(g ir.Guards) []*ir.AddressRules {
	list := []*ir.AddressRules{g.Addresses}
	for _, f := range g.Features {
		list = append(list, f.Addresses)
	}
	return slices.DeleteFunc(list, func(r *ir.AddressRules) bool { return r == nil })
}

func allowsSomeClient(g ir.Guards) bool {
	return len(g.Features) == 0 || newlyAllowed([]*ir.AddressRules{{Closed: "no client"}}, addressRules(g)) != ""
}

// compareGuard fills in w unless one of the rivals rejects every request that f rejects.
func (c *connection) compareGuard(w *Weakening, f *ir.Feature, rivals []*ir.Feature, was, now ir.Guards) {
	traits := f.Traits()
	if w.Guard = Authentication; traits.Guard == ir.GuardCustom {
		w.Guard = CustomFilter
	}
	isKept := slices.ContainsFunc(rivals, func(x *ir.Feature) bool { return c.implies(x, f) })
	if !isKept && !c.admitsOnlySkipping(f, now) {
		isNew := func(x *ir.Feature) bool {
			if x.Traits().FailOpen || exemptsMore(f, x) {
				return false
			}
			return !slices.ContainsFunc(was.Features, func(old *ir.Feature) bool { return c.implies(x, old) })
		}
		w.Detail = f.String() + " is no longer required"
		if w.Replaced = slices.ContainsFunc(rivals, isNew) || was.Auth == nil && now.Auth != nil; w.Replaced {
			w.Detail = f.String() + " is changed or replaced"
		}
		c.describeExemption(w, f, rivals)
		return
	}
	for _, name := range traits.IdentityHeaders {
		if !slices.ContainsFunc(now.Features, func(x *ir.Feature) bool { return slices.Contains(x.Traits().IdentityHeaders, name) }) {
			w.Detail = "clients can set the identity header " + name
			return
		}
	}
	for _, ref := range traits.Secrets {
		isLoginSecret := f.OIDC != nil && (ref == &f.OIDC.ClientSecret || ref == f.OIDC.CookieSecret)
		if !isLoginSecret && slices.Contains(c.newCredentials, ref.ID()) {
			w.Detail, w.Replaced = "Secret "+ref.Namespace+"/"+ref.Name+" has new credentials", true
			w.Origins = append(w.Origins, ir.Origin{Kind: "Secret", Namespace: ref.Namespace, Name: ref.Name})
		}
	}
}

// implies reports whether now is known to be at least as strict as was.
func (c *connection) implies(now, was *ir.Feature) bool {
	if len(now.SkipFrom) > 0 && c.clientAddressDiffers() {
		return false
	}
	return !exemptsMore(was, now) && c.acceptsFewerCredentials(now, was)
}

// acceptsFewerCredentials is implies for the requests that both guards check.
func (c *connection) acceptsFewerCredentials(now, was *ir.Feature) bool {
	_, x := was.Config()
	if _, y := now.Config(); reflect.DeepEqual(x, y) {
		return true
	}
	if now.Traits().FailOpen && !was.Traits().FailOpen {
		return false
	}
	was, now = c.base.decisive(was), c.next.decisive(now)
	switch {
	case was.JWT != nil && now.JWT != nil:
		return fewerProviders(now.JWT.Providers, was.JWT.Providers)
	case was.OIDC != nil && now.OIDC != nil:
		return acceptsFewerUsers(*now.OIDC, *was.OIDC)
	}
	return reflect.DeepEqual(was, now)
}

// fewerProviders reports whether was accepts every token that now accepts.
func fewerProviders(now, was []ir.JWTProvider) bool {
	return !slices.ContainsFunc(now, func(p ir.JWTProvider) bool {
		return !slices.ContainsFunc(was, func(old ir.JWTProvider) bool { return acceptsFewerTokens(p, old) })
	})
}

// acceptsFewerUsers reports whether now has the login of was, and accepts no further session or bearer token.
func acceptsFewerUsers(now, was ir.OIDC) bool {
	sessions := true
	if len(was.IDToken) > 0 {
		sessions = len(now.IDToken) > 0 && fewerProviders(now.IDToken, was.IDToken)
	} else if len(was.Bearer) > 0 { // these providers also check the access token of a session
		sessions = len(now.IDToken) == 0 && len(now.Bearer) > 0
	}
	tokens := fewerProviders(now.Bearer, was.Bearer)
	now.IDToken, now.Bearer = was.IDToken, was.Bearer
	return sessions && tokens && reflect.DeepEqual(now, was)
}

// decisive returns a copy of a feature with only the settings that decide which requests pass.
func (s side) decisive(f *ir.Feature) *ir.Feature {
	out := &ir.Feature{}
	if text, err := json.Marshal(f); err != nil || json.Unmarshal(text, out) != nil {
		return f
	}
	out.Origins, out.At, out.SkipFrom = nil, "", nil
	for _, service := range out.Traits().Services {
		target := s.target(service.Cluster)
		if tls := s.cluster(service.Cluster).TLS; tls != nil {
			target += " verified by " + tls.Validation
		}
		service.Cluster, service.TimeoutMillis = target, 0
	}
	switch {
	case out.BasicAuth != nil:
		out.BasicAuth.Realm, out.BasicAuth.UserHeader = "", ""
	case out.OIDC != nil:
		out.OIDC.ClientSecretBasic = false
	case out.APIKey != nil:
		out.APIKey.ClientHeader = ""
	case out.ExternalAuth != nil:
		out.ExternalAuth.FailOpen, out.ExternalAuth.StatusOnError, out.ExternalAuth.ResponseHeaders = false, 0, nil
	}
	return out
}

func acceptsFewerTokens(now, was ir.JWTProvider) bool {
	narrower := func(now, was []string) bool { return len(was) == 0 || len(now) > 0 && subset(now, was) }
	for _, claim := range was.RequiredClaims {
		if !slices.ContainsFunc(now.RequiredClaims, func(x ir.RequiredClaim) bool { return x.Name == claim.Name && narrower(x.Values, claim.Values) }) {
			return false
		}
	}
	return (was.Issuer == "" || was.Issuer == now.Issuer) && narrower(now.Audiences, was.Audiences) && slices.Equal(now.From, was.From) &&
		now.JWKS == was.JWKS && reflect.DeepEqual(now.JWKSSecret, was.JWKSSecret) && reflect.DeepEqual(now.RemoteJWKS, was.RemoteJWKS)
}

// limitsAtLeast reports whether now has no higher rate, no larger burst and no more buckets than was.
func limitsAtLeast(now, was *ir.LocalRateLimit) bool {
	return float64(now.Requests)*float64(was.IntervalMillis) <= float64(was.Requests)*float64(now.IntervalMillis) &&
		cmp.Or(now.Burst, now.Requests) <= cmp.Or(was.Burst, was.Requests) &&
		(now.PerTarget || !was.PerTarget) &&
		(!now.PerClientAddress || was.PerClientAddress) && (now.PerHeader == "" || strings.EqualFold(now.PerHeader, was.PerHeader))
}

// newCredentials returns the names of the Secrets that have a key or a user in next that they lack in base.
func newCredentials(base, next *ir.Program) (names []string) {
	lines := func(s *ir.Secret) (all []string) {
		for key, value := range s.Data {
			key, _, _ = strings.Cut(key, ":") // further API keys of a client have a suffix
			for _, line := range strings.Fields(string(value)) {
				all = append(all, key+" "+line)
			}
		}
		return all
	}
	for _, s := range next.Secrets {
		if s.Data == nil {
			continue
		}
		old := cmp.Or(ir.Find(base.Secrets, s.Name), &ir.Secret{})
		if !maps.EqualFunc(old.Data, s.Data, bytes.Equal) && !subset(lines(s), lines(old)) {
			names = append(names, s.Name)
		}
	}
	return names
}
