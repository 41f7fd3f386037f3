package envoy

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/guards"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// featureKey identifies everything in a route that the translation of a feature depends on.
type featureKey struct {
	feature    *ir.Feature
	pathPrefix string
	// identity names the guards that an authorization reads.
	identity string
	// repeatedHeaders has the names of guards.RepeatedHeaders, separated by spaces.
	repeatedHeaders string
}

func featureKeyOf(x *ir.Feature, m *ir.Match) featureKey {
	if x != nil && x.OIDC != nil && (m.PathKind == ir.PathPrefix || m.PathKind == ir.PathSegments) {
		return featureKey{feature: x, pathPrefix: strings.TrimSuffix(m.Path, "/")}
	}
	return featureKey{feature: x}
}

// cachedFeature is a translated feature with the inputs that it is valid for.
type cachedFeature struct {
	guards.Feature
	key    featureKey
	traits ir.Traits
	// credentials and clusters have an element for each Secret and service of the traits.
	credentials []*ir.Secret
	clusters    []bool
	// probes identify the units that the validator received.
	probes []uint64
}

// featureCache holds translated features between emissions.
type featureCache struct {
	features map[featureKey]*cachedFeature
	// live is the number of features after the last sweep.
	live int
	// sets holds the guard sets of the current emission by their keys.
	sets        map[string]*guards.Set
	credentials map[string]*ir.Secret
	// generation changes with credentials.
	generation uint64
	// sawRemoteKeys is set once a feature had remote keys. Routes are not searched for them before.
	sawRemoteKeys bool
}

// setCredentials records the program's Secrets that features refer to.
func (c *featureCache) setCredentials(secrets []*ir.Secret) {
	now := make(map[string]*ir.Secret, len(c.credentials))
	for _, s := range secrets {
		if s.Data == nil {
			continue
		}
		if old := c.credentials[s.Name]; old != nil && maps.EqualFunc(old.Data, s.Data, bytes.Equal) {
			s = old
		}
		now[s.Name] = s
	}
	if !maps.Equal(now, c.credentials) {
		c.credentials = now
		c.generation++
	}
}

// routeFeatures returns the translation of each feature of a route. A translation keeps its pointer while it is valid.
func (e *Emitter) routeFeatures(r *ir.Route) (list []*cachedFeature) {
	for _, x := range r.Features {
		list = append(list, e.routeFeature(r, x))
	}
	return list
}

func (e *Emitter) routeFeature(r *ir.Route, x *ir.Feature) *cachedFeature {
	key := featureKeyOf(x, &r.Match)
	var identity guards.Identity
	var untrusted error
	if x != nil && x.Authorization != nil {
		identity, untrusted = e.identityOf(r, x)
		key.identity = fmt.Sprint(identity.Key(), untrusted)
	}
	if handlesRepeatedHeaders(x) {
		key.repeatedHeaders = strings.Join(guards.RepeatedHeaders(r.Features), " ")
	}
	c := e.features.features[key]
	if c != nil && e.isCurrent(c) {
		return c
	}
	if untrusted == nil {
		c = e.translateFeature(key, identity, r.Origins)
	} else {
		c = &cachedFeature{key: key}
		c.Errs.Add(checks.CodeMissing, "", "%v", untrusted)
	}
	e.features.features[key] = c
	return c
}

func handlesRepeatedHeaders(x *ir.Feature) bool {
	if x == nil {
		return false
	}
	return x.Authorization != nil || x.ExternalAuth != nil
}

// identityOf translates the guards that an authorization reads. The attach stage has checked them, unless a Wasm module has changed the route.
func (e *Emitter) identityOf(r *ir.Route, rules *ir.Feature) (guards.Identity, error) {
	sources, err := rules.IdentitySources(r.Features)
	translate := func(list []*ir.Feature) (out []*guards.Feature) {
		for _, guard := range list {
			if guard.Authorization == nil { // An invalid feature can have both configurations.
				out = append(out, &e.routeFeature(r, guard).Feature)
			}
		}
		return out
	}
	identity := guards.Identity{Tokens: translate(sources.Tokens), Headers: map[string][]*guards.Feature{}}
	for name, list := range sources.Headers {
		identity.Headers[name] = translate(list)
	}
	return identity, err
}

