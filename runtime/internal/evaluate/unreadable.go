package evaluate

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/salvage"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// collectUnreadable creates a rejection for each object that the source could not decode.
func (f *Fallback) collectUnreadable(in *round, expired map[snapshot.Ref]*rejection) {
	findings := in.given.Findings()
	retained := map[snapshot.Ref]bool{} // the objects of which the source supplies an earlier version
	var causes []*snapshot.Diagnostic
	for i := range findings {
		d := &findings[i]
		if d.Code.Class == snapshot.Retained {
			retained[d.Object] = true
		} else if mayHideObject(d) {
			causes = append(causes, d)
		}
	}
	f.readDocuments(causes)
	for _, cause := range causes {
		f.rejectObjectsOf(in, cause, retained)
	}
	if i := slices.IndexFunc(causes, mayHideAnyObject); i >= 0 {
		f.rejectMissing(in, causes[i], expired)
	}
}

// mayHideObject reports whether a source's diagnostic is about text that could be a broken object. Taking a broken AuthService
// for a deleted one would let GET /admin pass without a login.
func mayHideObject(d *snapshot.Diagnostic) bool {
	switch {
	case d.Code == manifest.SyntaxYAML:
		return true // A file that is skipped with a warning may be a damaged manifest.
	case d.Severity == snapshot.Error:
		return d.Code.Class == snapshot.Unreadable || d.Document != ""
	}
	return d.Path == "apiVersion" && d.Document != "" // The misspelled group of an Ingress is only a warning.
}

// mayHideAnyObject reports whether the broken text has no known name, and is not confined to an annotation.
func mayHideAnyObject(d *snapshot.Diagnostic) bool {
	return d.Object.Name == "" && d.ParentNamespace == ""
}

// readDocuments sets f.documents. It reuses those of the last round, because reading one can take many attempts.
func (f *Fallback) readDocuments(causes []*snapshot.Diagnostic) {
	cached := f.documents
	f.documents = make(map[snapshot.Diagnostic]*salvage.Document, len(causes))
	for i, cause := range causes {
		doc, isCached := cached[*cause]
		switch {
		case isCached:
		case i > 0 && salvage.HaveSameDocument(causes[i-1], cause): // One document can have 100 errors.
			doc = f.documents[*causes[i-1]]
		default:
			doc = salvage.Read(cause)
		}
		f.documents[*cause] = doc
	}
}

// rejectObjectsOf rejects the object that a source error is about, and the objects in its annotation.
func (f *Fallback) rejectObjectsOf(in *round, cause *snapshot.Diagnostic, retained map[snapshot.Ref]bool) {
	reject := func(ref snapshot.Ref, doc *salvage.Document, author string) {
		definedElsewhere := object.Get(in.given, ref) != nil && !retained[ref]
		if ref.Name == "" || definedElsewhere || in.impersonates(author, ref) {
			return
		}
		isInAnnotation := doc != nil && doc.IsEmbedded()
		isEmbedded := cause.ParentNamespace != "" || isInAnnotation
		if isEmbedded && in.ignoresEmbedded(author, ref) {
			return
		}
		if x := f.rejectUnreadable(in, ref, cause); x != nil {
			x.document = doc
			x.mayKeep = true
			if doc != nil {
				x.requireUID(doc.UID)
			}
		}
	}
	author := cmp.Or(cause.ParentNamespace, cause.Object.Namespace)
	doc := f.documents[*cause]
	if doc == nil {
		reject(cause.Object, nil, author)
		return
	}
	reject(doc.Ref, doc, author)
	for _, child := range doc.Embedded {
		reject(child.Ref, child, doc.Ref.Namespace)
	}
	// The source retains an unreadable Service with all its Mappings. If the edit removed the one for /debug, GET /debug must stop.
	for ref := range retained {
		o := object.Get(in.given, ref)
		if !doc.NoLongerEmbeds(o) {
			continue
		}
		if x := f.rejectUnreadable(in, ref, cause); x != nil {
			x.withdrawn[o.Hash] = true
			x.mayKeep = false
		}
	}
}

// impersonates reports whether text in the namespace author names an object of another owner. A tenant's broken annotation that
// claims to be the platform's Module resource would otherwise close GET / on every host.
func (in *round) impersonates(author string, ref snapshot.Ref) bool {
	return in.compiler != nil && in.compiler.Impersonates(author, ref.Namespace)
}

// ignoresEmbedded reports whether the compiler would ignore the object of an annotation. It then also closes the routes for its guards.
func (in *round) ignoresEmbedded(author string, ref snapshot.Ref) bool {
	return in.compiler != nil && in.compiler.IgnoresEmbedded(author, ref)
}

// rejectUnreadable marks an object as unreadable. It returns nil if the object is marked already.
func (f *Fallback) rejectUnreadable(in *round, ref snapshot.Ref, cause *snapshot.Diagnostic) *rejection {
	x := f.reject(in, ref)
	if x.class == snapshot.Unreadable {
		return nil
	}
	x.class = snapshot.Unreadable
	x.version.cause = cause
	// An object in the snapshot is only a retained version.
	x.written, x.drafts = nil, nil
	x.breaksShared, x.claimIsClosed = false, false
	return x
}

// rejectMissing rejects the stored objects that are missing after a restart. Each may have been deleted, or may be in the file that
// cannot be parsed. It is not served, but its guards count until the file is fixed: without the stored AuthService, GET /admin
// gets status 503.
func (f *Fallback) rejectMissing(in *round, syntaxError *snapshot.Diagnostic, expired map[snapshot.Ref]*rejection) {
	var candidates []*snapshot.Object
	if justStarted := f.last == nil; justStarted {
		accepted := f.accepted()
		for _, kind := range accepted.Kinds() {
			candidates = slices.AppendSeq(candidates, accepted.List(kind))
		}
	}
	for _, x := range expired { // The file was edited, and is still broken.
		if wasMissing := x.class == snapshot.Unreadable && x.written != nil; wasMissing {
			candidates = append(candidates, x.written)
		}
	}
	for _, o := range candidates {
		if object.Get(in.given, o.Ref) != nil {
			continue
		}
		if x := f.rejectUnreadable(in, o.Ref, syntaxError); x != nil {
			x.written = o // The stored version serves as the draft.
		}
	}
}

// unknownGlobals closes every request if there may be a Module resource of which nothing is known: its document has no readable
// name, or the kind cannot be listed. It could hold an ip_allow list that rejects GET / from the internet.
func (f *Fallback) unknownGlobals(in *round) (closures []ir.Closure) {
	if in.result.Snapshot.Len(v3alpha1.KindModule) > 0 {
		return nil
	}
	for _, d := range in.given.Findings() {
		isNamelessModule := d.Object.GroupKind() == v3alpha1.KindModule && d.Object.Name == "" && !in.ignoresEmbedded(d.ParentNamespace, d.Object)
		if isNamelessModule && d.Severity == snapshot.Error && f.documents[d] == nil {
			d.Object.Namespace = d.OwnerNamespace()
			closures = append(closures, ir.CloseHost(d.Object, "*"))
		}
	}
	return closures
}
