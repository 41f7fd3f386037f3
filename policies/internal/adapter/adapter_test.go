package adapter_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/supply"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

const (
	cart    = "---\n{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: cart, namespace: shop, labels: {tier: web}}, spec: {hostname: a, prefix: /, service: web}}\n"
	service = "---\n{apiVersion: v1, kind: Service, metadata: {name: web, namespace: blog}, spec: {}}\n"
	objects = cart + service + "---\n{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {env: prod}}}\n"
)

func read(t *testing.T, namesAndTexts ...string) *policies.Supply {
	t.Helper()
	dir := t.TempDir()
	for pair := range slices.Chunk(namesAndTexts, 2) {
		if err := os.WriteFile(filepath.Join(dir, pair[0]), []byte(pair[1]), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s, err := supply.Read(t.Context(), []string{dir}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func admitter(s *policies.Supply) *policies.Admitter {
	return policies.New(policies.Options{Point: "compile", Supply: func() *policies.Supply { return s }})
}

func load(t *testing.T, manifests string) *snapshot.Snapshot {
	t.Helper()
	s, err := files.Load([]string{"-"}, strings.NewReader(manifests))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func expect(t *testing.T, a *policies.Admitter, s *snapshot.Snapshot, want ...string) {
	t.Helper()
	_, found := a.Admit(s)
	var got []string
	for _, d := range found {
		got = append(got, fmt.Sprintf("%s %s: %s", d.Severity, cmp.Or(d.Object.Name, d.Position.String()), d.Message))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestConftest(t *testing.T) {
	s := read(t, "new.rego", `package main
deny contains "plain" if input.spec.prefix == "/"
warn_kind contains input.kind if input.kind == "Service"
violation contains {"msg": "structured", "id": 7} if input.kind == "Namespace"
deny_object[msg] if { input.kind == "Service"; msg := "object" }
exception contains ["names"] if input.kind == "Service"`,
		"old.rego", "package main\nimport data.names\ndeny_names[msg] { names.short; msg := \"short\" }",
		"names.rego", "package names\nshort { re_match(\"^(web|cart)$\", input.metadata.name) }")
	expect(t, admitter(s), load(t, objects), "error cart: plain", "error cart: short", "error shop: structured", "error web: object", "warning web: Service")
}

func template(kind, target string) string {
	return fmt.Sprintf(`---
apiVersion: templates.gatekeeper.sh/v1
kind: ConstraintTemplate
metadata: {name: %s}
spec:
  crd: {spec: {names: {kind: %s}, validation: {openAPIV3Schema: {type: object, properties: {text: {type: string, default: hit}}}}}}
  targets: [{target: admission.k8s.gatekeeper.sh, %s}]
`, strings.ToLower(kind), kind, target)
}

func constraint(kind, spec string) string {
	return fmt.Sprintf("---\n{apiVersion: constraints.gatekeeper.sh/v1beta1, kind: %s, metadata: {name: c}, spec: {%s}}\n", kind, spec)
}

var always = template("Always", fmt.Sprintf("rego: %q", "package p\nviolation[{\"msg\": input.parameters.text, \"details\": {}}] { true }"))

func TestConstraintMatch(t *testing.T) {
	for match, names := range map[string]string{
		"": "cart shop web",
		"kinds: [{apiGroups: [''], kinds: ['*']}]":                            "shop web",
		"kinds: [{apiGroups: [getambassador.io], kinds: [Mapping, Service]}]": "cart",
		"kinds: [{apiGroups: ['', apps], kinds: [Service]}]":                  "web",
		"scope: Cluster":                            "shop",
		"scope: Namespaced, namespaces: ['sh*']":    "cart",
		"excludedNamespaces: [shop]":                "web",
		"name: 'c*'":                                "cart",
		"labelSelector: {matchLabels: {tier: web}}": "cart",
		"labelSelector: {matchExpressions: [{key: tier, operator: NotIn, values: [web]}]}": "shop web",
		"namespaceSelector: {matchExpressions: [{key: env, operator: Exists}]}":            "cart shop",
	} {
		t.Run(match, func(t *testing.T) {
			var want []string
			for _, name := range strings.Fields(names) {
				want = append(want, "error "+name+": hit")
			}
			expect(t, admitter(read(t, "t.yaml", constraint("Always", "match: {"+match+"}")+always)), load(t, objects), want...)
			for _, broken := range []string{"paramters: {}", "parameters: {text: 1}"} {
				if got := denied(t, read(t, "t.yaml", constraint("Always", broken+", match: {"+match+"}")+always)); got != names {
					t.Errorf("with %s: denied %q, want %q", broken, got, names)
				}
			}
		})
	}
}

func TestConstraintActions(t *testing.T) {
	for spec, want := range map[string]string{
		"enforcementAction: warn, parameters: {text: 'no'}": "warning cart: no",
		"enforcementAction: dryrun":                         "info cart: hit",
		"enforcementAction: scoped, scopedEnforcementActions: [{action: deny, enforcementPoints: [{name: audit.gatekeeper.sh}]}]": "info cart: hit",
	} {
		expect(t, admitter(read(t, "t.yaml", always+constraint("Always", spec))), load(t, cart), want)
	}
}

func TestTemplatesHaveSeparatePackages(t *testing.T) {
	old := template("Old", fmt.Sprintf("rego: %q, libs: [%q]", "package p\nimport data.lib.x\nviolation[{\"msg\": x.text}] { any([true]) }", "package lib.x\ntext = input.review.kind.group"))
	current := template("New", fmt.Sprintf("code: [{engine: K8sNativeValidation, source: {}}, {engine: Rego, source: {version: v1, rego: %q, libs: [%q]}}]",
		"package p\nviolation contains {\"msg\": data.lib.x.text}", "package lib.x\ntext := input.review.namespace"))
	expect(t, admitter(read(t, "t.yaml", old+current+constraint("Old", "")+constraint("New", ""))), load(t, cart), "error cart: getambassador.io", "error cart: shop")
}

// denied returns the sorted names of the test objects that the policies deny.
func denied(t *testing.T, s *policies.Supply) string {
	t.Helper()
	a := admitter(s)
	a.Admit(load(t, objects))
	var names []string
	for _, v := range a.Verdicts() {
		if v.Denied {
			names = append(names, v.Object.Name)
		}
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

func TestBrokenConstraintAffectsOnlyItself(t *testing.T) {
	testenv.Integration(t)
	const rule = `package p\nviolation[1] { true }`
	valid := template("T", `rego: "`+rule+`"`)
	scoped := func(action, point string) string {
		return "enforcementAction: scoped, scopedEnforcementActions: [{action: " + action + ", enforcementPoints: [{name: " + point + "}]}]"
	}
	for name, c := range map[string]struct{ template, spec, match string }{
		"no template":    {},
		"field":          {template: valid, spec: ", paramters: {}"},
		"parameter":      {template: valid, spec: ", parameters: {text: 1}"},
		"too large":      {template: valid, spec: ", parameters: {text: " + strings.Repeat("a", 300<<10) + "}"},
		"match":          {template: valid, match: ", kinds: zz"},
		"selector":       {template: valid, match: ", labelSelector: {matchExpressions: [{key: a, operator: Is}]}"},
		"CEL":            {template: template("T", "code: [{engine: K8sNativeValidation}]")},
		"syntax":         {template: template("T", `rego: "package p\nviolation[x] {"`)},
		"no package":     {template: template("T", `rego: "violation[1] { true }"`)},
		"unsafe":         {template: template("T", `rego: "package p\nviolation[x] { true }", libs: ["package lib.a\nb[x] { true }"]`)},
		"template field": {template: template("T", "rego: 1")},
		"template kind":  {template: strings.Replace(valid, "kind: T", "kind: 'T T'", 1)},
		"schema":         {template: strings.Replace(valid, "type: string", "type: text", 1)},
		"two targets":    {template: template("T", "}, {")},
		"two templates":  {template: valid + template("T", `rego: "`+rule+`\n"`)},
	} {
		for action, want := range map[string]string{
			"enforcementAction: deny":             "cart",
			"enforcementAction: block":            "cart",
			scoped("deny", "'*'"):                 "cart",
			"enforcementAction: warn":             "",
			"enforcementAction: dryrun":           "",
			scoped("warn", "'*'"):                 "",
			scoped("deny", "audit.gatekeeper.sh"): "",
			scoped("deny", "vap.k8s.io"):          "",
		} {
			// Another constraint in the same file stays enforced.
			other := always + constraint("Always", "match: {name: web}")
			s := read(t, "t.yaml", other+c.template+constraint("T", action+c.spec+", match: {name: cart"+c.match+"}"))
			if got, rejections := denied(t, s), s.Check(); got != strings.TrimSpace(want+" web") || (len(rejections) > 0) != (want != "") {
				t.Errorf("%s, %s: denied %q, revision rejected by %v", name, action, got, rejections)
			}
		}
	}
	expect(t, admitter(read(t, "t.yaml", constraint("T", "enforcementAction: dryrun"))), load(t, cart),
		"error c: no ConstraintTemplate defines the kind T", "warning cart: policy T/c cannot evaluate the object: no ConstraintTemplate defines the kind T")
	if _, found := admitter(read(t, "t.yaml", always+constraint("Always", "match: {name: none}, paramters: {}"))).Admit(load(t, cart)); len(found) != 1 {
		t.Errorf("want only the constraint's error, got %v", found)
	}
	expect(t, admitter(read(t, "t.yaml", always)), load(t, cart), "warning always: no constraint uses the template")
}

func TestDuplicateConstraints(t *testing.T) {
	deny, dryrun := constraint("Always", "match: {name: cart}"), constraint("Always", "enforcementAction: dryrun")
	for _, c := range []struct {
		first, second, want string
		rejected            bool
	}{
		{dryrun, deny, "cart", false},
		{deny, dryrun, "cart", false},
		{deny, deny + always, "cart", false},
		{dryrun, constraint("Always", "enforcementAction: warn"), "", false},
		{deny, constraint("Always", "match: {name: web}"), "cart web", true},
	} {
		for _, s := range []*policies.Supply{read(t, "a.yaml", always+c.first+c.second), read(t, "a.yaml", always+c.first, "b.yaml", c.second)} {
			if got, rejections := denied(t, s), s.Check(); got != c.want || (len(rejections) > 0) != c.rejected {
				t.Errorf("%s%sdenied %q, revision rejected by %v", c.first, c.second, got, rejections)
			}
		}
	}
}

func TestRulesWithoutEffect(t *testing.T) {
	expect(t, admitter(read(t, "t.yaml", always+constraint("Always", "match: {kinds: [{apiGroups: [getambassador.io/v3alpha1]}]}"))), load(t, cart),
		`warning c: "getambassador.io/v3alpha1" is not a valid API group, so it matches no objects`)
	for rego, want := range map[string]int{
		`deny contains "x" if input.route.timeout_ms > 1`:                                             1,
		`deny contains "x" if input.kind == "mapping"`:                                                1,
		`deny contains "x" if input.spec.host`:                                                        0,
		"slow if input.route.slow\ndeny contains \"x\" if slow with input as {\"route\": input.spec}": 0,
	} {
		_, found := admitter(read(t, "p.rego", "package main\n"+rego)).Admit(load(t, cart))
		if len(found) != want || want > 0 && found[0].Code.ID != "CH-POLICY-037" {
			t.Errorf("%s: %v", rego, found)
		}
	}
}

func TestInventory(t *testing.T) {
	a := admitter(read(t, "t.yaml", constraint("T", "match: {kinds: [{kinds: [Mapping]}]}")+template("T", fmt.Sprintf("rego: %q", `package p
violation[{"msg": ns}] { data.inventory.namespace[ns][_].Service[input.review.object.spec.service] }
violation[{"msg": env}] { env := data.inventory.cluster.v1.Namespace[input.review.namespace].metadata.labels.env }
violation[{"msg": "secret"}] { data.inventory.namespace[_].v1[kind]; kind == "Secret" }`)),
		"own.rego", "# METADATA\n# custom: {match: {kinds: [Mapping]}}\npackage chancery.admission.own\nwarn contains \"native\" if data.inventory.namespace.blog"))
	s := load(t, objects+"---\n{apiVersion: v1, kind: Secret, metadata: {name: s, namespace: shop}}\n")
	expect(t, a, s, "error cart: blog", "error cart: prod", "warning cart: native")
	expect(t, a, s.Derive(nil, []snapshot.Ref{{Kind: "Service", Namespace: "blog", Name: "web"}}, nil), "error cart: prod")
	expect(t, a, s, "error cart: blog", "error cart: prod", "warning cart: native")
}

func TestDataChangeEvaluatesAgain(t *testing.T) {
	current := read(t, "p.rego", "package main\ndeny contains text if some text in data.texts", "data.yaml", "texts: []")
	a, s := policies.New(policies.Options{Point: "compile", Supply: func() *policies.Supply { return current }}), load(t, cart)
	expect(t, a, s)
	next := read(t, "data.yaml", "texts: [NO]")
	next.Modules, current = current.Modules, next
	expect(t, a, s, "error cart: NO")
}

func TestConstraintOnDeny(t *testing.T) {
	annotated := func(value string) *policies.Supply {
		return read(t, "all.yaml", always+strings.Replace(constraint("Always", ""), "name: c", "name: c, annotations: {chancery.dev/on-deny: "+value+"}", 1))
	}
	expect(t, admitter(annotated("report")), load(t, cart), "warning cart: hit")
	if found := annotated("reprot").Check(); len(found) != 1 || !strings.Contains(found[0].Message, "chancery.dev/on-deny") {
		t.Errorf("a misspelled value gives %v", found)
	}
}

func TestConstraintThatComparesPeersKeepsTheServedObject(t *testing.T) {
	t.Parallel()
	const mappings, peers, namespaces = "{kinds: [Mapping]}", "data.inventory.namespace[_][_].Mapping[_]", "data.inventory.cluster.v1.Namespace[_]"
	const ofGroup = "{apiGroups: [getambassador.io], kinds: ['*']}"
	for name, c := range map[string]struct {
		imports, lookup, kinds, onDeny string
		keeps                          bool
	}{
		"own kind":          {lookup: peers, kinds: mappings, keeps: true},
		"kind under review": {lookup: "data.inventory.namespace[_][_][input.review.kind.kind]", kinds: mappings, keeps: true},
		"import":            {imports: "import data.inventory.namespace as all", lookup: "all[_][_].Mapping", kinds: mappings, keeps: true},
		"library":           {lookup: "data.lib.peers.exist", kinds: mappings, keeps: true},
		"two matched kinds": {lookup: peers + "; " + namespaces, kinds: "{kinds: [Mapping, Namespace]}", keeps: true},
		"all kinds":         {lookup: "data.inventory.namespace[_][_][_]", keeps: true},
		"own group":         {lookup: peers, kinds: ofGroup, keeps: true},
		"other group":       {lookup: namespaces, kinds: ofGroup},
		"also another kind": {lookup: peers + "; " + namespaces, kinds: mappings},
		"variable kind":     {lookup: "data.inventory.namespace[_][_][_]", kinds: mappings},
		"no look-up":        {lookup: "true", kinds: mappings},
		"annotation":        {lookup: peers, kinds: mappings, onDeny: "remove"},
	} {
		t.Run(name, func(t *testing.T) {
			target := fmt.Sprintf("rego: %q", "package p\n"+c.imports+"\nviolation[{\"msg\": \"hit\"}] { "+c.lookup+" }")
			if strings.Contains(c.lookup, "data.lib") {
				target += fmt.Sprintf(", libs: [%q]", "package lib.peers\nexist { "+peers+" }")
			}
			rule := strings.Replace(constraint("Peers", "match: {name: cart, kinds: ["+c.kinds+"]}"), "name: c}", "name: c, annotations: {chancery.dev/on-deny: '"+c.onDeny+"'}}", 1)
			_, found := admitter(read(t, "all.yaml", template("Peers", target)+rule)).Admit(load(t, objects))
			if len(found) != 1 || found[0].Message != "hit" || found[0].KeepPrevious != c.keeps {
				t.Errorf("got %+v, want one denial with KeepPrevious %t", found, c.keeps)
			}
		})
	}
}

func TestConfigExemptsNamespaces(t *testing.T) {
	t.Parallel()
	const all = "cart shop web"
	for name, c := range map[string]struct {
		name, match, denied string
		warnings            int
	}{
		"all processes":    {"config", "[{excludedNamespaces: ['sh*'], processes: ['*']}]", "web", 0},
		"webhook":          {"config", "[{excludedNamespaces: ['*og'], processes: [sync, webhook]}]", "cart shop", 0},
		"other processes":  {"config", "[{excludedNamespaces: [shop], processes: [audit, mutation-webhook]}]", all, 0},
		"another name":     {"other", "[{excludedNamespaces: [shop], processes: ['*']}]", all, 1},
		"misspelled entry": {"config", "[{excludeNamespaces: [blog], processes: ['*']}, {excludedNamespaces: [shop], processes: ['*']}]", "web", 1},
		"invalid pattern":  {"config", "[{excludedNamespaces: ['[s'], processes: ['*']}]", all, 1},
		"not a list":       {"config", "{excludedNamespaces: [shop]}", all, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			config := fmt.Sprintf("---\n{apiVersion: config.gatekeeper.sh/v1alpha1, kind: Config, metadata: {name: %s}, spec: {match: %s}}\n", c.name, c.match)
			s := read(t, "t.yaml", always+constraint("Always", "")+config)
			if got := denied(t, s); got != c.denied || len(s.Findings) != c.warnings {
				t.Errorf("denied %q with %v, want %q with %d warnings", got, s.Findings, c.denied, c.warnings)
			}
			if got := denied(t, read(t, "t.yaml", always+constraint("Always", "paramters: {}")+config)); got != c.denied {
				t.Errorf("a broken constraint denies %q, want %q", got, c.denied)
			}
		})
	}
}
