package supply

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/open-policy-agent/opa/v1/bundle"
	"github.com/open-policy-agent/opa/v1/compile"

	"github.com/chancery-gateway/chancery/policies"
	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/testenv/registrytest"
)

const service = `{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web", "namespace": "shop"}}`

// denying returns a policy for Services with these rules.
func denying(name, rules string) string {
	return "# METADATA\n# custom: {match: {kinds: [Service]}}\npackage chancery.admission." + name + "\n\n" + rules + "\n"
}

func admitterOf(current func() *policies.Supply) *policies.Admitter {
	return policies.New(policies.Options{Point: policy.PointCLI, Supply: current})
}

// decide returns the sorted results for a Service and further objects, and the codes of other diagnostics.
func decide(t *testing.T, a *policies.Admitter, documents ...string) string {
	t.Helper()
	var objects []*snapshot.Object
	for _, text := range append(documents, service) {
		o, found := api.Decode([]byte(text), snapshot.Source{}, nil)
		if o == nil {
			t.Fatal(found)
		}
		objects = append(objects, o)
	}
	_, found := a.Admit(snapshot.Empty().Derive(objects, nil, nil))
	var results []string
	for _, d := range found {
		if d.Policy == "" {
			results = append(results, d.Code.ID)
		} else {
			message, _, _ := strings.Cut(d.Message, ";")
			results = append(results, d.Severity.String()+": "+message)
		}
	}
	slices.Sort(results)
	return strings.Join(results, ", ")
}

func expectDecisions(t *testing.T, source string, key *Key, want string, documents ...string) {
	t.Helper()
	s, err := Read(t.Context(), []string{source}, key)
	must(t, err)
	if rejections := s.Check(); len(rejections) > 0 {
		t.Errorf("the source is rejected: %v", rejections)
	}
	if got := decide(t, admitterOf(func() *policies.Supply { return s }), documents...); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func writeBundle(t *testing.T, content []byte) string {
	t.Helper()
	return filepath.Join(writeDir(t, map[string]string{"bundle.tar.gz": string(content)}), "bundle.tar.gz")
}

// opaBuild calls the compiler of `opa build -b`.
func opaBuild(t *testing.T, c *compile.Compiler, dir string) string {
	t.Helper()
	var out bytes.Buffer
	must(t, c.WithAsBundle(true).WithPaths(dir).WithRegoAnnotationEntrypoints(true).WithOutput(&out).Build(t.Context()))
	return writeBundle(t, out.Bytes())
}

func tarOf(t *testing.T, dir string) string {
	t.Helper()
	out, err := exec.Command("tar", "-C", dir, "-czf", "-", ".").Output()
	must(t, err)
	return writeBundle(t, out)
}

func sign(t *testing.T, dir, private string) {
	t.Helper()
	signature, err := Sign(dir, private, "k1")
	must(t, err, os.WriteFile(filepath.Join(dir, signatures), signature, 0o600))
}

const onTrial = `# METADATA
# custom: {enforcement: warn, match: {kinds: [Service]}, defaults: {name: web}}
package chancery.admission.trial

deny contains "on trial" if input.object.metadata.name == input.parameters.name
`

const needsV2 = `deny contains "no team" if not startswith(input.object.metadata.labels.team, "team-")`

func TestEachDocumentedBuildGivesTheDecisionsOfTheDirectory(t *testing.T) {
	files := map[string]string{
		".manifest":                            `{"rego_version": 1, "file_rego_versions": {"/team.rego": 2}}`,
		".regal/config.yaml":                   "rules: {}",
		".vscode/settings.json":                "{ // not JSON\n",
		"input.json":                           `{"kind": "", "object": {}}`,
		"trial.rego":                           onTrial,
		"team.rego":                            denying("team", needsV2),
		"chancery/admission/blocked/rule.rego": denying("blocked", `deny contains "blocked" if input.object.metadata.name in data.chancery.admission.blocked.names`),
		"chancery/admission/blocked/data.yaml": "names: [web]",
	}
	private, public := keys(t)
	t.Chdir(writeDir(t, nil))
	must(t, os.CopyFS("guardrails", os.DirFS(writeDir(t, files))))
	signed, r := writeDir(t, files), registrytest.Start(t)
	sign(t, signed, private)
	pushed, err := Push(t.Context(), signed, r.Tag, Remote{})
	must(t, err)
	signing := compile.New().WithBundleSigningConfig(bundle.NewSigningConfig(private, "ES256", ""))
	for name, c := range map[string]struct {
		source string
		key    *Key
	}{
		"directory":        {"guardrails", nil},
		"tar":              {tarOf(t, "guardrails"), nil},
		"signed tar":       {tarOf(t, signed), &public},
		"policy push":      {"oci://" + pushed, &public},
		"opa build":        {opaBuild(t, compile.New(), "guardrails/"), nil},
		"signed opa build": {opaBuild(t, signing, "guardrails/"), &public},
		"oras push":        {r.Push(orasFile(t, tarOf(t, "guardrails"))), nil},
	} {
		t.Run(name, func(t *testing.T) {
			expectDecisions(t, c.source, c.key, "error: blocked, error: no team, warning: on trial")
		})
	}
}

func TestBundleWithLostMetadataIsRejected(t *testing.T) {
	t.Parallel()
	optimized := func() *compile.Compiler {
		return compile.New().WithOptimizationLevel(1).WithEntrypoints("chancery/admission/trial/deny")
	}
	wasm := func() *compile.Compiler {
		return compile.New().WithTarget("wasm").WithEntrypoints("chancery/admission/trial")
	}
	_, bare, _ := strings.Cut(onTrial, "}}\n")
	for name, c := range map[string]struct {
		compiler   *compile.Compiler
		text, want string
	}{
		"optimized":                 {optimized(), onTrial, "CH-POLICY-091"},
		"optimized, METADATA stays": {optimized(), onTrial + "\nlimit := 1\n", ""},
		"Wasm without METADATA":     {wasm(), bare, "CH-POLICY-091"},
		"Wasm, METADATA stays":      {wasm(), onTrial, ""},
		"plain without METADATA":    {compile.New(), bare, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			source := opaBuild(t, c.compiler, writeDir(t, map[string]string{"trial.rego": c.text}))
			s, err := Read(t.Context(), []string{source}, nil)
			must(t, err)
			if got := found(s); got != c.want || (s.Incomplete != nil) != (c.want != "") {
				t.Errorf("got %q and the rejection %v, want %q", got, s.Incomplete, c.want)
			}
			if c.want == "" && c.text != bare {
				expectDecisions(t, source, nil, "warning: on trial")
			}
		})
	}
}

