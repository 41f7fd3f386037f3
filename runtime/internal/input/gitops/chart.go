package gitops

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/input/helm"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/input/render"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// maxCharts limits the dependencies of one chart, at all levels.
const maxCharts = 200

// costOfEntry is added to the size of each file and link, so that a limit of bytes limits their number too.
const costOfEntry = 4096

// release is a chart with its values.
type release struct {
	helm.Release
	// dir is the chart's directory or archive. If it is "", the chart comes from source.
	dir    string
	source helm.Source
	// finish, if set, completes the chart or the values with the chart's own files.
	finish func(helm.Chart) (helm.Chart, error)
	// patches lists the patches of each post-renderer.
	patches []patchList
	// reloadsByVersion is set if Flux packages the chart in dir again only when its version changes.
	reloadsByVersion bool
	// chart has as many of the files as could be loaded.
	chart helm.Chart
	// output is that of helm, which lacks the omitted templates.
	output  []byte
	omitted []string
	// unavailable is the reason why the chart cannot be loaded, if that is known in advance.
	unavailable error
	// hasInvalidValues is set if finish has failed.
	hasInvalidValues bool
	// isFound is set for a chart without a deployer. valuesFile is then the last of its values files, or "".
	isFound    bool
	valuesFile string
}

// apiVersions returns the APIs that a cluster with Chancery has, by which charts choose the kind and version of a route. Charts also
// often fail without those of the Prometheus operator and cert-manager.
var apiVersions = sync.OnceValue(func() []string {
	versions := []string{"monitoring.coreos.com/v1", "cert-manager.io/v1"}
	for _, kind := range api.Kinds() {
		version := map[string]string{api.KindGateway.Group: "v1", "networking.k8s.io": "v1", snapshot.EmissaryGroup: "v3alpha1", "chancery.dev": "v1alpha1"}[kind.Group]
		if version != "" {
			versions = append(versions, kind.Group+"/"+version, kind.Group+"/"+version+"/"+kind.Kind)
		}
	}
	for _, kind := range []string{"", "/Gateway", "/HTTPRoute", "/ReferenceGrant"} {
		versions = append(versions, api.KindGateway.Group+"/v1beta1"+kind)
	}
	for _, kind := range []string{"", "/TCPRoute", "/TLSRoute", "/UDPRoute"} {
		versions = append(versions, api.KindGateway.Group+"/v1alpha2"+kind)
	}
	slices.Sort(versions)
	return slices.Compact(versions)
})

// renderRelease returns the objects that a release leaves in the cluster. As in the output of helm, they can lack a namespace.
func (s *step) renderRelease(r *release) ([]manifest.Document, error) {
	s.templatePaths = map[string]string{}
	docs, err := s.template(r)
	if err != nil && r.isFound {
		// The routes of an application rarely depend on the chart of its database.
		docs, err = s.withoutDependencies(r, err)
	}
	s.recordRelease(r, err != nil)
	if err == nil {
		s.noteOwnChart(r)
		return docs, nil
	}
	if errors.Is(err, errOutside) {
		return nil, err
	}
	return nil, s.releaseGap(r, err)
}

// recordRelease keeps a release for classify.UnshownEdits.
func (s *step) recordRelease(r *release, hasFailed bool) {
	owner := &snapshot.Object{Ref: s.owner.ref, Source: snapshot.Source{Position: s.owner.Position}}
	if r.valuesFile != "" {
		owner.Source.Position = snapshot.Position{File: r.valuesFile, Line: 1}
	}
	namespace := cmp.Or(r.Namespace, s.Input.DefaultNamespace, "default") // A release can fail before it gets one.
	record := classify.Release{ID: plain.Digest(s.id(), r.Name, namespace), Owner: owner, Chart: r.chart, Values: r.Values,
		Paths: s.templatePaths, Output: r.output, HasFailed: hasFailed, IsEncrypted: s.hasEncryptedValues,
		Position: s.owner.Position, Omitted: r.omitted, HasAllValues: !hasFailed && s.hasAllValues(r)}
	if index := s.original(filepath.Join(r.dir, "Chart.yaml")); r.dir != "" && isWithin(s.root, index) {
		record.Dir = relative(s.root, filepath.Dir(index))
	}
	if r.chart != nil {
		s.releases = append(s.releases, record)
	}
	s.hasEncryptedValues = false
}

