package api

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/internal/jsonobject"
)

// Decode reads one object from its JSON text. Src is the text's location, for the positions of diagnostics.
//
// With a parent, doc is one document of the parent's annotation getambassador.io/config. The fields of metadata and spec
// may then appear at the top level, and namespace and labels default to the parent's.
//
// The object is nil if any diagnostic is an error. Every diagnostic has as much of the object's Ref as could be read. The
// namespace of a namespaced kind defaults to "default". An object of an unknown kind has a nil Spec and causes no
// diagnostic; see Known. The Spec of an Endpoints object is a *snapshot.EndpointSlice; see DecodeAll for Endpoints with
// several sets of ports.
//
// Raw is the object in canonical form: members in a fixed order, no white space, metadata cut to name, namespace, uid,
// generation, creationTimestamp, labels and annotations, without status and without the fields that the kind does not
// have, except those in Undecoded. Hash is a hash of it, so neither order nor white space counts. Decoding Raw gives the same object.
func Decode(doc []byte, src snapshot.Source, parent *snapshot.Object) (*snapshot.Object, []snapshot.Diagnostic) {
	objects, found := DecodeAll(doc, src, parent)
	switch len(objects) {
	case 0:
		return nil, found
	case 1:
		return objects[0], found
	}
	first := objects[0]
	return first, append(found, first.About(snapshot.Warning, codeSubsets, "subsets[1]",
		"subsets have different ports; only the endpoints of the first are used", "use EndpointSlices"))
}

// DecodeAll is like Decode, but can return several objects. That happens only for an Endpoints object whose subsets have
// different ports: each set of ports becomes an object, with the Endpoints' name as Service. The first object keeps the
// name. The others get the suffixes "/1", "/2" and so on, which cannot collide with a Kubernetes name.
func DecodeAll(doc []byte, src snapshot.Source, parent *snapshot.Object) ([]*snapshot.Object, []snapshot.Diagnostic) {
	r := readers.Get().(*reader)
	defer readers.Put(r)
	*r = reader{object: &snapshot.Object{Source: src, Parent: parent}, members: r.members, last: r.last}
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	ordered, ok := jsonobject.AppendCanonical((*buffer)[:0], doc)
	*buffer = ordered[:0]
	if !ok || ordered[0] != '{' {
		r.reportMalformed(doc)
		return nil, r.diagnostics()
	}
	if !r.readHeader(ordered) {
		return nil, r.rejection(ordered)
	}
	if found := checkEmbedded(r.object); found != nil {
		return nil, found
	}
	if r.kindInfo.decode != nil {
		r.object.Spec = r.kindInfo.decode(r)
	}
	if r.failed {
		return nil, r.rejection(ordered)
	}
	r.warnAboutNulls(ordered)
	r.setRawAndHash()
	return append([]*snapshot.Object{r.object}, r.others...), r.diagnostics()
}

// rejection returns the diagnostics of an object that cannot be decoded, with its document attached.
func (r *reader) rejection(doc []byte) []snapshot.Diagnostic {
	found := r.diagnostics()
	// An object of the core group without a kind could be a Secret.
	if kind := r.object.Kind; (kind != "" || r.object.Group != "") && kind != snapshot.KindSecret.Kind {
		document := string(doc)
		for i := range found {
			found[i].Document = document
		}
	}
	return found
}

// reader reads one object.
type reader struct {
	object   *snapshot.Object
	kindInfo kindInfo
	version  string
	// apiVersion is the API version after conversion.
	apiVersion string
	// body holds the members other than apiVersion, kind, metadata and status, in canonical form unless edited.
	body     jsonobject.Object
	edited   bool
	metadata metadata
	// members is a reusable buffer for the document's members.
	members jsonobject.Object
	// last holds the previous document's apiVersion and kind. Most documents repeat them and can share the strings.
	last   [2]string
	found  []snapshot.Diagnostic
	failed bool
	// unreported counts the diagnostics beyond maxDiagnostics.
	unreported int
	// secret keeps values out of diagnostics.
	secret bool
	// others are the additional objects from the same document.
	others []*snapshot.Object
}

// readers can be reused because no decoded object refers to its reader.
var readers = sync.Pool{New: func() any { return new(reader) }}

// maxDiagnostics limits the diagnostics of one document. Any more are only counted.
const maxDiagnostics = 100

