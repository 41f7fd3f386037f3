package input

import (
	"cmp"
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/chancery-gateway/chancery/runtime/internal/input/assume"
	"github.com/chancery-gateway/chancery/runtime/internal/input/objects"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
)

// Cluster describes the live cluster that a command reads.
type Cluster struct {
	kube.Options
	// DefaultNamespace is the namespace of local objects that have none.
	DefaultNamespace string
	// ExtraKinds returns the kinds that the Wasm modules of a snapshot read.
	ExtraKinds func(context.Context, *snapshot.Snapshot) ([]snapshot.GroupKind, error)
	// UnknownPolicies also reads the kinds that may be policies of other controllers.
	UnknownPolicies bool
	// HasTenants reports whether a snapshot is evaluated with Tenants, which need the addresses of Pods.
	HasTenants func(*snapshot.Snapshot) bool
	// Configure, if set, is called before the cluster is read, to set Options and Installation. namespaces are those of the
	// context and of the local objects.
	Configure func(ctx context.Context, c *Cluster, namespaces []string) error
	assume.Installation
}

// under returns the objects of the cluster, and each revision laid over them.
func (c *Cluster) under(ctx context.Context, revisions []*snapshot.Snapshot) (*snapshot.Snapshot, []*snapshot.Snapshot, error) {
	if c.Configure != nil {
		namespaces := []string{c.DefaultNamespace}
		for _, o := range objects.Of(revisions...) {
			namespaces = append(namespaces, cmp.Or(o.Namespace, c.DefaultNamespace))
		}
		slices.Sort(namespaces)
		if err := c.Configure(ctx, c, slices.Compact(namespaces)); err != nil {
			return nil, nil, err
		}
	}
	live, out, err := c.read(ctx, revisions, nil)
	var extra []snapshot.GroupKind
	for _, s := range out {
		kinds, err := c.ExtraKinds(ctx, s)
		if err != nil {
			return nil, nil, err
		}
		extra = append(extra, kinds...)
	}
	if err == nil && c.UnknownPolicies {
		kinds, err := c.unknownPolicyKinds(ctx)
		if err != nil {
			return nil, nil, err
		}
		extra = append(extra, kinds...)
	}
	if c.Pods = c.Namespace == "" && slices.ContainsFunc(out, c.HasTenants); c.Pods || len(extra) > 0 {
		return c.read(ctx, revisions, extra)
	}
	return live, out, err
}

func (c *Cluster) read(ctx context.Context, revisions []*snapshot.Snapshot, extra []snapshot.GroupKind) (live *snapshot.Snapshot, out []*snapshot.Snapshot, err error) {
	live, err = kube.List(ctx, c.Options, extra, objects.Of(revisions...))
	if err != nil {
		return nil, nil, err
	}
	live = c.WithAssumptions(live, objects.Of(revisions...))
	// New objects are younger than every existing one, whatever the local clock says.
	now := time.Now().Truncate(time.Second)
	for _, o := range objects.Of(live) {
		if !o.Created.Before(now) {
			now = o.Created.Add(time.Second)
		}
	}
	for i, local := range revisions {
		out = append(out, overlay(live, local, objects.Of(revisions[:i+1]...), now))
	}
	return live, out, nil
}

// overlay returns the cluster after the managed objects are replaced with the local ones.
func overlay(live, local *snapshot.Snapshot, managed []*snapshot.Object, now time.Time) *snapshot.Snapshot {
	replaced := map[snapshot.Ref]bool{}
	for _, o := range managed {
		replaced[o.Ref] = true
	}
	var remove []snapshot.Ref
	for _, o := range objects.Of(live) {
		if replaced[o.Ref] || o.Parent != nil && replaced[o.Parent.Ref] {
			replaced[o.Ref], remove = true, append(remove, o.Ref)
		}
	}
	put := objects.Of(local)
	for i, o := range put {
		if o.Parent == nil {
			put[i] = asApplied(o, live.Get(o.GroupKind(), o.Namespace, o.Name), now)
		}
	}
	found := slices.DeleteFunc(slices.Clone(live.Findings()), func(d snapshot.Diagnostic) bool { return replaced[d.Object] })
	return objects.Derive(objects.Derive(live, nil, remove, nil), put, nil, append(found, local.Findings()...))
}

// asApplied gives a local object the fields that the API server assigns. The creation time decides conflicts.
func asApplied(o, existing *snapshot.Object, now time.Time) *snapshot.Object {
	var u unstructured.Unstructured
	if o.GroupKind() == snapshot.KindEndpoints || u.UnmarshalJSON(o.Raw) != nil {
		return o // Raw does not describe a Secret or a part of an Endpoints object
	}
	if existing == nil {
		existing = &snapshot.Object{Created: now}
	}
	u.SetUID(types.UID(existing.UID))
	u.SetGeneration(existing.Generation)
	u.SetCreationTimestamp(metav1.NewTime(existing.Created))
	// SetNestedField fails only below a value that is not an object, and then changes nothing.
	if was, ok := existing.Spec.(*snapshot.Service); ok && was.ClusterIP != "" {
		if is := o.Spec.(*snapshot.Service); is.ClusterIP == "" && is.ExternalName == "" {
			_ = unstructured.SetNestedField(u.Object, was.ClusterIP, "spec", "clusterIP")
		}
	}
	if o.GroupKind() == snapshot.KindNamespace {
		u.SetLabels(api.NamespaceLabels(o.Name, o.Labels))
	}
	text, _ := u.MarshalJSON() // decoded above
	applied, _ := api.Decode(text, o.Source, nil)
	if applied == nil {
		return o
	}
	applied.APIVersion = o.APIVersion
	return applied
}
