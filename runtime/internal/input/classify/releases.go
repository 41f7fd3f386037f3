package classify

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/input/helm"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file finds the edits of a chart that may act only with values that were not read, such as those of a pipeline's --set.

// Release is one side's version of a chart with its values.
type Release struct {
	// ID is the same on both sides.
	ID string
	// Owner is the deployer or file that sets the values.
	Owner *snapshot.Object
	// Position is that of the release's gaps.
	Position snapshot.Position
	// Dir starts at the root of the repository. It is "" for a published chart.
	Dir    string
	Chart  helm.Chart
	Values plain.Object
	// Paths has the path of each of the repository's template files, by its content.
	Paths map[string]string
	// Output is that of helm.
	Output []byte
	// IsEncrypted is set if Values lacks encrypted ones. IsLayer is set if they may be only one of several values files.
	HasFailed, IsEncrypted, IsLayer bool
	// HasAllValues is set if Flux or Argo CD deploys the release with exactly these values.
	HasAllValues bool
	// Omitted names the templates that fail, and that Output lacks.
	Omitted []string
}

// Releases are those of one environment, on the old and on the new side.
type Releases [2][]Release

// Broken returns the new versions of the releases in which templates fail that did not fail before.
func (sides Releases) Broken() []Release {
	return slices.DeleteFunc(slices.Clone(sides[1]), func(now Release) bool {
		return !slices.ContainsFunc(sides[0], now.breaks)
	})
}

func (r Release) breaks(old Release) bool {
	if r.ID != old.ID || old.HasFailed {
		return false
	}
	// A new Secret often needs a password that only the pipeline has.
	hadRendered := func(name string) bool {
		return old.Chart.Templates()[name] != nil && !slices.Contains(old.Omitted, name)
	}
	fails := r.HasFailed || slices.ContainsFunc(r.Omitted, hadRendered)
	// A failed download is not a fault of the templates.
	return fails && slices.Equal(r.Chart.MissingDependencies(), old.Chart.MissingDependencies())
}

// determines reports whether the cluster gets the same output from a template as the release has. It may not if the template
// asks for the cluster's APIs or objects, or whether the release is an installation or an upgrade.
func (r Release) determines(all helm.Templates, name string) bool {
	if all[name] == nil {
		return true
	}
	return r.HasAllValues && !containsAny(all.Source(all[name]), ".Capabilities", "lookup ", ".Release.Is")
}

// outputs returns the output of each template, without comments and the labels that each version of a chart changes.
func (r Release) outputs() map[string][]string {
	lines, template := map[string][]string{}, ""
	for line := range strings.SplitSeq(string(r.Output), "\n") {
		template = cmp.Or(helm.TemplateIn(line), template)
		key, _, _ := strings.Cut(strings.TrimSpace(line), ":")
		if key != "" && key != "---" && key[0] != '#' && !slices.Contains(versionLabels, key) {
			lines[template] = append(lines[template], line)
		}
	}
	return lines
}

// chartEdit is an edited template or helper in a file, or an edited value that a template of a chart uses.
type chartEdit struct{ file, helper, value string }

// suspectEdit is not compared, unless the output of some release shows it.
type suspectEdit struct {
	chartEdit
	at     *snapshot.Object
	edit   Edit
	reason string
}

type chartComparison struct {
	old, now *Tree
	suspects []suspectEdit
	isShown  map[chartEdit]bool
}

// UnshownEdits returns a gap for each file or deployer with an edit that a route template uses, and that no output shows.
func UnshownEdits(old, now *Tree, environments ...Releases) (gaps []gap.Gap) {
	c := chartComparison{old: old, now: now, isShown: map[chartEdit]bool{}}
	for _, sides := range environments {
		before := map[string]Release{}
		for _, r := range sides[0] {
			before[r.ID] = r
		}
		for _, r := range sides[1] {
			c.compare(before[r.ID], r)
			c.compareController(sides.predecessor(r), r)
		}
	}
	byPlace := map[string][]suspectEdit{}
	for _, s := range c.suspects {
		place := s.at.Source.Position.String()
		isRepeated := slices.ContainsFunc(byPlace[place], func(other suspectEdit) bool { return other.edit.Path == s.edit.Path })
		if !c.isShown[s.chartEdit] && !isRepeated {
			byPlace[place] = append(byPlace[place], s)
		}
	}
	for _, place := range slices.Sorted(maps.Keys(byPlace)) {
		var edits []Edit
		for _, s := range byPlace[place] {
			edits = append(edits, s.edit)
		}
		first := byPlace[place][0]
		g := oneGap(first.at, first.at, edits, first.reason)[0]
		g.Path = "" // It is not a field of the deployer or file.
		gaps = append(gaps, g)
	}
	return gaps
}

