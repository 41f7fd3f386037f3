package kube

import (
	"cmp"
	"context"
	"fmt"
	"strings"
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
// with the code Hidden, and with PartlyVisible for each of Options.Fallback in which it could be read. Any other failure is an error.
func List(ctx context.Context, o Options, extra []snapshot.GroupKind, local []*snapshot.Object) (*snapshot.Snapshot, error) {
	s, err := New(o)
	if err != nil {
		return nil, err
	}
	s.Also(extra)
	wanted, calls := s.requestedKinds()
	found, _, err := s.discoverKinds(ctx, wanted)
	if err != nil {
		return nil, fmt.Errorf("discovering the kinds of the cluster: %w", err)
	}
	s.finishDiscovery(calls, wanted, found)
	s.state.countMentions(local, 1)
	s.state.countMentionsIn(clientSettingsIn(local...), 1)
	l := &lister{Source: s}
	// Secrets and ConfigMaps come last, because only those that other objects mention are read.
	for _, byName := range []bool{false, true} {
		if l.isUnreadable(snapshot.KindEndpointSlice) {
			for _, r := range resources {
				if r.fallbackFor == snapshot.KindEndpointSlice {
					found[schema.GroupKind(r.GroupKind())] = &servedKind{resource: r, version: r.versions[0]}
				}
			}
		}
		g, ctx := errgroup.WithContext(ctx)
		g.SetLimit(8)
		for key, k := range found {
			if byName || !k.resource.metadataOnly {
				delete(found, key)
				g.Go(func() error { return l.kind(ctx, k) })
			}
		}
		if err := g.Wait(); err != nil {
			return nil, err
		}
	}
	if err := l.listBound(ctx); err != nil {
		return nil, fmt.Errorf("reading the Secrets of other namespaces: %w", err)
	}
	// The client settings that were just read can name the CAs of listeners.
	for _, x := range l.skipped {
		if s.state.mentions.counts[x.name] == 0 {
			continue
		}
		if err := l.unlessHidden(x.kind, l.get(ctx, x.kind, x.namespace, x.name)); err != nil {
			return nil, fmt.Errorf("reading %s %s/%s: %w", x.kind.resource.Kind, x.namespace, x.name, err)
		}
	}
	if o.Pods {
		if err := l.kind(ctx, servedPods()); err != nil {
			return nil, err
		}
		if _, hidden := l.hidden.Load(pods.GroupKind()); !hidden {
			s.state.mu.Lock()
			s.state.markPodsListed()
			s.state.mu.Unlock()
		}
	}
	current, _ := s.state.snapshot()
	return current, nil
}

// lister reads each kind of a Source once.
type lister struct {
	*Source
	// hidden is the set of kinds that RBAC hides, wholly or in part.
	hidden sync.Map
	// partlyVisible is the set of hidden kinds that could be listed in some namespace.
	partlyVisible sync.Map
	// skipped are the Secrets and ConfigMaps that no object mentioned when they were listed. The state's lock guards it.
	skipped []skippedObject
}

type skippedObject struct {
	kind            *servedKind
	namespace, name string
}

func (l *lister) isUnreadable(k snapshot.GroupKind) bool {
	_, hidden := l.hidden.Load(k)
	_, partlyVisible := l.partlyVisible.Load(k)
	return hidden && !partlyVisible
}

func (l *lister) kind(ctx context.Context, k *servedKind) error {
	// Without access to the CRD, assume Chancery's own, which has no conversion webhook.
	k.unconverted = k.resource.Group == snapshot.EmissaryGroup
	_ = k.detectConversion(ctx, l.Source, nil)
	namespace := l.namespaceOf(k.resource)
	err := l.list(ctx, k, namespace)
	if apierrors.IsForbidden(err) && namespace == "" {
		err = cmp.Or(l.listFallback(ctx, k), err)
	}
	if err = l.unlessHidden(k, err); err != nil {
		return fmt.Errorf("listing %s: %w", k.resource.version(k.version).GroupResource(), err)
	}
	return nil
}

// list adds the objects of a kind in one namespace, or with "" in all.
func (l *lister) list(ctx context.Context, k *servedKind, namespace string) error {
	selectors := k.resource.fields
	if len(selectors) == 0 {
		selectors = []string{""}
	}
	resource := k.resource.version(k.version)
	pages := pager.New(func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
		if k.resource.metadataOnly {
			return l.metadata.Resource(resource).Namespace(namespace).List(ctx, o)
		}
		return l.shallow.Resource(resource).Namespace(namespace).List(ctx, o)
	})
	for _, fields := range selectors {
		q := query{source: l.Source, kind: k.resource, fields: fields}
		if err := pages.EachListItem(ctx, q.withSelectors(metav1.ListOptions{}), func(item runtime.Object) error { return l.object(ctx, k, item) }); err != nil {
			return err
		}
	}
	return nil
}

