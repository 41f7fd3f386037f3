package api

import (
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// objectOf returns an object of this package, whose spec is the inside of a YAML flow mapping.
func objectOf(t *testing.T, kind, name, spec string) *snapshot.Object {
	t.Helper()
	raw, err := yaml.YAMLToJSON([]byte("{apiVersion: chancery.dev/v1alpha1, spec: {" + spec + "}}"))
	if err != nil {
		t.Fatal(err)
	}
	return &snapshot.Object{Ref: snapshot.Ref{Group: Group, Kind: kind, Name: name}, Raw: raw}
}

func readObjects(objects ...*snapshot.Object) *World {
	return Read(snapshot.Empty().Derive(objects, nil, nil))
}

func messages(diagnostics []snapshot.Diagnostic) string {
	var lines []string
	for _, d := range diagnostics {
		lines = append(lines, d.Path+": "+d.Message)
	}
	return strings.Join(lines, "; ")
}

const waiver = `policy: p, owner: o, reason: "2 * 2", expires: "2999-01-01T00:00:00Z", `

func TestInvalidFieldIsReported(t *testing.T) {
	t.Parallel()
	const tenant = "owner: o, namespaces: [a], "
	longPath, longHost := "spec."+strings.Repeat("a", maxPath), strings.Repeat("a", maxHost+1)
	for kind, rows := range map[string]map[string]struct{ spec, want string }{
		"Policy": {
			"valid":           {"library: l", ""},
			"unknown field":   {"library: l, colour: red", "spec.colour: Policy has no field spec.colour"},
			"onDeny":          {"library: l, onDeny: drop", `spec.onDeny: unknown value "drop"`},
			"onFailure":       {"library: l, onFailure: ajar", `spec.onFailure: unknown value "ajar"`},
			"too many writes": {"library: l, writes: [" + strings.Repeat("spec,", maxWrites+1) + "]", "spec.writes: 501 paths"},
			"long path":       {"library: l, writes: [" + longPath + "]", `spec.writes[0]: "` + longPath + `" may not be written`},
		},
		"Polcy": {"misspelled kind": {"library: l", `kind: chancery.dev has no kind "Polcy"`}},
		"Tenant": {
			"valid":            {tenant + "maxRouteSize: 1, limits: {Host: 0}, backends: [api.example.com], ports: [1, 65535]", ""},
			"no owner":         {"namespaces: [a]", "spec.owner: the owner is missing"},
			"field of an item": {tenant + "paths: [{host: a, prefix: /a, port: 1}]", "spec.paths[0].port: Tenant has no field spec.paths[0].port"},
			"too many hosts":   {tenant + "hosts: [" + strings.Repeat("a,", maxHosts+1) + "]", "spec.hosts: 5001 host names"},
			"buffer size":      {tenant + "maxBufferedBytes: 0", "spec.maxBufferedBytes: the limit would allow no request body"},
			"route heap":       {tenant + "maxRouteHeapMiB: 0", "spec.maxRouteHeapMiB: the limit is not positive"},
			"route size":       {tenant + "maxRouteSize: 0", "spec.maxRouteSize: the limit would allow no route"},
			"negative limit":   {tenant + "limits: {Host: -1}", "spec.limits.Host: the limit is negative"},
			"namespace":        {"owner: o, namespaces: [A]", `spec.namespaces[0]: "A" is not a valid namespace name, so it matches no namespace`},
			"hosts":            {tenant + `hosts: ["", A, "a:1"]`, `spec.hosts[0]: "" is not valid; spec.hosts[1]: "A" is not valid; spec.hosts[2]: "a:1" is not valid`},
			"long host":        {tenant + "hosts: [" + longHost + "]", `spec.hosts[0]: "` + longHost + `" is not valid`},
			"ports":            {tenant + "ports: [0, 65536]", "spec.ports[0]: 0 is not valid; spec.ports[1]: 65536 is not valid"},
		},
		"PolicyException": {
			"valid":             {waiver + `target: {kind: K, namespace: a, name: "*", hosts: ["*.a"], paths: [/a]}`, ""},
			"blank name":        {waiver + `target: {kind: K, name: " "}`, "spec.target.name: spec.target.name is required"},
			"every kind":        {waiver + `target: {kind: "*", namespace: a, name: b}`, `spec.target.kind: "*" is a pattern`},
			"every namespace":   {waiver + `target: {kind: K, name: "*"}`, "spec.target.namespace: " + needsNamespace},
			"empty scope":       {waiver + "target: {kind: K, name: b, hosts: [], paths: null}", "spec.target.hosts: the list is empty; spec.target.paths: the list is empty"},
			"invalid host":      {waiver + "target: {kind: K, name: b, hosts: [A]}", `spec.target.hosts[0]: "A" is not valid`},
			"without an expiry": {"policy: p, owner: o, reason: r, target: {kind: K, name: b}", "spec.expires: an exception must expire"},
		},
	} {
		for name, c := range rows {
			found := readObjects(objectOf(t, kind, "x", c.spec)).Findings
			testenv.Equal(t, kind+" "+name, messages(found), c.want)
			for _, d := range found {
				testenv.Equal(t, name+" is a field error", IsFieldError(d.Code), true)
			}
		}
	}
	testenv.Equal(t, "an overlap is a field error", IsFieldError(codeOverlap), false)
	dotted := objectOf(t, "Tenant", "a.b", tenant)
	testenv.Equal(t, "dot in a name", messages(readObjects(dotted).Findings), `metadata.name: "a.b" has a dot`)
}

func TestPolicyNeedsItsVersionAndASpec(t *testing.T) {
	t.Parallel()
	for raw, want := range map[string]string{
		`{"apiVersion": "chancery.dev/v1", "spec": {"library": "l"}}`:       `apiVersion: Policy has no version "chancery.dev/v1"`,
		`{"apiVersion": "chancery.dev/v1alpha1"}`:                           "spec: spec is missing",
		`{"apiVersion": "chancery.dev/v1alpha1", "spec": {"library": "l"}}`: "",
	} {
		w := readObjects(&snapshot.Object{Ref: snapshot.Ref{Group: Group, Kind: "Policy", Name: "p"}, Raw: []byte(raw)})
		testenv.Equal(t, raw, messages(w.Findings), want)
		testenv.Equal(t, raw+" is valid", len(w.Policies) == 1, want == "")
	}
}

func TestTenantWithALabelSelectorGetsAnExample(t *testing.T) {
	t.Parallel()
	for selector, want := range map[string]string{
		"{matchLabels: {team: bank}}": "write namespaceSelector: {team: bank}",
		"{matchLabels: [team]}":       "write namespaceSelector: {team: shop}, or list the names in spec.namespaces",
	} {
		testenv.Equal(t, selector, readObjects(objectOf(t, "Tenant", "a", "owner: o, namespaceSelector: "+selector)).Findings[0].Help, want)
	}
}

func TestObjectsThatTheSourceCannotDecodeAreFound(t *testing.T) {
	t.Parallel()
	const text = "apiVersion: chancery.dev/v1alpha1\nkind: Tenant\nmetadata: {name: written}\nspec:\n  owner: o\n  hosts: [a\n  namespaces: [shop]\n"
	existing := objectOf(t, "Tenant", "existing", "owner: o, namespaces: [a]")
	about := func(kind, namespace, name string) snapshot.Diagnostic {
		return snapshot.Diagnostic{Severity: snapshot.Error, Document: text, Object: snapshot.Ref{Group: Group, Kind: kind, Namespace: namespace, Name: name}}
	}
	named := about("Tenant", "", "named")
	for name, c := range map[string]struct {
		diagnostic snapshot.Diagnostic
		want       string
	}{
		"named":          {named, "Tenant/named"},
		"unnamed":        {snapshot.Diagnostic{Severity: snapshot.Error, Document: text}, "Tenant/written"},
		"only namespace": {about("Policy", "a", ""), "Policy/a/"},
		"other group":    {snapshot.Diagnostic{Severity: snapshot.Error, Document: "apiVersion: a.test/v1\nkind: Tenant\nname: b\n# chancery.dev/v1alpha1"}, ""},
		"warning":        {snapshot.Diagnostic{Severity: snapshot.Warning, Document: text, Object: named.Object}, ""},
		"no document":    {snapshot.Diagnostic{Severity: snapshot.Error, Object: named.Object}, ""},
		"embedded":       {snapshot.Diagnostic{Severity: snapshot.Error, Document: text, Object: named.Object, ParentNamespace: "a"}, ""},
		"other kind":     {about("RoutePolicy", "a", "b"), ""},
		"decoded":        {about("Tenant", "", "existing"), ""},
	} {
		got := ""
		for _, d := range Undecoded(snapshot.Empty().Derive([]*snapshot.Object{existing}, nil, []snapshot.Diagnostic{c.diagnostic, c.diagnostic})) {
			got += d.Object.String()
		}
		testenv.Equal(t, name, got, c.want)
	}

	w := Read(snapshot.Empty().Derive(nil, nil, []snapshot.Diagnostic{{Severity: snapshot.Error, Document: text, Message: "bad YAML"}}))
	testenv.Equal(t, "unnamed error", messages(w.Findings), ": cannot be parsed: bad YAML")
	testenv.Equal(t, "readable part", w.Tenants[0].Spec, TenantSpec{Owner: "o", Namespaces: []string{"shop"}})
	testenv.Equal(t, "named error", messages(Read(snapshot.Empty().Derive(nil, nil, []snapshot.Diagnostic{named})).Findings), "")
}

func TestMisspelledKindIsRecognized(t *testing.T) {
	t.Parallel()
	for kind, want := range map[snapshot.GroupKind]bool{
		{Kind: "Tenant"}: true, {Group: "chancrey.dev", Kind: "Tenant"}: true, {Group: Group, Kind: "Tenants"}: true,
		{Group: "kyverno.io", Kind: "Policy"}: false, {Kind: "Tenants"}: false,
	} {
		_, got := Intended(kind)
		testenv.Equal(t, fmt.Sprint(kind), got, want)
	}
}

func TestReadablePartOfAnInvalidObjectApplies(t *testing.T) {
	t.Parallel()
	for spec, want := range map[string]TenantSpec{
		"namespace: a":                    {Namespaces: []string{"a"}},
		"hsots: [a]":                      {Hosts: []string{"a"}},
		"hosts: [a], hostss: [b]":         {Hosts: []string{"a"}},
		`limits: {Host: "5", Mapping: 1}`: {Limits: map[string]int{"Host": 5, "Mapping": 1}},
		"limits: 5":                       {},
		`owner: 5, maxPolicies: "7"`:      {Owner: "5", MaxPolicies: new(7)},
		"maxPolicies: many":               {},
		"gateways: {a: b}":                {Gateways: []string{}},
	} {
		testenv.Equal(t, spec, salvageTenant(objectOf(t, "Tenant", "a", spec), ""), want)
	}
	for spec, want := range map[string]PolicySpec{
		"enforcement: warn":  {Enforcement: EnforceWarn},
		"enforcement: wran":  {Enforcement: EnforceDeny},
		"parameters: {a: 1}": {Enforcement: EnforceDeny, Parameters: []byte(`{"a":1}`)},
	} {
		testenv.Equal(t, spec, salvagePolicy(objectOf(t, "Policy", "a", spec)), want)
	}
}

func TestInvalidExceptionKeepsItsPreviousVersionUnlessItMayNarrow(t *testing.T) {
	t.Parallel()
	const whole, scoped = "target: {kind: K, namespace: a, name: b}", "target: {kind: K, namespace: a, name: b, hosts: [a]}"
	// Each edit is invalid, because it has no owner.
	const edit = `policy: p, reason: r, expires: "2999-01-01T00:00:00Z", `
	for name, c := range map[string]struct {
		previous, edited string
		kept             bool
	}{
		"same target":      {whole, edit + whole, true},
		"same scope":       {scoped, edit + scoped, true},
		"removed scope":    {scoped, edit + whole, true},
		"every name":       {whole, edit + `target: {kind: K, namespace: a, name: "*"}`, true},
		"other name":       {whole, edit + "target: {kind: K, namespace: a, name: c}", false},
		"other policy":     {whole, `policy: q, expires: "2999-01-01T00:00:00Z", ` + whole, false},
		"earlier expiry":   {whole, `policy: p, expires: "2000-01-01T00:00:00Z", ` + whole, false},
		"added scope":      {whole, edit + scoped, false},
		"other hosts":      {scoped, edit + "target: {kind: K, namespace: a, name: b, hosts: [b]}", false},
		"null scope":       {whole, edit + "target: {kind: K, namespace: a, name: b, hosts: null}", false},
		"unreadable scope": {scoped, edit + "target: {kind: K, namespace: a, name: b, hosts: [{a: b}]}", false},
		"misplaced scope":  {whole, edit + whole + ", hosts: [a]", false},
	} {
		previous := readObjects(objectOf(t, "PolicyException", "e", waiver+c.previous)).Exceptions[0]
		edited := readObjects(objectOf(t, "PolicyException", "e", c.edited)).InvalidExceptions[0]
		testenv.Equal(t, name, edited.Fallback(previous) == previous, c.kept)
	}
}

func TestInvalidPolicyIsAnErrorInTheFieldsOfAPolicy(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		severity snapshot.Severity
		kind     string
		code     *snapshot.Code
		want     bool
	}{
		"shape":      {snapshot.Error, "Policy", codeShape, true},
		"value":      {snapshot.Error, "Policy", codeValue, true},
		"unreadable": {snapshot.Error, "Policy", &snapshot.Code{Class: snapshot.Unreadable}, true},
		"other code": {snapshot.Error, "Policy", codeOverlap, false},
		"warning":    {snapshot.Warning, "Policy", codeValue, false},
		"Tenant":     {snapshot.Error, "Tenant", codeValue, false},
	} {
		testenv.Equal(t, name, InvalidPolicy(snapshot.Diagnostic{Severity: c.severity, Code: c.code, Object: snapshot.Ref{Group: Group, Kind: c.kind}}), c.want)
	}
}
