package kube

import (
	"context"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// extraKinds is the state of Source.Also.
type extraKinds struct {
	kinds map[schema.GroupKind]bool
	// calls counts the calls of Also. discovered is its value at the start of the last successful discovery.
	calls, discovered int
	// deliveryDue is set until a snapshot with these kinds has been delivered.
	deliveryDue bool
}

// Also sets the kinds to watch in addition to the standard ones. Kinds of the previous call that are not named again leave the
// snapshot. A kind that the API server does not serve gets a diagnostic, and is watched as soon as it is served. Once the kinds
// have been listed, Listed reports true and a snapshot is delivered even if it is unchanged.
func (s *Source) Also(kinds []snapshot.GroupKind) {
	next := map[schema.GroupKind]bool{}
	for _, k := range kinds {
		if k.Kind != "" && k.Kind != "*" && k.Group != groupChancery && !slices.ContainsFunc(resources, func(r *Resource) bool { return r.GroupKind() == k }) {
			next[schema.GroupKind{Group: k.Group, Kind: k.Kind}] = true
		}
	}
	s.mu.Lock()
	s.extra.kinds, s.extra.deliveryDue = next, true
	s.extra.calls++
	s.mu.Unlock()
	s.rediscover()
}

// Listed reports whether the kinds of the last call of Also have been listed, or cannot be. It stays false while Run delivers a
// snapshot from before the listing, because the receiver would conclude that the kinds have no objects.
func (s *Source) Listed() bool {
	s.mu.Lock()
	snapshotIsOlder := s.extra.deliveryDue && s.started.Load()
	s.mu.Unlock()
	return !snapshotIsOlder && s.discovered() && s.settled()
}

// discovered reports whether discovery has covered the kinds of the last call of Also.
func (s *Source) discovered() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.extra.discovered == s.extra.calls
}

// takeDueDelivery reports, once, that the kinds of Also have been listed and a snapshot must be delivered.
func (s *Source) takeDueDelivery() bool {
	_, calls := s.requestedKinds()
	// A new pod becomes ready with this snapshot, so it must have the CA that a ClientTrafficPolicy names, for example.
	if !s.discovered() || !s.settled() || !s.state.secretsSettled() {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if calls != s.extra.calls {
		return false // Also has just asked for other kinds.
	}
	due := s.extra.deliveryDue
	s.extra.deliveryDue = false
	return due
}

// restoreDueDelivery undoes takeDueDelivery for a snapshot that has to wait.
func (s *Source) restoreDueDelivery(due bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.extra.deliveryDue = s.extra.deliveryDue || due
}

// requestedKinds returns the kinds of the last call of Also, and the number of calls so far.
func (s *Source) requestedKinds() (map[schema.GroupKind]bool, int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.extra.kinds, s.extra.calls
}

// finishDiscovery records that discovery has covered the given number of calls of Also. It reports the wanted kinds that are not
// served, and removes the objects of extra kinds that are no longer wanted.
func (s *Source) finishDiscovery(calls int, wanted map[schema.GroupKind]bool, active map[schema.GroupKind]*servedKind) {
	var absent []snapshot.Diagnostic
	for k := range wanted {
		if active[k] == nil {
			absent = append(absent, snapshot.Diagnostic{
				Severity: snapshot.Warning, Code: codeAbsent, Object: snapshot.Ref{Group: k.Group, Kind: k.Kind},
				Message: "a Wasm module reads " + k.String() + ", which the API server does not serve", Help: codeAbsent.Cure,
			})
		}
	}
	s.state.mu.Lock()
	s.state.kindDiagnostics = absent
	s.state.lacksEmissary = true
	for k := range active {
		if k.Group == snapshot.EmissaryGroup {
			s.state.lacksEmissary = false
		}
	}
	for q := range s.state.queries {
		if q.kind.extra && q.cancel == nil && !wanted[schema.GroupKind(q.kind.GroupKind())] {
			for _, u := range q.objects {
				s.state.replace(u, nil)
			}
			delete(s.state.queries, q)
		}
	}
	s.state.mu.Unlock()
	s.mu.Lock()
	s.extra.discovered = calls
	s.mu.Unlock()
	s.notify()
}

// discoverExtraKinds adds the wanted kinds that a group serves to found, and all of the group's resources to names.
func (s *Source) discoverExtraKinds(ctx context.Context, g metav1.APIGroup, wanted map[schema.GroupKind]bool, found map[schema.GroupKind]*servedKind, names map[string]bool) error {
	if !hasGroup(wanted, g.Name) {
		return nil
	}
	versions := []string{g.PreferredVersion.Version}
	for _, v := range g.Versions {
		if v.Version != g.PreferredVersion.Version {
			versions = append(versions, v.Version)
		}
	}
	for _, v := range versions {
		list, err := s.discovery.ServerResourcesForGroupVersionWithContext(ctx, schema.GroupVersion{Group: g.Name, Version: v}.String())
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return err
		}
		for _, a := range list.APIResources {
			names[a.Name+"."+g.Name] = true
			k := schema.GroupKind{Group: g.Name, Kind: a.Kind}
			if wanted[k] && found[k] == nil && !strings.Contains(a.Name, "/") && slices.Contains(a.Verbs, "watch") {
				found[k] = &servedKind{version: v, resource: &Resource{Group: g.Name, Kind: a.Kind, Name: a.Name, Cluster: !a.Namespaced, versions: versions, extra: true}}
				found[k].resource.unlabelled = mayGuardForEnvoyGateway(snapshot.GroupKind(k))
			}
		}
	}
	return nil
}

// mayGuardForEnvoyGateway reports whether a label selector that hides objects of the kind could open their routes.
func mayGuardForEnvoyGateway(k snapshot.GroupKind) bool {
	return k == api.KindClientTrafficPolicy || api.IsEnvoyExtension(k)
}

func hasGroup(kinds map[schema.GroupKind]bool, group string) bool {
	for k := range kinds {
		if k.Group == group {
			return true
		}
	}
	return false
}
