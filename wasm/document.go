package wasm

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"path/filepath"

	"github.com/chancery-gateway/chancery/snapshot/jsonerror"
	"github.com/chancery-gateway/chancery/snapshot/oci"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/internal/safetext"
	"github.com/chancery-gateway/chancery/wasm/source"
)

// Document is the serialized form of a Spec: the spec of a Translator object, or the NAME.json file next to NAME.wasm in a watched
// directory.
type Document struct {
	Source SourceDocument `json:"source,omitzero"`
	// SHA256 pins the module: 64 hexadecimal digits, with or without "sha256:".
	SHA256        string          `json:"sha256,omitempty"`
	Phases        []abi.Phase     `json:"phases,omitempty"`
	Grant         *Grant          `json:"grant,omitempty"`
	Settings      json.RawMessage `json:"settings,omitempty"`
	FailurePolicy FailurePolicy   `json:"failurePolicy,omitempty"`
	Priority      int             `json:"priority,omitempty"`
	Interpreter   bool            `json:"interpreter,omitempty"`
	Fresh         bool            `json:"fresh,omitempty"`
	Shadow        Shadow          `json:"shadow,omitzero"`
	Force         bool            `json:"force,omitempty"`
	// Attach selects the routes of Source.Rego. A Wasm module has that in its manifest.
	Attach *RegoAttachment `json:"attach,omitempty"`
}

// SourceDocument is the serialized form of a source. Exactly one of File, OCI, HTTP, Image and Rego is set.
type SourceDocument struct {
	// File is a path, relative to the directory of the document.
	File string `json:"file,omitempty"`
	// OCI is the directory of an OCI image layout.
	OCI *struct {
		Dir string `json:"dir"`
		Tag string `json:"tag,omitempty"`
	} `json:"oci,omitempty"`
	// HTTP is a URL.
	HTTP string `json:"http,omitempty"`
	// Image is a reference in an OCI registry.
	Image string `json:"image,omitempty"`
	// Rego is the text of a package chancery.translate.NAME, in place of a Wasm module.
	Rego string `json:"rego,omitempty"`
	// PullSecret, TokenSecret and CASecret name Secrets in the Translator's namespace. The caller resolves them.
	PullSecret  string `json:"pullSecret,omitempty"`
	TokenSecret string `json:"tokenSecret,omitempty"`
	CASecret    string `json:"caSecret,omitempty"`
}

// ParseSpec parses a Document, resolving relative paths against dir. An error names the invalid field. After an error, the Spec
// still holds the name and, if it is readable, the failure policy.
func ParseSpec(name string, text []byte, dir string) (Spec, error) {
	var d Document
	if err := jsonv2.Unmarshal(text, &d, jsonv2.RejectUnknownMembers(true)); err != nil {
		var readable struct {
			FailurePolicy FailurePolicy `json:"failurePolicy"`
		}
		if jsonv2.Unmarshal(text, &readable) != nil {
			readable.FailurePolicy = ""
		}
		return Spec{Name: name, Failure: readable.FailurePolicy}, fault.New(fault.Spec, "%s: %s", safetext.Escape(name, 100), safetext.Escape(jsonerror.Explain(err).Error(), 500))
	}
	return d.Spec(name, dir)
}

// Spec turns the document into a Spec. Without a grant it grants nothing.
func (d *Document) Spec(name, dir string) (Spec, error) {
	s := Spec{
		Name: name, Phases: d.Phases, Settings: d.Settings, Failure: d.FailurePolicy, Priority: d.Priority,
		Interpreter: d.Interpreter, Fresh: d.Fresh, Shadow: d.Shadow, Force: d.Force,
	}
	if d.Grant != nil {
		s.Grant = *d.Grant
	}
	path := func(p string) string {
		if filepath.IsAbs(p) {
			return p
		}
		return filepath.Join(dir, p)
	}
	set := 0
	if f := d.Source.File; f != "" {
		set++
		s.Source = source.File{Path: path(f)}
	}
	if o := d.Source.OCI; o != nil {
		set++
		s.Source = source.Layout{Dir: path(o.Dir), Tag: o.Tag}
	}
	if h := d.Source.HTTP; h != "" {
		set++
		s.Source = source.HTTP{URL: h}
	}
	if image := d.Source.Image; image != "" {
		if err := oci.CheckReference(image); err != nil {
			return s, fault.New(fault.Spec, "source.image: %w", err)
		}
		set++
		s.Source = &source.Registry{Reference: image}
	}
	switch from := d.Source; {
	case from.PullSecret != "" && from.Image == "":
		return s, fault.New(fault.Spec, "source.pullSecret: it applies only to source.image")
	case from.TokenSecret != "" && from.HTTP == "":
		return s, fault.New(fault.Spec, "source.tokenSecret: it applies only to source.http")
	case from.Rego == "" && d.Attach != nil:
		return s, fault.New(fault.Spec, "attach: it applies only to source.rego; a Wasm module selects its routes in its manifest")
	case from.Rego == "":
	case set > 0 || from.CASecret != "":
		return s, fault.New(fault.Spec, "source: rego must be its only field")
	default:
		if err := d.useRego(&s); err != nil {
			return s, err
		}
	}
	if set > 1 {
		return s, fault.New(fault.Spec, "source: %d of file, oci, http and image are set; exactly one is required", set)
	}
	if d.SHA256 != "" {
		digest, err := ParseDigest(d.SHA256)
		if err != nil {
			return s, err
		}
		s.Digest = &digest
	}
	return s, nil
}

// String returns the name of the policy, or of the default policy if p is empty.
func (p FailurePolicy) String() string {
	if p == "" {
		return string(OnFailureKeep)
	}
	return string(p)
}
