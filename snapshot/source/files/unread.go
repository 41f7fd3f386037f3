package files

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// These expressions work on text that does not parse.
var (
	documentStart = regexp.MustCompile(`(?m)^---`)
	topKind       = regexp.MustCompile(`(?m)^kind: *["']?(\w+)`)
	topGroup      = regexp.MustCompile(`(?m)^apiVersion: *["']?(?:([\w.-]+)/)?\w`)
	// shallowLine matches the lines that can belong to the header of an object, also of a list item or a stray mapping.
	shallowLine = regexp.MustCompile(`(?m)^[^\w\n#]{0,4}\w.*`)
	// flowStyle matches a line that starts JSON or a flow collection, but not a template's "{{".
	flowStyle = regexp.MustCompile(`(?m)^[- ]{0,2}[\[{]([^{]|$)`)
)

// DemoteUnread replaces the errors from reading a file with one warning, if the file declares no kind that Chancery or a Wasm
// module reads. The errors of a path that the user named stay, unless the file is recognizably another program's.
// Do not use it for a result that will be served, because a damaged file may have held a guard.
func DemoteUnread(s *snapshot.Snapshot, ds []snapshot.Diagnostic, paths []string, moduleKinds []snapshot.GroupKind) []snapshot.Diagnostic {
	unread := map[string]bool{} // by file
	demote := map[snapshot.Diagnostic]bool{}
	for _, d := range s.Findings() {
		name := d.Position.File
		if d.Severity != snapshot.Error || d.Code.Class == snapshot.Notice {
			continue
		}
		if _, seen := unread[name]; !seen {
			named := slices.ContainsFunc(paths, func(p string) bool { return filepath.Clean(p) == name })
			unread[name] = isUnread(name, named, moduleKinds)
		}
		demote[d] = unread[name]
	}
	out := make([]snapshot.Diagnostic, 0, len(ds))
	warned := map[string]bool{}
	for _, d := range ds {
		if d.Severity == snapshot.Error && demote[d] {
			if warned[d.Position.File] {
				continue
			}
			warned[d.Position.File] = true
			d.Severity = snapshot.Warning
			d.Message += "; the file has nothing that Chancery reads"
		}
		out = append(out, d)
	}
	return out
}

// isUnread reports whether the file certainly declares no kind that Chancery or a Wasm module reads.
func isUnread(name string, named bool, moduleKinds []snapshot.GroupKind) bool {
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() || info.Size() > manifest.MaxFile {
		return false
	}
	data, err := os.ReadFile(name)
	if err != nil {
		return false
	}
	// Without its NUL bytes and byte order mark, UTF-16 is readable enough.
	text := strings.NewReplacer("\x00", "", "\r", "\n", "\ufeff", "").Replace(string(bytes.ToValidUTF8(data, nil)))
	isToolFile := toolFile.MatchString(filepath.Base(name))
	if named && !isToolFile && !manifestKey.MatchString(text) {
		return false
	}
	docs := documentStart.Split(text, -1)
	return !slices.ContainsFunc(docs, func(doc string) bool { return mayBeRead(doc, isToolFile, moduleKinds) })
}

// mayBeRead reports whether the text of a document may declare an object that Chancery or a Wasm module reads. Kinds that another
// program's object or settings only refer to do not count.
func mayBeRead(doc string, isToolFile bool, moduleKinds []snapshot.GroupKind) bool {
	kinds, groups := topKind.FindAllStringSubmatch(doc, -1), topGroup.FindAllStringSubmatch(doc, -1)
	hasHeaders := len(kinds) > 0 && len(kinds) == len(groups) // several, if a separator is missing
	for i := 0; hasHeaders && i < len(kinds); i++ {
		k := snapshot.GroupKind{Group: groups[i][1], Kind: kinds[i][1]}
		if !isForeign(k) || slices.Contains(moduleKinds, k) {
			return true
		}
		hasHeaders = !strings.HasSuffix(strings.ToLower(k.Kind), "list") // the header of a List does not describe its items
	}
	isToolSettings := isToolFile && len(kinds)+len(groups) == 0
	if hasHeaders || isToolSettings {
		return false
	}
	lostItsKind := len(kinds) == 0 && len(groups) > 0 && !isToolFile &&
		slices.ContainsFunc(knownKinds(), func(k snapshot.GroupKind) bool { return k.Group == groups[0][1] })
	if lostItsKind || strings.Contains(doc, manifest.Annotation) {
		return true
	}
	// In block style, a kind that is nested deeply is only a reference.
	isBlockStyle := !flowStyle.MatchString(doc)
	isIndented := strings.HasPrefix(strings.TrimLeft(doc, "\n"), " ")
	if len(kinds) == 0 && isBlockStyle && !isIndented {
		doc = strings.Join(shallowLine.FindAllString(doc, -1), "\n")
	}
	isMentioned := func(k snapshot.GroupKind) bool { return strings.Contains(doc, k.Kind) }
	return ourObject().MatchString(doc) || slices.ContainsFunc(moduleKinds, isMentioned)
}
