package api

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"reflect"

	"github.com/chancery-gateway/chancery/snapshot/api/internal/jsonobject"
	v2 "github.com/chancery-gateway/chancery/snapshot/api/v2"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/jsonerror"
)

// decodeEmissary converts the spec of an Emissary resource to v3alpha1, decodes and checks it.
func decodeEmissary(r *reader) any {
	text := r.body.Delete("spec")
	spec := v3alpha1.New(r.object.GroupKind())
	if len(r.body) > 0 {
		r.warnOutsideSpec(jsonerror.Fields(reflect.TypeOf(spec).Elem()))
	}
	r.body = nil
	r.apiVersion = v3alpha1.APIVersion
	if text != nil && text.Kind() != 'n' {
		text, ok := r.decodeStrictly(r.convert(text), "spec", spec)
		if !ok {
			return nil
		}
		r.body = jsonobject.Object{{Name: "spec", Value: text}}
	}
	spec.Check(func(path, message, help string) { r.fail(codeSchema, path, message, help) })
	return spec
}

// warnOutsideSpec warns about unexpected top-level fields.
func (r *reader) warnOutsideSpec(specFields map[string]reflect.Type) {
	for _, m := range r.body {
		if _, ok := specFields[m.Name]; ok {
			r.warn(codeUnknownField, m.Name, fmt.Sprintf("unknown field %q; it has no effect", m.Name), fmt.Sprintf("did you mean %q?", "spec."+m.Name))
		} else {
			r.unknownField(m.Name, m.Name, documentFields)
		}
	}
}

// documentFields are the fields of a document.
var documentFields = map[string]reflect.Type{"apiVersion": nil, "kind": nil, "metadata": nil, "spec": nil, "status": nil}

// convert converts the spec to v3alpha1 and resolves aliases.
func (r *reader) convert(spec jsontext.Value) jsontext.Value {
	warn := func(path, message, help string) { r.warn(codeConversion, path, message, help) }
	stored := r.metadata.stored() && len(r.kindInfo.versions) > 1
	if stored {
		r.adoptAuthoredVersion(spec)
	}
	if older := r.version != "v3alpha1"; older || stored { // v1 and v2 have the same specs
		r.edited = true
		return r.resolveAliases(v2.ConvertMixed(r.object.Kind, spec, older, warn))
	}
	if bytes.Contains(spec, []byte("ambassadorId")) || bytes.Contains(spec, []byte(v2.Marker)) {
		if o, ok := jsonobject.Parse(spec); ok {
			if v := o.Get("ambassador_id"); v == nil || v.Kind() == '[' || v.Kind() == 'n' {
				v2.AmbassadorID(&o)
				spec, r.edited = o.Encode(), true
			}
		}
	}
	return r.resolveAliases(spec)
}

// camelCase lists the aliases that Emissary accepts in a Host's spec.tls, with their canonical names.
var camelCase = [][2]string{
	{"alpnProtocols", "alpn_protocols"},
	{"cipherSuites", "cipher_suites"},
	{"ecdhCurves", "ecdh_curves"},
	{"redirectCleartextFrom", "redirect_cleartext_from"},
	{"certRequired", "cert_required"},
	{"minTlsVersion", "min_tls_version"},
	{"maxTlsVersion", "max_tls_version"},
	{"certChainFile", "cert_chain_file"},
	{"privateKeyFile", "private_key_file"},
	{"cacertChainFile", "cacert_chain_file"},
	{"crlSecret", "crl_secret"},
	{"caSecret", "ca_secret"},
}

// resolveAliases renames a Host's TLS settings to their canonical names.
func (r *reader) resolveAliases(spec jsontext.Value) jsontext.Value {
	if r.object.GroupKind() != v3alpha1.KindHost || !bytes.Contains(spec, []byte(`"tls"`)) {
		return spec
	}
	host, ok := jsonobject.Parse(spec)
	if !ok {
		return spec
	}
	tls, ok := jsonobject.Parse(host.Get("tls"))
	if !ok {
		return spec
	}
	r.edited = true
	for _, name := range camelCase {
		tls.Rename(name[0], name[1])
	}
	host.Set("tls", tls.Encode())
	return host.Encode()
}
