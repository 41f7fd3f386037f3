package envoy

import (
	"bytes"
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// featureKey identifies everything in a route that the translation of a feature depends on.
type featureKey struct {
	feature    *ir.Feature
	pathPrefix string
}

func featureKeyOf(x *ir.Feature, m *ir.Match) featureKey {
	if x != nil && x.OIDC != nil && (m.PathKind == ir.PathPrefix || m.PathKind == ir.PathSegments) {
		return featureKey{x, strings.TrimSuffix(m.Path, "/")}
	}
	return featureKey{feature: x}
}

// cachedFeature is a translated feature with the inputs that it is valid for.
type cachedFeature struct {
	translatedFeature
	traits ir.Traits
	// credentials and clusters have an element for each Secret and service of the traits.
	credentials []*ir.Secret
	clusters    []bool
	// probe identifies the route that the validator received.
	probe uint64
}

// featureCache holds translated features between emissions.
type featureCache struct {
	features map[featureKey]*cachedFeature
	// live is the number of features after the last sweep.
	live int
	// settings holds the result of featureSettings by the ids of the features.
	settings    map[string]map[string]*anypb.Any
	credentials map[string]*ir.Secret
	// generation changes with credentials.
	generation uint64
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
		key := featureKeyOf(x, &r.Match)
		c := e.features.features[key]
		if c == nil || !e.isCurrent(c) {
			c = e.translateFeature(key, r.Origins)
			e.features.features[key] = c
		}
		list = append(list, c)
	}
	return list
}

func (e *Emitter) isCurrent(c *cachedFeature) bool {
	return (len(c.faults) > 0 || !e.refused.has(c.probe)) &&
		slices.EqualFunc(c.traits.Secrets, c.credentials, func(ref *ir.SecretRef, s *ir.Secret) bool { return e.features.credentials[ref.ID()] == s }) &&
		slices.EqualFunc(c.traits.Services, c.clusters, func(s *ir.Service, exists bool) bool { return e.clusters.world.has(s.Cluster) == exists })
}

func (e *Emitter) translateFeature(key featureKey, routeOrigins []ir.Origin) *cachedFeature {
	kind, config := key.feature.Config()
	c := &cachedFeature{traits: key.feature.Traits()}
	if config == nil {
		c.faults.add(codeFilter, "features", "a feature must have exactly one configuration")
	}
	for _, ref := range c.traits.Secrets {
		s := e.features.credentials[ref.ID()]
		if c.credentials = append(c.credentials, s); s == nil {
			c.faults.add(codeMissing, "", "Secret %s/%s is not available", ref.Namespace, ref.Name)
		}
	}
	for _, s := range c.traits.Services {
		exists := e.clusters.world.has(s.Cluster)
		if c.clusters = append(c.clusters, exists); !exists {
			c.faults.add(codeMissing, "", "cluster %q is not available", s.Cluster)
		}
	}
	if len(c.faults) > 0 {
		return c
	}

	b := &featureBuilder{pathPrefix: key.pathPrefix, credentials: e.features.credentials}
	b.id = shortHash(kind, config, key.pathPrefix)
	for _, name := range c.traits.IdentityHeaders {
		changeable("", name, &b.faults)
		// Authorization and Cookie carry the credentials that the guards check. Many backends read "_" as "-".
		if name = strings.ToLower(name); name != "authorization" && name != "cookie" {
			b.identityHeaders = append(b.identityHeaders, name, strings.ReplaceAll(name, "-", "_"))
		}
	}
	featureTranslators[reflect.TypeOf(config)](b, config)
	if chain, _ := splitFilters(b.filters); len(chain) > 0 && len(b.faults) == 0 && !e.older(featureChainMinor) {
		c.probe = e.validateFeature(b, kind, orElse(key.feature.Origins, routeOrigins))
	}
	b.withholdConfidential()
	c.translatedFeature = b.translatedFeature
	return c
}

