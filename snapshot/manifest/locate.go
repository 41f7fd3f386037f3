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
	// Searching by indentation is cheaper than parsing. It can show that a field is absent only if the text is plain.
	line, found := locatePlain(text, path)
	if found {
		return line
	}
	if foundParent := line > 0; foundParent && isPlain(text) {
		return line
	}
	return locateParsed(text, path)
}

// locateParsed is Locate for any text.
func locateParsed(text []byte, path string) int {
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
	if len(text) > maxFullParse || checkEntries(text) != nil {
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

// locatePlain finds a path of plain keys in block mappings by indentation. For an absent field it returns the line of the
// nearest parent. It gives up, with line 0, on lists, on keys with dots or quotes, and on text that needs the full parser.
func locatePlain(text []byte, path string) (line int, found bool) {
	if strings.ContainsAny(path, "[\"") {
		return 0, false
	}
	// These characters can start flow style, block scalars or anchors, or be indentation. Within a scalar they are harmless.
	if bytes.ContainsAny(text, "{|>\t&") && !isPlain(text) {
		return 0, false
	}
	key, path, more := strings.Cut(path, ".")
	parent, indent := -1, -1 // the columns of the last key that was found, and of its members
	n := -1
	for row := range bytes.Lines(text) {
		n++
		body := bytes.TrimLeft(row, " ")
		if len(body) == 0 || body[0] == '\n' || body[0] == '#' || body[0] == '\r' {
			continue
		}
		at := len(row) - len(body)
		if at <= parent {
			break
		}
		first := indent < 0
		if first {
			indent = at
		}
		if at != indent {
			continue
		}
		isSequence := first && body[0] == '-'
		isQuotedKey := body[0] == '"' || body[0] == '\''
		if isSequence || isQuotedKey {
			return 0, false
		}
		rest, hasPrefix := bytes.CutPrefix(body, []byte(key))
		if !hasPrefix || len(rest) == 0 {
			continue
		}
		endsKey := rest[0] == ':' && (len(rest) == 1 || rest[1] <= ' ')
		switch {
		case rest[0] == '.' || rest[0] == ' ': // the key may continue, as in "app.kubernetes.io/name"
			return 0, false
		case !endsKey:
			continue
		case !more:
			return n, true
		case len(bytes.TrimSpace(rest[1:])) > 0:
			return 0, false // a scalar, or something on the same line
		}
		key, path, more = strings.Cut(path, ".")
		line, parent, indent = n, at, -1
	}
	return line, false
}

var scanners = sync.Pool{New: func() any { return new(fastScanner) }}

// isPlain reports whether the text is valid and has only block collections and one-line scalars. Large texts go to parseCached,
// because they can have many diagnostics.
func isPlain(text []byte) bool {
	const maxRescan = 4 << 10
	p := scanners.Get().(*fastScanner)
	defer scanners.Put(p)
	p.reset(text, p.out[:0])
	return len(text) <= maxRescan && p.document()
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
