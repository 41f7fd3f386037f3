package admission

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// newMutatingCluster has a policy that performs the operations in an object's annotation "round1", and then those in "round2".
func newMutatingCluster(t *testing.T) *cluster {
	const rego = `package chancery.admission.rule
next := min({key | input.object.metadata.annotations[key]; startswith(key, "round")})
mutate contains op if some op in json.unmarshal(input.object.metadata.annotations[next])
mutate contains {"op": "remove", "path": concat(".", ["metadata.annotations", next])}`
	return newCluster(t, mutationPolicy(rego))
}

func mutationPolicy(rego string) string {
	return policyWith(fmt.Sprintf("match: {kinds: [Mapping, Host, Module], namespaces: [shop]}, "+
		"writes: [spec, metadata.labels, metadata.annotations], rego: %q", rego))
}

// mutated returns the object that an API server stores after the mutating webhook.
func (c *cluster) mutated(sent []byte) jsonObject {
	c.t.Helper()
	request := encode(admissionReview{Kind: "AdmissionReview", Request: &admissionRequest{UID: "u", Operation: "CREATE", Object: sent}})
	response, _, err := c.reviewer.Review(c.t.Context(), true, request)
	var review admissionReview
	if err != nil || json.Unmarshal(response, &review) != nil || review.Response.Patch == "" {
		_, reason := c.review(string(sent), "")
		c.t.Fatalf("no patch for %s: %v %s %s", sent, err, response, reason)
	}
	text, _ := base64.StdEncoding.DecodeString(review.Response.Patch)
	patch, err := jsonpatch.DecodePatch(text)
	if err != nil {
		c.t.Fatal(err)
	}
	stored, err := patch.Apply(sent)
	if err != nil {
		c.t.Fatalf("%s does not fit %s: %v", text, sent, err)
	}
	return parseObject(stored)
}

// compiled returns the object after the mutations of a compile.
func (c *cluster) compiled(sent []byte) jsonObject {
	o, _ := decodeRequest(sent)
	admitted, found := c.reviewer.config().NewAdmitter().Admit(c.objects.Derive([]*snapshot.Object{o}, nil, nil))
	if o = admitted.Get(o.GroupKind(), o.Namespace, o.Name); o == nil {
		c.t.Fatal(found)
	}
	return parseObject(o.Raw)
}

// mutationModel builds an edited value directly, and lists the operations that ask for it.
type mutationModel struct {
	*rand.Rand
	operations []jsonObject
}

func (m *mutationModel) value(depth int) any {
	switch {
	case depth == 0 || m.IntN(5) == 0:
		return strconv.Itoa(m.IntN(4))
	case m.IntN(2) == 0:
		return jsonObject{"a.b": m.value(depth - 1), "c/d~": m.value(depth - 1), "1": m.value(depth - 1)}
	}
	list := []any{}
	for range m.IntN(13) {
		list = append(list, m.value(m.IntN(depth)))
	}
	return list
}

func (m *mutationModel) ask(op, path string, value any) any {
	m.operations = append(m.operations, jsonObject{"op": op, "path": path, "value": value})
	return value
}

// editChild returns nil for a removal.
func (m *mutationModel) editChild(path string, old any) any {
	switch m.IntN(8) {
	case 0, 1:
		return m.ask("remove", path, nil)
	case 2:
		return m.ask("set", path, m.value(2))
	case 3:
		m.ask("default", path, "unused")
		return old
	}
	return m.edit(path, old)
}

func (m *mutationModel) edit(path string, old any) any {
	switch node := old.(type) {
	case jsonObject:
		members := jsonObject{}
		for _, key := range slices.Sorted(maps.Keys(node)) {
			if value := m.editChild(childPointer(path, key), node[key]); value != nil {
				members[key] = value
			}
		}
		if node["new"] == nil && m.IntN(3) == 0 {
			members["new"] = jsonObject{"x": m.ask("default", path+"/new/x", "y"), "list": []any{m.ask("set", path+"/new/list/-", "z")}}
		}
		return members
	case []any:
		items := []any{}
		for i, item := range node {
			if value := m.editChild(path+"/"+strconv.Itoa(i), item); value != nil {
				items = append(items, value)
			}
		}
		for i := range m.IntN(3) {
			items = append(items, m.ask("set", path+"/-", fmt.Sprint("appended", i)))
		}
		return items
	}
	return old
}

