package gatewayschema

import (
	"bytes"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/input/gatewayschema/internal/crdsource"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

func TestMain(m *testing.M) { kubetest.Main(m) }

// rejections returns the errors of decoding and validating a document.
func rejections(doc []byte) []snapshot.Diagnostic {
	o, found := api.Decode(doc, snapshot.Source{}, nil)
	if o == nil {
		return found
	}
	return Validate(o, doc)
}

func TestExamplesMatchAPIServer(t *testing.T) {
	client := kubetest.NewClient(t, kubetest.Shared(t).Config())
	module, crds, err := crdsource.Find()
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range crds {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		client.Apply(string(text))
	}
	for dir, valid := range map[string]bool{"examples": true, "hack/invalid-examples": false} {
		count := 0
		err := filepath.WalkDir(filepath.Join(module, dir), func(name string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(name) != ".yaml" {
				return err
			}
			text, err := os.ReadFile(name)
			for _, d := range manifest.Documents(name, text) {
				if d.Err != nil {
					t.Fatal(d.Err)
				}
				o := kubetest.Objects(t, d.JSON)[0]
				if o.GroupVersionKind().Group != api.KindGateway.Group {
					continue
				}
				o.SetNamespace("")
				_, serverErr := client.Of(o).Create(t.Context(), o, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
				if found := rejections(d.JSON); (len(found) == 0) != (serverErr == nil) {
					t.Errorf("%s: got %v, the API server returns %v", name, found, serverErr)
				} else if (serverErr == nil) == valid {
					count++
				} else {
					t.Logf("%s: both return %v", name, serverErr)
				}
			}
			return err
		})
		if t.Logf("%s: %d objects", dir, count); err != nil || count < 30 {
			t.Errorf("%s: too few objects, or error %v", dir, err)
		}
	}
}

func document(kind, metadata, spec string) []byte {
	return manifest.Documents("", fmt.Appendf(nil, "{apiVersion: gateway.networking.k8s.io/v1, kind: %s, metadata: {%s}, spec: %s}", kind, metadata, spec))[0].JSON
}

func TestPaths(t *testing.T) {
	const listener = "{name: a, port: 80, protocol: HTTP}"
	for _, c := range []struct{ kind, metadata, spec, want string }{
		{"HTTPRoute", "name: a", "{rules: [{}, {matches: [{method: FETCH}], backendRefs: [{name: a}]}]}", "spec.rules[1].backendRefs[0] spec.rules[1].matches[0].method"},
		{"HTTPRoute", "name: a", "{rules: [{backendRefs: [{port: 1}]}]}", "spec.rules[0].backendRefs[0].name"},
		{"HTTPRoute", "name: A_", "{hostnames: [a, '*']}", "metadata.name spec.hostnames[1]"},
		{"HTTPRoute", "name: a, uid: accepted", "{hostnames: ['*']}", ""},
		{"HTTPRoute", "name: a", "{hostnames: [" + strings.Repeat("a,", 17) + "]}", "spec.hostnames"},
		{"Gateway", "name: a", "{gatewayClassName: c, listeners: []}", "spec.listeners"},
		{"HTTPRoute", "name: a", "{hostnames: null, unknown: 1}", ""},
		{"Gateway", "name: a", "{gatewayClassName: c, addresses: [{value: x}], listeners: [" + listener + "]}", "spec.addresses[0] spec.addresses[0].value"},
		{"Gateway", "name: a", "{gatewayClassName: c, listeners: [" + listener + ", " + listener + "]}", "spec.listeners spec.listeners[1]"},
	} {
		var paths []string
		found := rejections(document(c.kind, c.metadata, c.spec))
		for _, d := range found {
			if paths = append(paths, d.Path); d.Document == "" {
				t.Errorf("%s has no document", d)
			}
		}
		if got := strings.Join(slices.Compact(paths), " "); got != c.want {
			t.Errorf("%s: got %v, want errors at %q", c.spec, found, c.want)
		}
	}
}

func (t *ruleTree) clearCaches(value any) {
	if t == nil || value == nil {
		return
	}
	if t.own != nil {
		clear(t.own().passed)
	}
	items, _ := value.([]any)
	for _, item := range items {
		t.items.clearCaches(item)
	}
	members, _ := value.(map[string]any)
	for name, member := range members {
		t.properties[name].clearCaches(member)
	}
}

func TestWarmEqualsCold(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 3))
	pick := func(options ...string) string { return options[r.IntN(len(options))] }
	parent := func() string {
		return "{name: " + pick("a", "x1", "x2") + pick("", ", namespace: x1", ", namespace: x3") + pick("", ", sectionName: x2", ", sectionName: x4", ", port: 1") + "}"
	}
	warm := map[string]string{}
	for range 300 {
		doc := document("HTTPRoute", "name: a", fmt.Sprintf("{parentRefs: [%s, %s], rules: [{matches: [{path: {type: %s, value: %s}}], backendRefs: [%s], filters: [%s]}]}",
			parent(), parent(), pick("Exact", "PathPrefix", "RegularExpression"), pick("/a", "//"), pick("", "{name: a}", "{name: a, kind: X}", "{name: a, port: 1}"),
			pick("", "{type: URLRewrite}", "{type: RequestRedirect, requestRedirect: {}}", "{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /}}}")))
		warm[string(doc)] = fmt.Sprint(rejections(doc))
	}
	v, _ := validators()["HTTPRoute.v1"]()
	for doc, got := range warm {
		v.rules.clearCaches(kubetest.Objects(t, []byte(doc))[0].Object)
		if want := fmt.Sprint(rejections([]byte(doc))); got != want {
			t.Errorf("%s:\nwarm %s\ncold %s", doc, got, want)
		}
	}
}

func TestHostsShareRuleResults(t *testing.T) {
	listenerSet := func(first, second string) []byte {
		return document("ListenerSet", "name: a", fmt.Sprintf("{parentRef: {name: g}, listeners: [{name: l-1, port: 80, protocol: HTTP, hostname: %s}, "+
			"{name: l-2, port: 80, protocol: HTTP, hostname: %s}]}", first, second))
	}
	v, _ := validators()["ListenerSet.v1"]()
	results := v.rules.properties["spec"].properties["listeners"].own().passed
	clear(results)
	for i := range 100 {
		host := fmt.Sprintf("%d.test", i)
		if valid, invalid := rejections(listenerSet(host, "www."+host)), rejections(listenerSet(host, host)); len(valid) != 0 || len(invalid) != 1 {
			t.Fatalf("different hosts: %v; the same host twice: %v", valid, invalid)
		}
	}
	// The members of each listener are visited in random order, which numbers its name and host name in one of two ways.
	if len(results) > 4 {
		t.Errorf("the rules were evaluated for %d of 100 valid objects, want at most 4", len(results))
	}
}

func TestEveryKindHasASchema(t *testing.T) {
	for _, k := range api.Kinds() {
		if k.Group == api.KindGateway.Group && validators()[k.Kind+".v1"] == nil {
			t.Errorf("%s has no schema", k.Kind)
		}
	}
}

func BenchmarkValidate(b *testing.B) {
	doc := document("HTTPRoute", "name: a", "{parentRefs: [{name: g}], hostnames: [a.test], rules: [{matches: [{path: {value: /a}}], backendRefs: [{name: a, port: 80}]}]}")
	rejections(doc)
	for i := 0; b.Loop(); i++ {
		rejections(bytes.ReplaceAll(doc, []byte(`/a"`), fmt.Appendf(nil, `/a%d"`, i)))
	}
}