func (r *reader) report(severity snapshot.Severity, code *snapshot.Code, path, message, help string) {
	if len(r.found) == maxDiagnostics {
		r.unreported++
		return
	}
	r.found = append(r.found, r.object.About(severity, code, path, message, help))
}

func (r *reader) fail(code *snapshot.Code, path, message, help string) {
	r.failed = true
	r.report(snapshot.Error, code, path, message, help)
}

func (r *reader) warn(code *snapshot.Code, path, message, help string) {
	r.report(snapshot.Warning, code, path, message, help)
}

// diagnostics returns the collected diagnostics. If some were omitted, a final diagnostic reports how many. It is an error
// if decoding failed.
func (r *reader) diagnostics() []snapshot.Diagnostic {
	if r.unreported > 0 {
		severity := snapshot.Warning
		if r.failed {
			severity = snapshot.Error
		}
		r.found = append(r.found, r.object.About(severity, codeMany, "", fmt.Sprintf("%d more diagnostics are omitted", r.unreported),
			"fix the listed problems first"))
	}
	return r.found
}

// readHeader splits the document and reads apiVersion, kind and metadata. It reports whether decoding can continue.
func (r *reader) readHeader(doc []byte) bool {
	o, _ := jsonobject.ParseInto(r.members, doc)
	r.members = o
	var kind string
	meta := &r.metadata
	for i, f := range [...]struct {
		name string
		into *string
	}{{"apiVersion", &r.object.APIVersion}, {"kind", &kind}} {
		v := o.Delete(f.name)
		if text, ok := jsonobject.TextLike(v, r.last[i]); ok && text != "" {
			*f.into, r.last[i] = text, text
		} else if v == nil || v.Kind() == 'n' || ok {
			r.fail(codeIdentity, f.name, f.name+" in body is required", "")
		} else {
			r.fail(codeIdentity, f.name, "expected a string, found "+kindName(v.Kind()), "")
		}
	}
	group, version := splitVersion(r.object.APIVersion)
	r.object.Group, r.object.Kind, r.version, r.apiVersion = group, kind, version, r.object.APIVersion
	r.kindInfo = knownKinds[r.object.GroupKind()]
	r.secret = r.object.GroupKind() == snapshot.KindSecret
	o.Delete("status")
	metaText := o.Delete("metadata")
	if r.object.Parent != nil {
		metaText = unflatten(&o, metaText)
		r.edited = true
	}
	r.body = o
	if metaText != nil && (meta.readNamesAndLabels(metaText) || r.decode(metaText, "metadata", meta)) {
		r.recoverPolicyNames(metaText, meta)
		r.recoverListNames(metaText, meta)
		r.copyMetadata(meta)
		r.warnAboutMisplacedLists(metaText)
	} else { // decoding may have stopped before these
		meta.Name, _ = jsonobject.Text(member(metaText, "name"))
		meta.Namespace, _ = jsonobject.Text(member(metaText, "namespace"))
	}
	r.completeRef(meta)
	r.rejectSpecInMetadata(metaText)
	if r.failed {
		return false
	}
	if v := r.kindInfo.versions; v != nil && !slices.Contains(v, version) {
		r.fail(codeVersion, "apiVersion", fmt.Sprintf("%s has no version %q", kind, version),
			"use "+strings.Join(v, " or "))
		return false
	}
	return true
}

// reportMalformed reports a document that is not one well-formed JSON object. It identifies the object if possible.
func (r *reader) reportMalformed(doc []byte) {
	var names struct {
		APIVersion jsontext.Value `json:"apiVersion"`
		Kind       jsontext.Value `json:"kind"`
		Metadata   jsontext.Value `json:"metadata"`
	}
	var meta metadata
	_ = json.Unmarshal(doc, &names, lax) // a partial result is enough, here and below
	r.object.APIVersion, _ = jsonobject.Text(names.APIVersion)
	r.object.Kind, _ = jsonobject.Text(names.Kind)
	r.object.Group, _ = splitVersion(r.object.APIVersion)
	r.kindInfo = knownKinds[r.object.GroupKind()]
	_ = json.Unmarshal(names.Metadata, &meta, lax)
	r.failed = true // keeps completeRef from validating the name
	r.completeRef(&meta)

	value := jsontext.Value(doc)
	err := value.Format() // checks the whole text
	var syntax *jsontext.SyntacticError
	switch {
	case errors.As(err, &syntax) && errors.Is(err, jsontext.ErrDuplicateName):
		r.fail(codeSyntax, pointerPath(syntax.JSONPointer), fmt.Sprintf("the key %q appears twice", syntax.JSONPointer.LastToken()),
			"keep one of the two")
	case errors.As(err, &syntax):
		r.fail(codeSyntax, pointerPath(syntax.JSONPointer),
			fmt.Sprintf("not well-formed JSON at byte %d: %v", syntax.ByteOffset, syntax.Err), "")
	case value.Kind() != '{':
		r.fail(codeSyntax, "", "expected an object, found "+kindName(value.Kind()), "write one JSON object")
	default:
		r.fail(codeSyntax, "", "nested too deeply", "use at most 1,000 levels")
	}
}