// hasAllValues reports whether a deployer renders a release, and can get no value that the step has not read.
func (s *step) hasAllValues(r *release) bool {
	for ref, o := range s.lookups {
		if o == nil && ref.Group == "" { // The cluster can have an optional ConfigMap or Secret.
			return false
		}
	}
	values := string(document.Encode(r.Values))
	hasUnknownValue := strings.Contains(values, "${") || s.variableIn(values) != "" || isEncrypted(values)
	lacksInput := len(s.gaps)+len(s.unapplied) > 0 || bytes.Contains(s.owner.JSON, []byte(`"plugin":`))
	return find.IsRelease(s.owner.ref.GroupKind()) && !hasUnknownValue && !lacksInput
}

func (s *step) template(r *release) ([]manifest.Document, error) {
	if r.unavailable != nil {
		return nil, r.unavailable
	}
	if s.Helm.Path == "" && r.dir == "" { // the files of a local chart are the input of its gap
		return nil, helm.ErrMissing
	}
	budget := maxCharts
	chart, err := s.loadChart(r.dir, r.source, nil, &budget)
	if chart != nil && r.finish != nil {
		var invalid error
		chart, invalid = r.finish(chart)
		err, r.hasInvalidValues = cmp.Or(err, invalid), invalid != nil
	}
	r.chart = chart
	if err != nil {
		return nil, err
	}
	return s.runTemplate(r, chart)
}

func (s *step) runTemplate(r *release, chart helm.Chart) ([]manifest.Document, error) {
	r.Namespace = cmp.Or(r.Namespace, s.Input.DefaultNamespace, "default")
	r.APIVersions = slices.Concat(apiVersions(), r.APIVersions)
	output, err := s.Helm.Template(s.ctx, chart, r.Release)
	if err != nil {
		output, err = s.withoutFailingTemplates(r, chart, err)
	}
	if err != nil {
		return nil, err
	}
	r.output = output
	var docs []manifest.Document
	for _, doc := range manifest.Documents("", output) {
		read := []manifest.Document{doc}
		if doc.Err != nil {
			if read, err = readAgain(doc); err != nil {
				return nil, err
			}
		}
		docs = append(docs, read...)
	}
	docs = slices.DeleteFunc(docs, s.isTransient)
	for _, patches := range r.patches {
		if docs, err = patched(joined(docs), patches); err != nil {
			return nil, fmt.Errorf("a post-renderer fails: %w", err)
		}
	}
	return docs, nil
}

// readAgain returns the objects of a document that only lenient can parse. It can be a List.
func readAgain(doc manifest.Document) ([]manifest.Document, error) {
	parsed, err := lenient(doc)
	if err != nil {
		return nil, err
	}
	docs := manifest.Documents("", parsed.JSON)
	for i := range docs {
		if docs[i].Err != nil {
			return nil, errors.New("in the output of helm, " + docs[i].Err.Message)
		}
		docs[i] = placed(docs[i], doc.Position)
	}
	return docs, nil
}

// lenient parses a document as helm does, which accepts the duplicate keys that charts often write.
func lenient(doc manifest.Document) (manifest.Document, error) {
	fields, err := helm.ParseValues(doc.Text)
	if err != nil || fields == nil {
		return doc, errors.New("the output of helm is not valid YAML")
	}
	return manifest.Document{JSON: document.Encode(fields), Position: doc.Position}, nil
}

// chartGap returns a gap with the step that fixes the cause.
func (s *step) chartGap(r *release, message string, cause error) *gapError {
	gap := unchecked("fix the chart or its values", "%s: %v", message, cause)
	var inner *gapError
	var download downloadError
	switch name := s.variableIn(cause.Error()); {
	case errors.As(cause, &inner):
		gap.help, gap.isUnlocated = inner.help, inner.isUnlocated
	case errors.Is(cause, helm.ErrMissing):
		gap.help = "install helm, or pass --helm PATH"
	case name != "":
		gap.help = "pass --var " + name + "=VALUE"
	case errors.Is(cause, helm.ErrOffline) && errors.As(cause, &download):
		gap.help = "run once without --offline, or pass --local-copy " + download.url + "=DIR"
	case errors.As(cause, &download):
		gap.help = "check the chart's URL, version and credentials, or pass --local-copy " + download.url + "=DIR"
	case r.isFound:
		gap.help += ", and pass those that your pipeline sets with --values FILE"
	}
	return gap
}

