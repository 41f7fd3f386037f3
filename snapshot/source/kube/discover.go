package kube

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
)

// rediscoveryDelays are the times after a CRD change at which discovery runs. The API server starts to serve a new kind shortly
// after its CRD changes.
var rediscoveryDelays = []time.Duration{10 * time.Millisecond, 100 * time.Millisecond, 500 * time.Millisecond, 2 * time.Second, 5 * time.Second}

// unconfirmedDiscoveryWait limits the wait for a result of discovery that the CRDs cannot confirm.
const unconfirmedDiscoveryWait = 15 * time.Second

// discover keeps the queries of each served kind running. It calls onComplete once, after the first complete result.
func (s *Source) discover(ctx context.Context, onComplete func()) {
	s.running.Go(func() { s.watchCRDs(ctx) })
	d := discoverer{Source: s, active: map[schema.GroupKind]*servedKind{}}
	d.refreshUntilComplete(ctx)
	onComplete()
	next := time.NewTimer(s.options.Rescan)
	defer next.Stop()
	for pending := []time.Duration(nil); ; {
		select {
		case <-ctx.Done():
			return
		case <-s.discoveryDue:
			if len(pending) < len(rediscoveryDelays) { // otherwise the first discovery is already due, and must not be postponed
				pending = rediscoveryDelays
				next.Reset(pending[0])
			}
			continue
		case <-next.C:
		}
		d.refreshUntilComplete(ctx)
		if len(pending) > 1 {
			next.Reset(pending[1] - pending[0])
			pending = pending[1:]
		} else {
			pending = nil
			next.Reset(s.options.Rescan)
		}
	}
}

// discoverer is the state of discover. Only its goroutine uses active.
type discoverer struct {
	*Source
	active map[schema.GroupKind]*servedKind
}

// refreshUntilComplete runs discovery until it succeeds or ctx ends.
func (d *discoverer) refreshUntilComplete(ctx context.Context) {
	started := time.Now()
	backoff := wait.Backoff{Duration: 100 * time.Millisecond, Factor: 2, Steps: 8, Cap: 2 * time.Second}
	for {
		err := d.refresh(ctx, time.Since(started) > unconfirmedDiscoveryWait)
		if ctx.Err() != nil {
			return
		}
		switch {
		case err == nil:
			d.recordDiscovery(nil)
			return
		case !errors.Is(err, errUnconfirmed):
			d.recordDiscovery(err)
			started = time.Now()
		}
		delay.Sleep(ctx, backoff.Step())
	}
}

// refresh runs discovery once, and starts and stops queries accordingly.
func (d *discoverer) refresh(ctx context.Context, acceptUnconfirmed bool) error {
	request, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	wanted, calls := d.requestedKinds()
	found, names, err := d.discoverKinds(request, wanted)
	if err != nil {
		return err
	}
	// Snapshots wait for the first result, and for that of a call of Also. They would lack the kinds that it omits.
	if len(d.active) == 0 || !d.discovered() {
		err := d.verify(request, found, names, wanted)
		if errors.Is(err, errUnconfirmed) && (acceptUnconfirmed || len(d.active) > 0) {
			err = nil
		}
		if err != nil {
			return err
		}
	}
	d.apply(ctx, request, found, wanted)
	d.finishDiscovery(calls, wanted, d.active)
	return nil
}

// servedKind is a kind in the version in which it is watched.
type servedKind struct {
	resource    *Resource
	version     string
	unconverted bool
	queries     []*query
	// crdVersion is the resourceVersion of the CRD from which unconverted was derived.
	crdVersion string
	// missed counts the consecutive discoveries that omitted the kind while its CRD could not be read.
	missed int
}

