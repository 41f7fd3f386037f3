package environment

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gitops"
	"github.com/chancery-gateway/chancery/runtime/internal/input/helm"
)

// This file finds the chart of each values file that no environment deploys.

// ValuesFile describes such a file.
type ValuesFile struct {
	// IsDefaults is set for the chart's own values.yaml.
	IsDefaults, IsEdited bool
	// MayBeForeign is set for an unedited file that only shares a key with the chart, and so may belong to another.
	MayBeForeign bool
}

// localChart is a chart of the paths. Its functions load it when they are first called.
type localChart struct {
	dir                 string
	used                func() helm.References
	isEdited, hasRoutes func() bool
	gateways            []gateways
}

type valuesSearch struct {
	*Layout
	groups []group
	head   *tree
	// trees lacks the base if there is no change.
	trees  []*tree
	charts []localChart
	files  []string
}

func addUndeployed(ctx context.Context, layout *Layout, groups []group, head *tree) error {
	s := valuesSearch{Layout: layout, groups: groups, head: head, trees: []*tree{head}}
	if head.base != nil {
		s.trees = []*tree{head.base, head}
	}
	s.UsedValues = map[string]helm.References{}
	dirs := slices.Concat(s.trees[0].charts, head.charts)
	if len(dirs) == 0 {
		return nil
	}
	for _, dir := range slices.Compact(slices.Sorted(slices.Values(dirs))) {
		s.charts = append(s.charts, s.newChart(ctx, dir))
	}
	s.listFiles()
	for _, c := range s.charts {
		if !s.deploysDefaults(c) && c.isEdited() {
			if err := s.render(ctx, c, filepath.Join(c.dir, "values.yaml")); err != nil {
				return err
			}
		}
	}
	for _, file := range s.files {
		if err := s.addFile(ctx, file); err != nil {
			return err
		}
	}
	return nil
}

func (s *valuesSearch) newChart(ctx context.Context, dir string) localChart {
	versions := sync.OnceValue(func() (charts [2]helm.Chart) {
		for _, t := range s.trees {
			charts[t.side] = t.Follower.Chart(ctx, t.side, dir)
		}
		return charts
	})
	isSame := func() bool { return maps.EqualFunc(versions()[Base], versions()[Head], bytes.Equal) }
	return localChart{
		dir:      dir,
		gateways: s.gatewaysOf(dir),
		used:     sync.OnceValue(func() helm.References { return append(versions()[Base].References(), versions()[Head].References()...) }),
		isEdited: sync.OnceValue(func() bool {
			// With --values, the user has named the files for the edits of the chart.
			return len(s.head.Values) == 0 && !isSame() && classify.ChartDigest(versions()[Base], nil) != classify.ChartDigest(versions()[Head], nil)
		}),
		hasRoutes: func() bool {
			all := versions()[Head].Templates()
			mayRoute := func(t *helm.Template) bool { return !classify.MayOmit(all, t) }
			return len(versions()[Head].MissingDependencies()) > 0 || slices.ContainsFunc(all.Files(), mayRoute)
		},
	}
}

// listFiles finds the files of the paths that may be values, and that no environment renders.
func (s *valuesSearch) listFiles() {
	for _, t := range s.trees {
		for _, start := range t.Paths {
			_ = fs.WalkDir(os.DirFS(t.root), start, func(path string, entry fs.DirEntry, err error) error { // An unreadable path is not in git.
				if err != nil || path == start {
					return nil
				}
				dir, name := filepath.Dir(path), entry.Name()
				isHelms := helm.IsOwnFile(name) && t.has(filepath.Join(dir, "Chart.yaml"))
				// A chart's tests keep their values in ci. A review renders them, because they can turn on a guard's template.
				isTestData := name == "ci" && s.head.base == nil
				isSkipped := isHelms || isTestData || t.Excludes(start, path) || t.belongsToTool(path)
				switch {
				case isSkipped && entry.IsDir():
					return fs.SkipDir
				case isSkipped, entry.IsDir(), !classify.MayBeValues(path), s.Rendered[filepath.Join(t.root, path)]:
				case t.kustomizationIn(dir) != path:
					s.files = append(s.files, path)
				}
				return nil
			})
		}
	}
	s.files = slices.Compact(slices.Sorted(slices.Values(s.files)))
}

func (s *valuesSearch) deploysDefaults(c localChart) bool {
	isBare := func(r classify.Release) bool { return r.Dir == c.dir && len(r.Values) == 0 }
	return slices.ContainsFunc(s.head.targets, func(k *target) bool {
		isFoundBare := k.isChart() && k.location == filepath.Join(c.dir, ownFiles)
		return isFoundBare || slices.ContainsFunc(k.releases, isBare)
	})
}

// hasAllValuesOf reports whether only Flux or Argo CD deploys a chart, and with known values.
func (t *tree) hasAllValuesOf(c localChart) bool {
	var releases []classify.Release
	for _, k := range t.targets {
		releases = append(releases, k.releases...)
	}
	releases = slices.DeleteFunc(releases, func(r classify.Release) bool { return r.Dir != c.dir })
	return len(releases) > 0 && !slices.ContainsFunc(releases, func(r classify.Release) bool { return !r.HasAllValues })
}

func (s *valuesSearch) isEdited(file string) bool {
	return !bytes.Equal(s.trees[0].read(file).text, s.head.read(file).text)
}

// layers returns a values file, after the common one of its directory.
func (s *valuesSearch) layers(file string) []string {
	i := slices.IndexFunc(s.files, func(other string) bool { return filepath.Dir(other) == filepath.Dir(file) && isCommonValues(other) })
	if i < 0 || isCommonValues(file) {
		return []string{file}
	}
	return []string{s.files[i], file}
}