func TestDeclaredRegoVersion(t *testing.T) {
	t.Parallel()
	t.Run("only the manifest changes", func(t *testing.T) {
		dir := writeDir(t, map[string]string{"a.rego": denying("team", needsV2)})
		w := run(t, dir, "", nil)
		a := admitterOf(w.Current)
		for _, step := range [][2]string{{"1", "CH-POLICY-121"}, {"2 ", "error: no team"}, {"1  ", "CH-POLICY-121"}} {
			put(t, dir, ".manifest", `{"rego_version": `+step[0]+`}`)
			w.look(t.Context(), false)
			if got := decide(t, a); got != step[1] {
				t.Errorf("version %s: got %q, want %q", step[0], got, step[1])
			}
		}
	})
	for name, c := range map[string]struct{ rules, want string }{
		"syntax of v2":      {`deny contains "x" if input.object.kind == "A" or input.object.kind == "Service"`, "error: x"},
		"valid only as v1":  {`deny contains or if or := "x"`, "CH-POLICY-092, error: x"},
		"import of rego.v1": {"import rego.v1\n" + needsV2, "error: no team"},
	} {
		t.Run(name, func(t *testing.T) {
			expectDecisions(t, writeDir(t, map[string]string{".manifest": `{"rego_version": 2}`, "a.rego": denying("a", c.rules)}), nil, c.want)
		})
	}
}