// validateFeature gives the validator a route with only this feature, so that a rejection is reported on the feature's origin.
func (e *Emitter) validateFeature(b *featureBuilder, kind string, origins []ir.Origin) uint64 {
	value := b.faults.marshal("", &routev3.Route{
		Match:                &routev3.RouteMatch{PathSpecifier: &routev3.RouteMatch_Prefix{Prefix: "/"}},
		Action:               unavailableAction,
		TypedPerFilterConfig: featureSettings([]*translatedFeature{&b.translatedFeature}, true, &b.faults),
	})
	id := e.refused.show(ir.UnitRoute, kind, value, contentHash(value), origins, &b.faults)
	if !e.refused.has(id) {
		e.refused.shown[len(e.refused.shown)-1].Confidential = b.confidential
	}
	return id
}

// featureConfig returns a route's per-filter settings for its features. If ok is false, the route must fail closed.
func (e *Emitter) featureConfig(r *ir.Route, list []*cachedFeature) (settings map[string]*anypb.Any, diagnostics []snapshot.Diagnostic, ok bool) {
	if len(list) == 0 {
		return nil, nil, true
	}
	ok = true
	report := func(x *ir.Feature, f faults, severity snapshot.Severity, effect string) {
		x = cmp.Or(x, &ir.Feature{})
		for _, d := range f.diagnostics("routes with "+x.String(), effect, orElse(x.Origins, r.Origins)) {
			d.Severity, d.Path = severity, x.At
			diagnostics, ok = append(diagnostics, d), ok && severity != snapshot.Error
		}
	}
	const failClosed = "fail closed (503)"
	var distinct []*translatedFeature
	key := ""
	for i, c := range list {
		if len(c.skipped) > 0 {
			report(r.Features[i], c.skipped, snapshot.Warning, "ignore invalid credentials")
		}
		if len(c.faults) > 0 {
			report(r.Features[i], c.faults, snapshot.Error, failClosed)
		} else if !strings.Contains(key, c.id) {
			distinct, key = append(distinct, &c.translatedFeature), key+c.id+" "
		}
	}
	if e.older(featureChainMinor) {
		var f faults
		f.add(TooOld, "", "the filter requires Envoy 1.%d, but the version in use is 1.%d", featureChainMinor, e.minor)
		chain, _ := splitFilters(orderedFilters(distinct))
		for _, x := range chain {
			owner := r.Features[slices.IndexFunc(list, func(c *cachedFeature) bool { return slices.Contains(c.filters, x) })]
			if x.optional {
				report(owner, f, snapshot.Warning, "are served without it")
			} else {
				report(owner, f, snapshot.Error, failClosed)
			}
		}
	}
	if settings = e.features.settings[key]; ok && settings == nil {
		var f faults
		if settings = featureSettings(distinct, !e.older(featureChainMinor), &f); len(f) > 0 {
			return nil, f.diagnostics(unitName("route", r.Name), closed, r.Origins), false
		}
		e.features.settings[key] = settings
	}
	return settings, diagnostics, ok
}

// withFeatureSecrets returns the secrets of the program and those that the features of served routes add.
func (e *Emitter) withFeatureSecrets() []*ir.Resource {
	if len(e.features.credentials) == 0 {
		return e.secrets.resources
	}
	added := map[string]*ir.Resource{}
	for _, l := range e.memo.lists {
		for _, u := range l.units {
			for _, c := range u.features {
				for _, s := range c.secrets {
					added[s.Name] = s
				}
			}
		}
	}
	all := slices.AppendSeq(slices.Clone(e.secrets.resources), maps.Values(added))
	slices.SortFunc(all, func(a, b *ir.Resource) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// sweep evicts unused features once they are the majority.
func (c *featureCache) sweep(m *routeMemo) {
	clear(c.settings)
	if len(c.features) <= 2*c.live+slack {
		return
	}
	clear(c.features)
	for _, l := range m.lists {
		for _, u := range l.units {
			for i, x := range u.features {
				c.features[featureKeyOf(u.src.Features[i], &u.src.Match)] = x
			}
		}
	}
	c.live = len(c.features)
}