// affectsAllFiles reports whether the chart, or a listener or guard of its routes, is edited.
func (s *valuesSearch) affectsAllFiles(c localChart) bool {
	hasEditedGateways := len(s.head.Values) == 0 && slices.ContainsFunc(c.gateways, gateways.isEdited)
	return hasEditedGateways || c.isEdited()
}

func (s *valuesSearch) addFile(ctx context.Context, file string) error {
	isEdited := slices.ContainsFunc(s.layers(file), s.isEdited)
	precedes := func(other string) bool { return other != file && s.layers(other)[0] == file }
	if !isEdited && isCommonValues(file) && slices.ContainsFunc(s.files, precedes) {
		return nil
	}
	if !isEdited && !slices.ContainsFunc(s.charts, s.affectsAllFiles) {
		return nil
	}
	var keys []string
	isYAML, isEncrypted := true, false
	for _, t := range s.trees {
		own, parses := classify.ValuesKeys(t.read(file).text)
		keys, isYAML = append(keys, own...), isYAML && parses
		isEncrypted = isEncrypted || helm.IsEncrypted(t.read(file).text)
	}
	// Without a change, nothing else reports a syntax error in a values file. A template is not expected to parse.
	isBroken := !isYAML && s.head.base == nil && !bytes.Contains(s.head.read(file).text, []byte("{{"))
	isCiphertext := isEncrypted && !isYAML
	for _, c := range s.chartsOf(file, keys, isCiphertext || isBroken) {
		for _, t := range s.trees {
			path := filepath.Join(t.root, file)
			s.UsedValues[path] = append(s.UsedValues[path], c.used()...)
			s.Rendered[path] = s.Rendered[path] || isEncrypted
		}
		canRender := isYAML || isBroken
		if isEncrypted {
			canRender = c.hasRoutes()
		}
		if isAffected := isEdited || s.affectsAllFiles(c); isAffected && canRender {
			if err := s.render(ctx, c, file); err != nil {
				return err
			}
		}
	}
	return nil
}

// chartsOf returns the nearest charts that use one of the keys. Of those, it prefers a chart that the file's path names, and then
// one that uses more keys. A file whose keys are hidden belongs to the chart around it.
func (s *valuesSearch) chartsOf(file string, keys []string, hidesKeys bool) (nearest []localChart) {
	var best []int
	for _, c := range s.charts {
		own := slices.DeleteFunc(slices.Clone(c.used()), helm.IsSharedKey)
		used := len(slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !own.Overlap(key) }))
		if belongsByPlace := hidesKeys && isWithin(c.dir, file); used == 0 && !belongsByPlace {
			continue
		}
		parting, _ := fork(file, filepath.Join(c.dir, "Chart.yaml"))
		named := 0
		if c.isNamedIn(file) {
			named = len(filepath.Base(c.dir)) // shop-api.yaml is for the chart shop-api, and not for shop.
		}
		switch rank := []int{strings.Count(parting, "/"), named, used}; slices.Compare(rank, best) {
		case 1:
			nearest, best = []localChart{c}, rank
		case 0:
			nearest = append(nearest, c)
		}
	}
	return nearest
}

func (c localChart) isNamedIn(path string) bool { return strings.Contains(path, filepath.Base(c.dir)) }

// render adds the environment of a chart with a values file. A side that lacks the file has the chart's defaults.
func (s *valuesSearch) render(ctx context.Context, c localChart, file string) error {
	index, layers := filepath.Join(c.dir, "Chart.yaml"), s.layers(file)
	if !s.head.has(index) {
		return nil
	}
	values := &ValuesFile{IsDefaults: file == filepath.Join(c.dir, "values.yaml"), IsEdited: slices.ContainsFunc(layers, s.isEdited)}
	values.MayBeForeign = !values.IsEdited && !isWithin(c.dir, file) && !c.isNamedIn(file)
	if values.IsDefaults {
		layers = nil
	}
	e := Environment{Name: file, Values: values}
	if slices.ContainsFunc(s.Undeployed, func(other Environment) bool { return other.Name == file || strings.HasPrefix(other.Name, file+"@") }) {
		e.Name += ":" + c.dir
	}
	var digests [2]string
	for _, t := range s.trees {
		if !t.has(index) {
			continue
		}
		present := slices.DeleteFunc(slices.Clone(layers), func(path string) bool { return !t.has(path) })
		k := &target{sources: []gitops.Source{{Path: c.dir, IsChart: true, Values: present}}}
		if err := t.render(ctx, k); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		for i := range k.releases {
			k.releases[i].IsLayer = values.IsEdited && !values.IsDefaults
			k.releases[i].HasAllValues = values.IsDefaults && t.hasAllValuesOf(c)
		}
		e.Sources[t.side] = append(e.Sources[t.side], k.sources...)
		e.Releases[t.side], digests[t.side], e.Gaps = k.releases, k.digest, k.gaps
	}
	candidates := gatewaysFor(file, c.gateways)
	for _, g := range candidates {
		combined := e
		if len(candidates) > 1 {
			combined.Name += "@" + g.environment
		}
		for side := range e.Sources {
			combined.Sources[side] = slices.Concat(g.sources[side], e.Sources[side])
		}
		combined.IsUnchanged = digests[Base] == digests[Head] && !g.isEdited()
		s.Undeployed = append(s.Undeployed, combined)
	}
	return nil
}