// metadata holds the metadata fields that Chancery reads.
type metadata struct {
	Name              string            `json:"name"`
	Namespace         string            `json:"namespace"`
	UID               string            `json:"uid"`
	Generation        int64             `json:"generation"`
	CreationTimestamp timestamp         `json:"creationTimestamp"`
	Labels            map[string]string `json:"labels"`
	Annotations       map[string]string `json:"annotations"`

	// An API server and kubectl add these. Object.Raw does not contain them.
	ResourceVersion jsontext.Value `json:"resourceVersion"`
	ManagedFields   jsontext.Value `json:"managedFields"`
	lastApplied     *string
}

// readNamesAndLabels is a faster decoder for the metadata of most manifests. It changes nothing and reports false if the text has
// any other member, or a value of another type.
func (m *metadata) readNamesAndLabels(text jsontext.Value) bool {
	var read metadata
	ok := text.Kind() == '{'
	for name, value := range jsonobject.Members(text) {
		switch string(name) {
		case "name":
			read.Name, ok = jsonobject.Text(value)
		case "namespace":
			read.Namespace, ok = jsonobject.Text(value)
		case "labels":
			read.Labels, ok = readStrings(value)
		default:
			ok = false
		}
		if !ok {
			return false
		}
	}
	*m = read
	return ok
}

func readStrings(object jsontext.Value) (map[string]string, bool) {
	values := map[string]string{}
	for key, value := range jsonobject.Members(object) {
		text, ok := jsonobject.Text(value)
		if !ok {
			return nil, false
		}
		values[string(key)] = text
	}
	return values, object.Kind() == '{'
}

// timestamp is a time in UTC that can be written in RFC 3339.
type timestamp time.Time

func (t *timestamp) UnmarshalText(text []byte) error {
	at, err := time.Parse(time.RFC3339, string(text))
	at = at.UTC()
	if err == nil && (at.Year() < 1 || at.Year() > 9999) {
		err = errors.New("year out of range")
	}
	*t = timestamp(at)
	return err
}

// Example implements exampleProvider.
func (t timestamp) Example() string { return `a time such as "2006-01-02T15:04:05Z"` }

// lastApplied is the annotation in which kubectl stores a copy of the applied object.
const lastApplied = "kubectl.kubernetes.io/last-applied-configuration"

// copyMetadata copies the metadata other than name and namespace to the object.
func (r *reader) copyMetadata(meta *metadata) {
	if text, ok := meta.Annotations[lastApplied]; ok {
		meta.lastApplied = new(text)
		delete(meta.Annotations, lastApplied)
	}
	o := r.object
	o.UID, o.Generation, o.Created = meta.UID, meta.Generation, time.Time(meta.CreationTimestamp)
	if len(meta.Labels) > 0 {
		o.Labels = meta.Labels
	} else if o.Parent != nil && meta.Labels == nil {
		o.Labels = o.Parent.Labels
	}
	if len(meta.Annotations) > 0 {
		o.Annotations = meta.Annotations
	}
}

