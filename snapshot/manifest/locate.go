package manifest

import (
	"bytes"
	"strconv"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"

	"github.com/chancery-gateway/chancery/snapshot"
)

// Locate returns the line of a field within a document's text, counted from 0. The path is written as in diagnostics, such as
// "spec.cors.origins[1]" or "spec.headers.x-foo", and its keys may contain dots. For a missing field, Locate returns the line of
// the nearest parent that exists. It returns 0 if the text does not parse.
func Locate(text []byte, path string) int {
	if isOneLine := bytes.IndexByte(bytes.TrimRight(text, "\n"), '\n') < 0; isOneLine {
		return 0
	}
	root := parseCached(text)
	if root == nil {
		return 0
	}
	if root.Kind == yaml.SequenceNode && len(root.Content) > 0 {
		root = root.Content[0] // the text is a List item, which starts with "- "
	}
	line := root.Line
	// Objects in annotations are flat: the fields of metadata and spec are at the top level.
	for _, head := range []string{"spec.", "metadata."} {
		if rest, found := strings.CutPrefix(path, head); found && findKey(root, strings.TrimSuffix(head, ".")) == nil {
			path = rest
		}
	}
	for at := unalias(root); path != ""; at = unalias(at) {
		var key, value *yaml.Node
		key, value, path = step(at, path)
		if key == nil {
			break
		}
		line, at = key.Line, value
	}
	return max(line-1, 0)
}

// parsedText is a document with its syntax tree; root is nil if it does not parse.
type parsedText struct {
	text string
	root *yaml.Node
}

// recentlyParsed holds *parsedText values, so that the many diagnostics of one large object do not each parse it.
var recentlyParsed sync.Pool

func parseCached(text []byte) *yaml.Node {
	if len(text) > maxYAMLDocument || checkEntries(text) != nil {
		return nil
	}
	p, _ := recentlyParsed.Get().(*parsedText)
	if p == nil || p.text != string(text) {
		p = &parsedText{text: string(text)}
		p.root, _ = parse(text)
	}
	recentlyParsed.Put(p)
	return p.root
}

// step follows the first part of a path. The longest matching key wins, so that keys may contain dots.
func step(at *yaml.Node, path string) (key, value *yaml.Node, rest string) {
	if index, rest, found := strings.Cut(strings.TrimPrefix(path, "["), "]"); found && path[0] == '[' {
		rest = strings.TrimPrefix(rest, ".")
		n, err := strconv.Atoi(index)
		if isElement := err == nil && at.Kind == yaml.SequenceNode && n >= 0 && n < len(at.Content); isElement {
			return at.Content[n], at.Content[n], rest
		}
		at = unalias(at)
		if name, err := strconv.Unquote(index); err == nil { // ["key"]
			if k := findKey(at, name); k != nil {
				return k, valueOf(at, k), rest
			}
		}
		return nil, nil, ""
	}
	for end := len(path); end > 0; end = strings.LastIndexAny(path[:end], ".[") {
		if k := findKey(at, path[:end]); k != nil {
			return k, valueOf(at, k), strings.TrimPrefix(path[end:], ".")
		}
	}
	return nil, nil, ""
}

// findKey returns the key node with the name, or nil if at is not a mapping or has no such key.
func findKey(at *yaml.Node, name string) *yaml.Node {
	if at.Kind != yaml.MappingNode {
		return nil
	}
	for i := 0; i+1 < len(at.Content); i += 2 {
		if at.Content[i].Value == name {
			return at.Content[i]
		}
	}
	return nil
}

// valueOf returns the value node for a key node of a mapping.
func valueOf(at, key *yaml.Node) *yaml.Node {
	for i := 0; i+1 < len(at.Content); i += 2 {
		if at.Content[i] == key {
			return at.Content[i+1]
		}
	}
	return nil
}

// Resolve sets the diagnostic's position. It uses the line of the diagnostic's field if the object's text is available.
func Resolve(source snapshot.Source, d *snapshot.Diagnostic) {
	if source.Position == (snapshot.Position{}) {
		return
	}
	d.Position = source.Position
	if d.Path != "" && source.Text != nil && source.Position.Line > 0 {
		d.Position.Line += Locate(source.Text, d.Path)
	}
}