func TestRandomMutationsEqualAPlainModel(t *testing.T) {
	t.Parallel()
	c := newMutatingCluster(t)
	const record = "kubectl.kubernetes.io/last-applied-configuration"
	const maxResults = 100 // of one evaluation, as the manual gives it for CH-POLICY-046
	for seed := range uint64(testenv.Effort(60, 300, 5000)) {
		m := &mutationModel{Rand: rand.New(rand.NewPCG(seed, 1))}
		// The config of a Module resource can have any shape.
		module := func(config any, annotations jsonObject) jsonObject {
			return jsonObject{"apiVersion": "getambassador.io/" + []string{"v2", "v3alpha1"}[seed%2], "kind": "Module",
				"metadata": jsonObject{"name": "m", "namespace": "shop", "annotations": annotations, "finalizers": []any{"a/b"}},
				"spec":     jsonObject{"config": config, "unknown": "kept"}}
		}
		var config any = jsonObject{"a": m.value(3), "b": m.value(3), "c": m.value(2)}
		annotations := jsonObject{record: "{}"}
		sent := module(config, annotations)
		exceedsLimit := false
		for round := range 1 + m.IntN(3) {
			m.operations = []jsonObject{}
			config = m.edit("/spec/config", config)
			annotations[fmt.Sprint("round", round)] = string(encode(m.operations))
			results := len(m.operations) + 1 // The policy also removes the annotation.
			exceedsLimit = exceedsLimit || results > maxResults
		}
		if exceedsLimit {
			c.expect(string(encode(sent)), "", false, "CH-POLICY-046")
			continue
		}
		if got := specOf(c.compiled(encode(sent)))["config"]; !reflect.DeepEqual(got, config) {
			t.Fatalf("seed %d: a compile turns\n%s into\n%s, want\n%s", seed, encode(sent), encode(got), encode(config))
		}
		if got, want := c.mutated(encode(sent)), module(config, jsonObject{record: "{}"}); !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d: the patch turns\n%s into\n%s, want\n%s", seed, encode(sent), encode(got), encode(want))
		}
	}
}

