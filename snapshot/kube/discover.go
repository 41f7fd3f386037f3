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

	"github.com/chancery-gateway/chancery/snapshot"
)

// looks are the times after a change of definitions at which the API server is asked which kinds there are: it serves a
// new kind a moment after its definition says so.
var looks = []time.Duration{10 * time.Millisecond, 100 * time.Millisecond, 500 * time.Millisecond, 2 * time.Second, 5 * time.Second}

// settling limits the wait for a result of discovery that the CRDs cannot confirm.
const settling = 15 * time.Second

// discover keeps one query running for each kind that the API server serves. It calls known once, after the first complete
// result.
func (s *Source) discover(ctx context.Context, known func()) {
	s.running.Go(func() { s.watchDefinitions(ctx) })
	d := discoverer{Source: s, active: map[schema.GroupKind]*served{}}
	d.refreshUntilComplete(ctx)
	known()
	next := time.NewTimer(s.options.Rescan)
	defer next.Stop()
	for pending := []time.Duration(nil); ; {
		select {
		case <-ctx.Done():
			return
		case <-s.look:
			if len(pending) < len(looks) { // otherwise the first look is due already, and must not be postponed
				pending = looks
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

// discoverer is the state of discover.
type discoverer struct {
	*Source
	active map[schema.GroupKind]*served
}

// refreshUntilComplete runs discovery until it succeeds or ctx ends.
func (d *discoverer) refreshUntilComplete(ctx context.Context) {
	begun := time.Now()
	for pause := 100 * time.Millisecond; ; pause = min(2*pause, 2*time.Second) {
		err := d.refresh(ctx, time.Since(begun) > settling)
		if ctx.Err() != nil {
			return
		}
		switch {
		case err == nil:
			d.recordDiscovery(nil)
			return
		case !errors.Is(err, errUnconfirmed):
			d.recordDiscovery(err)
			begun = time.Now()
		}
		sleep(ctx, pause)
	}
}

// refresh runs discovery once, and starts and stops queries accordingly.
func (d *discoverer) refresh(ctx context.Context, acceptUnconfirmed bool) error {
	request, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	wanted, calls := d.wanted()
	found, names, err := d.kinds(request, wanted)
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
	d.looked(calls, wanted, d.active)
	return nil
}

// served is a kind as the API server serves it.
type served struct {
	what      *Resource
	version   string
	asWritten bool
	queries   []*query
	// definition is the resourceVersion of the definition that asWritten was read from.
	definition string
	// missed counts the looks that did not find it.
	missed int
}

// kinds asks which of our kinds and of the wanted ones there are, and for the names "plural.group" of all that our groups
// serve. An error means that nothing is known.
func (s *Source) kinds(ctx context.Context, wanted map[schema.GroupKind]bool) (found map[schema.GroupKind]*served, names map[string]bool, err error) {
	found, names = map[schema.GroupKind]*served{}, map[string]bool{}
	for _, r := range resources {
		if r.builtIn && !(r.SeveralNamespaces() && s.options.Namespace != "") && (r.inPlaceOf == (snapshot.GroupKind{}) || s.unreadable(r.inPlaceOf)) {
			found[schema.GroupKind{Group: r.Group, Kind: r.Kind}] = &served{what: r, version: r.versions[0]}
		}
	}
	groups, err := s.discovery.ServerGroupsWithContext(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, g := range groups.Groups {
		if err := s.others(ctx, g, wanted, found, names); err != nil {
			return nil, nil, err
		}
		if !slices.Contains(customGroups, g.Name) {
			continue
		}
		var versions []string
		for _, v := range g.Versions {
			versions = append(versions, v.Version)
		}
		there := map[string][]metav1.APIResource{}
		for _, v := range versions {
			list, err := s.discovery.ServerResourcesForGroupVersionWithContext(ctx, g.Name+"/"+v)
			if apierrors.IsNotFound(err) {
				continue
			}
			if err != nil {
				return nil, nil, err
			}
			there[v] = list.APIResources
			for _, a := range list.APIResources {
				names[a.Name+"."+g.Name] = true
			}
		}
		for _, r := range known(g.Name, versions, there) {
			if r.knative && !s.options.Knative {
				continue
			}
			for _, v := range r.versions {
				if slices.ContainsFunc(there[v], func(a metav1.APIResource) bool { return a.Name == r.Name && slices.Contains(a.Verbs, "watch") }) {
					found[schema.GroupKind{Group: r.Group, Kind: r.Kind}] = &served{what: r, version: v}
					break
				}
			}
		}
	}
	for k, is := range found {
		if with := is.what.with; with != (snapshot.GroupKind{}) && found[schema.GroupKind(with)] == nil {
			delete(found, k)
		}
	}
	return found, names, nil
}

// known returns the kinds of a group that are worth watching.
func known(group string, versions []string, there map[string][]metav1.APIResource) []*Resource {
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
		for _, a := range there[v] {
			if !strings.Contains(a.Name, "/") && !seen[a.Name] {
				seen[a.Name] = true
				out = append(out, &Resource{Group: group, Kind: a.Kind, Name: a.Name, Cluster: !a.Namespaced, versions: versions})
			}
		}
	}
	return out
}

// apply starts and stops queries. They run until ctx ends; request limits the requests of apply itself.
func (d *discoverer) apply(ctx, request context.Context, found map[schema.GroupKind]*served, wanted map[schema.GroupKind]bool) {
	for k, is := range found {
		was := d.active[k]
		if was != nil && is.isDowngradeOf(was) && !d.withdrawn(request, was) {
			continue
		}
		_ = is.convert(request, d.Source, was) // the next discovery tries again
		if was != nil && was.version == is.version && was.asWritten == is.asWritten {
			was.definition, was.missed = is.definition, 0
			continue
		}
		if was != nil {
			d.end(was, false)
		}
		d.begin(ctx, is)
		d.active[k] = is
	}
	for k, was := range d.active {
		if was.what.also && !wanted[k] {
			d.end(was, false) // looked takes its objects out
			delete(d.active, k)
			continue
		}
		switch with := was.what.with; {
		case found[k] != nil:
		case with != (snapshot.GroupKind{}) && (d.active[schema.GroupKind(with)] != nil || d.world.hasObjects(with)):
			// the objects that refer to this kind are still active
		case with != (snapshot.GroupKind{}) || was.what.inPlaceOf != (snapshot.GroupKind{}):
			d.drop(was)
			delete(d.active, k)
		case d.withdrawn(request, was):
			d.log.Info("the API server no longer serves a kind", "kind", k.String())
			d.end(was, true)
			delete(d.active, k)
		}
	}
}

// isDowngradeOf reports whether k has another version only because discovery omits the version of was.
func (k *served) isDowngradeOf(was *served) bool {
	return slices.Index(k.what.versions, was.version) < slices.Index(k.what.versions, k.version)
}

// hasObjects reports whether a query, running or ended, holds objects of the kind.
func (w *world) hasObjects(k snapshot.GroupKind) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for q := range w.queries {
		if q.what.GroupKind() == k && len(q.units) > 0 {
			return true
		}
	}
	return false
}

// begin starts the queries of a kind. What it held when it vanished is taken over, so that nothing is missing until it
// has been listed.
func (s *Source) begin(ctx context.Context, k *served) {
	fields := k.what.fields
	if len(fields) == 0 {
		fields = []string{""}
	}
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	for _, f := range fields {
		q := &query{source: s, what: k.what, resource: k.what.version(k.version), fields: f, asWritten: k.asWritten, units: map[string]*unit{}}
		for old := range s.world.queries {
			if old.cancel == nil && old.what.GroupKind() == q.what.GroupKind() && old.fields == f {
				q.units, q.inherited, q.synced, q.trouble, q.startup = old.units, true, old.synced, old.trouble, old.startup
				delete(s.world.queries, old)
			}
		}
		s.world.queries[q] = struct{}{}
		k.queries = append(k.queries, q)
		var running context.Context
		running, q.cancel = context.WithCancel(ctx)
		q.context = running
		s.running.Go(func() { q.run(running) })
	}
}

// end stops the queries of a kind and keeps their content for begin. Deleting a CRD deletes its objects first. If the kind
// has vanished and still has objects, they were never deleted, so they stay active with a diagnostic.
func (s *Source) end(k *served, vanished bool) {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	for _, q := range k.queries {
		q.cancel()
		q.cancel, q.failure = nil, nil
		if vanished && !q.synced {
			delete(s.world.queries, q)
		}
		if !vanished || len(q.units) == 0 {
			continue
		}
		q.trouble = &snapshot.Diagnostic{
			Severity: snapshot.Warning, Code: codeVanished, Object: snapshot.Ref{Group: k.what.Group, Kind: k.what.Kind},
			Message: "the API server no longer serves " + k.what.Name + "." + k.what.Group + "; its objects stay active",
			Help:    codeVanished.Cure,
		}
	}
	s.poke()
}

// unreadable reports whether a kind is denied or not served, and has not been listed since. Its fallback is watched until then.
func (s *Source) unreadable(k snapshot.GroupKind) bool {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	for q := range s.world.queries {
		if q.what.GroupKind() == k && q.cancel != nil && q.expired() {
			return true
		}
	}
	return false
}

// drop stops the queries of a kind that is not needed any more, and forgets its objects.
func (s *Source) drop(k *served) {
	s.world.mu.Lock()
	defer s.world.mu.Unlock()
	for _, q := range k.queries {
		q.cancel()
		q.cancel = nil
		for _, u := range q.units {
			s.world.set(u, nil)
		}
		delete(s.world.queries, q)
	}
	s.poke()
}
