package environment

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gitops"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// ownFiles ends the location of a target that stands for its directory, which other targets can lie below.
const ownFiles = "*"

// target is one side's version of a kustomization, of a chart with its values, or of the plain manifests of a directory.
type target struct {
	// location places the target in the tree of directories, such as chart/prod for chart/values-prod.yaml.
	location string
	side     int
	sources  []gitops.Source
	// index is the kustomization file or Chart.yaml.
	index    string
	includes []inclusion
	// routeFiles are the resources of a kustomization that have a route.
	routeFiles []string
	// isEntry is set for a part of a Flux or Argo CD cluster. hasDeployer is set for a mere HelmRelease too.
	isPlain, isEntry, hasDeployer bool
	// needsRendering is set if only rendering reveals the files and objects.
	needsRendering bool
	files          map[string]bool
	objects        []snapshot.Ref
	// digest identifies the input. It is incomplete with mayReadMore.
	digest      string
	mayReadMore bool
	gaps        int
	releases    []classify.Release
	// destinations are the clusters of the Applications. If they are rendered separately, parts has the result for each.
	destinations []string
	parts        map[string]*target
}

func (t *target) isChart() bool { return t.sources[0].IsChart }

func (t *target) serves() bool {
	return slices.ContainsFunc(t.objects, func(o snapshot.Ref) bool {
		return o.IsRoute() || classify.RoleOf(o.GroupKind()) == classify.ListenerRole
	})
}

func isApplication(o snapshot.Ref) bool {
	return o.GroupKind() == find.KindApplication || o.GroupKind() == find.KindApplicationSet
}

func isEntry(o snapshot.Ref) bool {
	return isApplication(o) || o.GroupKind() == find.KindKustomization
}

func isDeployer(o snapshot.Ref) bool { return gitops.IsDeployer(o.GroupKind()) }

func isWithin(dir, path string) bool { return dir == "." || strings.HasPrefix(path+"/", dir+"/") }

// deploysItself reports whether a directory has the Flux Kustomization that deploys it, as after flux bootstrap.
func (t *tree) deploysItself(dir string) bool {
	deploysDir := func(doc manifest.Document) bool {
		isFlux := document.HeaderOf(doc).GroupKind() == find.KindKustomization
		return isFlux && find.Targets(find.KindKustomization, doc.JSON)[0].Path == dir
	}
	for path, f := range t.parsed {
		// The path "." usually belongs to another repository.
		if dir != "." && isWithin(dir, path) && slices.ContainsFunc(f.docs, deploysDir) {
			return true
		}
	}
	return false
}

// selectTargets drops the candidates that others include or deploy, and inspects the rest.
func (t *tree) selectTargets(ctx context.Context) error {
	// A guard that the change drops from the resources must not come back as a target of its own.
	if t.base != nil {
		maps.Copy(t.consumed, t.base.consumed)
	}
	for _, k := range t.targets {
		t.consume(k)
	}
	// The likely roots come first, so that few of the candidates that they deploy are rendered in vain.
	rank := func(k *target) int { return slices.Index([]bool{k.isEntry, !k.isChart(), true}, true) }
	slices.SortStableFunc(t.targets, func(a, b *target) int {
		return cmp.Or(rank(a)-rank(b), strings.Count(a.location, "/")-strings.Count(b.location, "/"))
	})
	// The second round drops the candidates that a later one deploys.
	for range 2 {
		for _, k := range t.targets {
			t.dropConsumed(k)
			if len(k.sources) == 0 || k.digest != "" {
				continue
			}
			if err := t.inspect(ctx, k); err != nil {
				return fmt.Errorf("%s: %w", k.sources[0].Path, err)
			}
			t.consume(k)
		}
	}
	t.targets = slices.DeleteFunc(t.targets, func(k *target) bool { return len(k.sources) == 0 })
	return nil
}

