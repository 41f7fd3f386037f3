package gitops

import (
	"bytes"
	"path/filepath"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// addEntry reads an entry, which is a file, a kustomization or a directory, as Flux reads a path.
func (s *step) addEntry(path string) error {
	if files.KustomizationFile(filepath.Dir(path)) == path && s.isKustomizeFile(path) {
		path = filepath.Dir(path)
	}
	if !isDir(path) {
		docs, err := s.readManifests(path)
		s.add(docs)
		return err
	}
	s.dir = path
	if isChart(path) && files.KustomizationFile(path) == "" {
		return unchecked("pass the release or Application that deploys it, or pipe the output of helm template", "the entry is a chart, which needs a release's name and values")
	}
	s.add(s.buildFluxPath(kustomizeEdit{}))
	return nil
}

// selfApplying takes the deployers whose path includes their own file. They run first, because they can patch the entry's other
// objects. It also works out which sources stand for this repository.
func (p *pass) selfApplying() []*object {
	includesItself := func(o *object) bool {
		file := absolute(o.Position.File)
		hasFile := func(t find.Target) bool { return isWithin(filepath.Join(p.root, t.Path), file) }
		return o.ref.GroupKind() != find.KindApplicationSet && slices.ContainsFunc(find.Targets(o.ref.GroupKind(), o.JSON), hasFile)
	}
	if len(p.finished) == 0 {
		p.findOwnSource(includesItself)
	}
	return p.take(includesItself)
}

// findOwnSource records the source with which the entries deploy this repository, unless a git remote or a convention shows it.
func (p *pass) findOwnSource(includesItself func(*object) bool) {
	var candidates, applications []*object
	for _, o := range p.pending {
		if o.ref.Group == find.KindApplication.Group {
			applications = append(applications, o)
		}
		if includesItself(o) {
			candidates = append(candidates, o)
		}
	}
	if slices.ContainsFunc(candidates, p.deploysThisRepository) {
		return
	}
	// The root exists in every repository, so it is no evidence.
	isEvidence := func(path string) bool {
		return filepath.Join(p.root, path) != p.root && isDir(filepath.Join(p.root, path))
	}
	for _, o := range candidates {
		if spec, err := specOf[kustomizationSpec](o); err == nil && o.ref.GroupKind() == find.KindKustomization && isEvidence(spec.Path) {
			p.ownSources = append(p.ownSources, spec.SourceRef.resolve(sourceGroup, o))
			return
		}
	}
	if len(candidates) > 0 {
		applications = candidates
	} else if len(p.remotes) > 0 || p.hasOwnCopy() {
		return
	}
	var urls []string
	for _, o := range applications {
		for _, source := range gitSourcesOf(o) {
			if isEvidence(source.FixedPath()) {
				urls = append(urls, normalizeURL(source.RepoURL))
			}
		}
	}
	slices.Sort(urls)
	if len(slices.Compact(urls)) == 1 {
		p.ownURLs = urls[:1]
	}
}

// hasOwnCopy reports whether the user has named this repository's URL.
func (r *repository) hasOwnCopy() bool {
	for _, dir := range r.copies {
		if dir == r.root {
			return true
		}
	}
	return false
}

func (p *pass) deploysThisRepository(o *object) bool {
	s := p.newStep(o)
	if o.ref.GroupKind() == find.KindKustomization {
		spec, _ := specOf[kustomizationSpec](o) // its step reports an invalid spec
		source, err := s.fluxRepository(spec.SourceRef.resolve(sourceGroup, o))
		return err == nil && source.dir == p.root
	}
	return slices.ContainsFunc(gitSourcesOf(o), func(source find.Target) bool {
		dir, _ := s.checkoutOf(source.RepoURL)
		return dir == p.root
	})
}

// checkoutOf returns the directory that has the files of a repository.
func (s *step) checkoutOf(url string) (string, error) {
	if dir, found := s.copyOf(url); found {
		return dir, nil
	}
	own := slices.Concat(s.remotes, s.ownURLs)
	for _, ref := range append([]snapshot.Ref{bootstrapSource}, s.ownSources...) {
		if source := s.lookup(ref); source != nil {
			spec, _ := specOf[sourceSpec](source) // an invalid source has no URL
			own = append(own, spec.URL)
		}
	}
	if url != "" && slices.ContainsFunc(own, func(known string) bool { return sameURL(known, url) }) {
		return s.root, nil
	}
	gap := unchecked("pass --local-copy "+url+"=DIR with a clone of it, or with . if it is this repository", "the source %s is another repository", url)
	// A chart of another repository can take its values files from this one.
	gap.isUnlocated = s.owner.ref.GroupKind() == find.KindApplication && bytes.Contains(s.owner.JSON, []byte(`"valueFiles"`))
	return "", gap
}
