package review

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// This file finds the file and line of each widening's cause.

// locateWidenings records the places of the objects that the changes of access name.
func (r *reviewer) locateWidenings(old, now *preview.Result) {
	r.report.positions, r.report.places = map[snapshot.Ref]snapshot.Position{}, map[snapshot.Ref]string{}
	edits := sync.OnceValue(func() []snapshot.Position {
		return r.firstEdits(append(old.Input.RenderedFiles(), now.Input.RenderedFiles()...))
	})
	for _, change := range r.report.Access.Changes {
		for _, ref := range slices.Concat(change.Responsible, change.Route) {
			is := now.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name)
			o := cmp.Or(is, old.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name))
			if o == nil || o.Source.Position.File == "" {
				continue
			}
			source := o.Source
			source.Position.File = r.shownPath(source.Position.File)
			if is != nil {
				r.report.positions[ref] = source.Position
			}
			if slices.Contains(change.Responsible, ref) {
				r.report.places[ref] = placeOf(source, cmp.Or(editOf(change, ref).Fields...), edits())
			}
		}
	}
}

func editOf(c access.Change, ref snapshot.Ref) access.Edit {
	if i := slices.IndexFunc(c.Edits, func(e access.Edit) bool { return e.Object == ref }); i >= 0 {
		return c.Edits[i]
	}
	return access.Edit{Object: ref, Change: "changed"}
}

// placeOf returns the position of a field. If its file is unchanged, a patch or a value is the cause, so it adds the nearest edit.
func placeOf(source snapshot.Source, field string, edits []snapshot.Position) string {
	d := snapshot.Diagnostic{Path: field}
	manifest.Resolve(source, &d)
	at := d.Position
	if len(edits) == 0 {
		return at.String()
	}
	nearness := func(p snapshot.Position) int {
		return commonPrefix(strings.Split(p.File, "/"), strings.Split(at.File, "/"))
	}
	nearest := slices.MaxFunc(edits, func(a, b snapshot.Position) int { return nearness(a) - nearness(b) })
	switch {
	case nearest.File != at.File:
		return at.String() + " (nearest edit: " + nearest.String() + ")"
	case source.Text == nil && at.Line == 1: // The output of a template has no line numbers.
		return nearest.String()
	}
	return at.String()
}

// firstEdits returns the first line that differs in each of the files that the change edits.
func (r *reviewer) firstEdits(files []string) (edits []snapshot.Position) {
	for i, file := range files {
		files[i] = r.shownPath(file)
	}
	slices.Sort(files)
	for _, file := range slices.Compact(files) {
		before, _ := os.ReadFile(filepath.Join(r.base.Dir, file)) // A missing file counts as empty.
		after, _ := os.ReadFile(filepath.Join(r.repository.Root, file))
		if !bytes.Equal(before, after) {
			line := 1 + bytes.Count(after[:commonPrefix(before, after)], []byte("\n"))
			edits = append(edits, snapshot.Position{File: file, Line: line})
		}
	}
	return edits
}

func commonPrefix[T comparable](a, b []T) (length int) {
	for length < min(len(a), len(b)) && a[length] == b[length] {
		length++
	}
	return length
}

// causes returns a line for each edit that causes a change.
func (r *Report) causes(c access.Change) (lines []string) {
	for _, ref := range c.Responsible {
		lines = append(lines, "cause: "+strings.TrimPrefix(r.places[ref]+": ", ": ")+editOf(c, ref).String())
	}
	return lines
}
