package api

import (
	"encoding/json"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	kinds "github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// Intended returns the kind of this package that k is, or is a misspelling of.
func Intended(k snapshot.GroupKind) (snapshot.GroupKind, bool) {
	if k.Group != "" && !strings.HasPrefix(k.Group, "chancery") && (kinds.Known(k) || !resembles(k.Group, Group)) {
		return k, false
	}
	for _, ours := range [...]snapshot.GroupKind{KindPolicy, KindTenant, KindException} {
		if k.Kind == ours.Kind || k.Group == Group && resembles(k.Kind, ours.Kind) {
			return ours, true
		}
	}
	return k, false
}

func resembles(name, known string) bool { return kinds.DidYouMean(name, []string{known}) != "" }

var identityField = regexp.MustCompile(`\b(apiVersion|kind|name|namespace)["']?:[ \t]*["']?([\w./-]+)`)

// identify names the object of a syntax error, using the first occurrence of each identifying field in its document.
func identify(d snapshot.Diagnostic) *snapshot.Diagnostic {
	if strings.Contains(d.Document, Group+"/"+Version) {
		fields := map[string]string{}
		for _, m := range slices.Backward(identityField.FindAllStringSubmatch(d.Document, -1)) {
			fields[m[1]] = m[2]
		}
		if d.APIVersion = fields["apiVersion"]; d.APIVersion == Group+"/"+Version {
			d.Object = snapshot.Ref{Group: Group, Kind: fields["kind"], Namespace: fields["namespace"], Name: fields["name"]}
		}
	}
	return &d
}

// readablePrefix returns the JSON of a document up to the line of its syntax error, or nil.
func readablePrefix(text string) []byte {
	const attempts = 100
	for range attempts {
		if documents := manifest.Documents("", []byte(text)); len(documents) == 1 && documents[0].Err == nil {
			return documents[0].JSON
		}
		text = text[:max(strings.LastIndexByte(text, '\n'), 0)]
	}
	return nil
}

var (
	comment       = regexp.MustCompile(`#.*`)
	namespaceList = regexp.MustCompile(`\bnamespaces["']?:\s*(\[[^\]:]*\]|\[[^\]:\n]*|(?:-.*\s*)+)`)
	namespaceName = regexp.MustCompile(`[a-z0-9][a-z0-9-]*`)
)

// appendNamespaces adds the namespaces in the text of a Tenant, which may come after a syntax error.
func appendNamespaces(known []string, document string) []string {
	for _, list := range namespaceList.FindAllStringSubmatch(comment.ReplaceAllString(document, ""), -1) {
		known = append(known, namespaceName.FindAllString(list[1], -1)...)
	}
	slices.Sort(known)
	return slices.Compact(known)
}

// SalvageSpec returns the readable part of an invalid object's spec, which identifies the objects that it was meant to guard.
// The fields of T need JSON tags.
func SalvageSpec[T any](o *snapshot.Object) T {
	var body struct {
		Spec T `json:"spec"`
	}
	salvage(o.Raw, reflect.ValueOf(&body).Elem())
	return body.Spec
}

// salvage decodes as much of text as fits v. It corrects misspelled field names, reads a single value as a list of one, and
// ignores whether a scalar is quoted.
func salvage(text []byte, v reflect.Value) {
	switch kind := v.Kind(); {
	case kind == reflect.Struct:
		salvageFields(text, v)
	case kind == reflect.Map:
		var members map[string]json.RawMessage
		if json.Unmarshal(text, &members) != nil {
			return
		}
		v.Set(reflect.MakeMap(v.Type()))
		for name, member := range members {
			value := reflect.New(v.Type().Elem()).Elem()
			salvage(member, value)
			v.SetMapIndex(reflect.ValueOf(name), value)
		}
	case kind == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8:
		var items []json.RawMessage
		if json.Unmarshal(text, &items) != nil {
			items = []json.RawMessage{text}
		}
		for _, item := range items {
			value := reflect.New(v.Type().Elem()).Elem()
			if salvage(item, value); !value.IsZero() {
				v.Set(reflect.Append(v, value))
			}
		}
	case json.Unmarshal(text, v.Addr().Interface()) == nil:
	case kind == reflect.String && !strings.ContainsAny(string(text), "[{"):
		v.SetString(string(text))
	case json.Unmarshal([]byte(strings.Trim(string(text), `"`)), v.Addr().Interface()) != nil:
		v.SetZero()
	}
}

func salvageFields(text []byte, v reflect.Value) {
	var members map[string]json.RawMessage
	if json.Unmarshal(text, &members) != nil {
		return
	}
	names := make([]string, v.NumField())
	for i := range names {
		names[i], _, _ = strings.Cut(v.Type().Field(i).Tag.Get("json"), ",")
	}
	for _, written := range slices.Sorted(maps.Keys(members)) {
		i := slices.Index(names, written)
		if i < 0 {
			i = slices.IndexFunc(names, func(name string) bool {
				return members[name] == nil && (resembles(written, name) || anagram(written, name))
			})
		}
		if i >= 0 && v.Field(i).CanSet() {
			salvage(members[written], v.Field(i))
		}
	}
}

// anagram catches swapped letters, which are too distant for resembles in a short name.
func anagram(a, b string) bool {
	return slices.Equal(slices.Sorted(slices.Values([]byte(a))), slices.Sorted(slices.Values([]byte(b))))
}

var gatewaysField = regexp.MustCompile(`[\s{,]["']?gateways["']?:`)

// salvageTenant returns the readable part of an invalid Tenant. document is its text if the source could not decode it.
func salvageTenant(o *snapshot.Object, document string) TenantSpec {
	s := SalvageSpec[TenantSpec](o)
	if document != "" {
		s.Namespaces = appendNamespaces(s.Namespaces, document)
	}
	s.Except = appendExceptions(s.Except, string(o.Raw))
	s.Except = appendExceptions(s.Except, document)
	limitsGateways := gatewaysField.Match(o.Raw) || gatewaysField.MatchString(comment.ReplaceAllString(document, ""))
	if limitsGateways && s.Gateways == nil {
		s.Gateways = []string{} // an unreadable list must not allow every Gateway
	}
	return s
}

// salvagePolicy returns the readable part of an invalid Policy. Unknown values select the strictest setting.
func salvagePolicy(o *snapshot.Object) PolicySpec {
	s := SalvageSpec[PolicySpec](o)
	if !slices.Contains([]Enforcement{EnforceWarn, EnforceDryRun, EnforceAudit}, s.Enforcement) {
		s.Enforcement = EnforceDeny
	}
	for _, p := range s.Points {
		if !slices.Contains([]Point{PointCLI, PointWebhook, PointCompile, PointAudit}, p) {
			s.Points = nil
		}
	}
	return s
}

// Fallback returns the version to enforce while t is invalid: previous, extended to the namespaces that t names.
func (t *Tenant) Fallback(previous *Tenant) *Tenant {
	kept := &Tenant{Object: previous.Object, Spec: previous.Spec}
	kept.Spec.Namespaces = slices.Concat(previous.Spec.Namespaces, t.Spec.Namespaces)
	return kept
}

// Fallback returns the version to apply while e is invalid. It returns nil if the readable part of e waives less than previous.
func (e *Exception) Fallback(previous *Exception) *Exception {
	if e.Spec.Policy != previous.Spec.Policy || e.hidesScope || !e.Spec.Target.includes(previous.Spec.Target) || e.Expiry.Before(previous.Expiry) {
		return nil
	}
	return previous
}

// InvalidPolicy reports whether d is an error in the fields of a Policy object.
func InvalidPolicy(d snapshot.Diagnostic) bool {
	k, _ := Intended(d.Object.GroupKind())
	return d.Severity == snapshot.Error && k == KindPolicy && (d.Code == codeShape || d.Code == codeValue || d.Code.Class == snapshot.Unreadable)
}
