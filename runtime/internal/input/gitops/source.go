package gitops

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/helm"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// This file renders the entries that a review has found, as opposed to those that the user has named.

// Source is a manifest file, a kustomization or a chart. Its paths start at the root of the repository.
type Source struct {
	Path    string
	IsChart bool
	// Values are a chart's values files, in Helm's order. An absolute path is the user's own, and can be outside the repository.
	Values []string
	// Output, if set, has manifests that another program has rendered. Path is then only their name.
	Output []byte
}

// Fresh returns a Follower for the same revisions that has rendered none of them.
func (f *Follower) Fresh() *Follower {
	return &Follower{Options: f.Options, revisions: f.revisions, repositories: f.repositories, exclude: f.exclude}
}

// RenderSources is Render for sources in place of the entries of a revision.
func (f *Follower) RenderSources(ctx context.Context, revision int, sources []Source) (*input.Rendering, error) {
	return f.render(ctx, revision, func(w *walk) error {
		for _, source := range sources {
			s := w.newStep(&object{})
			s.owner.Position.File = w.shownPath(filepath.Join(w.root, source.Path))
			s.isFound = true
			s.run(func() error { return s.addSource(source) })
			w.entries = append(w.entries, s)
		}
		return nil
	})
}

// ReadFile reads a path below the root of a revision. It follows no link out of the repository.
func (f *Follower) ReadFile(revision int, path string) ([]byte, error) {
	r := f.repositories[revision]
	return r.readFile(filepath.Join(r.root, path))
}

// ReadResolved is ReadFile for a path that is known to have no link.
func (f *Follower) ReadResolved(revision int, path string) ([]byte, error) {
	r := f.repositories[revision]
	file := filepath.Join(r.root, path)
	if !r.contains(file) {
		return r.readFile(file) // It reports the error.
	}
	return r.readResolved(file, file)
}

// Root returns the real path of a revision's repository.
func (f *Follower) Root(revision int) string { return f.repositories[revision].root }

// Chart returns as much of the chart in a directory of a revision as can be loaded, or nil.
func (f *Follower) Chart(ctx context.Context, revision int, dir string) helm.Chart {
	w := &walk{Follower: f, repository: f.repositories[revision], ctx: ctx}
	s := w.newStep(&object{})
	s.templatePaths = map[string]string{}
	chart, _ := s.loadChart(filepath.Join(w.root, dir), helm.Source{}, nil, new(maxCharts)) // rendering reports the error
	return chart
}

func (s *step) addSource(source Source) error {
	if source.Output != nil {
		s.add(manifest.Documents(source.Path, source.Output))
		return nil
	}
	path, err := s.existing(filepath.Join(s.root, source.Path))
	if err != nil {
		return err
	}
	if !source.IsChart {
		return s.addEntry(path)
	}
	s.dir = path
	return s.addChart(source.Values)
}

// templatesByLine returns the template of each line of helm's output.
func templatesByLine(output []byte) map[int]string {
	templates, current := map[int]string{}, ""
	for i, line := range strings.Split(string(output), "\n") {
		current = cmp.Or(helm.TemplateIn(line), current)
		templates[i+1] = current
	}
	return templates
}

// addChart renders the chart of the step's directory as a release of the chart's name.
func (s *step) addChart(valuesFiles []string) error {
	r := &release{dir: s.dir, isFound: true}
	r.finish = func(chart helm.Chart) (helm.Chart, error) {
		r.Name = strings.ToLower(strings.ReplaceAll(chart.Name(), "_", "-"))
		// A pipeline often passes the image with --set.
		if defaults, _ := helm.ParseValues(chart["values.yaml"]); defaults["image"] == nil {
			r.Values = map[string]any{"image": map[string]any{"repository": "assumed", "tag": "assumed"}}
		}
		return withoutOtherValues(chart), s.mergeValues(r, valuesFiles)
	}
	docs, err := s.renderRelease(r)
	if err != nil {
		return err
	}
	templates := templatesByLine(r.output)
	for i, doc := range docs {
		file := filepath.Join(s.dir, templates[doc.Position.Line])
		if file == s.dir || !exists(file) { // such as a template of a downloaded dependency
			file = filepath.Join(s.dir, "Chart.yaml")
		}
		docs[i] = placed(doc, snapshot.Position{File: s.shownPath(file), Line: 1})
	}
	s.add(docs)
	return nil
}

func (s *step) mergeValues(r *release, names []string) error {
	for _, name := range names {
		read, file := s.readFile, filepath.Join(s.root, name)
		if filepath.IsAbs(name) {
			read, file = os.ReadFile, name
		}
		r.valuesFile = s.shownPath(file)
		text, err := read(file)
		if err != nil {
			return err
		}
		values, err := s.valuesFile(name, text)
		if err != nil {
			// The values are the input of the gap, which an edit of this file must touch.
			r.Values = helm.Merge(r.Values, map[string]any{"unreadable": plain.Digest(text)})
			return err
		}
		r.Values = helm.Merge(r.Values, values)
	}
	return nil
}

// withoutOtherValues removes the values files of other environments, so that their edits do not run helm again.
func withoutOtherValues(chart helm.Chart) helm.Chart {
	readsFiles := slices.ContainsFunc(slices.Collect(maps.Values(chart)), func(text []byte) bool { return bytes.Contains(text, []byte(".Files")) })
	rest := maps.Clone(chart)
	maps.DeleteFunc(rest, func(name string, _ []byte) bool { return !readsFiles && !helm.IsOwnFile(name) })
	return rest
}
