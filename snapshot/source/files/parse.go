package files

import (
	"bytes"
	"cmp"
	"hash/maphash"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/memo"
)

// fileContent is the decoded content of one file.
type fileContent struct {
	name      string
	sum       uint64 // of the file's bytes
	documents []document
	// retained are the last known good versions of objects whose document is now invalid.
	retained []locatedObject
	// failed is set when nothing of the file could be read.
	failed *snapshot.Diagnostic
	// foreign marks another program's file, and templated one that may be a Helm template.
	foreign, templated bool
	// named is set if the file was given as a path, not found in a directory.
	named bool
	// dropped counts the objects that a streamed file did not keep.
	dropped map[snapshot.GroupKind]int
}

// document is one decoded document of a file: its object, and the objects in that object's annotation.
type document struct {
	sum         uint64 // of the document's text; 0 if it has none of its own
	line        int
	objects     []locatedObject
	diagnostics []snapshot.Diagnostic
	// unreadable is set if the document does not parse or fails its schema. refs names its objects if their names can still be
	// read.
	unreadable bool
	refs       []snapshot.Ref
	// malformed is set if the document is not valid YAML or JSON.
	malformed bool
	// foreign is the kind of the document if no built-in stage reads it.
	foreign *snapshot.GroupKind
}

// locatedObject is an object with its current position. The object's own Source is from the time when it was decoded.
type locatedObject struct {
	object *snapshot.Object
	source snapshot.Source
}

var seed = maphash.MakeSeed()

// sum is a checksum that is valid only within this process.
func sum(data []byte) uint64 { return maphash.Bytes(seed, data) }

// documentSum is the checksum of everything that a document's objects depend on.
func documentSum(d *manifest.Document) uint64 {
	if d.IsStandalone {
		return sum(d.Text)
	}
	return sum(d.Text) + 3*sum(d.JSON) + uint64(len(d.Warnings)) // A warning can be about the text before the document.
}

// documentsByText indexes the documents of a file by the checksum of their text. It returns nil for a nil receiver.
func (c *fileContent) documentsByText() map[uint64]*document {
	if c == nil {
		return nil
	}
	known := map[uint64]*document{}
	for i := range c.documents {
		if doc := &c.documents[i]; doc.sum != 0 {
			known[doc.sum] = doc
		}
	}
	return known
}

// decode decodes documents. A document whose text is in known reuses its objects.
func (r *Reader) decode(docs []manifest.Document, known map[uint64]*document) []document {
	documents := make([]document, len(docs))
	parallel(len(docs), 256, func(i int) {
		d := &docs[i]
		doc := document{line: d.Position.Line}
		if d.Text != nil {
			doc.sum = documentSum(d)
			if previous := known[doc.sum]; previous != nil {
				documents[i] = previous.moved(doc.line - previous.line)
				return
			}
		}
		if known != nil {
			// Objects outlive edits of their file, and must not keep each version of its whole text in memory.
			d.Text, d.JSON = bytes.Clone(d.Text), bytes.Clone(d.JSON)
		}
		r.add(&doc, d, nil)
		documents[i] = doc
	})
	return documents
}

// add decodes one document into doc, followed by the objects in its annotation. parent is nil except for those objects.
func (r *Reader) add(doc *document, d *manifest.Document, parent *snapshot.Object) {
	isTopLevel := parent == nil
	omitted := r.Prepare != nil && isTopLevel && d.Err == nil && !r.Prepare(d)
	doc.diagnostics = append(doc.diagnostics, d.Warnings...)
	if omitted {
		return
	}
	if d.Err != nil {
		doc.unreadable = true
		doc.malformed = d.Err.Code != manifest.NotObject
		doc.diagnostics = append(doc.diagnostics, *d.Err)
		return
	}
	if r.Unrendered && isTopLevel {
		if note, ok := encrypted(d, cmp.Or(r.Namespace, "default")); ok {
			doc.diagnostics = append(doc.diagnostics, note)
			return
		}
	}
	source := snapshot.Source{Position: d.Position, Text: d.Text}
	objects, diagnostics := r.objects(d.JSON, source, parent)
	if len(objects) == 0 && isTopLevel && foreignObject(d.JSON, diagnostics[0]) {
		doc.foreign = new(diagnostics[0].Object.GroupKind())
		return
	}
	for i := range diagnostics {
		manifest.Resolve(source, &diagnostics[i])
		if len(objects) == 0 && diagnostics[i].Object.Name != "" {
			doc.refs = append(doc.refs, diagnostics[i].Object)
		}
	}
	doc.diagnostics = append(doc.diagnostics, diagnostics...)
	doc.unreadable = doc.unreadable || len(objects) == 0
	for _, o := range objects {
		doc.objects = append(doc.objects, locatedObject{o, source})
		if isTopLevel && isForeign(o.GroupKind()) {
			doc.foreign = new(o.GroupKind())
		} else if diagnostic, found := diagnoseUnknownKind(o); found {
			manifest.Resolve(source, &diagnostic)
			doc.diagnostics = append(doc.diagnostics, diagnostic)
		}
		if isTopLevel {
			children := manifest.Annotations(o)
			for i := range children {
				r.add(doc, &children[i], o)
			}
		}
	}
}

