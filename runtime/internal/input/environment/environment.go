// Package environment finds what the paths of a repository deploy, on both sides of a change, and divides it into environments.
//
// scan.go lists the candidates, targets.go keeps those that no other includes or deploys, and alternatives.go groups them.
// values.go renders the remaining values files.
// All paths start at the root of the repository.
package environment

import (
	"context"
	"errors"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gitops"
	"github.com/chancery-gateway/chancery/runtime/internal/input/helm"
	"github.com/chancery-gateway/chancery/snapshot"
)

// The sides of a change are the revisions of the Follower.
const (
	Base = iota
	Head
)

// Options are the arguments of Find.
type Options struct {
	Follower *gitops.Follower
	Paths    []string
	// Values, if set, replaces the values files of each chart.
	Values []string
	// Excludes reports whether to skip a path below one of Paths.
	Excludes func(root, path string) bool
	// OnlyHead is set if there is no change, and so no Base.
	OnlyHead bool
}

// Environment is a set of objects that are deployed together.
type Environment struct {
	Name string
	// Destination is set if the Sources deploy to several clusters. It is one of the Destinations.
	Destination  string
	Destinations []string
	// Sources has those of each side. They are nil on a side that lacks the environment.
	Sources [2][]gitops.Source
	// IsUnchanged is set if both sides certainly render the same objects and gaps.
	IsUnchanged bool
	// Gaps counts the parts of the Head that cannot be rendered.
	Gaps int
	// Releases are the charts that the sources render on their own.
	Releases classify.Releases
	// Values is set for the items of Layout.Undeployed.
	Values *ValuesFile
}

// Layout is the result of Find.
type Layout struct {
	// Environments is nil if the paths can be read as they are, because they are one cluster or only plain manifests.
	Environments []Environment
	// Rendered has the real paths of the files that any environment uses, on either side.
	Rendered map[string]bool
	// Unrendered has the files with routes that no environment uses. It is set only with OnlyHead.
	Unrendered []string
	// Undeployed has a chart with each values file that no environment deploys. In a change, the file or the chart is edited.
	Undeployed []Environment
	// UsedValues is classify.Tree.UsedValues.
	UsedValues map[string]helm.References
	// Texts has the files of both sides that the search has read.
	Texts find.Texts
}

// Find returns the environments of the paths.
func Find(ctx context.Context, o Options) (*Layout, error) {
	trees := newTrees(o)
	base, head := trees[0], trees[len(trees)-1]
	if len(o.Values) > 0 && !slices.ContainsFunc(head.targets, (*target).isChart) {
		return nil, errors.New("--values needs a chart, but the paths have no Chart.yaml; pass the chart's directory as PATH")
	}
	layout := &Layout{Rendered: map[string]bool{}, Texts: textsOf(trees)}
	// The base decides, so that a change cannot turn the search off.
	if !slices.ContainsFunc(o.Paths, func(path string) bool { return !base.deploysItself(path) }) {
		return layout, nil
	}
	found := alternatives{}
	var targets []*target
	for _, t := range trees {
		if err := t.selectTargets(ctx); err != nil {
			return nil, err
		}
	}
	if !o.OnlyHead {
		base.dropApplicationsEnabledBy(head)
	}
	for _, t := range trees {
		targets = append(targets, t.targets...)
		for _, each := range t.targets {
			for file := range each.files {
				layout.Rendered[filepath.Join(t.root, file)] = true
			}
		}
	}
	if o.OnlyHead {
		layout.Unrendered = head.unrenderedRoutes(layout.Rendered)
	}
	// If an edit mixes names and servers, a guard's Application must stay with that of its route, so that the mix is a gap.
	byDestination := o.separates(destinationsOf(targets)) || o.separates(destinationsOf(base.targets))
	for _, t := range trees {
		found.add(t.targets, byDestination)
	}
	if len(found) == 0 && !byDestination && base.isReadableAsWhole() && head.isReadableAsWhole() {
		return layout, nil
	}
	groups := found.groups(targets)
	for _, g := range groups {
		layout.Environments = append(layout.Environments, g.environments(o, groups)...)
	}
	if len(groups) == 0 && (base.hasModuleTests || head.hasModuleTests) { // Without an environment, the tests would be read.
		layout.Environments = []Environment{{Name: "default", Sources: [2][]gitops.Source{{}, {}}, IsUnchanged: true}}
	}
	o.Follower.Searched = o.Paths
	return layout, addUndeployed(ctx, layout, groups, head)
}

