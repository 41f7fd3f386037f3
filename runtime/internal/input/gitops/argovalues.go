package gitops

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/helm"
)

// argoValues combines the values of a source in Argo CD's order. If chart is nil, the files of a remote chart are left out.
func (s *step) argoValues(spec applicationSpec, options argoHelm, chart helm.Chart) (values map[string]any, err error) {
	valueFiles, err := s.argoValueFiles(spec, options, chart)
	if err != nil {
		return nil, err
	}
	for _, file := range valueFiles {
		parsed, err := s.valuesFile(file.item, file.text)
		if err != nil {
			return nil, err
		}
		values = helm.Merge(values, parsed)
	}
	inline := options.ValuesObject
	if inline == nil { // valuesObject replaces values
		if inline, err = s.valuesFile("helm.values", []byte(options.Values)); err != nil {
			return nil, err
		}
	}
	values = helm.Merge(values, inline)
	for _, p := range options.Parameters {
		if values, err = helm.Set(values, p.Name, helm.ParseValue(s.expandBuildEnvironment(spec, scalarText(p.Value)), p.ForceString)); err != nil {
			return nil, err
		}
	}
	for _, p := range options.FileParameters {
		found, err := s.readArgoFiles(spec, p.Path, chart)
		if err != nil {
			return nil, err
		}
		var text []byte
		for _, file := range found {
			text = append(text, file.text...)
		}
		if values, err = helm.Set(values, p.Name, string(text)); err != nil {
			return nil, err
		}
	}
	return values, nil
}

// argoFile is a file that an item of valueFiles or fileParameters names.
type argoFile struct {
	item, path string
	text       []byte
	// isMatch is set if the item is a pattern.
	isMatch bool
}

// argoValueFiles returns the files of valueFiles in the order of Argo CD 3.4: each file once, and a pattern skips the files
// that the list names. [values.yaml, "values*.yaml"] thus ends with values-prod.yaml.
func (s *step) argoValueFiles(spec applicationSpec, options argoHelm, chart helm.Chart) (ordered []argoFile, err error) {
	var all []argoFile
	for _, name := range options.ValueFiles {
		found, err := s.readArgoFiles(spec, name, chart)
		if isIgnored := options.IgnoreMissingValueFiles && errors.Is(err, errMissing); err != nil && !isIgnored {
			return nil, err
		}
		all = append(all, found...)
	}
	isNamed := map[string]bool{}
	for _, file := range all {
		isNamed[file.path] = isNamed[file.path] || !file.isMatch
	}
	isApplied := map[string]bool{}
	for _, file := range all {
		hasOwnPlace := file.isMatch && isNamed[file.path]
		if !hasOwnPlace && !isApplied[file.path] {
			ordered = append(ordered, file)
			isApplied[file.path] = true
		}
	}
	return ordered, nil
}

// readArgoFiles returns the files that an item of valueFiles names: in the chart, in the repository, or in the source "$REF".
func (s *step) readArgoFiles(spec applicationSpec, item string, chart helm.Chart) (found []argoFile, err error) {
	dir, name := s.dir, item
	first, rest, _ := strings.Cut(name, "/")
	i := slices.IndexFunc(spec.Sources, func(source argoSource) bool { return source.Ref != "" && "$"+source.Ref == first })
	switch {
	case strings.Contains(name, "://"):
		s.omitArgoURL(spec, name)
		return nil, nil
	case i >= 0:
		name = rest
		dir, err = s.argoCheckout(spec.Sources[i].RepoURL, scalarText(spec.Sources[i].TargetRevision))
	case filepath.IsAbs(name) && dir != "" && isWithin(s.root, dir):
		dir = s.root
	}
	if err != nil {
		return nil, err
	}
	name = s.expandBuildEnvironment(spec, name)
	isPattern := strings.ContainsAny(name, "*?[")
	if isPattern && extendedGlob.MatchString(name) {
		return nil, unlocated("list the files without **, {a,b} and [!a]", "the pattern %s is not expanded", name)
	}
	if dir == "" {
		return filesInChart(chart, filepath.Clean(name), isPattern)
	}
	paths := []string{filepath.Join(dir, name)}
	if matches, _ := filepath.Glob(paths[0]); len(matches) > 0 && s.contains(paths[0]) { // an invalid pattern is a plain name
		paths = matches
	}
	for _, path := range paths {
		text, err := s.readFile(path)
		if err != nil {
			return nil, err
		}
		found = append(found, argoFile{item: item, path: path, text: text, isMatch: isPattern})
	}
	return found, nil
}

// extendedGlob matches the syntax that Argo CD's patterns have in addition to that of filepath.Match.
var extendedGlob = regexp.MustCompile(`\*\*|\{|\[!`)

// filesInChart is readArgoFiles for a remote chart, which is nil before its download.
func filesInChart(chart helm.Chart, name string, isPattern bool) (found []argoFile, err error) {
	if chart == nil {
		return []argoFile{{item: name, path: name}}, nil
	}
	for _, path := range slices.Sorted(maps.Keys(chart)) {
		if matches, _ := filepath.Match(name, path); matches || path == name { // an invalid pattern is a plain name
			found = append(found, argoFile{item: name, path: path, text: chart[path], isMatch: isPattern})
		}
	}
	if found == nil {
		return nil, fmt.Errorf("the chart's file %s %w", name, errMissing)
	}
	return found, nil
}

// omitArgoURL reports a values file with a URL. helm-secrets names a file of the repository as secrets://FILE or SCHEME://KEY?FILE.
func (s *step) omitArgoURL(spec applicationSpec, url string) {
	name := url[max(strings.LastIndex(url, "://")+len("://"), strings.LastIndex(url, "?")+1):]
	found, _ := s.readArgoFiles(spec, name, nil) // any other URL has no file
	var encrypted [][]byte
	for _, file := range found {
		encrypted = append(encrypted, file.text)
	}
	s.omitValues(url, encrypted)
	s.hasEncryptedValues = s.hasEncryptedValues || encrypted != nil
}

// expandBuildEnvironment replaces the variables that Argo CD sets for a build.
func (s *step) expandBuildEnvironment(spec applicationSpec, text string) string {
	return os.Expand(text, func(name string) string {
		switch {
		case name == "$":
			return "$"
		case name == "ARGOCD_APP_NAME":
			return s.owner.ref.Name
		case name == "ARGOCD_APP_NAMESPACE":
			return spec.Destination.Namespace
		case strings.HasPrefix(name, "ARGOCD_"), strings.HasPrefix(name, "KUBE_"):
			return cmp.Or(s.Input.Vars[name], s.standIn(name))
		}
		return ""
	})
}
