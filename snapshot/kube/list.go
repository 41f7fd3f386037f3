package kube

import (
	"context"
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/pager"

	"github.com/chancery-gateway/chancery/snapshot"
)

// List returns the snapshot that a Source with these options would deliver, using only get and list requests. It also
// reads the extra kinds, and the Secrets and ConfigMaps that the local objects mention. A kind that RBAC hides is reported
// with the code Hidden; any other failure is an error.
func List(ctx context.Context, o Options, extra []snapshot.GroupKind, local []*snapshot.Object) (*snapshot.Snapshot, error) {
	s, err := New(o)
	if err != nil {
		return nil, err
	}
	s.Also(extra)
	wanted, calls := s.wanted()
	found, _, err := s.kinds(ctx, wanted)
	if err != nil {
		return nil, fmt.Errorf("discovering the kinds of the cluster: %w", err)
	}
	s.looked(calls, wanted, found)
	s.world.mention(local, 1)
	l := &lister{Source: s}
	// Secrets and ConfigMaps come last, because only those that other objects mention are read.
	for _, byName := range []bool{false, true} {
		if _, hidden := l.hidden.Load(snapshot.KindEndpointSlice); hidden {
			for _, r := range resources {
				if r.inPlaceOf == snapshot.KindEndpointSlice {
					found[schema.GroupKind(r.GroupKind())] = &served{what: r, version: r.versions[0]}
				}
			}
		}
		g, ctx := errgroup.WithContext(ctx)
		g.SetLimit(8)
		for key, k := range found {
			if byName || !k.what.names {
				delete(found, key)
				g.Go(func() error { return l.kind(ctx, k) })
			}
		}
		if err := g.Wait(); err != nil {
			return nil, err
		}
	}
	if o.Pods {
		if err := l.kind(ctx, servedPods()); err != nil {
			return nil, err
		}
		if _, hidden := l.hidden.Load(pods.GroupKind()); !hidden {
			s.world.mu.Lock()
			s.world.podsListed()
			s.world.mu.Unlock()
		}
	}
	current, _ := s.world.snapshot()
	return current, nil
}

// lister reads each kind of a Source once.
type lister struct {
	*Source
	// hidden is the set of kinds that RBAC hides, wholly or in part.
	hidden sync.Map
}

func (l *lister) kind(ctx context.Context, k *served) error {
	// Without access to the CRD, assume Chancery's own, which has no conversion webhook.
	k.asWritten = k.what.Group == snapshot.EmissaryGroup
	_ = k.convert(ctx, l.Source, nil)
	selectors := k.what.fields
	if len(selectors) == 0 {
		selectors = []string{""}
	}
	resource, namespace := k.what.version(k.version), l.namespaceOf(k.what)
	pages := pager.New(func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
		if k.what.names {
			return l.metadata.Resource(resource).Namespace(namespace).List(ctx, o)
		}
		return l.client.Resource(resource).Namespace(namespace).List(ctx, o)
	})
	for _, fields := range selectors {
		q := query{source: l.Source, what: k.what, fields: fields}
		err := pages.EachListItem(ctx, q.selected(metav1.ListOptions{}), func(item runtime.Object) error { return l.object(ctx, k, item) })
		if err = l.unlessHidden(k, err); err != nil {
			return fmt.Errorf("listing %s: %w", resource.GroupResource(), err)
		}
	}
	return nil
}

// object adds a listed object. For a kind that is listed by name, it gets the object if it is needed.
func (l *lister) object(ctx context.Context, k *served, item runtime.Object) error {
	w := l.world
	whole, ok := item.(*unstructured.Unstructured)
	if !ok {
		_, meta := key(item)
		w.mu.Lock()
		needed := w.mentions.texts[meta.GetName()] > 0 || l.options.AllSecrets && k.what.GroupKind() == snapshot.KindSecret
		w.mu.Unlock()
		if !needed {
			return nil
		}
		var err error
		whole, err = l.client.Resource(k.what.version(k.version)).Namespace(meta.GetNamespace()).Get(ctx, meta.GetName(), metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return nil
		} else if err != nil {
			return l.unlessHidden(k, err)
		}
	}
	decoded := k.what.decode(whole, k.asWritten)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.set(nil, decoded)
	return nil
}

// unlessHidden turns a denial by RBAC into a diagnostic, and returns any other error.
func (l *lister) unlessHidden(k *served, err error) error {
	if !apierrors.IsForbidden(err) {
		return err
	}
	if _, reported := l.hidden.LoadOrStore(k.what.GroupKind(), true); !reported {
		resource := k.what.version(k.version).GroupResource().String()
		l.world.mu.Lock()
		defer l.world.mu.Unlock()
		l.world.absent = append(l.world.absent, snapshot.Diagnostic{
			Severity: snapshot.Warning, Code: Hidden, Object: snapshot.Ref{Group: k.what.Group, Kind: k.what.Kind},
			Message: "reading " + resource + " is forbidden, so these objects, references to them and their effects could not be checked",
			Help:    "grant get and list on " + resource + ", or pass the objects as files",
		})
	}
	return nil
}

// Hidden is the code with which List reports a kind that RBAC hides.
var Hidden = snapshot.Notice.Code("CH-KUBE-010", "A kind could not be checked",
	"The user of --cluster may not get or list the kind, so the result can differ from that of the control plane.",
	"Grant get and list on the resource, or pass its objects as files.")
