package gitops

import (
	"bytes"
	"cmp"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/input/helm"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

type applicationSpec struct {
	Source      *argoSource  `json:"source"`
	Sources     []argoSource `json:"sources"`
	Destination struct {
		Server    string `json:"server"`
		Name      string `json:"name"`
		Namespace string `json:"namespace"`
	} `json:"destination"`
	SyncPolicy argoSyncPolicy `json:"syncPolicy"`
}

type argoSource struct {
	RepoURL        string        `json:"repoURL"`
	Path           string        `json:"path"`
	TargetRevision any           `json:"targetRevision"`
	Chart          string        `json:"chart"`
	Ref            string        `json:"ref"`
	Helm           argoHelm      `json:"helm"`
	Kustomize      kustomizeEdit `json:"kustomize"`
	Directory      argoDirectory `json:"directory"`
	Plugin         any           `json:"plugin"`
}

type argoDirectory struct {
	find.Directory
	DisableExtensionFilter bool `json:"disableExtensionFilter"`
}

type argoHelm struct {
	ReleaseName             string         `json:"releaseName"`
	Namespace               string         `json:"namespace"`
	KubeVersion             string         `json:"kubeVersion"`
	APIVersions             []string       `json:"apiVersions"`
	SkipCRDs                bool           `json:"skipCrds"`
	ValueFiles              []string       `json:"valueFiles"`
	IgnoreMissingValueFiles bool           `json:"ignoreMissingValueFiles"`
	Values                  string         `json:"values"`
	ValuesObject            map[string]any `json:"valuesObject"`
	Parameters              []struct {
		Name        string `json:"name"`
		Value       any    `json:"value"`
		ForceString bool   `json:"forceString"`
	} `json:"parameters"`
	FileParameters []struct {
		Name string `json:"name"`
		Path string `json:"path"`
	} `json:"fileParameters"`
}

func (spec applicationSpec) sources() []argoSource {
	if len(spec.Sources) > 0 || spec.Source == nil {
		return spec.Sources
	}
	return []argoSource{*spec.Source}
}

// gitSourcesOf returns the targets of an Application or ApplicationSet that name a repository and a directory.
func gitSourcesOf(o *object) []find.Target {
	return slices.DeleteFunc(find.Targets(o.ref.GroupKind(), o.JSON), func(t find.Target) bool { return t.RepoURL == "" || t.FixedPath() == "" })
}

func (s *step) application() error {
	spec, err := specOf[applicationSpec](s.owner)
	if err != nil {
		return err
	}
	switch cluster := spec.cluster(); {
	case slices.Contains(s.destination, cluster):
	case s.deploysToArgo(s.owner) && s.mayLeaveOut(cluster): // it can hold the Applications of the selected cluster
		defer func() {
			s.noteOtherCluster(cluster)
			s.namespace = nil
			clear(s.read)
			s.objects = slices.DeleteFunc(s.objects, func(o *object) bool { return o.ref.Group != find.KindApplication.Group })
		}()
	case s.mayLeaveOut(cluster):
		s.noteOtherCluster(cluster)
		return nil
	default:
		help := "check each cluster in its own run, with --destination " + s.destination[0] + " and with --destination " + cluster
		return inField("spec.destination", unlocated(help, "it deploys to another cluster, %s, and only %s is checked", cluster, s.destination[0]))
	}
	if len(spec.sources()) == 0 {
		return unlocated("set one of them, or "+renderElsewhere, "it has neither source nor sources, and a sourceHydrator is not followed")
	}
	for i, source := range spec.sources() {
		field := "spec.source"
		if len(spec.Sources) > 0 {
			field = fmt.Sprintf("spec.sources[%d]", i)
		}
		first := len(s.objects)
		s.report(inField(field, s.addArgoSource(spec, source)))
		s.objects = append(s.objects[:first], lastDefinitions(s.objects[first:], s.reportRepeated)...)
	}
	s.objects = lastDefinitions(s.objects, s.reportOverridden)
	s.namespace = s.managedNamespace(spec)
	return nil
}

// lastDefinitions removes the objects that are defined again, as Argo CD does. It reports those that differ and can affect routing.
func lastDefinitions(objects []*object, report func(dropped, last *object)) []*object {
	last := map[snapshot.Ref]*object{}
	for _, o := range objects {
		last[o.ref] = o
	}
	return slices.DeleteFunc(objects, func(o *object) bool {
		if o.ref.Name == "" || last[o.ref] == o {
			return false
		}
		if affectsRouting(o.ref.GroupKind()) && !sameJSON(o.JSON, last[o.ref].JSON) {
			report(o, last[o.ref])
		}
		return true
	})
}

// reportRepeated reports two definitions in one source, such as a copied file that kept its metadata.name.
func (s *step) reportRepeated(dropped, last *object) {
	message := fmt.Sprintf("is defined differently at %s, and %s applies only that definition", last.Position, s.owner.ref)
	d := dropped.about(snapshot.Error, files.Duplicate, "", message, "remove or rename one of the two")
	d.Digest = plain.Digest(canonical(dropped.JSON), canonical(last.JSON)) // a baseline excuses only the same pair
	s.diagnostics = append(s.diagnostics, d)
}

// reportOverridden reports an object that a later source replaces. That is the way to override an object of a chart, so it is
// not an error, but a diff that introduces it needs a review.
func (s *step) reportOverridden(dropped, last *object) {
	message := fmt.Sprintf("a later source of %s replaces this definition", s.owner.ref)
	help := fmt.Sprintf("if %s is not meant to override it, rename one of the two", last.Position)
	s.diagnostics = append(s.diagnostics, dropped.about(snapshot.Warning, files.Duplicate, "", message, help))
	s.noteUnapplied(dropped, message, nil)
}

func (s *step) addArgoSource(spec applicationSpec, source argoSource) error {
	revision := scalarText(source.TargetRevision)
	s.dir, s.pin = "", pinOf(revision)
	_, hasCopy := s.copyOf(source.RepoURL)
	isWholeArtifact := strings.HasPrefix(source.RepoURL, "oci://") && filepath.Clean(source.Path) == "."
	switch {
	case source.Plugin != nil && source.Path == "":
		return unlocated(renderElsewhere, "a plugin renders the source")
	case source.Chart != "":
		return s.addArgoChart(spec, source, &release{source: s.argoChart(source, revision)})
	case isWholeArtifact && !hasCopy:
		return s.addArgoChart(spec, source, &release{source: ociChart(source.RepoURL, revision)})
	case source.Path == "" && source.Ref != "": // it only supplies values files
		return nil
	}
	// Argo CD removes the empty options of an Application, so they select no tool.
	usesTool := map[string]bool{"directory": source.Directory != argoDirectory{}, "helm": !reflect.ValueOf(source.Helm).IsZero()}
	root, err := s.argoCheckout(source.RepoURL, revision)
	if gap, isElsewhere := errors.AsType[*gapError](err); isElsewhere {
		if !usesTool["helm"] {
			return gap.withInput(s.sourceDigest())
		}
		// In a fork, the other repository is this one.
		gap.isUnlocated = gap.isUnlocated && isChart(filepath.Join(s.root, source.Path))
		return s.addArgoChart(spec, source, &release{unavailable: gap})
	}
	if s.dir, err = s.existing(filepath.Join(root, source.Path)); err != nil {
		return err
	}
	if !isDir(s.dir) {
		return errors.New("the path " + source.Path + " is not a directory")
	}
	if err := s.overrideSource(&source, usesTool); err != nil {
		return err
	}
	isDirectory, isHelm := usesTool["directory"], usesTool["helm"]
	var docs []manifest.Document
	switch hasKustomization := files.KustomizationFile(s.dir) != ""; {
	case source.Plugin != nil && hasKustomization:
		docs = s.withoutPlugin(source, spec.Destination.Namespace)
	case source.Plugin != nil:
		return unlocated(renderElsewhere, "a plugin renders the source")
	case isHelm, isChart(s.dir) && !hasKustomization && !isDirectory:
		return s.addArgoChart(spec, source, &release{dir: s.dir})
	case hasKustomization && !isDirectory:
		source.Kustomize.chartNamespace = spec.Destination.Namespace
		docs = s.kustomize(s.dir, source.Kustomize)
	case !source.Kustomize.isEmpty():
		return errors.New("the source has kustomize options, but the path " + source.Path + " has no kustomization.yaml")
	default:
		docs, err = s.readArgoDirectory(source.Directory)
	}
	document.SetNamespace(docs, spec.Destination.Namespace, false)
	s.add(slices.DeleteFunc(docs, s.isTransient))
	return err
}

// argoChart returns the chart of a source with the field chart. Argo CD 3.1 and later ignore that field beside an oci:// URL,
// which names the whole artifact. An OCI repository of charts has no scheme.
func (s *step) argoChart(source argoSource, revision string) helm.Source {
	named := helm.Source{Repository: source.RepoURL, Name: source.Chart, Version: revision}
	if !strings.Contains(source.RepoURL, "://") {
		named.Repository = "oci://" + source.RepoURL
	}
	// The key of a local copy can have the chart's name after the URL.
	path, isCopied := s.copyOfChart(named)
	hasNamedCopy := isCopied && exists(path)
	if strings.HasPrefix(source.RepoURL, "oci://") && !hasNamedCopy {
		return ociChart(source.RepoURL, revision)
	}
	return named
}

// withoutPlugin renders the kustomization of a plugin's source as written. The files in it that only the plugin can use are input of the gap.
func (s *step) withoutPlugin(source argoSource, namespace string) []manifest.Document {
	docs := s.kustomize(s.dir, kustomizeEdit{chartNamespace: namespace, hasPlugin: true})
	others := map[string]string{}
	for _, name := range s.unreadFiles(s.dir, s.read) {
		others[relative(s.dir, filepath.Join(s.root, name))] = s.routingDigestOf(filepath.Join(s.root, name))
	}
	gap := unchecked("review the changes that the plugin makes", "a plugin renders the source, so its kustomization is checked as written")
	s.report(gap.withInput(source.Plugin, source.Path, namespace, others))
	return docs
}

func (s *step) argoCheckout(url, revision string) (string, error) {
	root, err := s.checkoutOf(url)
	if err == nil {
		s.noteOrigin(url, revision)
	}
	return root, err
}

// overrideSource applies the files with which a directory overrides its Application's parameters. They can select another
// tool, even with empty options, so it updates usesTool.
func (s *step) overrideSource(source *argoSource, usesTool map[string]bool) error {
	for _, name := range []string{".argocd-source.yaml", ".argocd-source-" + s.owner.ref.Name + ".yaml"} {
		overrides, err := s.readValues(filepath.Join(s.dir, name))
		if errors.Is(err, errMissing) {
			continue
		}
		if err != nil {
			return err
		}
		if err := json.Unmarshal(document.Encode(overrides), source); err != nil {
			return fmt.Errorf("%s: %w", name, describeInvalid(err))
		}
		for tool := range usesTool {
			if options, isSet := overrides[tool]; isSet {
				usesTool[tool] = options != nil
			}
		}
		if usesTool["directory"] && usesTool["helm"] {
			return fmt.Errorf("with %s, the source has both directory and helm, which Argo CD rejects; remove one of them", name)
		}
	}
	return nil
}

func (s *step) readArgoDirectory(options argoDirectory) (docs []manifest.Document, err error) {
	isSelected, err := options.Matcher()
	if err != nil {
		return nil, err
	}
	unread := map[string]string{}
	err = s.walkDir(s.dir, func(path string, entry fs.DirEntry) error {
		switch extension := filepath.Ext(path); {
		case entry.IsDir() && !options.Recurse:
			return filepath.SkipDir
		case entry.IsDir():
			s.report(s.checkSubmodules(path))
		case !isSelected(relative(s.dir, path)), s.isExcluded(path):
		case extension == ".jsonnet":
			s.report(unlocated(renderElsewhere, "the Jsonnet file %s is not evaluated", path))
		case slices.Contains([]string{".yaml", ".yml", ".json"}, extension):
			data, err := s.repository.readFile(path)
			s.report(err)
			if hasManifests(data) && !bytes.Contains(data, []byte("+argocd:skip-file-rendering")) {
				s.markRead(path)
				docs = append(docs, s.located(manifest.Documents(path, data))...)
			}
		case options.DisableExtensionFilter:
			s.markRead(path)
			unread[relative(s.dir, path)] = s.digestOf(path)
		}
		return nil
	})
	if options.DisableExtensionFilter {
		const message = "with directory.disableExtensionFilter, Argo CD also deploys files with other extensions, which are not read"
		s.report(unchecked("name the manifests *.yaml, and remove that field", message).withInput(unread))
	}
	return docs, err
}

func (s *step) addArgoChart(spec applicationSpec, source argoSource, r *release) error {
	options := source.Helm
	r.Release = helm.Release{Name: cmp.Or(options.ReleaseName, s.owner.ref.Name), Namespace: cmp.Or(options.Namespace, spec.Destination.Namespace),
		KubeVersion: options.KubeVersion, APIVersions: options.APIVersions, SkipCRDs: options.SkipCRDs}
	// The values are needed without the chart too, for the gap if it cannot be rendered.
	setValues := func(chart helm.Chart) (_ helm.Chart, err error) {
		r.Values, err = s.argoValues(spec, options, chart)
		return chart, err
	}
	if _, err := setValues(nil); err != nil {
		return err
	}
	r.finish = setValues
	docs, err := s.renderRelease(r)
	document.SetNamespace(docs, r.Namespace, false)
	s.addGenerated(docs)
	return err
}
