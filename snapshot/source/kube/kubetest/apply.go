package kubetest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"

	"github.com/chancery-gateway/chancery/snapshot"
)

// Client applies manifests, as kubectl does.
type Client struct {
	dynamic.Interface
	t         testing.TB
	discovery discovery.DiscoveryInterface
	metadata  metadata.Interface
	mapper    *restmapper.DeferredDiscoveryRESTMapper

	mu      sync.Mutex
	applied []*unstructured.Unstructured
}

// NewClient returns a client for the configuration.
func NewClient(t testing.TB, c *rest.Config) *Client {
	t.Helper()
	d, err := dynamic.NewForConfig(c)
	if err != nil {
		t.Fatal(err)
	}
	discover, err := discovery.NewDiscoveryClientForConfig(c)
	if err != nil {
		t.Fatal(err)
	}
	client := &Client{Interface: d, t: t, discovery: discover, mapper: restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(discover))}
	client.metadata = metadata.NewForConfigOrDie(c) // The other clients have accepted c.
	if shared != nil && c.Host == shared.Config().Host {
		t.Cleanup(client.clean)
	}
	return client
}

// clean removes the custom resources that were applied to the shared cluster, because gateways that watch all namespaces read
// them.
func (c *Client) clean() {
	gone := map[types.UID]bool{}
	for _, o := range slices.Backward(c.applied) {
		group := o.GroupVersionKind().Group
		if gone[o.GetUID()] || !slices.Contains([]string{snapshot.EmissaryGroup, "chancery.dev", "gateway.networking.k8s.io"}, group) {
			continue
		}
		gone[o.GetUID()] = true
		m, err := c.mapper.RESTMapping(o.GroupVersionKind().GroupKind(), o.GroupVersionKind().Version)
		if err != nil {
			continue // deleted with its CRD
		}
		_ = c.Resource(m.Resource).Namespace(o.GetNamespace()).Delete(context.Background(), o.GetName(), metav1.DeleteOptions{}) // it may be gone
	}
}

// parsedCRDs maps the streams that have CRDs to their objects. Most tests start with the same few, which are large.
var parsedCRDs sync.Map

// Objects splits a YAML stream.
func Objects(t testing.TB, stream []byte) []*unstructured.Unstructured {
	t.Helper()
	if !bytes.Contains(stream, []byte("CustomResourceDefinition")) {
		return parseObjects(t, stream)
	}
	parsed, found := parsedCRDs.Load(string(stream))
	if !found {
		parsed = parseObjects(t, stream)
		parsedCRDs.Store(string(stream), parsed)
	}
	var copies []*unstructured.Unstructured
	for _, o := range parsed.([]*unstructured.Unstructured) {
		copies = append(copies, o.DeepCopy())
	}
	return copies
}

func parseObjects(t testing.TB, stream []byte) []*unstructured.Unstructured {
	t.Helper()
	var out []*unstructured.Unstructured
	for d := yaml.NewDecoder(bytes.NewReader(stream)); ; {
		var o map[string]any
		err := d.Decode(&o)
		if errors.Is(err, io.EOF) {
			return out
		}
		if err != nil {
			t.Fatal(err)
		}
		if len(o) == 0 {
			continue
		}
		text, err := json.Marshal(o)
		if err != nil {
			t.Fatal(err)
		}
		u := &unstructured.Unstructured{}
		if err := u.UnmarshalJSON(text); err != nil {
			t.Fatal(err)
		}
		out = append(out, u)
	}
}

// Of returns the client of an object's kind and namespace.
func (c *Client) Of(o *unstructured.Unstructured) dynamic.ResourceInterface {
	c.t.Helper()
	var m *meta.RESTMapping
	var err error
	for range 100 {
		k := o.GroupVersionKind()
		if m, err = c.mapper.RESTMapping(k.GroupKind(), k.Version); err == nil {
			break
		}
		c.mapper.Reset()
		time.Sleep(50 * time.Millisecond)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	r := c.Resource(m.Resource)
	if m.Scope.Name() != meta.RESTScopeNameNamespace {
		return r
	}
	if o.GetNamespace() == "" {
		o.SetNamespace("default")
	}
	return r.Namespace(o.GetNamespace())
}

// TryApply applies one object by server-side apply and returns the API server's response.
func (c *Client) TryApply(o *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	c.t.Helper()
	of := c.Of(o)
	text, err := o.MarshalJSON()
	if err != nil {
		c.t.Fatal(err)
	}
	force := true
	answer, err := of.Patch(context.Background(), o.GetName(), types.ApplyPatchType, text, metav1.PatchOptions{FieldManager: "kubetest", Force: &force})
	if err == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.applied = append(c.applied, answer)
	}
	return answer, err
}

// Apply applies every object of a YAML stream, and waits until its CRDs are served.
func (c *Client) Apply(stream string) {
	c.t.Helper()
	storedVersions := sync.OnceValue(c.storedVersions)
	for _, o := range Objects(c.t, []byte(stream)) {
		if o.GetKind() == "CustomResourceDefinition" {
			c.applyCRD(o, storedVersions()[o.GetName()])
		} else {
			c.mustApply(o)
		}
	}
}

func (c *Client) mustApply(o *unstructured.Unstructured) {
	c.t.Helper()
	if _, err := c.TryApply(o); err != nil {
		c.t.Fatalf("%s/%s: %v", o.GetKind(), o.GetName(), err)
	}
}

// appliedCRDs maps the result of versionOf to the manifest that produced that version.
var appliedCRDs sync.Map