func TestDataBelowChancery(t *testing.T) {
	t.Parallel()
	const skipped = "CH-POLICY-089, "
	for name, c := range map[string]struct{ data, value, want string }{
		"next to a rule":      {"{lib: {own: {list: [a]}}}", "data.chancery.lib.own", `error: {"limit": 1, "list": ["a"]}`},
		"item of a list":      {"{lists: [a, {b: c}]}", "data.chancery.lists[1].b", "error: c"},
		"with the index":      {"{lists: [a]}", "[data.chancery.lists, data.chancery.index.tenants]", `error: [["a"], {}]`},
		"clash with a rule":   {"{lib: {own: {limit: 2, b: 3}}}", "data.chancery.lib.own", skipped + `error: {"b": 3, "limit": 1}`},
		"clash with deny":     {"{admission: {p: {deny: []}}}", `"kept"`, skipped + "error: kept"},
		"clash with packages": {"{lib: 1}", "data.chancery.lib.own", skipped + `error: {"limit": 1}`},
		"clash with index":    {"{index: {tenants: {a: {}}}, b: 1}", "[data.chancery.index.tenants, data.chancery.b]", skipped + "error: [{}, 1]"},
		"not an object":       {"[1]", "data.chancery.index.tenants", skipped + "error: {}"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expectDecisions(t, writeDir(t, map[string]string{
				"data.yaml": "chancery: " + c.data,
				"own.rego":  "package chancery.lib.own\nlimit := 1\n",
				"p.rego":    denying("p", `deny contains sprintf("%v", [`+c.value+`])`),
			}), nil, c.want)
		})
	}
	inline := func(namespace, text string) string {
		return fmt.Sprintf(`{"apiVersion": "chancery.dev/v1alpha1", "kind": "Policy", "metadata": {"name": "p", "namespace": %q},
			"spec": {"match": {"kinds": ["Service"]}, "rego": %q}}`, namespace, text)
	}
	t.Run("clash with a Policy in the cluster", func(t *testing.T) {
		dir := writeDir(t, map[string]string{"chancery/admission/p/data.yaml": "deny: []"})
		expectDecisions(t, dir, nil, skipped+"error: kept", inline("", "package chancery.admission.p\ndeny contains \"kept\""))
	})
	t.Run("a tenant cannot read it", func(t *testing.T) {
		const tenant = `{"apiVersion": "chancery.dev/v1alpha1", "kind": "Tenant", "metadata": {"name": "shop"},
			"spec": {"owner": "anna", "namespaces": ["shop"]}}`
		dir := writeDir(t, map[string]string{"chancery/lib/data.yaml": "secret: read"})
		expectDecisions(t, dir, nil, "CH-POLICY-037", tenant, inline("shop", "package chancery.tenants.shop\ndeny contains data.chancery.lib.secret"))
	})
}