// dropApplicationsEnabledBy drops the base's Applications that the change adds to an existing root, such as an app of apps. That
// root did not deploy them in the base, so their routes are new. A new root only adopts Applications that were applied by hand.
func (t *tree) dropApplicationsEnabledBy(head *tree) {
	isTargetOf := func(side *tree, k *target) bool {
		return slices.ContainsFunc(side.targets, func(other *target) bool { return other.location == k.location })
	}
	isEnabled := func(k *target) bool {
		if !slices.ContainsFunc(k.objects, isApplication) || isTargetOf(head, k) {
			return false
		}
		file := cmp.Or(k.index, k.sources[0].Path)
		return slices.ContainsFunc(head.targets, func(root *target) bool { return root.files[file] && isTargetOf(t, root) })
	}
	remaining := slices.DeleteFunc(slices.Clone(t.targets), isEnabled)
	if len(remaining) < len(t.targets) {
		t.targets = remaining
		t.hasIndirectFiles = true
	}
}

// consume records the files that a target includes or deploys.
func (t *tree) consume(k *target) {
	staysTarget := map[string]bool{t.resolved(k.index): true}
	for _, source := range k.sources {
		staysTarget[source.Path], staysTarget[t.resolved(source.Path)] = true, true
	}
	for _, i := range k.includes {
		staysTarget[i.index] = i.isOfOverlay()
	}
	for file := range k.files {
		t.consumed[file] = t.consumed[file] || !staysTarget[file]
	}
}

func (t *tree) dropConsumed(k *target) {
	count := len(k.sources)
	k.sources = slices.DeleteFunc(k.sources, func(s gitops.Source) bool { return t.consumed[cmp.Or(k.index, s.Path)] })
	if len(k.sources) < count {
		k.digest, t.hasIndirectFiles = "", true
	}
}

// inspect completes the files and objects of a target, and sets its digest.
func (t *tree) inspect(ctx context.Context, k *target) error {
	k.side = t.side
	if k.isPlain {
		k.files, k.objects = map[string]bool{}, nil
		for _, source := range k.sources {
			k.files[source.Path], k.files[t.resolved(source.Path)] = true, true
			k.objects = append(k.objects, t.read(source.Path).objects...)
		}
	}
	parts := []any{k.sources}
	for _, path := range slices.Sorted(maps.Keys(k.files)) {
		parts = append(parts, path, fmt.Sprintf("%x", sha256.Sum256(t.read(path).text)))
	}
	k.digest = plain.Digest(parts...)
	if k.needsRendering || k.isChart() || slices.ContainsFunc(k.objects, isDeployer) {
		return t.render(ctx, k)
	}
	return nil
}

func (t *tree) render(ctx context.Context, k *target) error {
	r, err := t.Follower.Fresh().RenderSources(ctx, t.side, k.sources)
	if err != nil {
		return err
	}
	if k.isChart() {
		k.files = map[string]bool{}
	}
	k.destinations, k.parts = r.Destinations, nil
	if t.separates(k.destinations) {
		return t.renderDestinations(ctx, k)
	}
	t.record(k, r)
	return nil
}

// record adds the result of its rendering to a target.
func (t *tree) record(k *target, r *input.Rendering) {
	for file := range r.Files {
		if path, inside := strings.CutPrefix(file, t.root+"/"); inside {
			k.files[path] = true
		}
	}
	parts := []any{k.digest}
	k.objects, k.releases = nil, r.Releases
	for _, doc := range r.Documents {
		k.objects = append(k.objects, document.HeaderOf(doc).Ref(t.Follower.Input.DefaultNamespace))
		parts = append(parts, doc.JSON, doc.Text)
	}
	for _, g := range slices.Concat(r.Gaps, r.Unapplied) {
		parts = append(parts, g.Digest)
	}
	k.digest, k.gaps, k.mayReadMore = plain.Digest(parts...), len(r.Gaps), r.MayReadMore
	k.isEntry, k.hasDeployer = k.isEntry || slices.ContainsFunc(k.objects, isEntry), slices.ContainsFunc(k.objects, isDeployer)
}