func (e *Emitter) isCurrent(c *cachedFeature) bool {
	return (len(c.Errs) > 0 || !slices.ContainsFunc(c.probes, e.validation.isRejected)) &&
		slices.EqualFunc(c.traits.Secrets, c.credentials, func(ref *ir.SecretRef, s *ir.Secret) bool { return e.features.credentials[ref.ID()] == s }) &&
		slices.EqualFunc(c.traits.Services, c.clusters, func(s *ir.Service, exists bool) bool { return e.clusters.usable.has(s.Cluster) == exists })
}

func (e *Emitter) translateFeature(key featureKey, identity guards.Identity, routeOrigins []ir.Origin) *cachedFeature {
	kind, config := key.feature.Config()
	c := &cachedFeature{key: key, traits: key.feature.Traits()}
	if config == nil {
		c.Errs.Add(checks.CodeFilter, "features", "a feature must have exactly one configuration")
	}
	for _, ref := range c.traits.Secrets {
		s := e.features.credentials[ref.ID()]
		c.credentials = append(c.credentials, s)
		if s == nil {
			c.Errs.Add(checks.CodeMissing, "", "Secret %s/%s is not available", ref.Namespace, ref.Name)
		}
	}
	for _, s := range c.traits.Services {
		exists := e.clusters.usable.has(s.Cluster)
		c.clusters = append(c.clusters, exists)
		if !exists {
			c.Errs.Add(checks.CodeMissing, "", "cluster %q is not available", s.Cluster)
		}
	}
	if len(c.Errs) > 0 {
		return c
	}

	e.features.sawRemoteKeys = e.features.sawRemoteKeys || guards.HasRemoteKeys(key.feature)
	submit := func(unit ir.UnitKind, value []byte, confidential bool, f *checks.Errors) {
		id := e.validation.submit(unit, kind, value, wire.Hash(value), checks.OrElse(key.feature.Origins, routeOrigins), f)
		if !e.validation.isRejected(id) {
			e.validation.pending[len(e.validation.pending)-1].Confidential = confidential
		}
		c.probes = append(c.probes, id)
	}
	c.Feature = guards.Translate(key.feature, guards.Environment{
		PathPrefix: key.pathPrefix, Credentials: e.features.credentials, Identity: identity, Older: e.older(guards.FeatureChainMinor), Submit: submit,
		RepeatedHeaders: strings.Fields(key.repeatedHeaders),
	})
	return c
}

