package emissary

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	decoder "github.com/chancery-gateway/chancery/snapshot/api"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/clustername"
)

var (
	codeVariable = snapshot.Notice.Code("CH-ENV-001", "An environment variable is not expanded",
		"The variable is not set, holds one of Chancery's credentials, or is not available to this namespace. The text is used as "+
			"written. Variables that start with CHANCERY_, Consul's credentials and the field ambassador_id are never expanded.",
		"Set the variable in Chancery's environment. Outside the platform namespaces, also list it in --tenant-environment.")
	codeExpanded = snapshot.Notice.Code("CH-ENV-002", "An environment variable is expanded",
		"The field contains $NAME or ${NAME}, so its value depends on Chancery's environment.",
		"No action is needed.")
)

var variablePattern = regexp.MustCompile(`\$(?:[A-Za-z_]\w*|\{\w+\})`)

// checkVariable returns an error if objects of the namespace may not read the variable.
func (f *FrontEnd) checkVariable(namespace, name string) error {
	switch {
	case strings.HasPrefix(name, "CHANCERY_") || strings.HasPrefix(name, "CONSUL_HTTP_TOKEN") || name == "CONSUL_HTTP_AUTH":
		return fmt.Errorf("environment variable %s may hold Chancery's credentials", name)
	case !f.platform(namespace) && !slices.Contains(f.options.TenantVariables, name):
		return fmt.Errorf("environment variable %s is not listed in --tenant-environment", name)
	}
	return nil
}

func (f *FrontEnd) variable(name string) (value string, set bool) {
	if f.options.Environment == nil {
		return os.LookupEnv(name)
	}
	value, set = f.options.Environment[name]
	return value, set
}

// author returns the namespace whose users wrote the object. An annotation can name any namespace for the objects in it.
func author(o *snapshot.Object) string { return o.Root().Namespace }

// expansion replaces the environment variables in one object.
type expansion struct {
	f           *FrontEnd
	o           *snapshot.Object
	diagnostics []snapshot.Diagnostic
}

// expand returns the object with $NAME and ${NAME} replaced in the strings of its Spec. Raw stays as written.
func (f *FrontEnd) expand(o *snapshot.Object) (*snapshot.Object, []snapshot.Diagnostic) {
	var doc struct {
		Spec map[string]any `json:"spec"`
	}
	if bytes.IndexByte(o.Raw, '$') < 0 || !variablePattern.Match(o.Raw) || json.Unmarshal(o.Raw, &doc) != nil {
		return o, nil
	}
	x := expansion{f: f, o: o}
	x.walk("spec", doc.Spec)
	if !slices.ContainsFunc(x.diagnostics, isExpansion) {
		return o, x.diagnostics
	}
	spec, _ := decodeSpec(api.APIVersion, o.Kind, doc.Spec)
	if spec == nil {
		return o, append(slices.DeleteFunc(x.diagnostics, isExpansion),
			o.About(snapshot.Error, codeVariable, "spec", "the values of the environment variables make the object invalid, so it is used as written", "check for empty variables"))
	}
	out := *o
	out.Spec = spec
	return &out, x.diagnostics
}

// expanded is like expand, but discards the diagnostics. It is for reading another object, whose own translation reports them.
func (f *FrontEnd) expanded(o *snapshot.Object) *snapshot.Object {
	o, _ = f.expand(o)
	return o
}

// decodeSpec returns the typed form of an untyped spec, or nil if it is invalid.
func decodeSpec(apiVersion, kind string, spec map[string]any) (any, []snapshot.Diagnostic) {
	// The values came from JSON, and Decode rejects an empty document.
	doc, _ := json.Marshal(map[string]any{"apiVersion": apiVersion, "kind": kind, "metadata": map[string]any{"name": "decoded"}, "spec": spec})
	o, diagnostics := decoder.Decode(doc, snapshot.Source{}, nil)
	if o == nil {
		return nil, diagnostics
	}
	return o.Spec, diagnostics
}

func isExpansion(d snapshot.Diagnostic) bool { return d.Code == codeExpanded }

func (x *expansion) walk(path string, value any) any {
	switch v := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if key != "ambassador_id" {
				v[key] = x.walk(path+"."+key, v[key])
			}
		}
	case []any:
		for i := range v {
			v[i] = x.walk(fmt.Sprintf("%s[%d]", path, i), v[i])
		}
	case string:
		return variablePattern.ReplaceAllStringFunc(v, func(reference string) string { return x.lookup(path, reference) })
	}
	return value
}

func (x *expansion) lookup(path, reference string) string {
	name := strings.Trim(reference, "${}")
	err := x.f.checkVariable(author(x.o), name)
	if err == nil {
		if value, set := x.f.variable(name); set {
			d := x.o.About(snapshot.Info, codeExpanded, path, name+" is taken from the environment", "")
			d.Detail = name // for Redact
			x.diagnostics = append(x.diagnostics, d)
			return value
		}
		err = fmt.Errorf("environment variable %s is not set", name)
	}
	if reference[1] == '{' || name == strings.ToUpper(name) { // "/$metadata" is an ordinary path.
		x.diagnostics = append(x.diagnostics, x.o.About(snapshot.Warning, codeVariable, path, err.Error()+"; the text is used as written", codeVariable.Cure))
	}
	return reference
}

var (
	// luaExcerpt matches the parts of a script that Envoy quotes in a syntax error.
	luaExcerpt = regexp.MustCompile(`\[string ".*"\]|near '.*'`)
	indexes    = strings.NewReplacer("[", ".", "]", "")
)

// Redact removes the values of expanded environment variables from the diagnostics of all stages, in place.
func (f *FrontEnd) Redact(diagnostics []snapshot.Diagnostic) {
	const minLength = 4 // Shorter values would match unrelated text.
	fields := map[snapshot.Ref][]string{}
	var values []string
	for i := range diagnostics {
		if d := &diagnostics[i]; d.Code == codeExpanded {
			fields[d.Object] = append(fields[d.Object], indexes.Replace(d.Path)+".")
			if value, _ := f.variable(d.Detail); len(value) >= minLength {
				values = append(values, value, strings.ToLower(value), string(clustername.AppendMangled(nil, strings.ToLower(value))))
			}
		}
	}
	if len(fields) == 0 {
		return
	}
	slices.SortFunc(values, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) })
	var pairs []string
	for _, value := range slices.Compact(values) {
		pairs = append(pairs, value, "xxxxx")
	}
	hide := strings.NewReplacer(pairs...)
	for i := range diagnostics {
		d := &diagnostics[i]
		if d.Code == codeExpanded || d.Code == codeVariable {
			continue
		}
		if own := fields[d.Object]; own != nil {
			d.Message = luaExcerpt.ReplaceAllString(d.Message, "xxxxx")
			// A message about the field itself may quote any part of the value.
			at := indexes.Replace(d.Path) + "."
			if d.Code.Class != snapshot.Notice && d.Policy == "" && slices.ContainsFunc(own, func(field string) bool { return strings.HasPrefix(field, at) }) {
				d.Message = d.Code.Title + " (details are hidden because the field contains an environment variable)"
			}
		}
		d.Message, d.Help = hide.Replace(d.Message), hide.Replace(d.Help)
	}
}

// checkConsulAddress returns an error if the address of a ConsulResolver, as written, has a forbidden variable. The Consul
// source expands the address itself.
func (f *FrontEnd) checkConsulAddress(o *snapshot.Object) (err error) {
	os.Expand(o.Spec.(*api.ConsulResolverSpec).Address, func(name string) string {
		err = cmp.Or(err, f.checkVariable(author(o), name))
		return ""
	})
	return err
}