// applyCRD skips a CRD that is unchanged since the same manifest was applied. Most tests of a shared cluster start with the same
// CRDs, which take the API server seconds.
func (c *Client) applyCRD(o *unstructured.Unstructured, stored string) {
	c.t.Helper()
	if manifest, found := appliedCRDs.Load(stored); found && reflect.DeepEqual(manifest, o) {
		return
	}
	c.mustApply(o)
	c.served(o)
	if crd, err := c.metadata.Resource(crdResource).Get(context.Background(), o.GetName(), metav1.GetOptions{}); err == nil {
		appliedCRDs.Store(versionOf(crd), o)
	}
}

var crdResource = schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"}

func versionOf(crd metav1.Object) string {
	return string(crd.GetUID()) + "/" + crd.GetResourceVersion()
}

// storedVersions returns the version of each CRD by its name, or nil if they cannot be read. The API server lists them from its
// cache, but decodes a whole CRD from etcd for each get.
func (c *Client) storedVersions() map[string]string {
	list, err := c.metadata.Resource(crdResource).List(context.Background(), metav1.ListOptions{})
	if err != nil {
		return nil
	}
	versions := map[string]string{}
	for _, crd := range list.Items {
		versions[crd.Name] = versionOf(&crd)
	}
	return versions
}

func (c *Client) served(o *unstructured.Unstructured) {
	c.t.Helper()
	group, _, _ := unstructured.NestedString(o.Object, "spec", "group")
	plural, _, _ := unstructured.NestedString(o.Object, "spec", "names", "plural")
	kind, _, _ := unstructured.NestedString(o.Object, "spec", "names", "kind")
	versions, _, _ := unstructured.NestedSlice(o.Object, "spec", "versions")
	for _, v := range versions {
		version, _, _ := unstructured.NestedString(v.(map[string]any), "name")
		if served, _, _ := unstructured.NestedBool(v.(map[string]any), "served"); !served {
			continue
		}
		r := c.Resource(schema.GroupVersionResource{Group: group, Version: version, Resource: plural})
		Eventually(c.t, 2*time.Minute, plural+" is served", func(ctx context.Context) bool {
			_, err := r.List(ctx, metav1.ListOptions{Limit: 1})
			return err == nil && c.discovered(schema.GroupKind{Group: group, Kind: kind}, version)
		})
	}
}

// discovered reports whether discovery has the kind. The API server serves a new CRD a moment before that.
func (c *Client) discovered(kind schema.GroupKind, version string) bool {
	resources, err := c.discovery.ServerResourcesForGroupVersion(kind.Group + "/" + version)
	return err == nil && slices.ContainsFunc(resources.APIResources, func(r metav1.APIResource) bool { return r.Kind == kind.Kind })
}

// Delete deletes every object of a YAML stream, and waits until its CRDs and their objects are gone.
func (c *Client) Delete(stream string) {
	c.t.Helper()
	for _, o := range Objects(c.t, []byte(stream)) {
		of := c.Of(o)
		if err := of.Delete(context.Background(), o.GetName(), metav1.DeleteOptions{}); err != nil {
			c.t.Fatalf("%s/%s: %v", o.GetKind(), o.GetName(), err)
		}
		if o.GetKind() == "CustomResourceDefinition" {
			c.awaitDeletedCRD(of, o.GetName())
		}
	}
}

// awaitDeletedCRD edits a CRD that remains for long. After a conflict, the API server's finalizer can miss a CRD until its next edit.
func (c *Client) awaitDeletedCRD(crds dynamic.ResourceInterface, name string) {
	c.t.Helper()
	const patience = 10 * time.Second
	lastEdit := time.Now()
	eventually(context.Background(), c.t, 2*time.Minute, name+" is gone", func(ctx context.Context) bool {
		_, err := crds.Get(ctx, name, metav1.GetOptions{})
		if err == nil && time.Since(lastEdit) > patience {
			lastEdit = time.Now()
			edit := fmt.Appendf(nil, `{"metadata": {"annotations": {"edited": "%d"}}}`, lastEdit.Unix())
			_, err = crds.Patch(ctx, name, types.MergePatchType, edit, metav1.PatchOptions{})
		}
		return apierrors.IsNotFound(err)
	})
}

// Allows waits until a user may do something with a resource, in a namespace or ("") in the whole cluster: roles take effect a
// moment after they are applied.
func (c *Client) Allows(user, namespace, verb, group, resource string) {
	c.t.Helper()
	reviews := c.Resource(schema.GroupVersionResource{Group: "authorization.k8s.io", Version: "v1", Resource: "subjectaccessreviews"})
	review := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "authorization.k8s.io/v1", "kind": "SubjectAccessReview", "spec": map[string]any{
		"user": user, "resourceAttributes": map[string]any{"namespace": namespace, "verb": verb, "group": group, "resource": resource}}}}
	Eventually(c.t, 2*time.Minute, fmt.Sprintf("%s may %s %s.%s in %q", user, verb, resource, group, namespace), func(ctx context.Context) bool {
		answer, err := reviews.Create(ctx, review, metav1.CreateOptions{})
		if err != nil {
			return false
		}
		allowed, _, _ := unstructured.NestedBool(answer.Object, "status", "allowed")
		return allowed
	})
}

// PatchStatus merges the status of o into that of the object.
func (c *Client) PatchStatus(o *unstructured.Unstructured) error {
	c.t.Helper()
	of := c.Of(o)
	text, err := json.Marshal(map[string]any{"status": o.Object["status"]})
	if err != nil {
		c.t.Fatal(err)
	}
	_, err = of.Patch(context.Background(), o.GetName(), types.MergePatchType, text, metav1.PatchOptions{}, "status")
	return err
}
