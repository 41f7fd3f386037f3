package files

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func mapping(name, prefix string) string {
	return "apiVersion: getambassador.io/v3alpha1\nkind: Mapping\nmetadata:\n  name: " + name + "\nspec:\n  hostname: \"*\"\n  prefix: " + prefix + "\n  service: web\n"
}

// tree writes files into a new directory. The arguments alternate between name and content.
func tree(t testing.TB, namesAndTexts ...string) string {
	t.Helper()
	dir := t.TempDir()
	for i := 0; i < len(namesAndTexts); i += 2 {
		write(t, filepath.Join(dir, namesAndTexts[i]), namesAndTexts[i+1])
	}
	return dir
}

func write(t testing.TB, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// names lists the Mappings of a snapshot.
func names(s *snapshot.Snapshot) string {
	var all []string
	for o := range s.List(snapshot.GroupKind{Group: snapshot.EmissaryGroup, Kind: "Mapping"}) {
		all = append(all, o.Name)
	}
	return strings.Join(all, " ")
}

// lines returns the diagnostics without the directory prefix.
func lines(s *snapshot.Snapshot, dir string) string {
	var b strings.Builder
	for _, d := range s.Findings() {
		b.WriteString(strings.ReplaceAll(d.String(), dir+string(filepath.Separator), "") + "\n")
	}
	return b.String()
}

func TestLoad(t *testing.T) {
	dir := tree(t,
		"b.yaml", mapping("two", "/2")+"---\n"+mapping("one", "/other"),
		"a.yml", mapping("one", "/1"),
		"sub/deep/c.json", `{"apiVersion":"getambassador.io/v3alpha1","kind":"Mapping","metadata":{"name":"three"},"spec":{"hostname":"*","prefix":"/3","service":"web"}}`,
		"notes.txt", "not: read", ".hidden.yaml", mapping("hidden", "/h"), ".git/x.yaml", mapping("git", "/g"),
		"more.yaml", "apiVersion: apps/v1\nkind: Deployment\nmetadata:\n  name: d\n---\napiVersion: apps/v1\nkind: Deployment\nmetadata:\n  name: e\n---\n"+
			"apiVersion: getambassador.io/v3alpha1\nkind: Maping\nmetadata:\n  name: m\n---\napiVersion: v1\nkind: Mapping\nmetadata:\n  name: m\n---\n"+
			"apiVersion: example.com/v1\nkind: Thing\nmetadata:\n  name: t\n",
		"other.yaml", "apiVersion: networking.k8s.io/v1\nkind: Ingress\nmetadata: {name: i, namespace: x}\n---\napiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {name: r, namespace: x}\n---\n"+
			"apiVersion: networking.k8s.io/v1\nkind: IngressClass\nmetadata: {name: c}\n---\napiVersion: gateway.networking.k8s.io/v1\nkind: GatewayClass\nmetadata: {name: c}\n",
	)
	s, err := Load([]string{dir, filepath.Join(dir, "a.yml")}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := names(s); got != "one three two" {
		t.Errorf("Mappings: %s", got)
	}
	want := `info CH-FILE-023 Deployment: skipped input for other programs: 2 Deployment
info CH-FILE-023 Thing: skipped input for other programs: 1 Thing
b.yaml:10: error CH-FILE-021 Mapping/default/one: is already defined at a.yml:1, which takes precedence (remove or rename one of the two)
more.yaml:12: error CH-FILE-022 Maping/m kind: the kind Maping of getambassador.io is unknown; the object is rejected (did you mean Mapping?)
more.yaml:16: warning CH-FILE-022 Mapping/m apiVersion: the kind Mapping of core (v1) is unknown; the object has no effect (the kind Mapping belongs to the group getambassador.io)
`
	if got := lines(s, dir); got != want {
		t.Errorf("diagnostics:\n%s\nwant:\n%s", got, want)
	}
}

func TestMisspelledGroupIsAnErrorButAnotherProgramsGroupIsNot(t *testing.T) {
	t.Parallel()
	const skipped = "info CH-FILE-023"
	for _, c := range []struct{ apiVersion, kind, want string }{
		{"chancery.io/v1alpha1", "RoutePolicy", "error CH-FILE-022 RoutePolicy/app/x apiVersion: the kind RoutePolicy of chancery.io is unknown; " +
			"the object is rejected (the kind RoutePolicy belongs to the group chancery.dev)"},
		{"v1alpha1", "RoutePolicy", "error CH-FILE-022"},
		{"getambassador.com/v3alpha1", "AuthService", "error CH-FILE-022"},
		{"example.com/v1", "RoutePolicy", skipped},
		{"kyverno.io/v1", "Policy", skipped},
		{"networking.istio.io/v1", "Gateway", skipped},
		{"gateway.networking.x-k8s.io/v1alpha1", "HTTPRoute", "warning CH-FILE-022"},
	} {
		text := "{apiVersion: " + c.apiVersion + ", kind: " + c.kind + ", metadata: {name: x, namespace: app}, spec: {}}"
		s, err := Load([]string{"-"}, strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(s.Findings()); len(s.Findings()) != 1 || !strings.Contains(got, c.want) {
			t.Errorf("%s of %s: got %s, want %s", c.kind, c.apiVersion, got, c.want)
		}
	}
}

func TestSkippedKindsWithOneNameShowTheirGroups(t *testing.T) {
	t.Parallel()
	const text = "{apiVersion: a.example/v1, kind: Thing, metadata: {name: x}}\n---\n{apiVersion: b.example/v1, kind: Thing, metadata: {name: x}}"
	s, err := Load([]string{tree(t, "things.yaml", text)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := Summarize(s.Findings())[0].Message; got != skippedPrefix+"1 Thing of a.example, 1 Thing of b.example" {
		t.Errorf("got %q", got)
	}
}

func TestLoadStdin(t *testing.T) {
	s, err := Load([]string{"-"}, strings.NewReader(mapping("one", "/1")+"---\na: b: c\n"))
	if err != nil {
		t.Fatal(err)
	}
	if got := names(s); got != "one" {
		t.Errorf("Mappings: %s", got)
	}
	if got := lines(s, ""); !strings.HasPrefix(got, "<stdin>:10: error CH-FILE-001: mapping values are not allowed") {
		t.Errorf("diagnostics: %s", got)
	}
}

func TestLoadRejectsPaths(t *testing.T) {
	if _, err := Load([]string{filepath.Join(t.TempDir(), "none")}, nil); err == nil || !os.IsNotExist(err) {
		t.Errorf("a path that does not exist: %v", err)
	}
	if os.Getuid() != 0 {
		dir := tree(t, "a.yaml", mapping("one", "/1"))
		if err := os.Chmod(filepath.Join(dir, "a.yaml"), 0); err != nil {
			t.Fatal(err)
		}
		if _, err := Load([]string{filepath.Join(dir, "a.yaml")}, nil); err == nil {
			t.Error("an unreadable file is read")
		}
	}
}

func TestLoadLinks(t *testing.T) {
	dir := tree(t, "..2024_1/a.yaml", mapping("one", "/1"))
	link := func(to, name string) {
		t.Helper()
		if err := os.Symlink(to, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	link("..2024_1", "..data")
	link(filepath.Join("..data", "a.yaml"), "a.yaml")
	link("nowhere.yaml", "dangling.yaml")
	link(".", "loop")
	s, err := Load([]string{dir}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := names(s); got != "one" {
		t.Errorf("Mappings: %s", got)
	}
	if got := lines(s, dir); !strings.HasPrefix(got, "dangling.yaml: error CH-FILE-020: the file cannot be read: no such file or directory") || strings.Count(got, "\n") != 1 {
		t.Errorf("diagnostics: %s", got)
	}
}

func TestNearest(t *testing.T) {
	kinds := []snapshot.GroupKind{{Kind: "Service"}, {Group: "getambassador.io", Kind: "Host"}, {Group: "getambassador.io", Kind: "Mapping"}}
	for _, c := range []struct{ group, kind, want string }{
		{"getambassador.io", "Mappnig", "Mapping"}, {"getambassador.io", "mapping", "Mapping"}, {"", "Mapping", "Mapping"}, {"", "Servce", "Service"},
		{"apps", "Deployment", ""}, {"", "Pod", ""}, {"example.com", "Hosts", "Host"}, {"batch", "Job", ""}, {"", "Node", ""},
	} {
		near, _ := nearest(snapshot.GroupKind{Group: c.group, Kind: c.kind}, kinds)
		if near.Kind != c.want {
			t.Errorf("%s/%s: got %q, want %q", c.group, c.kind, near.Kind, c.want)
		}
	}
}

func TestAnnotationJoinsFlatFieldsWithSpec(t *testing.T) {
	for _, fields := range []string{
		"name: m, spec: {prefix: /p/, service: s}", "name: m, prefix: /p/, spec: {prefix: /other/, service: s}", "metadata: {name: m}, prefix: /p/, spec: {service: s}",
		"name: m, namespace: '', spec: {prefix: /p/, service: s, use_websocket: yes}",
	} {
		text := `{apiVersion: v1, kind: Service, metadata: {name: s, namespace: shop, labels: {a: b}, annotations: {getambassador.io/config: "{apiVersion: ambassador/v2, kind: Mapping, ` + fields + `}"}}}`
		s, err := Load([]string{"-"}, strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		o := s.Get(snapshot.GroupKind{Group: snapshot.EmissaryGroup, Kind: "Mapping"}, "shop", "m")
		if o == nil || !strings.Contains(string(o.Raw), `"prefix":"/p/"`) || o.Labels["a"] != "b" {
			t.Errorf("%s: got %v, %v", fields, o, s.Findings())
		}
	}
}