// releaseGap returns the gap of a release that was not rendered.
func (s *step) releaseGap(r *release, cause error) *gapError {
	gap := s.chartGap(r, "the chart is not rendered", cause)
	s.hasFailed = true
	values := document.Encode(map[string]any{"apiVersion": find.KindHelmRelease.Group + "/v2", "kind": find.KindHelmRelease.Kind,
		"metadata": map[string]any{"name": "release", "namespace": "default"}, "spec": map[string]any{"values": r.Values, "targetNamespace": r.Namespace}})
	if o, _ := api.Decode(values, snapshot.Source{}, nil); o != nil {
		gap.estimate, _ = render.ReleaseGap(o, snapshot.Empty(), s.knownStandIns())
	}
	if gap.estimate.Routes == 0 && r.Namespace != "" {
		gap.estimate.Namespaces = []string{r.Namespace}
	}
	parts := []any{gap.estimate.Digest, r.source.URL(), r.Name, r.Namespace, r.patches, classify.ValuesWithManifests(r.Values)}
	// If the user does without a published chart, only the routing keys count. A failed download must not let an edit pass that
	// would otherwise be checked.
	isByChoice := errors.Is(cause, helm.ErrMissing) || errors.Is(cause, helm.ErrOffline)
	switch {
	case r.dir != "" && r.chart != nil && !r.hasInvalidValues:
		parts = append(parts, classify.ChartDigest(r.chart, r.Values))
	case r.dir != "" && r.chart != nil:
		parts = append(parts, classify.ChartDigest(r.chart, r.Values), classify.WithoutWorkloadValues(r.Values))
	case r.dir != "", !isByChoice:
		parts = append(parts, r.source.Version, classify.WithoutWorkloadValues(r.Values), s.digestOf(r.dir), r.chart.Digest())
	}
	if inner, isOfSource := errors.AsType[*gapError](cause); isOfSource { // such as the tag of another repository
		parts = append(parts, s.sourceDigest(), inner.estimate.Digest)
	}
	return gap.withInput(parts...)
}

type downloadError struct {
	url string
	error
}

func (e downloadError) Unwrap() error { return e.error }

// loadChart returns the chart of a directory or source, with its dependencies. parents are the directories that depend on it.
// If a dependency fails, it returns the rest of the chart with the error.
func (s *step) loadChart(dir string, source helm.Source, parents []string, budget *int) (helm.Chart, error) {
	*budget--
	if *budget < 0 {
		return nil, fmt.Errorf("the chart has more than %d dependencies", maxCharts)
	}
	if dir == "" {
		local, found := s.copyOfChart(source)
		if !found {
			chart, err := s.Helm.Pull(s.ctx, source)
			if err != nil {
				return nil, downloadError{source.URL(), err}
			}
			return chart, nil
		}
		dir = local
	}
	dir, err := s.existing(dir)
	if err != nil {
		return nil, err
	}
	if slices.Contains(parents, dir) {
		return nil, fmt.Errorf("the dependencies of the chart in %s form a cycle", dir)
	}
	chart, err := cached(&s.charts, dir, func() (helm.Chart, error) { return s.readChart(dir) })
	if err != nil {
		return nil, err
	}
	if s.artifact != nil && isDir(dir) {
		chart = maps.Clone(chart)
		maps.DeleteFunc(chart, func(name string, _ []byte) bool { return s.artifact.lacks(filepath.Join(dir, name)) })
		if _, isIncluded := chart["Chart.yaml"]; !isIncluded {
			return nil, errIgnored(filepath.Join(dir, "Chart.yaml"))
		}
	}
	isInput := chart.Inputs()
	for name, text := range chart {
		file := s.original(absolute(filepath.Join(dir, name)))
		if isInput(name) || !classify.MayBeValues(name) {
			s.markRead(file)
		}
		if strings.Contains(name, "templates/") && isWithin(s.root, file) && isDir(dir) {
			s.templatePaths[string(text)] = relative(s.root, file)
		}
	}
	for _, dependency := range chart.MissingDependencies() {
		path, isLocal := strings.CutPrefix(dependency.Repository, "file://")
		if !isLocal {
			path = ""
		} else if !filepath.IsAbs(path) {
			path = filepath.Join(dir, path)
		}
		subchart, failure := s.loadChart(path, dependency, append(slices.Clip(parents), dir), budget)
		err = cmp.Or(err, failure)
		if subchart != nil {
			chart = chart.WithSubchart(subchart)
		}
	}
	return chart, err
}

