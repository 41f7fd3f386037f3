package compiler

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// yamlBlock matches a YAML block of a page, and the comment above it that excludes it from the test.
var yamlBlock = regexp.MustCompile("(?ms)^(<!-- not compiled: [^\n]+ -->\n+)?```yaml\n(.*?)^```")

// TestReferenceExamplesCompile compiles each example of the manual together with testdata/manual/fixture.yaml.
// An object of the example replaces the fixture's object of the same name. manifestsOf lists the blocks that count as examples.
func TestReferenceExamplesCompile(t *testing.T) {
	t.Parallel()
	fixture := manualFixture(t)
	compiled := 0
	for _, page := range referencePages(t) {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range yamlBlock.FindAllSubmatchIndex(text, -1) {
			isExcluded := match[2] >= 0
			manifests := manifestsOf(string(text[match[4]:match[5]]))
			if isExcluded || manifests == "" {
				continue
			}
			compiled++
			line := strings.Count(string(text[:match[4]]), "\n")
			t.Run(fmt.Sprintf("%s:%d", filepath.Base(page), line), func(t *testing.T) {
				t.Parallel()
				for _, problem := range exampleProblems(t, manifests, fixture) {
					t.Errorf("%s %s/%s %s: %s", problem.Code, problem.Object.Kind, problem.Object.Name, problem.Path, problem.Message)
				}
			})
		}
	}
	if compiled < 50 {
		t.Errorf("found only %d examples", compiled)
	}
}

func TestWrongReferenceExamplesAreFound(t *testing.T) {
	t.Parallel()
	fixture := manualFixture(t)
	for name, block := range map[string]string{
		"misspelled RoutePolicy field": "# In a RoutePolicy\nspec:\n  retry: {atempts: 2}\n",
		"missing Secret":               "spec:\n  basicAuth: {secretRef: {name: absent}}\n",
		"misspelled client setting":    "# In client.yaml\ntrustedProxy: [10.0.0.0/8]\n",
		"invalid default":              "# In defaults.yaml\naccessLog: {level: Loud}\n",
		"misspelled Tenant field":      "# In a Tenant\nspec:\n  gateway: [shop/edge]\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if len(exampleProblems(t, manifestsOf(block), fixture)) == 0 {
				t.Error("the example passes")
			}
		})
	}
}

func referencePages(t *testing.T) (pages []string) {
	for _, pattern := range []string{"reference/*.md", "guides/*.md"} {
		found, err := filepath.Glob("../../docs/" + pattern)
		if err != nil {
			t.Fatal(err)
		}
		pages = append(pages, found...)
	}
	return pages
}

// manifestsOf completes a block to manifests. It returns "" for other YAML, such as chart values. That includes the files that a page
// names, as in "# manifests/route.yaml", which need the objects of a guide: see guidetest.Examples.
func manifestsOf(block string) string {
	const configMap = "{apiVersion: v1, kind: ConfigMap, metadata: {name: %s, namespace: %s}, data: {%s: %q}}"
	firstLine, _, _ := strings.Cut(block, "\n")
	switch {
	case strings.HasPrefix(firstLine, "apiVersion:"):
		return block
	case firstLine == "# In a RoutePolicy" || firstLine == "spec:":
		if !strings.Contains(block, "\n  target") {
			block += "  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}]\n"
		}
		return "apiVersion: chancery.dev/v1alpha1\nkind: RoutePolicy\nmetadata: {name: example}\n" + block
	case firstLine == "# In a Tenant":
		return "apiVersion: chancery.dev/v1alpha1\nkind: Tenant\nmetadata: {name: shop}\n" + block + "  owner: anna@example.com\n  namespaces: [shop]\n"
	case firstLine == "# In client.yaml":
		return fmt.Sprintf(configMap, "clients", "shop", "client.yaml", block)
	case firstLine == "# In defaults.yaml":
		return fmt.Sprintf(configMap, "chancery-defaults", "chancery", "defaults.yaml", block)
	}
	return ""
}

// objectName identifies an object of an example or of the fixture.
type objectName struct{ kind, namespace, name string }