// unrenderedRoutes returns the manifests and templates with routes that lie below a kustomization, and that are not rendered.
func (t *tree) unrenderedRoutes(rendered map[string]bool) []string {
	isRendered := func(path string) bool { return rendered[filepath.Join(t.root, t.resolved(path))] }
	paths := slices.Clone(t.nested)
	for _, dir := range t.charts {
		index := filepath.Join(dir, "Chart.yaml")
		if isRendered(index) || slices.ContainsFunc(t.targets, func(k *target) bool { return k.index == index }) {
			continue
		}
		for _, name := range t.glob(dir, "templates/*") {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	return slices.DeleteFunc(paths, func(path string) bool {
		if !manifestName.MatchString(path) || isRendered(path) {
			return true
		}
		return !slices.ContainsFunc(t.read(path).objects, snapshot.Ref.IsRoute) && !routeKindLine.Match(t.read(path).text)
	})
}

// routeKindLine finds a route in a template, or one of another gateway's kind.
var routeKindLine = regexp.MustCompile(`(?m)^kind: *"?(\w*Route|Ingress|(TCP)?Mapping)\b`)

func textsOf(trees []*tree) find.Texts {
	texts := find.Texts{}
	for _, t := range trees {
		for path, f := range t.parsed {
			if t.isRegular(path) && f.err == nil {
				texts[filepath.Join(t.root, t.resolved(path))] = f.text
			}
		}
	}
	return texts
}

func newTrees(o Options) []*tree {
	if o.OnlyHead {
		return []*tree{newTree(o, Head, nil)}
	}
	base := newTree(o, Base, nil)
	return []*tree{base, newTree(o, Head, base)}
}

// isReadableAsWhole reports whether reading the paths, with --follow if they have a deployer, gives the objects of the targets.
func (t *tree) isReadableAsWhole() bool {
	if t.hasHiddenFiles || t.hasModuleTests {
		return false
	}
	if !slices.ContainsFunc(t.targets, func(each *target) bool { return each.hasDeployer }) {
		return len(t.packages) == 0
	}
	hasOtherFiles := t.hasIndirectFiles || slices.Contains(t.Paths, ".")
	return !hasOtherFiles && !slices.ContainsFunc(t.targets, (*target).isChart)
}

func (g group) environment(groups []group, destination string) Environment {
	e := Environment{Name: g.name}
	exists := [2]bool{Base: g.existsOn(Base), Head: g.existsOn(Head) || g.leavesTarget(groups)}
	var digests [2][]string
	all := slices.Concat(g.own, g.shared)
	for i, t := range all {
		all[i] = t.forDestination(destination)
	}
	for _, t := range all {
		if exists[t.side] {
			e.Sources[t.side] = append(e.Sources[t.side], t.sources...)
			e.Releases[t.side] = append(e.Releases[t.side], t.releases...)
			digests[t.side] = append(digests[t.side], t.digest)
		}
		if t.side == Head {
			e.Gaps += t.gaps
		}
	}
	mayReadMore := func(t *target) bool {
		// Another target can close the gap, as when it has the GitRepository of a release.
		mayBeCompleted := t.hasDeployer && t.gaps > 0 && len(digests[t.side]) > 1
		return t.mayReadMore || mayBeCompleted
	}
	e.IsUnchanged = slices.Equal(digests[Base], digests[Head]) && !slices.ContainsFunc(all, mayReadMore)
	return e
}

// leavesTarget reports whether no remaining environment has one of the shared targets, as when one manifest replaces all overlays.
func (g group) leavesTarget(groups []group) bool {
	return slices.ContainsFunc(g.shared, func(t *target) bool {
		keeps := func(other group) bool { return other.existsOn(Head) && slices.Contains(other.shared, t) }
		return t.side == Head && !slices.ContainsFunc(groups, keeps)
	})
}

func (g group) existsOn(side int) bool {
	if slices.ContainsFunc(g.own, func(t *target) bool { return t.side == side }) {
		return true
	}
	// Deleting a directory such as guards/prod leaves the shared routes of that environment without their guards.
	return side == Head && !slices.ContainsFunc(g.own, (*target).serves)
}