// routeGuards returns the configuration of a route's features, or nil if it has none. If ok is false, the route must fail closed.
func (e *Emitter) routeGuards(r *ir.Route, list []*cachedFeature) (set *guards.Set, diagnostics []snapshot.Diagnostic, ok bool) {
	if len(list) == 0 {
		return nil, nil, true
	}
	ok = true
	report := func(x *ir.Feature, f checks.Errors, severity snapshot.Severity, effect string) {
		x = cmp.Or(x, &ir.Feature{})
		for _, d := range f.Diagnostics("routes with "+x.String(), effect, checks.OrElse(x.Origins, r.Origins)) {
			d.Severity, d.Path = severity, x.At
			diagnostics, ok = append(diagnostics, d), ok && severity != snapshot.Error
		}
	}
	const failClosed = "fail closed (503)"
	var distinct []*guards.Feature
	key := ""
	upgrades := r.Forward != nil && len(r.Forward.Upgrades) > 0
	for i, c := range list {
		if len(c.Skipped) > 0 {
			report(r.Features[i], c.Skipped, snapshot.Warning, "ignore invalid credentials")
		}
		if len(c.Misread) > 0 {
			report(r.Features[i], c.Misread, snapshot.Warning, "may reject every sign-in")
		}
		if note := e.weakCookies(r.Features[i]); len(note) > 0 {
			report(r.Features[i], note, snapshot.Info, "encrypt their cookies with AES-CBC")
		}
		if len(c.Errs) > 0 {
			report(r.Features[i], c.Errs, snapshot.Error, failClosed)
		} else if !strings.Contains(key, c.ID) {
			distinct, key = append(distinct, &c.Feature), key+c.ID
			if c.LimitsBody() { // Only slots need origins. Without them, the limits of many Ingresses are one set.
				key += "/upgrades=" + strconv.FormatBool(upgrades) + " "
				continue
			}
			for _, o := range r.Features[i].Origins {
				key += o.String() + " "
			}
		}
	}
	if !ok {
		return nil, diagnostics, false
	}
	set = e.features.sets[key]
	if set == nil {
		var f checks.Errors
		set = guards.NewSet(key, distinct, e.older(guards.FeatureChainMinor), upgrades, &f)
		if len(f) > 0 {
			return nil, f.Diagnostics(checks.UnitName("route", r.Name), checks.EffectClosed, r.Origins), false
		}
		e.features.sets[key] = set
		if e.attribution {
			set.NamePolicies(distinct)
		}
		set.RecordSkipLists(distinct)
	}
	for i, c := range list {
		if f := set.CheckSkipList(&c.Feature); len(f) > 0 {
			report(r.Features[i], f, snapshot.Warning, "apply it to every client")
		}
		if f := set.CheckAuthBody(&c.Feature); len(f) > 0 {
			report(r.Features[i], f, snapshot.Warning, "limit the body of every client")
		}
	}
	if e.older(guards.FeatureChainMinor) {
		var f checks.Errors
		f.Add(checks.TooOld, "", "a custom filter, contextExtensions, a second login or this guard after %d other authentication filters on a route requires Envoy 1.%d, but the version in use is 1.%d",
			guards.Steps, guards.FeatureChainMinor, e.minor)
		for i, c := range list {
			if len(c.UncopiedHeaders) > 0 {
				var dotted checks.Errors
				dotted.Add(checks.TooOld, "", "copying a claim with a dot in its name requires Envoy 1.40, but the version in use is 1.%d", e.minor)
				report(r.Features[i], dotted, snapshot.Warning, "do not set "+strings.Join(c.UncopiedHeaders, ", "))
			}
			if set.NeedsNewerEnvoy(&c.Feature) {
				report(r.Features[i], f, snapshot.Error, failClosed)
			} else if r.Features[i].OIDC != nil {
				var chunking checks.Errors
				chunking.Add(checks.TooOld, "", "splitting a cookie requires Envoy 1.40, but the version in use is 1.%d", e.minor)
				report(r.Features[i], chunking, snapshot.Warning, "cannot sign in a user whose token exceeds about 3 kB")
			}
		}
	}
	return set, diagnostics, ok
}

// featureUse is a feature with the first route of a list that has it.
type featureUse struct {
	route      *ir.Route
	feature    *ir.Feature
	translated *cachedFeature
}

// featuresWithSecrets returns the list's valid features that have secrets or remote keys. The result is cached, so that an edit
// visits only the routes of the edited list.
func (l *routeList) featuresWithSecrets() []featureUse {
	if l.withSecrets != nil {
		return l.withSecrets
	}
	l.withSecrets = []featureUse{}
	seen := map[*cachedFeature]bool{}
	for _, route := range l.routes {
		for i, c := range route.features {
			hasSecrets := len(c.Secrets) > 0 || len(c.RemoteProviders) > 0
			if hasSecrets && len(c.Errs) == 0 && !seen[c] {
				seen[c] = true
				l.withSecrets = append(l.withSecrets, featureUse{route.src, route.src.Features[i], c})
			}
		}
	}
	return l.withSecrets
}

// withFeatureSecrets returns the secrets of the program and those that the features of served routes add.
func (e *Emitter) withFeatureSecrets(ofSlots []*ir.Resource) []*ir.Resource {
	if len(e.features.credentials)+len(ofSlots) == 0 {
		return e.secrets.resources
	}
	added := map[string]*ir.Resource{}
	for _, s := range ofSlots {
		added[s.Name] = s
	}
	for _, l := range e.routeCache.lists {
		for _, set := range l.guards().sets {
			for _, s := range set.RouteSecrets() {
				added[s.Name] = s
			}
		}
		for _, use := range l.featuresWithSecrets() {
			for _, s := range use.translated.Secrets {
				added[s.Name] = s
			}
		}
	}
	all := slices.AppendSeq(slices.Clone(e.secrets.resources), maps.Values(added))
	slices.SortFunc(all, func(a, b *ir.Resource) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// sweep evicts unused features once they are the majority.
func (c *featureCache) sweep(m *routeCache) {
	clear(c.sets)
	if len(c.features) <= 2*c.live+sweepSlack {
		return
	}
	clear(c.features)
	for _, l := range m.lists {
		for _, u := range l.routes {
			for _, x := range u.features {
				c.features[x.key] = x
			}
		}
	}
	c.live = len(c.features)
}