// objects decodes and validates one document.
func (r *Reader) objects(doc []byte, source snapshot.Source, parent *snapshot.Object) ([]*snapshot.Object, []snapshot.Diagnostic) {
	if r.Namespace != "" && parent == nil {
		doc = api.WithDefaultNamespace(doc, r.Namespace)
	}
	objects, found := decodeOnce(doc, source, parent)
	if r.Validate != nil && len(objects) == 1 && parent == nil {
		if errs := r.Validate(objects[0], doc); len(errs) > 0 {
			return nil, append(found, errs...)
		}
	}
	return objects, found
}

// decoded has objects without their Source.
var decoded memo.Table[snapshot.Object]

// decodeOnce is api.DecodeAll. In a comparison, the objects of equal documents share their content, but each has its own Source.
func decodeOnce(doc []byte, source snapshot.Source, parent *snapshot.Object) ([]*snapshot.Object, []snapshot.Diagnostic) {
	if parent != nil { // It supplies defaults.
		return api.DecodeAll(doc, source, parent)
	}
	if o, isKnown := decoded.Load(doc); isKnown {
		return []*snapshot.Object{withSource(o, source)}, nil
	}
	objects, found := api.DecodeAll(doc, source, nil)
	if len(objects) == 1 && len(found) == 0 { // A diagnostic has a position.
		content := *objects[0]
		content.Source = snapshot.Source{}
		decoded.Store(doc, content)
	}
	return objects, found
}

func withSource(o snapshot.Object, source snapshot.Source) *snapshot.Object {
	o.Source = source
	return &o
}

// hasOurObject reports whether the document defines an object that does not belong to another program.
func (doc document) hasOurObject() bool { return len(doc.objects) > 0 && doc.foreign == nil }

// same reports whether other is doc, reused at the same line.
func (doc *document) same(other *document) bool {
	if doc.line != other.line || len(doc.objects) != len(other.objects) {
		return false
	}
	return len(doc.objects) == 0 || &doc.objects[0] == &other.objects[0] // a reused document shares the slice
}

// hasDocumentAt reports whether the content, which may be nil, has the same document at index i.
func (c *fileContent) hasDocumentAt(i int, doc *document) bool {
	return c != nil && i < len(c.documents) && c.documents[i].same(doc)
}

// isEmpty reports whether the file was read and has no documents at all, not even skipped ones.
func (c *fileContent) isEmpty() bool {
	return len(c.documents)+len(c.dropped) == 0 && c.failed == nil && !c.foreign
}

// moved returns a copy of the document with its positions shifted by lines.
func (doc *document) moved(lines int) document {
	n := *doc
	if lines == 0 {
		return n
	}
	n.line += lines
	n.objects = append([]locatedObject(nil), doc.objects...)
	for i := range n.objects {
		n.objects[i].source.Position.Line += lines
	}
	n.diagnostics = append([]snapshot.Diagnostic(nil), doc.diagnostics...)
	for i := range n.diagnostics {
		n.diagnostics[i].Position.Line += lines
	}
	return n
}

// all yields the file's current objects, then the retained ones.
func (c *fileContent) all() func(func(locatedObject) bool) {
	return func(yield func(locatedObject) bool) {
		for i := range c.documents {
			for _, p := range c.documents[i].objects {
				if !yield(p) {
					return
				}
			}
		}
		for _, p := range c.retained {
			if !yield(p) {
				return
			}
		}
	}
}

// broken reports whether a document of the file cannot be read.
func (c *fileContent) broken() bool {
	if c.failed != nil {
		return true
	}
	for i := range c.documents {
		if c.documents[i].unreadable {
			return true
		}
	}
	return false
}

// diagnostics appends the file's own diagnostics.
func (c *fileContent) diagnostics(to []snapshot.Diagnostic) []snapshot.Diagnostic {
	if c.failed != nil {
		to = append(to, *c.failed)
	}
	for i := range c.documents {
		to = append(to, c.documents[i].diagnostics...)
	}
	for _, p := range c.retained {
		d := p.object.About(snapshot.Info, codeKept, "", "the file is invalid, so the previous version stays active", "")
		d.Position = snapshot.Position{File: c.name}
		to = append(to, d)
	}
	return to
}
