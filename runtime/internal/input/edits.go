package input

import (
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/helm"
)

// EditedFiles returns the gaps for the edits of files that can configure a route, but that nothing has rendered.
func EditedFiles(old, now *Revision) []Gap {
	if now.options.IsPart {
		return nil
	}
	if len(old.Paths) == 0 && old.options.Cluster != nil { // A cluster has no files to compare.
		return nil
	}
	was, is := old.tree(), now.tree()
	return append(classify.EditedFiles(was, is), classify.UnshownEdits(was, is, classify.Releases{old.Releases, now.Releases})...)
}

// UndeployedEdits is EditedFiles for revisions whose Rendering has the files of all environments.
// used is classify.Tree.UsedValues.
func UndeployedEdits(old, now *Revision, used map[string]helm.References, releases []classify.Releases) []Gap {
	was, is := old.tree(), now.tree()
	was.UsedValues, is.UsedValues = used, used
	return append(classify.UndeployedEdits(was, is), classify.UnshownEdits(was, is, releases...)...)
}

func (r *Revision) tree() *classify.Tree {
	return &classify.Tree{Paths: r.Paths, IsFollowed: r.IsFollowed(), Root: r.root, Rendered: r.rendered, Excludes: r.excludes, Gaps: r.Gaps,
		Texts: r.options.Texts}
}

// RenderedFiles returns the real paths of the files that --follow or -k has used.
func (r *Revision) RenderedFiles() []string { return slices.Collect(maps.Keys(r.rendered)) }
