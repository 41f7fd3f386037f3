package kube

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/snapshot"
)

// Reread returns live with the API server's current version of the objects that scope selects, or live itself if it is current.
// scope returns whether to read a kind, and a namespace or name to which it is limited. Kinds that are not watched are left out.
func (s *Source) Reread(ctx context.Context, live *snapshot.Snapshot, scope func(snapshot.GroupKind) (snapshot.Ref, bool)) (*snapshot.Snapshot, error) {
	var parts []*rereadPart
	g, listing := errgroup.WithContext(ctx)
	for _, q := range s.state.watchedQueries() {
		if only, isWanted := scope(q.kind.GroupKind()); isWanted {
			part := &rereadPart{query: q, only: only}
			parts = append(parts, part)
			g.Go(func() error { return part.compareWith(listing, live) })
		}
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	var put []*snapshot.Object
	var remove []snapshot.Ref
	for _, part := range parts {
		put, remove = append(put, part.put...), append(remove, part.remove...)
	}
	if len(put)+len(remove) == 0 {
		return live, nil
	}
	for _, o := range slices.Clone(put) {
		put = append(put, s.MissingFrom(ctx, live, o)...)
	}
	isOutdated := func(d snapshot.Diagnostic) bool {
		isReplaced := slices.ContainsFunc(put, func(o *snapshot.Object) bool { return o.Ref == d.Object })
		return isReplaced || slices.Contains(remove, d.Object)
	}
	return live.Derive(put, remove, slices.DeleteFunc(slices.Clone(live.Findings()), isOutdated)), nil
}

// watchedQueries returns the running queries that have listed whole objects.
func (cs *clusterState) watchedQueries() (watched []*query) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for q := range cs.queries {
		if q.cancel != nil && q.synced && !q.kind.metadataOnly {
			watched = append(watched, q)
		}
	}
	return watched
}

// rereadPart holds the differences between a snapshot and the API server for one kind.
type rereadPart struct {
	*query
	only   snapshot.Ref
	put    []*snapshot.Object
	remove []snapshot.Ref
}

func (p *rereadPart) compareWith(ctx context.Context, live *snapshot.Snapshot) error {
	namespace := p.only.Namespace
	if watched := p.source.namespaceOf(p.kind); watched != "" {
		namespace = watched
	}
	selecting := query{source: p.source, kind: p.kind}
	if p.only.Name != "" {
		selecting.fields = "metadata.name=" + p.only.Name
	}
	// The watch has nearly all objects already, so their metadata suffices.
	list, err := p.source.metadata.Resource(p.resource).Namespace(namespace).List(ctx, selecting.withSelectors(metav1.ListOptions{}))
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		return nil // The CRD or the permission is gone, so the gateway keeps its objects too.
	} else if err != nil {
		return err
	}
	listed := make(map[string]bool, len(list.Items))
	for i := range list.Items {
		key, item := objectKey(&list.Items[i])
		listed[key] = true
		o, err := p.current(ctx, key, item)
		if err != nil {
			return err
		}
		if o != nil && !hasVersion(live, o) {
			p.put = append(p.put, o)
		}
	}
	for o := range live.List(p.kind.GroupKind()) {
		if p.covers(o) && !listed[o.Namespace+"/"+o.Name] {
			p.remove = append(p.remove, o.Ref)
		}
	}
	return nil
}

// current returns a listed object, or nil if it has no readable version.
func (p *rereadPart) current(ctx context.Context, key string, item metav1.Object) (*snapshot.Object, error) {
	p.source.state.mu.Lock()
	decoded := p.objects[key]
	p.source.state.mu.Unlock()
	if decoded == nil || decoded.version != item.GetResourceVersion() {
		whole, err := p.source.client.Resource(p.resource).Namespace(item.GetNamespace()).Get(ctx, item.GetName(), metav1.GetOptions{})
		if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		decoded = p.decode(whole)
	}
	if decoded.unreadable {
		return nil, nil
	}
	return decoded.objects[0], nil
}

// covers reports whether the list has the object unless it was deleted. Snapshots also have objects from files and annotations.
func (p *rereadPart) covers(o *snapshot.Object) bool {
	isFromCluster := o.Parent == nil && o.Source.Position.File == ""
	inNamespace := p.only.Namespace == "" || p.only.Namespace == o.Namespace
	hasName := p.only.Name == "" || p.only.Name == o.Name
	return isFromCluster && inNamespace && hasName
}

func hasVersion(s *snapshot.Snapshot, o *snapshot.Object) bool {
	known := s.Get(o.GroupKind(), o.Namespace, o.Name)
	return known != nil && known.Hash == o.Hash
}