func TestPatchFitsTheSentObject(t *testing.T) {
	t.Parallel()
	const record = "kubectl.kubernetes.io/last-applied-configuration: '{}'"
	mapping := func(version, metadata, spec string) string {
		return fmt.Sprintf("{apiVersion: getambassador.io/%s, kind: Mapping, metadata: {name: m, namespace: shop, %s}, spec: {prefix: /, service: web, %s}}",
			version, metadata, spec)
	}
	metadata, older, newer := mapping("v3alpha1", "%s", ""), mapping("v2", "", "%s"), mapping("v3alpha1", "", "%s")
	storedAs := func(sent, authored string) string {
		return mapping(sent, "annotations: {"+strings.Replace(record, "{}", `{"apiVersion": "getambassador.io/`+authored+`"}`, 1)+"}", "%s")
	}
	const host = "{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: h, namespace: shop}, spec: {hostname: a.test, tls: {%s}}}"
	set := func(path, value string) string {
		return fmt.Sprintf(`{"op": "set", "path": %q, "value": %s}`, path, value)
	}
	remove := func(path string) string { return fmt.Sprintf(`{"op": "remove", "path": %q}`, path) }
	const page = "{on_status_code: 404, body: {text_format: a}, unknown: kept}"
	for name, c := range map[string]struct{ format, sent, rule, want string }{
		"the first annotation": {metadata, "annotations: {" + record + "}", set("metadata.annotations.a", `"b"`), "annotations: {a: b, " + record + "}"},
		"no annotations":       {metadata, "annotations: {a: b, " + record + "}", remove("metadata.annotations"), "annotations: {" + record + "}"},
		"null labels":          {metadata, "labels: null", set("metadata.labels.a", `"b"`), "labels: {a: b}"},
		"an unknown field in a list": {newer, "error_response_overrides: [{on_status_code: 500, body: {text_format: b}}, " + page + "]",
			remove("spec.error_response_overrides.0") + " if count(input.object.spec.error_response_overrides) > 1", "error_response_overrides: [" + page + "]"},
		"a short header": {older, "add_request_headers: {a: b}", set("spec.add_request_headers.a.value", `"c"`), "add_request_headers: {a: c}"},
		"a short header grows": {older, "add_request_headers: {a: b, c: d}", set("spec.add_request_headers.a.append", "false"),
			"add_request_headers: {a: {value: b, append: false}, c: d}"},
		"a string for a list": {older, "remove_request_headers: a",
			set("spec.remove_request_headers.-", `"b"`) + ` if not "b" in input.object.spec.remove_request_headers`, "remove_request_headers: [a, b]"},
		"joined origins":  {older, "cors: {origins: 'a,b', methods: GET}", set("spec.cors.origins.1", `"c"`), "cors: {origins: 'a,c', methods: GET}"},
		"a renamed field": {older, "tls: true", set("spec.stats_name", `"a"`), "tls: true, v3StatsName: a"},
		"a TLSContext":    {older, "", set("spec.tls", `"a"`), "tls: a"},
		"a TLSContext for tls: true": {strings.Replace(older, "service: web, ", "", 1), "service: web, tls: true", set("spec.tls", `"a"`),
			"service: 'https://web', tls: a"},
		"a presence match":       {older, "headers: {a: true, b: c}", remove("spec.regex_headers.a"), "headers: {b: c}, regex_headers: {}"},
		"an ID":                  {older, "ambassador_id: default", set("spec.ambassador_id", `["default", "b"]`), "ambassador_id: [default, b]"},
		"the host in v2":         {storedAs("v2", "v2"), "host: a.test", set("spec.hostname", `"b.test"`), "host: b.test"},
		"v3alpha1, edited as v2": {storedAs("v2", "v3alpha1"), "hostname: a.test", set("spec.hostname", `"b.test"`), "hostname: b.test"},
		"an alias":               {host, "minTlsVersion: v1.0", set("spec.tls.min_tls_version", `"v1.2"`), "min_tls_version: v1.2"},
	} {
		t.Run(name, func(t *testing.T) {
			cluster := newCluster(t, mutationPolicy("package chancery.admission.rule\nmutate contains "+c.rule))
			sent := cluster.json(fmt.Sprintf(c.format, c.sent))
			stored := cluster.mutated(sent)
			if want := cluster.json(fmt.Sprintf(c.format, c.want)); !reflect.DeepEqual(stored, parseObject(want)) {
				t.Errorf("got  %s\nwant %s", encode(stored), want)
			}
			if got, want := meaningOf(stored), meaningOf(cluster.compiled(sent)); !reflect.DeepEqual(got, want) {
				t.Errorf("the stored object is %s, but a compile has %s", encode(got), encode(want))
			}
		})
	}
	// In v2, host would replace hostname, which takes precedence for the commands.
	c := newCluster(t, mutationPolicy("package chancery.admission.rule\nmutate contains "+set("spec.host", `"b.test"`)))
	c.expect(fmt.Sprintf(older, "host: a.test"), "", true, "the mutations are not stored")
}

// Only a policy from --policies may write metadata.finalizers.
func TestPatchKeepsTheItemsThatPoliciesCannotSee(t *testing.T) {
	withFinalizers := func(names ...any) jsonObject { return jsonObject{"metadata": jsonObject{"finalizers": names}} }
	m := objectMerge{before: jsonObject{"metadata": jsonObject{}}, after: withFinalizers("b", "c")}
	if got := m.into(withFinalizers("a", "b")); !reflect.DeepEqual(got, withFinalizers("a", "b", "c")) {
		t.Errorf("got %v", got)
	}
}