// discoverKinds returns the standard and extra kinds that the API server serves. names has every resource of the groups that it
// queried, as "plural.group". There is no partial result after an error.
func (s *Source) discoverKinds(ctx context.Context, wanted map[schema.GroupKind]bool) (found map[schema.GroupKind]*servedKind, names map[string]bool, err error) {
	found, names = map[schema.GroupKind]*servedKind{}, map[string]bool{}
	for _, r := range resources {
		if r.builtIn && !(r.SeveralNamespaces() && s.options.Namespace != "") && (r.fallbackFor == (snapshot.GroupKind{}) || s.unreadable(r.fallbackFor)) {
			found[schema.GroupKind{Group: r.Group, Kind: r.Kind}] = &servedKind{resource: r, version: r.versions[0]}
		}
	}
	groups, err := s.discovery.ServerGroupsWithContext(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, g := range groups.Groups {
		if err := s.discoverExtraKinds(ctx, g, wanted, found, names); err != nil {
			return nil, nil, err
		}
		if !slices.Contains(customGroups, g.Name) {
			continue
		}
		var versions []string
		for _, v := range g.Versions {
			versions = append(versions, v.Version)
		}
		byVersion := map[string][]metav1.APIResource{}
		for _, v := range versions {
			list, err := s.discovery.ServerResourcesForGroupVersionWithContext(ctx, g.Name+"/"+v)
			if apierrors.IsNotFound(err) {
				continue
			}
			if err != nil {
				return nil, nil, err
			}
			byVersion[v] = list.APIResources
			for _, a := range list.APIResources {
				names[a.Name+"."+g.Name] = true
			}
		}
		for _, r := range groupResources(g.Name, versions, byVersion) {
			if r.knative && !s.options.Knative {
				continue
			}
			for _, v := range r.versions {
				if slices.ContainsFunc(byVersion[v], func(a metav1.APIResource) bool { return a.Name == r.Name && slices.Contains(a.Verbs, "watch") }) {
					found[schema.GroupKind{Group: r.Group, Kind: r.Kind}] = &servedKind{resource: r, version: v}
					break
				}
			}
		}
	}
	return found, names, nil
}

// groupResources returns the kinds to watch in a group: all discovered kinds for chancery.dev, and the entries of resources
// otherwise.
func groupResources(group string, versions []string, byVersion map[string][]metav1.APIResource) []*Resource {
	var out []*Resource
	if group != groupChancery {
		for _, r := range resources {
			if r.Group == group {
				out = append(out, r)
			}
		}
		return out
	}
	seen := map[string]bool{}
	for _, v := range versions {
		for _, a := range byVersion[v] {
			if !strings.Contains(a.Name, "/") && !seen[a.Name] {
				seen[a.Name] = true
				out = append(out, &Resource{Group: group, Kind: a.Kind, Name: a.Name, Cluster: !a.Namespaced, versions: versions})
			}
		}
	}
	return out
}

// apply starts and stops queries. They run until ctx ends; request limits the requests of apply itself.
func (d *discoverer) apply(ctx, request context.Context, found map[schema.GroupKind]*servedKind, wanted map[schema.GroupKind]bool) {
	for k, current := range found {
		previous := d.active[k]
		if previous != nil && current.isDowngradeOf(previous) && !d.isWithdrawn(request, previous) {
			continue
		}
		_ = current.detectConversion(request, d.Source, previous) // the next discovery tries again
		if previous != nil && previous.version == current.version && previous.unconverted == current.unconverted {
			previous.crdVersion, previous.missed = current.crdVersion, 0
			continue
		}
		if previous != nil {
			d.stopQueries(previous, false)
		}
		d.startQueries(ctx, current)
		d.active[k] = current
	}
	for k, previous := range d.active {
		if previous.resource.extra && !wanted[k] {
			d.stopQueries(previous, false) // finishDiscovery removes its objects
			delete(d.active, k)
			continue
		}
		switch {
		case found[k] != nil:
		case previous.resource.fallbackFor != (snapshot.GroupKind{}):
			d.dropQueries(previous)
			delete(d.active, k)
		case d.isWithdrawn(request, previous):
			d.log.Info("the API server no longer serves a kind", "kind", k.String())
			d.stopQueries(previous, true)
			delete(d.active, k)
		}
	}
}

// isDowngradeOf reports whether k has another version only because discovery omits the version of previous.
func (k *servedKind) isDowngradeOf(previous *servedKind) bool {
	return slices.Index(k.resource.versions, previous.version) < slices.Index(k.resource.versions, k.version)
}

// startQueries starts the queries of a kind. They inherit the objects of the kind's stopped queries, so that no object is missing
// until the kind has been listed again.
func (s *Source) startQueries(ctx context.Context, k *servedKind) {
	fields := k.resource.fields
	if len(fields) == 0 {
		fields = []string{""}
	}
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	for _, f := range fields {
		q := &query{source: s, kind: k.resource, resource: k.resource.version(k.version), fields: f, unconverted: k.unconverted, objects: map[string]*decodedObject{}}
		for old := range s.state.queries {
			if old.cancel == nil && old.kind.GroupKind() == q.kind.GroupKind() && old.fields == f {
				q.objects, q.inherited, q.synced, q.problem, q.startup = old.objects, true, old.synced, old.problem, old.startup
				q.isBlind = old.isBlind
				delete(s.state.queries, old)
			}
		}
		k.queries = append(k.queries, q)
		s.startQuery(ctx, q)
	}
}

// startQuery runs a query until it is stopped or ctx ends. The caller holds state.mu.
func (s *Source) startQuery(ctx context.Context, q *query) {
	s.state.queries[q] = struct{}{}
	q.context, q.cancel = context.WithCancel(ctx)
	s.running.Go(func() { q.run(q.context) })
}

// stopQueries stops the queries of a kind and keeps their objects for startQueries. Deleting a CRD deletes its objects first. If
// the kind has vanished and still has objects, they were never deleted, so they stay active with a diagnostic.
func (s *Source) stopQueries(k *servedKind, vanished bool) {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	for _, q := range k.queries {
		q.cancel()
		q.cancel, q.failure = nil, nil
		if vanished && !q.synced {
			delete(s.state.queries, q)
		}
		if !vanished || len(q.objects) == 0 {
			continue
		}
		q.problem = &snapshot.Diagnostic{
			Severity: snapshot.Warning, Code: codeVanished, Object: snapshot.Ref{Group: k.resource.Group, Kind: k.resource.Kind},
			Message: "the API server no longer serves " + k.resource.Name + "." + k.resource.Group + "; its objects stay active",
			Help:    codeVanished.Cure,
		}
	}
	s.notify()
}

// unreadable reports whether a kind is denied or not served, and has not been listed since. Its fallback is watched until then.
func (s *Source) unreadable(k snapshot.GroupKind) bool {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	for q := range s.state.queries {
		if q.kind.GroupKind() == k && q.cancel != nil && q.expired() {
			return true
		}
	}
	return false
}

// dropQueries stops the queries of a kind that is no longer needed, and removes its objects.
func (s *Source) dropQueries(k *servedKind) {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	for _, q := range k.queries {
		s.state.dropQuery(q)
	}
	s.notify()
}

// dropQuery stops a query and removes its objects. The caller holds cs.mu.
func (cs *clusterState) dropQuery(q *query) {
	q.cancel()
	q.cancel = nil
	for _, u := range q.objects {
		cs.replace(u, nil)
	}
	delete(cs.queries, q)
}
