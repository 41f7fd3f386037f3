package golden

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// baselineCase has the only complete envoy.json. A listener has 15 KB of filters that are the same everywhere, so the other cases
// refer to this one for the parts that they share with it.
const baselineCase = "baseline"

const asInBaseline = "as in baseline"

// typePackage matches a type URL up to the name of its message.
var typePackage = regexp.MustCompile(`type\.googleapis\.com/[\w.]+\.`)

// slotID matches the hash that makes the names of a listener's extensions unique.
var slotID = regexp.MustCompile(`chancery\.slot/[0-9a-f]{16}/`)

// envoyResources returns the decoded JSON of the resources. It omits Secrets, whose keys are generated, and endpoints, which
// want.txt has. Listeners get their extensions through ECDS.
func envoyResources(t *testing.T, r *translators.Result) any {
	t.Helper()
	types := map[string]string{"listeners": ir.TypeListener, "extensions": ir.TypeExtension, "routes": ir.TypeRouteConfig, "clusters": ir.TypeCluster}
	// Otherwise the filters with credentials would be in Secrets.
	resources := new(envoy.Credentials).Inline(r.Resources)
	all := map[string]any{}
	for key, url := range types {
		var list []any
		for _, resource := range resources[url] {
			text, err := protojson.Marshal(&anypb.Any{TypeUrl: url, Value: resource.Value})
			if err != nil {
				t.Fatal(err)
			}
			text = typePackage.ReplaceAll(text, nil)
			text = slotID.ReplaceAll(text, []byte("chancery.slot/ID/"))
			var object map[string]any
			if err := json.Unmarshal(text, &object); err != nil {
				t.Fatal(err)
			}
			delete(object, "@type")
			list = append(list, object)
		}
		if list != nil {
			all[key] = list
		}
	}
	return all
}

// baseline has the parts of baselineCase as one-line JSON.
type baseline struct {
	// members has the first value of each key, so that an abbreviation has one meaning.
	members map[string]string
	// elements has the list elements, and neighbors each pair of consecutive ones.
	elements  map[string]bool
	neighbors map[[2]string]bool
}

func newBaseline(resources any) *baseline {
	b := &baseline{members: map[string]string{}, elements: map[string]bool{}, neighbors: map[[2]string]bool{}}
	b.add(resources)
	return b
}

func (b *baseline) add(value any) {
	switch value := value.(type) {
	case map[string]any:
		for _, key := range sortedKeys(value) {
			if b.members[key] == "" {
				b.members[key] = oneLine(value[key])
			}
			b.add(value[key])
		}
	case []any:
		previous := ""
		for _, element := range value {
			text := oneLine(element)
			b.elements[text] = true
			b.neighbors[[2]string{previous, text}] = true
			previous = text
			b.add(element)
		}
	}
}

// abbreviate replaces the long members and the named list elements that the baseline has too. A member that repeats the
// last value of its key is "as above", and above has those values.
func (b *baseline) abbreviate(value any, above map[string]string) any {
	const worthReplacing = 80
	switch value := value.(type) {
	case map[string]any:
		out := map[string]any{}
		for _, key := range sortedKeys(value) {
			text := oneLine(value[key])
			switch {
			case len(text) <= worthReplacing:
				out[key] = value[key]
			case text == b.members[key]:
				out[key] = asInBaseline
			case text == above[key]:
				out[key] = "as above"
			default:
				out[key] = b.abbreviate(value[key], above)
			}
			above[key] = text
		}
		return out
	case []any:
		return b.abbreviateList(value, above)
	}
	return value
}

// abbreviateList names only the ends of a run of shared elements, so that a new filter in all listeners changes one file.
func (b *baseline) abbreviateList(list []any, above map[string]string) (out []any) {
	first, previous := "", ""
	for _, element := range list {
		text, name := oneLine(element), nameOf(element)
		switch {
		case name == "" || !b.elements[text]:
			first = ""
			out = append(out, b.abbreviate(element, above))
		case first != "" && b.neighbors[[2]string{previous, text}]:
			out[len(out)-1] = fmt.Sprintf("%s: %s to %s", asInBaseline, first, name)
		default:
			first = name
			out = append(out, asInBaseline+": "+name)
		}
		previous = text
	}
	return out
}

// nameOf returns "" for a value without a name.
func nameOf(value any) string {
	object, _ := value.(map[string]any)
	name, _ := object["name"].(string)
	return name
}

// formatJSON keeps a value on one line if it fits. used is the width of the text between the indentation and the value.
func formatJSON(value any, indent string, used int) string {
	const width = 200
	text := oneLine(value)
	if len(indent)+used+len(text) <= width {
		return text
	}
	inner := indent + " "
	var lines []string
	switch value := value.(type) {
	case map[string]any:
		for _, key := range sortedKeys(value) {
			label := oneLine(key) + ": "
			lines = append(lines, label+formatJSON(value[key], inner, len(label)))
		}
		return "{\n" + inner + strings.Join(lines, ",\n"+inner) + "}"
	case []any:
		for _, element := range value {
			// An object starts on the line of its first member.
			lines = append(lines, strings.Replace(formatJSON(element, inner, 0), "{\n"+inner+" ", "{", 1))
		}
		return "[\n" + inner + strings.Join(lines, ",\n"+inner) + "]"
	}
	return text
}

func oneLine(value any) string {
	var b strings.Builder
	writeJSON(&b, value)
	return b.String()
}

func writeJSON(b *strings.Builder, value any) {
	switch value := value.(type) {
	case map[string]any:
		b.WriteString("{")
		for i, key := range sortedKeys(value) {
			b.WriteString(flagged(i > 0, ", ") + `"` + key + `": `)
			writeJSON(b, value[key])
		}
		b.WriteString("}")
	case []any:
		b.WriteString("[")
		for i, element := range value {
			b.WriteString(flagged(i > 0, ", "))
			writeJSON(b, element)
		}
		b.WriteString("]")
	default:
		text, _ := json.Marshal(value) // It was decoded from JSON.
		b.WriteString(htmlEscapes.Replace(string(text)))
	}
}

var htmlEscapes = strings.NewReplacer(`\u003c`, "<", `\u003e`, ">", `\u0026`, "&")

// sortedKeys puts the name first.
func sortedKeys(object map[string]any) []string {
	keys := slices.Sorted(maps.Keys(object))
	if i := slices.Index(keys, "name"); i > 0 {
		keys = slices.Insert(slices.Delete(keys, i, i+1), 0, "name")
	}
	return keys
}
