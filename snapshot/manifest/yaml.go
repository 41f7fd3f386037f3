package manifest

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
)

// yamlConverter converts a YAML document to JSON, by way of the syntax tree of go.yaml.in/yaml.
type yamlConverter struct {
	text           []byte
	skipLineSearch bool   // set after many invalid documents, to skip the search in errorLine
	out            []byte // the JSON
	list           []item // the top-level "items"; nil if that is not a list
	kind           span   // the value of the top-level "kind", in out
	emissary       bool   // there is a top-level mapping "Kubernetes"
	depth          int
	dialect        dialect
	warnings       []problem
	items          bool // the next sequence is the top-level "items"
}

// document converts the text. The result is in out and list. out stays nil for an empty document.
func (f *yamlConverter) document() *problem {
	if len(f.text) > maxYAMLDocument {
		message := fmt.Sprintf("the document has %d bytes; the limit for YAML is %d", len(f.text), maxYAMLDocument)
		return &problem{code: TooBig, message: message, help: "split the document"}
	}
	if p := checkEntries(f.text); p != nil {
		return p
	}
	text := f.text
	if !bytes.HasSuffix(text, []byte("\n")) {
		text = append(slices.Clip(text), '\n') // as kubectl does; it becomes part of a final block scalar
	}
	root, err := parse(text)
	if err != nil {
		return f.syntax(err)
	}
	if root == nil || isNull(root) {
		return nil
	}
	if p := checkExpansion(root, len(f.text)); p != nil {
		return p
	}
	f.out = make([]byte, 0, len(f.text)+len(f.text)/4) // JSON adds quotes
	if p := f.node(root); p != nil {
		// An unrendered {{ .Values.x }} is valid YAML: a mapping whose key is a mapping.
		if at := templateLine(f.text); p.code == KeyNotString && at >= 0 {
			return templateProblem(at)
		}
		return p
	}
	return nil
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null" }

// parse returns the root node of a document, nil for an empty one. The parser's panics become errors.
func parse(text []byte) (root *yaml.Node, err error) {
	defer func() {
		if r := recover(); r != nil {
			root, err = nil, fmt.Errorf("yaml: the parser failed: %v", r)
		}
	}()
	d := yaml.NewDecoder(bytes.NewReader(text))
	var doc, more yaml.Node
	switch err := d.Decode(&doc); {
	case errors.Is(err, io.EOF):
		return nil, nil
	case err != nil:
		return nil, err
	}
	if err := d.Decode(&more); err == nil {
		return nil, fmt.Errorf("yaml: line %d: text after the end of the document", more.Line)
	} else if !errors.Is(err, io.EOF) {
		return nil, err
	}
	return doc.Content[0], nil
}

// node appends the JSON of a node to out.
func (f *yamlConverter) node(n *yaml.Node) *problem {
	if n.Kind == yaml.MappingNode || n.Kind == yaml.SequenceNode {
		f.depth++
		if f.depth > MaxDepth {
			return &problem{code: TooDeep, line: n.Line - 1, message: fmt.Sprintf("mappings and lists are nested deeper than %d levels", MaxDepth),
				help: "flatten the document"}
		}
		defer func() { f.depth-- }()
	}
	switch n.Kind {
	case yaml.MappingNode:
		return f.mapping(n)
	case yaml.SequenceNode:
		return f.sequence(n)
	case yaml.AliasNode:
		return f.node(n.Alias)
	default:
		out, _, p := f.scalar(f.out, n)
		f.out = out
		return p
	}
}

func (f *yamlConverter) sequence(n *yaml.Node) *problem {
	items := f.items
	f.items = false // not for nested sequences
	if p := checkCollectionTag(n, "!!seq"); p != nil {
		return p
	}
	f.out = append(f.out, '[')
	shared := n.Style&yaml.FlowStyle != 0
	for i, c := range n.Content {
		if i > 0 {
			f.out = append(f.out, ',')
		}
		start := len(f.out)
		if p := f.node(c); p != nil {
			return p
		}
		if items {
			f.list = append(f.list, item{start: start, end: len(f.out), text: c.Line - 1}) // see setItemOffsets
			shared = shared || c.Kind == yaml.AliasNode
		}
	}
	f.out = append(f.out, ']')
	if items {
		f.setItemOffsets(shared)
	}
	return nil
}

// setItemOffsets converts the items' line numbers to offsets. Only in block style does an offset identify one item.
func (f *yamlConverter) setItemOffsets(shared bool) {
	at, line := 0, 0
	for i := range f.list {
		for line < f.list[i].text && at < len(f.text) {
			at = lineEnd(f.text, at)
			line++
		}
		f.list[i].text = at
		f.list[i].shared = shared
	}
}

func (f *yamlConverter) mapping(n *yaml.Node) *problem {
	if p := checkCollectionTag(n, "!!map"); p != nil {
		return p
	}
	m := mergedMapping{pairs: make([]pair, 0, len(n.Content)/2), index: map[string]int{}}
	if p := f.collect(&m, n, 0); p != nil {
		return p
	}
	f.out = append(f.out, '{')
	for i, e := range m.pairs {
		if i > 0 {
			f.out = append(f.out, ',')
		}
		f.out = appendString(f.out, e.key)
		f.out = append(f.out, ':')
		isTopLevel := f.depth == 1
		isItems := isTopLevel && e.key == "items"
		value := unalias(e.value)
		f.items = isItems && value.Kind == yaml.SequenceNode
		isEmptyList := isItems && value.ShortTag() == "!!null"
		if f.items || isEmptyList {
			f.list = []item{}
		}
		start := len(f.out)
		if p := f.node(e.value); p != nil {
			return p
		}
		switch {
		case isTopLevel && e.key == "kind":
			f.kind = span{start, len(f.out)}
		case isTopLevel && e.key == "Kubernetes":
			f.emissary = value.Kind == yaml.MappingNode
		}
	}
	f.out = append(f.out, '}')
	return nil
}

// unalias returns the node that an alias refers to, and any other node unchanged.
func unalias(n *yaml.Node) *yaml.Node {
	for n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	return n
}

// checkCollectionTag rejects a mapping or sequence with a tag other than the standard one for its kind.
func checkCollectionTag(n *yaml.Node, tag string) *problem {
	if n.Tag == "" || n.Tag == "!" || n.ShortTag() == tag {
		return nil
	}
	return unsupportedTag(n)
}

// unsupportedTag does not name the tag, which can be an unquoted password.
func unsupportedTag(n *yaml.Node) *problem {
	return &problem{code: NoJSONForm, line: n.Line - 1, message: "a value that starts with ! has a tag that cannot be represented in JSON",
		help: "quote the value, or remove the tag"}
}

// taggedKinds are the standard tags that require a scalar of a certain kind.
var taggedKinds = map[string]scalarKind{"!!null": kindNull, "!!bool": kindBool, "!!int": kindInt, "!!float": kindFloat}

// scalar appends the JSON form of a scalar node to dst.
func (f *yamlConverter) scalar(dst []byte, n *yaml.Node) ([]byte, scalarKind, *problem) {
	value, tag := n.Value, ""
	switch {
	case n.Style&yaml.TaggedStyle != 0:
		tag = n.ShortTag()
	case n.Style != 0, value == "<<": // a quoted or block scalar, or << as a value
		tag = "!!str"
	}
	switch want, typed := taggedKinds[tag]; {
	case tag == "" || typed:
		out, kind, ok := resolve(dst, value)
		if !ok {
			return nil, 0, infiniteNumber(n)
		}
		if want == kindFloat && kind == kindInt { // !!float 1
			v, _ := strconv.ParseFloat(string(out[len(dst):]), 64) // a decimal integer
			out, kind, _ = appendFloat(dst, v)
		}
		if typed && kind != want {
			return nil, 0, &problem{code: SyntaxYAML, line: n.Line - 1, message: "the value is not a valid " + tag, help: "remove the tag"}
		}
		return out, kind, nil
	case tag == "!!binary":
		data, err := base64.StdEncoding.DecodeString(value)
		if err != nil {
			return nil, 0, &problem{code: SyntaxYAML, line: n.Line - 1, message: "the !!binary value is not valid base64"}
		}
		value = string(data)
	case tag != "!!str" && tag != "!!timestamp":
		return nil, 0, unsupportedTag(n)
	}
	if !utf8.ValidString(value) { // after an escape such as "\ud800"
		return nil, 0, &problem{code: Encoding, line: n.Line - 1, message: "the value is not valid UTF-8", help: "write the character itself"}
	}
	return appendString(dst, value), kindString, nil
}

func infiniteNumber(n *yaml.Node) *problem {
	message := "the number " + n.Value + " cannot be represented in JSON"
	return &problem{code: NoJSONForm, line: n.Line - 1, message: message, help: "quote the value if it is a string"}
}

func describeNode(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "{...}"
	case yaml.SequenceNode:
		return "[...]"
	}
	return abbreviate.Text(n.Value, 40)
}

func describeDistance(lines int) string {
	switch lines {
	case 0:
		return "on the same line"
	case 1:
		return "one line further up"
	}
	return strconv.Itoa(lines) + " lines further up"
}
