package kube

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"github.com/chancery-gateway/chancery/snapshot"
)

// Discovery can omit kinds and versions without an error, for example while an API server starts. The CRDs show what it must have.

// crdResource is the resource of CustomResourceDefinitions.
var crdResource = schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"}

// errUnconfirmed means that the CRDs neither confirm nor contradict the result of discovery.
var errUnconfirmed = errors.New("discovery may be incomplete")

// verify returns an error unless discovery has found every defined kind in its preferred version.
func (s *Source) verify(ctx context.Context, found map[schema.GroupKind]*servedKind, names map[string]bool, wanted map[schema.GroupKind]bool) error {
	list, err := s.metadata.Resource(crdResource).List(ctx, metav1.ListOptions{ResourceVersion: "0"})
	switch {
	case apierrors.IsNotFound(err):
		return errUnconfirmed
	case apierrors.IsForbidden(err):
		allowed, reviewErr := s.isAllowed(ctx, "list", crdResource, "", "")
		if allowed {
			return err
		}
		if reviewErr != nil || slices.ContainsFunc(s.listedBefore, func(name string) bool { return isRelevant(name, wanted) && !names[name] }) {
			return errUnconfirmed
		}
		return nil
	case err != nil:
		return err
	}
	byName := map[string]*servedKind{}
	for _, k := range found {
		byName[k.crdName()] = k
	}
	var result error
	for _, d := range list.Items {
		if !isRelevant(d.Name, wanted) {
			continue
		}
		err := s.verifyKind(ctx, d.Name, names[d.Name], byName[d.Name])
		if errors.Is(err, errUnconfirmed) || s.isDenied(ctx, err, "get", crdResource) {
			result = errUnconfirmed
		} else if err != nil {
			return err
		}
	}
	return result
}

// verifyKind compares one CRD with the result of discovery. k is nil if the kind is not to be watched.
func (s *Source) verifyKind(ctx context.Context, name string, discovered bool, k *servedKind) error {
	if !discovered {
		versions, err := s.servedVersions(ctx, name)
		if err != nil {
			return err
		}
		if len(versions) == 0 {
			return errUnconfirmed
		}
		return fmt.Errorf("discovery omits %s, although its CRD is established", name)
	}
	if k == nil {
		return nil
	}
	if preferred := k.resource.versions[:slices.Index(k.resource.versions, k.version)]; len(preferred) > 0 && !k.resource.extra && k.resource.Group != groupChancery {
		versions, err := s.servedVersions(ctx, name)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(versions, func(v string) bool { return slices.Contains(preferred, v) }); i >= 0 {
			return fmt.Errorf("discovery omits version %s of %s, although its CRD serves it", versions[i], name)
		}
	}
	return k.detectConversion(ctx, s, nil)
}

// servedVersions returns the versions that a CRD serves. There are none unless it is established.
func (s *Source) servedVersions(ctx context.Context, name string) (served []string, err error) {
	d, err := s.client.Resource(crdResource).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	conditions, _, _ := unstructured.NestedSlice(d.Object, "status", "conditions")
	if !slices.ContainsFunc(conditions, func(c any) bool {
		condition, _ := c.(map[string]any)
		return condition["type"] == "Established" && condition["status"] == "True"
	}) {
		return nil, nil
	}
	versions, _, _ := unstructured.NestedSlice(d.Object, "spec", "versions")
	for _, v := range versions {
		if version, _ := v.(map[string]any); version["served"] == true {
			served = append(served, fmt.Sprint(version["name"]))
		}
	}
	return served, nil
}

// isRelevant reports whether the CRD of this name belongs to a group that is watched.
func isRelevant(name string, wanted map[schema.GroupKind]bool) bool {
	_, group, _ := strings.Cut(name, ".")
	return slices.Contains(customGroups, group) || hasGroup(wanted, group)
}

func (k *servedKind) crdName() string { return k.resource.Name + "." + k.resource.Group }

// isWithdrawn reports whether the CRD confirms that the watched version, which discovery omits, is no longer served. Without
// permission to read the CRD, several discoveries in a row must omit it.
func (s *Source) isWithdrawn(ctx context.Context, k *servedKind) bool {
	if k.resource.extra && !s.state.isNotFound(k) {
		return false // a built-in or aggregated kind has no CRD, so its own requests must fail too
	}
	// A list proves that a CRD is absent. A 404 could come from any proxy or from a server that is starting.
	list, err := s.metadata.Resource(crdResource).List(ctx, metav1.ListOptions{FieldSelector: "metadata.name=" + k.crdName()})
	if err == nil && len(list.Items) == 0 {
		return true
	}
	var versions []string
	verb := "list"
	if err == nil {
		verb = "get"
		versions, err = s.servedVersions(ctx, k.crdName())
	}
	if s.isDenied(ctx, err, verb, crdResource) {
		k.missed++
		return k.missed > len(rediscoveryDelays)
	}
	return err == nil && !slices.Contains(versions, k.version)
}

// isNotFound reports whether requests for the kind get 404.
func (cs *clusterState) isNotFound(k *servedKind) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return slices.ContainsFunc(k.queries, func(q *query) bool { return q.failure != nil && apierrors.IsNotFound(q.failure.err) })
}

// detectConversion finds out whether the API server converts between the kind's versions. After an error, the previous result
// stays.
func (k *servedKind) detectConversion(ctx context.Context, s *Source, previous *servedKind) error {
	if k.resource.Group != snapshot.EmissaryGroup {
		return nil
	}
	if previous != nil {
		k.unconverted, k.crdVersion = previous.unconverted, previous.crdVersion
	}
	name := k.crdName()
	o, err := s.metadata.Resource(crdResource).Get(ctx, name, metav1.GetOptions{ResourceVersion: "0"})
	if err != nil || o.ResourceVersion == k.crdVersion {
		return err
	}
	d, err := s.client.Resource(crdResource).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	k.crdVersion = o.ResourceVersion
	strategy, _, _ := unstructured.NestedString(d.Object, "spec", "conversion", "strategy")
	versions, _, _ := unstructured.NestedSlice(d.Object, "spec", "versions")
	k.unconverted = strategy != "Webhook" && len(versions) > 1
	return nil
}

// watchCRDs triggers discovery whenever a CRD of a watched group changes. Without permission to watch CRDs, only the periodic
// discovery notices the change.
func (s *Source) watchCRDs(ctx context.Context) {
	client := s.metadata.Resource(crdResource)
	lw := &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) { return client.List(ctx, o) },
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
			return watchWithTimeout(ctx, o, client.Watch)
		},
	}
	runReflector(ctx, lw, s.client, &metav1.PartialObjectMetadata{}, (*crdStore)(s), crdResource)
}

// crdStore is the reflector store for CRDs. It stores nothing and only triggers discovery.
type crdStore Source

// Add implements cache.ReflectorStore.
func (d *crdStore) Add(obj any) error { return d.Update(obj) }

// Update implements cache.ReflectorStore.
func (d *crdStore) Update(obj any) error {
	if o, ok := obj.(*metav1.PartialObjectMetadata); ok {
		s := (*Source)(d)
		if wanted, _ := s.requestedKinds(); isRelevant(o.Name, wanted) {
			s.rediscover()
		}
	}
	return nil
}

// Delete implements cache.ReflectorStore.
func (d *crdStore) Delete(obj any) error { return d.Update(obj) }

// Replace implements cache.ReflectorStore.
func (d *crdStore) Replace([]any, string) error {
	(*Source)(d).rediscover()
	return nil
}

// Resync implements cache.ReflectorStore.
func (d *crdStore) Resync() error { return nil }
