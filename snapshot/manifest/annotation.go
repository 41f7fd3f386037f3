package manifest

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/chancery-gateway/chancery/snapshot"
)

// Annotation is the key of the annotation that holds further objects, on Services and Ingresses (Emissary's
// pkg/snapshot/v1/annotations.go).
const Annotation = "getambassador.io/config"

// Annotations returns the objects in the parent's annotation, in source order and shaped like standalone objects. Flat
// fields move under metadata and spec, and namespace and labels default to the parent's. It returns nil unless the parent
// is a Service or an Ingress.
func Annotations(parent *snapshot.Object) []Document {
	text, has := parent.Annotations[Annotation]
	mayEmbed := parent.Kind == "Service" || parent.Kind == "Ingress"
	if !has || !mayEmbed {
		return nil
	}
	start, exact := annotationStart(parent.Source)
	docs := documents(start.File, []byte(text), annotationDialect)
	// Every object inherits the parent's labels, which is an expansion too.
	labels := labelsJSON(parent.Labels)
	if limit := expansionLimit(len(text) + len(labels)); len(docs)*len(labels) > limit {
		message := fmt.Sprintf("the labels that %d objects inherit expand the annotation beyond %d bytes, the limit for its size", len(docs), limit)
		p := problem{code: TooBig, message: message, help: "use fewer labels, or move the objects out of the annotation"}
		docs = []Document{failed(start.File, 1, []byte(text), p)}
	}

	// move converts a position in the annotation to one in the file.
	move := func(p *snapshot.Position) {
		if exact {
			p.Line += start.Line - 1
		} else {
			*p = start
		}
	}
	attributeToParent := func(d *snapshot.Diagnostic) {
		d.Object, d.APIVersion, d.Path = parent.Ref, parent.APIVersion, "metadata.annotations."+Annotation
		move(&d.Position)
	}
	for i := range docs {
		d := &docs[i]
		move(&d.Position)
		if !exact {
			d.Text = nil // its lines would not be those of the file
		}
		for j := range d.Warnings {
			attributeToParent(&d.Warnings[j])
		}
		if d.Err != nil {
			attributeToParent(d.Err)
		} else {
			d.JSON = unflatten(d.JSON, parent)
		}
	}
	return docs
}

// annotationStart returns the line where the annotation's own text starts, and whether its lines are those of the file
// (a literal block scalar).
func annotationStart(source snapshot.Source) (at snapshot.Position, exact bool) {
	at = source.Position
	root, err := parse(source.Text)
	if err != nil || root == nil {
		return at, false
	}
	if root.Kind == yaml.SequenceNode && len(root.Content) > 0 {
		root = root.Content[0] // the text is a List item, which starts with "- "
	}
	for _, name := range []string{"metadata", "annotations", Annotation} {
		key := findKey(unalias(root), name)
		if key == nil {
			return at, false
		}
		at.Line = source.Position.Line + key.Line - 1
		root = unalias(valueOf(unalias(root), key))
	}
	if root.Style&yaml.LiteralStyle != 0 {
		at.Line++
		return at, true
	}
	return at, false
}

// metadataFields are the flat fields that belong to metadata, and their names there.
var metadataFields = map[string]string{
	`"name"`: `"name"`, `"namespace"`: `"namespace"`, `"generation"`: `"generation"`, `"metadata_labels"`: `"labels"`,
}

// unflatten turns a flat object into one with metadata and spec. If the object already has one of the two, its other fields stay
// where they are, and the decoder joins them.
func unflatten(flat []byte, parent *snapshot.Object) []byte {
	nested := isNested(flat)
	top, spec := []byte("{"), make([]byte, 0, len(flat))
	meta := metadataBuilder{members: make([]byte, 0, 256)}
	for key, at := range fields(flat) {
		value := flat[at.start:at.end]
		switch k := string(key); {
		case k == `"apiVersion"`:
			if version, found := strings.CutPrefix(string(value), `"ambassador/`); found { // the group's earlier name
				value = []byte(`"getambassador.io/` + version)
			}
			top = appendMember(top, key, value)
		case k == `"metadata"` && value[0] == '{':
			for key, at := range fields(value) {
				meta.add(key, value[at.start:at.end])
			}
		case k == `"kind"` || nested:
			top = appendMember(top, key, value)
		case metadataFields[k] != "":
			meta.add([]byte(metadataFields[k]), value)
		default:
			spec = appendMember(spec, key, value)
		}
	}
	meta.inherit(parent)
	top = appendMember(top, []byte(`"metadata"`), inBraces(meta.members))
	if !nested {
		top = appendMember(top, []byte(`"spec"`), inBraces(spec))
	}
	return append(top, '}')
}

// isNested reports whether an object in an annotation already has metadata, or a spec that is an object.
func isNested(object []byte) bool {
	for key, at := range fields(object) {
		isSpec := string(key) == `"spec"` && object[at.start] == '{'
		if isSpec || string(key) == `"metadata"` {
			return true
		}
	}
	return false
}

// metadataBuilder collects the JSON members of an object's metadata.
type metadataBuilder struct {
	members                 []byte
	hasNamespace, hasLabels bool
}

func (m *metadataBuilder) add(key, value []byte) {
	switch string(key) {
	case `"namespace"`:
		if string(value) == `""` {
			return // an empty namespace counts as absent
		}
		m.hasNamespace = true
	case `"labels"`:
		m.hasLabels = true
	}
	m.members = appendMember(m.members, key, value)
}

// inherit adds the parent's namespace and labels, unless the object has its own.
func (m *metadataBuilder) inherit(parent *snapshot.Object) {
	if !m.hasNamespace && parent.Namespace != "" {
		m.members = appendMember(m.members, []byte(`"namespace"`), appendString(nil, parent.Namespace))
	}
	if !m.hasLabels && len(parent.Labels) > 0 {
		m.members = appendMember(m.members, []byte(`"labels"`), labelsJSON(parent.Labels))
	}
}

// appendMember appends a key and a value, both in JSON, to the members of an unfinished object.
func appendMember(members, key, value []byte) []byte {
	if len(members) > 0 && members[len(members)-1] != '{' {
		members = append(members, ',')
	}
	members = append(members, key...)
	members = append(members, ':')
	return append(members, value...)
}

func inBraces(members []byte) []byte { return slices.Concat([]byte("{"), members, []byte("}")) }

func labelsJSON(labels map[string]string) []byte {
	out := []byte("{")
	for i, key := range slices.Sorted(maps.Keys(labels)) {
		if i > 0 {
			out = append(out, ',')
		}
		out = append(appendString(out, key), ':')
		out = appendString(out, labels[key])
	}
	return append(out, '}')
}
