package document

import (
	"bytes"
	"crypto/sha256"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"regexp"
	"slices"
	"sync"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

var (
	kindCRD = snapshot.GroupKind{Group: "apiextensions.k8s.io", Kind: "CustomResourceDefinition"}
	// schemaPlaceholder matches the string that replaces a schema. It ends with the schema's digest.
	schemaPlaceholder = regexp.MustCompile(`"chancery-schema-[0-9a-f]{64}"`)
	// schemas maps each placeholder to its schema.
	schemas sync.Map
	// shortCRDs has the results of shortCRD by the digest of its input. A review reads each file several times on each side.
	shortCRDs sync.Map
)

// WithSchemas reverses WithoutSchemas for the JSON of one object. Policies and Wasm modules can read the schemas.
// The input can repeat a placeholder, so it subtracts each schema's size from limit, and restores none once that is negative.
func WithSchemas(object []byte, limit *int) []byte {
	return schemaPlaceholder.ReplaceAllFunc(object, func(placeholder []byte) []byte {
		stored, found := schemas.Load(string(placeholder))
		schema, _ := stored.(jsontext.Value)
		*limit -= len(schema)
		if !found || *limit < 0 {
			return placeholder
		}
		return schema
	})
}

// WithoutSchemas returns a YAML stream in which a string replaces each schema of a CRD. Such schemas can be most of a repository.
// All documents keep their line numbers.
func WithoutSchemas(stream []byte) []byte {
	field, separator := []byte("openAPIV3Schema"), []byte("\n---\n")
	if !bytes.Contains(stream, field) {
		return stream
	}
	parts := bytes.Split(stream, separator)
	for i, part := range parts {
		if !bytes.Contains(part, field) {
			continue
		}
		result, _ := shortCRDs.LoadOrStore(sha256.Sum256(part), sync.OnceValue(func() []byte { return shortCRD(part) }))
		if short := result.(func() []byte)(); short != nil {
			parts[i] = short
		}
	}
	return bytes.Join(parts, separator)
}

// shortCRD returns a CRD without its schemas. It returns nil for other text, and for a CRD about which a later step may report.
func shortCRD(text []byte) []byte {
	if bytes.Contains(text, []byte("${")) { // a warning about a variable needs its line
		return nil
	}
	docs := manifest.Documents("", text)
	if len(docs) != 1 || len(docs[0].Warnings) > 0 || HeaderOf(docs[0]).GroupKind() != kindCRD {
		return nil
	}
	type fields = map[string]jsontext.Value
	var crd, spec fields
	var versions []fields
	if json.Unmarshal(docs[0].JSON, &crd) != nil || json.Unmarshal(crd["spec"], &spec) != nil || json.Unmarshal(spec["versions"], &versions) != nil {
		return nil
	}
	for _, version := range versions {
		if schema := version["schema"]; schema != nil {
			version["schema"] = fmt.Appendf(nil, `"chancery-schema-%x"`, sha256.Sum256(schema))
			schemas.Store(string(version["schema"]), schema)
		}
	}
	spec["versions"] = Encode(versions)
	crd["spec"] = Encode(spec)
	newline := []byte("\n")
	before := docs[0].Position.Line - 1
	after := max(bytes.Count(text, newline)-before, 0)
	return slices.Concat(bytes.Repeat(newline, before), Encode(crd), bytes.Repeat(newline, after))
}
