package evaluate

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// document is the readable part of an object that the source could not decode.
type document struct {
	ref  snapshot.Ref
	uid  string
	json []byte
	// skipped is the text that had to be left out to get past a syntax error.
	skipped string
	// unclosed is the last line, if brackets had to be added after it.
	unclosed string
	// isEmbedded means that the object is in another object's annotation.
	isEmbedded bool
	// embedded are the objects in its annotation. allEmbedded means that the annotation has no others.
	embedded    []*document
	allEmbedded bool
}

// newDocument returns nil if the JSON text does not identify an object.
func newDocument(text []byte, skipped string) *document {
	doc := &document{json: text, skipped: skipped}
	if o, errors := api.Decode(doc.json, snapshot.Source{}, nil); o != nil {
		doc.ref = o.Ref
	} else if len(errors) > 0 {
		doc.ref = errors[0].Object
	}
	if doc.ref.Name == "" || doc.ref.Kind == "" {
		return nil
	}
	doc.keepPolicyNames(skipped)
	doc.uid, _ = lookup(decodeJSON(doc.json), []any{"metadata", "uid"}).(string)
	return doc
}

// parseBudget bounds the bytes that each strategy parses while it looks for the readable part of one document.
const parseBudget = 256 << 10

// readDocument returns the document of a source error, or nil if not even the object's identity is readable.
func readDocument(d *snapshot.Diagnostic) *document {
	if d.Document == "" {
		return nil
	}
	read := func(text, skipped string) *document {
		var docs []manifest.Document
		inAnnotation := strings.HasSuffix(d.Path, manifest.Annotation)
		if inAnnotation {
			docs = manifest.Annotations(&snapshot.Object{Ref: d.Object, Annotations: map[string]string{manifest.Annotation: text}})
		} else {
			docs = manifest.Documents("", []byte(text))
		}
		if len(docs) != 1 || docs[0].Err != nil {
			return nil
		}
		if skipped == "" {
			docs[0].JSON = completeIdentity(docs[0].JSON)
		}
		doc := newDocument(docs[0].JSON, skipped)
		if doc == nil {
			return nil
		}
		doc.isEmbedded = inAnnotation || d.ParentNamespace != ""
		if !doc.isEmbedded {
			doc.readEmbedded()
		}
		return doc
	}
	text := d.Document
	if doc := read(text, ""); doc != nil || !strings.Contains(text, "kind") {
		return doc
	}
	// An entry ends at a line break or a comma. Leave out one entry, or else everything after one.
	bounds := []int{0}
	for i := range len(text) {
		if text[i] == '\n' || text[i] == ',' || i == len(text)-1 {
			bounds = append(bounds, i+1)
		}
	}
	if doc := read(closeBrackets(text), ""); doc != nil {
		trimmed := strings.TrimSpace(text)
		doc.unclosed = trimmed[strings.LastIndexByte(trimmed, '\n')+1:]
		return doc
	}
	tries := parseBudget / len(text)
	for i := len(bounds) - 1; i > 0 && len(bounds)-i <= tries; i-- {
		head, entry, tail := text[:bounds[i-1]], text[bounds[i-1]:bounds[i]], text[bounds[i]:]
		if strings.HasSuffix(head, ",") && !strings.HasSuffix(entry, ",") {
			head = closeBrackets(head)
		}
		if doc := read(head+tail, entry); doc != nil {
			return doc
		}
	}
	spent := 0
	within := slices.IndexFunc(bounds, func(end int) bool { spent += end; return spent > parseBudget })
	if within >= 0 {
		bounds = bounds[:within]
	}
	for _, end := range slices.Backward(bounds) {
		if doc := read(closeBrackets(text[:end]), text[end:]); doc != nil {
			return doc
		}
	}
	return nil
}

var quotedText = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"|'[^'\n]*'`)

// closeBrackets completes the flow collections that are open at the end of the text.
func closeBrackets(text string) string {
	var open []byte
	for _, c := range []byte(quotedText.ReplaceAllString(text, "")) {
		switch {
		case c == '{':
			open = append(open, '}')
		case c == '[':
			open = append(open, ']')
		case len(open) > 0 && c == open[len(open)-1]:
			open = open[:len(open)-1]
		}
	}
	slices.Reverse(open)
	return strings.TrimRight(text, ", \r\n") + string(open) + "\n"
}

// decodeJSON returns nil for anything but a JSON object.
func decodeJSON(text []byte) (value map[string]any) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if d.Decode(&value) != nil {
		return nil
	}
	return value
}