func (c *chartComparison) fileAt(path string) *snapshot.Object {
	return sourceFile{path: filepath.Join(c.now.Root, path)}.asObject()
}

// compare takes the zero value as the old version of a new release.
func (c *chartComparison) compare(old, now Release) {
	isSameChart := maps.EqualFunc(old.Chart, now.Chart, bytes.Equal)
	if !isSameChart && now.Dir != "" {
		c.compareTemplates(old, now)
		c.compareTemplates(now, old)
		c.compareRemovedLines(old, now)
	}
	isUnchanged := isSameChart && reflect.DeepEqual(old.Values, now.Values)
	// The gap of a failed release covers its values.
	if !isUnchanged && old.Chart != nil && !old.HasFailed && !now.HasFailed {
		c.compareValues(old, now)
	}
}

// compareTemplates records the templates and helpers of one version that the other lacks.
func (c *chartComparison) compareTemplates(own, other Release) {
	all, others := own.Chart.Templates(), other.Chart.Templates()
	outputs, otherOutputs := own.outputs(), other.outputs()
	values, otherValues := own.Chart.WithDefaults(own.Values), other.Chart.WithDefaults(other.Values)
	// A key that is renamed together with its value leaves the output equal, although that value was read.
	isRename := func(t *helm.Template) bool {
		return others[t.Name] != nil && t.WithoutRenamedKeys(values, otherValues) == others[t.Name].WithoutRenamedKeys(otherValues, values)
	}
	isEdited := func(t *helm.Template) bool {
		if other.Chart == nil { // A new release can have an old chart.
			was := sourceFile{path: filepath.Join(c.old.Root, own.Paths[t.Content])}
			was.read()
			return c.old.Root != "" && string(was.text) != t.Content
		}
		return others[t.Name] == nil || others[t.Name].Text != t.Text
	}
	for _, t := range all.Files() {
		hasOutput := len(outputs[t.Name])+len(otherOutputs[t.Name]) > 0
		if !hasOutput && own.determines(all, t.Name) && other.determines(others, t.Name) {
			continue
		}
		for _, part := range all.WithHelpers(t) {
			path := own.Paths[part.Content]
			if path == "" || !isEdited(part) {
				continue
			}
			id, edit := chartEdit{file: path}, Edit{Path: "the template", Old: "", New: ""}
			if part.IsHelper {
				id.helper, edit.Path = part.Name, "the helper "+part.Name
			}
			c.isShown[id] = c.isShown[id] || !slices.Equal(outputs[t.Name], otherOutputs[t.Name]) || isRename(part)
			switch {
			case !IsRouteTemplate(all, t):
			case own.IsEncrypted: // No output can show this edit.
				c.suspects = append(c.suspects, suspectEdit{chartEdit{}, c.fileAt(path), edit, "it writes a route or guard, and a part of the chart's values is encrypted"})
			case !own.HasFailed && !other.HasFailed:
				c.suspects = append(c.suspects, suspectEdit{id, c.fileAt(path), edit, "it writes a route or guard, but no environment renders it differently (see --values)"})
			}
		}
	}
}

// compareRemovedLines records the lines that a route template loses. The output can change for another reason, such as a new
// timeout, and still not show that an address list inside an inactive {{ if }} is gone.
func (c *chartComparison) compareRemovedLines(old, now Release) {
	if old.HasFailed || now.HasFailed {
		return
	}
	all, edited, outputs := old.Chart.Templates(), now.Chart.Templates(), old.outputs()
	for _, t := range all.Files() {
		path := old.Paths[t.Content]
		if path == "" || edited[t.Name] == nil || !IsRouteTemplate(all, t) {
			continue
		}
		output := strings.Join(outputs[t.Name], "\n")
		if output == "" && old.determines(all, t.Name) && now.determines(edited, t.Name) {
			continue
		}
		for _, key := range removedKeys(all.Source(t), edited.Source(edited[t.Name])) {
			id := chartEdit{file: path, value: key}
			c.isShown[id] = c.isShown[id] || strings.Contains(output, key)
			reason := "no environment renders its line with " + key + " (see --values)"
			c.suspects = append(c.suspects, suspectEdit{id, c.fileAt(path), Edit{Path: "the template", Old: "", New: ""}, reason})
		}
	}
}

