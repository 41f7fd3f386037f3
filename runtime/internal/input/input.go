// Package input builds the snapshots of one-shot commands from files, kustomizations and a live cluster.
package input

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/gatewayschema"
	"github.com/chancery-gateway/chancery/runtime/internal/references"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/files"
)

// Options select how input is read.
type Options struct {
	// Stdin is read for the path "-".
	Stdin io.Reader
	// Exclude lists glob patterns of files and directories to ignore.
	Exclude []string
	// PolicySources and Baseline are paths that a preview reads for another purpose. It skips them inside a directory of manifests.
	PolicySources, Baseline []string
	// Kustomize renders the paths that are kustomizations, and the top-level kustomizations below other directories.
	Kustomize bool
	// Preview is for snapshots that are only inspected, never served. Unrendered files are skipped with a diagnostic, and
	// pending Secrets get placeholders.
	Preview bool
	// AssumeServices adds the Services that routes refer to and that no revision has. The result must never be served.
	AssumeServices bool
	// KeepUnused is files.Reader.KeepUnused.
	KeepUnused bool
	// Cluster, if set, supplies the objects over which the files are laid.
	Cluster *Cluster
}

// Reader returns the reader of files for the options.
func (o Options) Reader() (*files.Reader, error) {
	exclude, err := excluder(o.Exclude)
	r := &files.Reader{Exclude: exclude, Validate: gatewayschema.Validate, Unrendered: o.Preview, KeepUnused: o.KeepUnused}
	if o.Kustomize {
		r.Render = render
	}
	if o.Cluster != nil {
		r.Namespace = o.Cluster.DefaultNamespace
	}
	return r, err
}

// Load returns one snapshot for each revision, which is a list of paths. All revisions are laid over the same state of
// the cluster, and an object that a revision removes from the previous one is removed from that state too.
func Load(ctx context.Context, o Options, revisions ...[]string) ([]*snapshot.Snapshot, error) {
	out, kustomizations := make([]*snapshot.Snapshot, len(revisions)), 0
	for i, paths := range revisions {
		revision := o
		revision.PolicySources = o.policySourcesOf(revisions, i)
		s, found, err := revision.load(paths)
		if err != nil {
			return nil, err
		}
		out[i], kustomizations = s, kustomizations+found
	}
	if o.Kustomize && kustomizations == 0 {
		return nil, fmt.Errorf("-k requires a kustomization.yaml in or below a directory; found none in %q", strings.Join(slices.Concat(revisions...), ", "))
	}
	var err error
	if o.Cluster != nil {
		if out, err = o.Cluster.under(ctx, out); err != nil {
			return nil, fmt.Errorf("reading the cluster: %w", err)
		}
	}
	if o.AssumeServices {
		assumeServices(out)
	}
	for i := 0; o.Preview && i < len(out); i++ {
		if out[i], err = withPlaceholders(out[i]); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// load reads the files of one revision. It also returns the number of kustomizations that it found.
func (o Options) load(paths []string) (*snapshot.Snapshot, int, error) {
	r, err := o.Reader()
	if err != nil {
		return nil, 0, err
	}
	var notes []snapshot.Diagnostic
	if o.Preview {
		notes = o.excludeNested(r, paths)
	}
	d := newDiscovery(r, o.Preview)
	d.notes = notes
	if o.Kustomize {
		if paths, err = d.expand(paths); err != nil {
			return nil, 0, err
		}
		r.Render, r.Exclude = d.render, d.excludes
	}
	s, err := r.Load(paths, o.Stdin)
	if err != nil {
		return nil, 0, err
	}
	// The objects that releases have created are in the cluster.
	if o.Preview && o.Cluster == nil {
		d.notes = append(d.notes, releasesNote(s, d.charts)...)
	}
	if len(d.notes) > 0 {
		s = derive(s, nil, nil, slices.Concat(s.Findings(), d.notes))
	}
	return s, d.found, nil
}

// derive returns a changed snapshot that does not refer to its base.
func derive(s *snapshot.Snapshot, put []*snapshot.Object, remove []snapshot.Ref, found []snapshot.Diagnostic) *snapshot.Snapshot {
	s, _ = s.Advance(put, remove, snapshot.SortDiagnostics(found))
	s.Forget()
	return s
}

// Review returns the diagnostics of a compile as a reviewer of the input needs them. It reports misspelled references and
// unsubstituted variables, and omits pending Secrets that nothing uses. s is the snapshot from Load.
func Review(s *snapshot.Snapshot, compiled []snapshot.Diagnostic) []snapshot.Diagnostic {
	ds := make([]snapshot.Diagnostic, 0, len(compiled))
	for _, d := range compiled {
		if d.Code == files.PendingSecret && s.Get(snapshot.KindSecret, d.Object.Namespace, d.Object.Name) == nil {
			continue
		}
		if d.Position.File != "" {
			d = files.Unsubstituted(d)
		}
		if d.Code == files.Duplicate && deployedSeparately(s, d) {
			d.Severity, d.Help = snapshot.Warning, "if the directories are deployed to different namespaces, check each one separately"
		}
		ds = append(ds, d)
	}
	return snapshot.SortDiagnostics(MergeHidden(excuseHidden(s, references.AllTypos(s, ds))))
}

// deployedSeparately reports whether a duplicate is a Service or ConfigMap of the default namespace in another directory.
// Argo CD and Flux assign a namespace to each directory, so such objects need not collide.
func deployedSeparately(s *snapshot.Snapshot, d snapshot.Diagnostic) bool {
	kind := d.Object.GroupKind()
	first := s.Get(kind, d.Object.Namespace, d.Object.Name)
	return first != nil && (kind == snapshot.KindService || kind == snapshot.KindConfigMap) && first.Namespace == "default" &&
		filepath.Dir(first.Source.Position.File) != filepath.Dir(d.Position.File)
}