// exampleProblems returns the errors and unknown fields of the example's own objects. The fixture's objects may have
// errors, for example if the example is a Tenant that does not grant their hosts.
func exampleProblems(t *testing.T, manifests string, fixture map[objectName]string) (problems []report.Finding) {
	example := objectsByName(t, manifests)
	var documents []string
	for _, document := range example {
		documents = append(documents, document)
	}
	for name, document := range fixture {
		if example[name] == "" {
			documents = append(documents, document)
		}
	}
	slices.Sort(documents)
	result, err := Compile(t.Context(), Options{
		Manifests: []byte(strings.Join(documents, "---\n")),
		Settings: map[string]string{
			"namespace":                "chancery",
			"gateway-service-template": "chancery", // Each Gateway has its own Service, so several can use port 80.
			"default-listeners":        "true",
			"external-name-backends":   "true",
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	// Compile builds a static configuration, which cannot use OIDC discovery. A gateway can.
	const unknownField, needsDiscovery = "CH-API-005", "CH-ATTACH-065"
	for _, d := range result.Diagnostics {
		name := objectName{d.Object.Kind, d.Object.Namespace, d.Object.Name}
		isOfFixture := fixture[name] != "" && example[name] == ""
		isProblem := d.Severity == "error" || d.Code == unknownField
		if isProblem && !isOfFixture && d.Code != needsDiscovery {
			problems = append(problems, d)
		}
	}
	return problems
}

func manualFixture(t *testing.T) map[objectName]string {
	text, err := os.ReadFile("testdata/manual/fixture.yaml")
	if err != nil {
		t.Fatal(err)
	}
	cert, key := testenv.Certificate{Names: []string{"*.example.com"}}.Issue()
	const certificates = `%s---
{apiVersion: v1, kind: Secret, metadata: {name: shop}, type: kubernetes.io/tls, stringData: {tls.crt: %[2]q, tls.key: %[3]q}}
---
{apiVersion: v1, kind: Secret, metadata: {name: shop-tls}, type: kubernetes.io/tls, stringData: {tls.crt: %[2]q, tls.key: %[3]q}}
---
{apiVersion: v1, kind: Secret, metadata: {name: wildcard, namespace: chancery}, type: kubernetes.io/tls, stringData: {tls.crt: %[2]q, tls.key: %[3]q}}
---
{apiVersion: v1, kind: Secret, metadata: {name: wildcard, namespace: certificates}, type: kubernetes.io/tls, stringData: {tls.crt: %[2]q, tls.key: %[3]q}}
---
{apiVersion: v1, kind: Secret, metadata: {name: collector-ca, namespace: chancery}, stringData: {ca.crt: %[2]q}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: partners}, data: {ca.crt: %[2]q}}`
	return objectsByName(t, fmt.Sprintf(certificates, text, cert, key))
}

// objectsByName splits manifests into documents, and puts the objects without a namespace into "shop".
func objectsByName(t *testing.T, manifests string) map[objectName]string {
	clusterScoped := []string{"Tenant", "GatewayClass", "IngressClass", "Namespace", "ClusterRole"}
	objects := map[objectName]string{}
	for document := range strings.SplitSeq(manifests, "\n---\n") {
		var object map[string]any
		if err := yaml.UnmarshalStrict([]byte(document), &object); err != nil {
			t.Fatal(err)
		}
		metadata, hasMetadata := object["metadata"].(map[string]any)
		if !hasMetadata {
			t.Fatalf("this object has no metadata:\n%s", document)
		}
		name := objectName{kind: fmt.Sprint(object["kind"]), name: fmt.Sprint(metadata["name"])}
		if !slices.Contains(clusterScoped, name.kind) {
			if metadata["namespace"] == nil {
				metadata["namespace"] = "shop"
			}
			name.namespace = fmt.Sprint(metadata["namespace"])
		}
		text, err := yaml.Marshal(object)
		if err != nil {
			t.Fatal(err)
		}
		objects[name] = string(text)
	}
	return objects
}