// removedKeys returns the YAML keys of the lines that only the old text of a template has, without harmless annotations.
func removedKeys(old, now string) (keys []string) {
	isKept := map[string]bool{}
	for line := range strings.SplitSeq(now, "\n") {
		isKept[strings.TrimSpace(line)] = true
	}
	for line := range strings.SplitSeq(old, "\n") {
		key, _, hasKey := strings.Cut(line, ":")
		if !hasKey || strings.HasPrefix(line, "{{") || isKept[strings.TrimSpace(line)] {
			continue
		}
		key = strings.Trim(key, ` -"'`)
		isHarmless := strings.Contains(key, "/") && Edit{Keys: []string{"annotations", key}}.IsHarmless()
		if !isHarmless {
			keys = append(keys, key)
		}
	}
	return keys
}

// editableValues lacks the defaults of a published chart, which are not the user's edit.
func editableValues(old, now Release) (before, after plain.Object) {
	if now.Dir == "" {
		return old.Values, now.Values
	}
	return old.Chart.WithDefaults(old.Values), now.Chart.WithDefaults(now.Values)
}

// sourceOf returns the deployer or file that has an edited value.
func (c *chartComparison) sourceOf(e Edit, old, now Release) *snapshot.Object {
	isSame := func(own Edit) bool { return helm.References{strings.Join(own.Keys, ".")}.Overlap(e.Keys...) }
	if slices.ContainsFunc(Edit{Old: old.Values, New: now.Values}.leaves(), isSame) {
		return now.Owner
	}
	return c.fileAt(filepath.Join(now.Dir, "values.yaml"))
}

func (c *chartComparison) compareValues(old, now Release) {
	was, is := editableValues(old, now)
	edits, values := Edit{Old: was, New: is}.leaves(), now.Chart.WithDefaults(now.Values)
	if len(edits) == 0 {
		return
	}
	all, before, after := now.Chart.Templates(), old.outputs(), now.outputs()
	wasUsed := sync.OnceValue(old.Chart.References) // It lacks a renamed key.
	for _, t := range all.Files() {
		if !IsRouteTemplate(all, t) {
			continue
		}
		uses := usageOf(all, t, values)
		isHidden := usageOf(all, withoutOutput(t, slices.Concat(before[t.Name], after[t.Name])), values)
		isDetermined := old.HasAllValues && now.determines(all, t.Name)
		// The condition of an address list can be in another values file.
		mayLackLayer := now.IsLayer && slices.Equal(before[t.Name], after[t.Name])
		for _, e := range edits {
			id := chartEdit{file: filepath.Join(now.Dir, t.Name), value: plain.Digest(e.Path, e.Old, e.New)}
			switch {
			case !uses(e), isDetermined && isHidden(e):
			case isHidden(e), mayLackLayer && e.mayGuard() && wasUsed().Overlap(e.Keys...):
				at := c.sourceOf(e, old, now)
				c.suspects = append(c.suspects, suspectEdit{id, at, e, "the route template " + t.Name + " uses it, but has no output for it (see --values)"})
			default:
				c.isShown[id] = true
			}
		}
	}
}

// withoutOutput returns the part of a template whose routes and guards the output lacks.
func withoutOutput(t *helm.Template, output []string) *helm.Template {
	if len(output) == 0 {
		return t
	}
	written, rest := kindsIn(strings.Join(output, "\n")), &helm.Template{Scope: t.Scope}
	isMissing := func(kind string) bool { return kind != "" && !slices.Contains(written, kind) }
	for doc := range strings.SplitSeq(t.Text, "\n---") {
		if DeclaresRouting([]byte(doc)) && slices.ContainsFunc(kindsIn(doc), isMissing) {
			rest.Text += doc
		}
	}
	return rest
}

// mayGuard reports whether a value has a routing key or an address range.
func (e Edit) mayGuard() bool {
	words := strings.FieldsFunc(fmt.Sprintln(e.Old, e.New), func(r rune) bool { return strings.ContainsRune("[], \n", r) })
	return e.isRouting() || slices.ContainsFunc(words, func(word string) bool {
		_, err := netip.ParsePrefix(word)
		return err == nil
	})
}