// listFallback reads a kind in each of Options.Fallback where RBAC allows it. Rights in a namespace can cover its Namespace object.
func (l *lister) listFallback(ctx context.Context, k *servedKind) error {
	isNamespace := k.resource.GroupKind() == snapshot.KindNamespace
	if k.resource.Cluster && !isNamespace {
		return nil
	}
	for namespace := range strings.FieldsSeq(l.options.Fallback) {
		var err error
		if isNamespace {
			err = l.get(ctx, k, "", namespace)
		} else {
			err = l.list(ctx, k, namespace)
		}
		if apierrors.IsForbidden(err) {
			continue
		} else if err != nil {
			return err
		}
		l.partlyVisible.Store(k.resource.GroupKind(), true)
		l.report(snapshot.Diagnostic{Severity: snapshot.Info, Code: PartlyVisible, Message: "the kind was read in this namespace",
			Object: snapshot.Ref{Group: k.resource.Group, Kind: k.resource.Kind, Namespace: namespace}})
	}
	return nil
}

// object adds a listed object. For a kind that is listed by name, it gets the object if it is needed.
func (l *lister) object(ctx context.Context, k *servedKind, item runtime.Object) error {
	if whole, ok := item.(*unstructured.Unstructured); ok {
		l.add(k, whole)
		return nil
	}
	_, meta := objectKey(item)
	if k.resource == boundSecrets && meta.GetNamespace() == l.options.SecretNamespace {
		return nil // These have been read.
	}
	l.state.mu.Lock()
	needed := l.state.mentions.counts[meta.GetName()] > 0 || l.options.AllSecrets && k.resource.GroupKind() == snapshot.KindSecret
	if !needed {
		l.skipped = append(l.skipped, skippedObject{k, meta.GetNamespace(), meta.GetName()})
	}
	l.state.mu.Unlock()
	if !needed {
		return nil
	}
	return l.unlessHidden(k, l.get(ctx, k, meta.GetNamespace(), meta.GetName()))
}

// get adds one object, if it exists.
func (l *lister) get(ctx context.Context, k *servedKind, namespace, name string) error {
	whole, err := l.client.Resource(k.resource.version(k.version)).Namespace(namespace).Get(ctx, name, metav1.GetOptions{})
	if err == nil {
		l.add(k, whole)
	} else if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

func (l *lister) add(k *servedKind, whole *unstructured.Unstructured) {
	decoded := l.decode(k.resource, whole, k.unconverted)
	l.state.mu.Lock()
	defer l.state.mu.Unlock()
	l.state.replace(nil, decoded)
	if k.resource.metadataOnly {
		l.state.countMentionsIn(clientSettingsIn(decoded.objects...), 1)
	}
}

func (l *lister) report(d snapshot.Diagnostic) {
	l.state.mu.Lock()
	defer l.state.mu.Unlock()
	l.state.kindDiagnostics = append(l.state.kindDiagnostics, d)
}

// unlessHidden turns a denial by RBAC into a diagnostic, and returns any other error.
func (l *lister) unlessHidden(k *servedKind, err error) error {
	if !apierrors.IsForbidden(err) {
		return err
	}
	if _, reported := l.hidden.LoadOrStore(k.resource.GroupKind(), true); !reported {
		resource := k.resource.version(k.version).GroupResource().String()
		l.report(snapshot.Diagnostic{
			Severity: snapshot.Warning, Code: Hidden, Object: snapshot.Ref{Group: k.resource.Group, Kind: k.resource.Kind},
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

// PartlyVisible is the code with which List reports a namespace in which it could read a hidden kind.
var PartlyVisible = snapshot.Notice.Code("CH-KUBE-011", "Only some namespaces could be checked",
	"The user of --cluster has rights in only some namespaces. Objects in others can guard, deny or take over its routes.",
	"Use kubectl apply --dry-run=server, which checks against the whole cluster.")