// copyOfChart returns the local copy of a chart. The URL of a repository can name the directory of its charts, or the chart itself.
func (s *step) copyOfChart(source helm.Source) (string, bool) {
	path, found := s.copyOf(source.URL())
	if parent := filepath.Dir(path); found && !exists(path) && isChart(parent) {
		return parent, true
	}
	return path, found
}

func isChart(dir string) bool { return exists(filepath.Join(dir, "Chart.yaml")) }

// readChart loads a chart's directory or archive.
func (s *step) readChart(path string) (helm.Chart, error) {
	if !isDir(path) {
		packaged, err := s.readFile(path)
		if err != nil {
			return nil, err
		}
		return helm.Unpack(packaged)
	}
	if !isChart(path) {
		return nil, fmt.Errorf("%s has no Chart.yaml", path)
	}
	r := s.repository
	if !isWithin(s.root, path) { // a chart in the clone of another repository often links to that repository's LICENSE
		r = &repository{root: s.root, allowed: []string{path, find.Root(path)}}
	}
	chart, size := helm.Chart{}, 0
	var read func(dir, prefix string, depth int) error
	read = func(dir, prefix string, depth int) error {
		return r.walkDir(dir, func(file string, entry fs.DirEntry) error {
			name := prefix + filepath.ToSlash(relative(dir, file))
			resolved, err := r.existing(file)
			size += costOfEntry
			switch {
			case err != nil || entry.IsDir():
				return err
			case depth > maxDepth:
				return fmt.Errorf("the links of the chart in %s form a cycle", path)
			case size > helm.MaxChart:
				return fmt.Errorf("the chart in %s exceeds the limit of %d MiB", path, helm.MaxChart>>20)
			case isDir(resolved):
				return read(resolved, name+"/", depth+1)
			}
			chart[name], err = r.readFile(resolved)
			size += len(chart[name])
			return err
		})
	}
	return chart, read(path, "", 0)
}

// readValues returns the values of a file in the repository.
func (s *step) readValues(file string) (map[string]any, error) {
	text, err := s.readFile(file)
	if err != nil {
		return nil, err
	}
	return parseValues(file, text)
}

func parseValues(name string, text []byte) (map[string]any, error) {
	values, err := helm.ParseValues(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return values, nil
}

var documentStart = regexp.MustCompile(`(?m)^---(\s|$)`)

// valuesFile returns the values of a file that Argo CD or kustomize passes to helm. An encrypted file is a gap, and has none.
func (s *step) valuesFile(name string, text []byte) (map[string]any, error) {
	s.hasEncryptedValues = s.hasEncryptedValues || helm.IsEncrypted(text)
	values, err := parseValues(name, text)
	if err != nil {
		return nil, err
	}
	if helm.IsEncrypted(text) {
		s.omitValues(name, text)
		return nil, nil
	}
	all := values
	for _, part := range documentStart.Split(string(text), -1)[1:] {
		later, _ := helm.ParseValues([]byte(part)) // no version of helm applies an invalid document
		all = helm.Merge(all, later)
	}
	if bytes.Equal(document.Encode(all), document.Encode(values)) || s.Helm.ReadsAllDocuments(s.ctx) {
		return all, nil
	}
	s.noteUnapplied(s.owner, "Helm 3 reads only the first document of "+name+", but the cluster may use Helm 4", document.Encode(all))
	return values, nil
}

func (s *step) omitValues(name string, content any) {
	gap := unchecked("move the values that affect routing to a plain file", "the values file %s is encrypted or remote, so the chart is rendered without it", name)
	s.report(gap.withInput(name, content))
}