func TestHiddenDirectoriesOfAnArchive(t *testing.T) {
	t.Parallel()
	type files = map[string]string
	open, draft := denying("open", `deny contains "open"`), denying("draft", `deny contains "draft"`)
	reading := func(value string) string { return denying("a", "deny contains "+value) }
	const helper = "package helper\ntext(x) := x\n"
	const list = "package chancery.admission.list\nnames contains \"listed\"\ndeny contains 1 if false\n"
	const settings = `{"apiVersion": "chancery.dev/v1alpha1", "kind": "Policy", "metadata": {"name": "p"},
		"spec": {"package": "chancery.admission.%s", "match": {"kinds": ["Service"]}, "enforcement": "warn"}}`
	for name, c := range map[string]struct {
		files files
		want  string
	}{
		"draft":                       {files{"a.rego": open, "a/.drafts/b.rego": draft}, "CH-POLICY-090, error: open"},
		"broken draft":                {files{"a.rego": open, ".drafts/b.rego": draft + "{"}, "CH-POLICY-090, error: open"},
		"draft with a test":           {files{"a.rego": open, ".drafts/b.rego": draft, ".drafts/b_test.rego": denying("draft", "test_b if deny")}, "CH-POLICY-090, error: open"},
		"draft with a like name":      {files{"a.rego": denying("drafted", `deny contains "a"`), ".drafts/b.rego": draft}, "CH-POLICY-090, error: a"},
		"rule for Regal":              {files{"a.rego": open, ".regal/rules/b.rego": "package custom.regal.rules.b\nb := regal.last([])\n"}, "error: open"},
		"policy among Regal's rules":  {files{"a.rego": open, ".regal/b.rego": draft}, "CH-POLICY-090, error: open"},
		"import of an ancestor":       {files{"a.rego": denying("a", "import data.chancery as c\ndeny contains c.admission.list.names[_]"), ".gen/h.rego": list}, "error: listed"},
		"none.yaml":                   {files{"none.yaml": "", ".drafts/b.rego": draft}, "CH-POLICY-090"},
		"only data":                   {files{"data.yaml": "a: 1", ".vscode/settings.json": "{ // not JSON\n"}, ""},
		"only settings":               {files{".regal/config.yaml": "rules: {}"}, "CH-POLICY-086"},
		"no other policy":             {files{"lib.rego": "package chancery.lib.a\n", ".github/policies/b.rego": draft}, "error: draft"},
		"opa build, pushed by 0.10.0": {files{"data.json": "{}", "a.rego": open, ".github/b.rego": draft}, "error: draft, error: open"},
		"function":                    {files{"a.rego": reading(`data.helper.text("a")`), ".lib/h.rego": helper}, "error: a"},
		"set, and a draft":            {files{"a.rego": reading("data.company.names[_]"), ".gen/h.rego": "package company\nnames contains \"listed\"\n", ".drafts/b.rego": draft}, "CH-POLICY-090, error: listed"},
		"data file":                   {files{"a.rego": reading("data.gen.names[_]"), ".gen/data.yaml": "names: [listed]"}, "error: listed"},
		"part of a package":           {files{"a.rego": reading("names[_]\nnames contains 1 if false"), ".gen/h.rego": "package chancery.admission.a\nnames contains \"listed\"\n"}, "error: listed"},
		"set of a policy":             {files{"a.rego": reading(`data.chancery.admission["list"].names[_]`), ".gen/h.rego": list}, "error: listed"},
		"import of the parent":        {files{"a.rego": denying("a", "import data.chancery.admission\ndeny contains admission.list.names[_]"), ".gen/h.rego": list}, "error: listed"},
		"options of a package":        {files{"a.rego": reading(`"a"`), ".prod/p.json": fmt.Sprintf(settings, "a")}, "warning: a"},
		"package of a Policy":         {files{"p.json": fmt.Sprintf(settings, "draft"), ".rules/b.rego": draft}, "warning: draft"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			expectDecisions(t, writeBundle(t, archive(t, c.files)), nil, c.want)
		})
	}
	t.Run("read by another source", func(t *testing.T) {
		shared := writeBundle(t, archive(t, files{"open.rego": open, ".gen/h.rego": list}))
		s, err := Read(t.Context(), []string{shared, writeDir(t, files{"a.rego": reading("data.chancery.admission.list.names[_]")})}, nil)
		must(t, err)
		if got, want := decide(t, admitterOf(func() *policies.Supply { return s })), "error: listed, error: open"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
	t.Run("damaged Policy object", func(t *testing.T) {
		s, err := Read(t.Context(), []string{writeBundle(t, archive(t, files{"a.rego": open, ".prod/p.yaml": policyObject + "{"}))}, nil)
		must(t, err)
		if s.Incomplete == nil {
			t.Error("the revision is complete without the Policy")
		}
	})
}

func TestHiddenDirectoriesAndSignatures(t *testing.T) {
	private, public := keys(t)
	files := map[string]string{"a.rego": denying("open", `deny contains "open"`), ".github/b.rego": denying("hidden", `deny contains "hidden"`)}
	const both, skipped = "error: hidden, error: open", "CH-POLICY-090, error: open"
	t.Chdir(writeDir(t, files))
	built := opaBuild(t, compile.New().WithBundleSigningConfig(bundle.NewSigningConfig(private, "ES256", "")), ".")
	unpacked := t.TempDir()
	must(t, exec.Command("tar", "-C", unpacked, "-xzf", built).Run())
	pushed, err := Push(t.Context(), built, registrytest.Start(t).Tag, Remote{})
	must(t, err)

	// withSignature packs the files with a signature for some of them.
	withSignature := func(files map[string]string, names ...string) string {
		hasher, err := bundle.NewSignatureHasher(bundle.SHA256)
		must(t, err)
		var listed []bundle.FileInfo
		for _, name := range names {
			hash, err := hasher.HashFile([]byte(files[name]))
			must(t, err)
			listed = append(listed, bundle.NewFile(name, fmt.Sprintf("%x", hash), bundle.SHA256.String()))
		}
		token, err := bundle.GenerateSignedToken(listed, bundle.NewSigningConfig(private, "ES256", ""), "k1")
		must(t, err)
		files = maps.Clone(files)
		files[signatures] = `{"signatures": ["` + token + `"]}`
		return writeBundle(t, archive(t, files))
	}
	onlyHidden := map[string]string{"lib.rego": "package chancery.lib.a\n", ".github/b.rego": files[".github/b.rego"]}
	for name, c := range map[string]struct {
		source, want string
		key          *Key
	}{
		"opa build":                   {built, both, nil},
		"opa build, pushed":           {"oci://" + pushed, both, nil},
		"opa build, packed again":     {tarOf(t, unpacked), both, &public},
		"hidden file is signed":       {withSignature(files, "a.rego", ".github/b.rego"), skipped, &public},
		"hidden file is not signed":   {withSignature(files, "a.rego"), skipped, &public},
		"the only policy is unsigned": {withSignature(onlyHidden, "lib.rego"), "CH-POLICY-090", &public},
	} {
		t.Run(name, func(t *testing.T) {
			state := t.TempDir()
			if got := decide(t, admitterOf(run(t, c.source, state, c.key).Current)); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			stored := store{dir: state}.load().Revisions[0]
			sources, err := stored.restore(c.key)
			must(t, err)
			s, _ := join(sources)
			if got := decide(t, admitterOf(func() *policies.Supply { return s })); got != c.want {
				t.Errorf("from the stored revision: got %q, want %q", got, c.want)
			}
		})
	}
	must(t, os.RemoveAll(filepath.Join(unpacked, ".github")))
	if _, err := Read(t.Context(), []string{tarOf(t, unpacked)}, &public); code(t, err) != "CH-POLICY-081" {
		t.Errorf("without a signed hidden policy: %v", err)
	}
}