// completeRef completes the object's Ref and sets it on the diagnostics so far. It validates the name unless decoding has
// already failed.
func (r *reader) completeRef(meta *metadata) {
	o := r.object
	o.Name, o.Namespace = meta.Name, meta.Namespace
	_, listed := knownKinds[o.GroupKind()]
	switch {
	case r.kindInfo.clusterScoped:
		o.Namespace = ""
	case o.Namespace == "" && o.Parent != nil:
		o.Namespace = o.Parent.Namespace
	case o.Namespace == "" && listed:
		o.Namespace = "default"
	case o.Namespace == "" && meta.UID == "" && isLocalPolicy(o.Kind, r.body):
		o.Namespace = "default"
	}
	for i := range r.found {
		r.found[i].Object = o.Ref
	}
	if r.failed {
		return
	}
	r.checkName("metadata.name", o.Name, true)
	r.checkName("metadata.namespace", o.Namespace, false)
}

// checkName rejects names that would make references ambiguous: those with a space, a control character or a slash.
// Objects in annotations may have a slash, because no API server has validated their names.
func (r *reader) checkName(path, name string, required bool) {
	const maxLength = 253 // Kubernetes documentation, "Object Names and IDs"
	switch {
	case name == "" && required:
		r.fail(codeIdentity, path, path+" in body is required", "")
	case len(name) > maxLength:
		r.fail(codeIdentity, path, fmt.Sprintf("%d characters is too long", len(name)), "use at most 253 characters")
	case strings.ContainsFunc(name, func(c rune) bool { return c <= ' ' || c == '/' && r.object.Parent == nil || c == 0x7f || c == '\uFFFD' }):
		r.fail(codeIdentity, path, fmt.Sprintf("%q is not a valid name", name), "use lower-case letters, digits, '-' and '.'")
	}
}

// unflatten splits an annotation's flat document into metadata and spec. As in Emissary, top-level fields take precedence
// over nested ones.
func unflatten(o *jsonobject.Object, metaText jsontext.Value) jsontext.Value {
	nested, isObject := jsonobject.Parse(o.Get("spec"))
	if v := o.Get("spec"); v != nil && v.Kind() != 'n' && !isObject {
		return metaText
	}
	meta, _ := jsonobject.Parse(metaText)
	var spec jsonobject.Object
	flat := make(map[string]bool, len(*o))
	for _, m := range *o {
		switch m.Name {
		case "spec":
		case "name", "namespace", "generation":
			meta.Set(m.Name, m.Value)
		case "metadata_labels":
			meta.Set("labels", m.Value)
		default:
			spec = append(spec, m)
			flat[m.Name] = true
		}
	}
	for _, m := range nested {
		if !flat[m.Name] {
			spec = append(spec, m)
		}
	}
	*o = jsonobject.Object{{Name: "spec", Value: spec.Encode()}}
	return meta.Encode()
}

// WithDefaultNamespace sets the namespace in the well-formed JSON of an object that has none. It changes only kinds for
// which Decode would choose "default".
func WithDefaultNamespace(doc []byte, namespace string) []byte {
	o, _ := jsonobject.Parse(doc)
	apiVersion, _ := jsonobject.Text(o.Get("apiVersion"))
	kind, _ := jsonobject.Text(o.Get("kind"))
	group, _ := splitVersion(apiVersion)
	f, listed := knownKinds[snapshot.GroupKind{Group: group, Kind: kind}]
	meta, ok := jsonobject.Parse(o.Get("metadata"))
	written := string(meta.Get("namespace"))
	hasNamespace := written != "" && written != "null" && written != `""`
	if f.clusterScoped || !ok || hasNamespace {
		return doc
	}
	isCustomPolicy := meta.Get("uid") == nil && isLocalPolicy(kind, o)
	if !listed && !isCustomPolicy {
		return doc
	}
	meta.Set("namespace", jsonobject.Quote(namespace))
	o.Set("metadata", meta.Encode())
	return o.Encode()
}

// isLocalPolicy reports whether an object of a custom kind has targets in its own namespace, which shows that the kind is namespaced.
// A manifest does not state the scope of its kind.
func isLocalPolicy(kind string, body jsonobject.Object) bool {
	spec, _ := jsonobject.Parse(body.Get("spec"))
	targets := string(spec.Get("targetRef")) + string(spec.Get("targetRefs")) + string(spec.Get("targetSelectors"))
	// A cluster-scoped policy has to name its target's namespace, unless that is a GatewayClass or IngressClass.
	reachesFurther := strings.Contains(targets, `"namespace`) || strings.Contains(targets, `Class"`)
	return targets != "" && !reachesFurther && !strings.HasPrefix(kind, "Cluster")
}
