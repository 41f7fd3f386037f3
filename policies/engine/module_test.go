package engine

import (
	"fmt"
	"strings"
	"testing"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestPackageErrorIsOnlyForAFileThatCouldHoldAnyPolicy(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		file, text string
		want       bool
	}{
		"misspelled package line": {"p.rego", "pakage chancery.route.p\n" + denyAll, true},
		"error below that line":   {"p.rego", routeHead + "}", false},
		"test file":               {"p_test.rego", "pakage chancery.route.p\n", false},
	} {
		t.Run(name, func(t *testing.T) {
			m := Module{File: c.file, Text: []byte(c.text)}
			testenv.Same(t, "has an error", m.PackageError() != nil, c.want)
		})
	}
}

func TestRegoVersionIsPartOfTheDigest(t *testing.T) {
	t.Parallel()
	v1 := regoFiles(routeHead + denyAll)[0]
	v2 := v1
	v2.RegoV2 = true
	both := v2
	both.RegoV0 = true
	testenv.Same(t, "default", v1.RegoVersion(), ast.RegoV1)
	testenv.Same(t, "declared by a bundle", v2.RegoVersion(), ast.RegoV2)
	testenv.Same(t, "old syntax", both.RegoVersion(), ast.RegoV0)
	if parseValid(t, v1).digest == parseValid(t, v2).digest {
		t.Error("both versions have one digest")
	}
}

func TestFirstDeepExpressionIsReported(t *testing.T) {
	t.Parallel()
	for name, deep := range map[string]string{
		"reference": "input" + strings.Repeat(".a", maxDepth),
		"array":     strings.Repeat("[", maxDepth+1) + strings.Repeat("]", maxDepth+1),
	} {
		t.Run(name, func(t *testing.T) {
			m := regoFiles(routeHead + "a := " + deep + "\nb := " + deep)[0]
			testenv.EqualLines(t, summaries(Syntax(&m)), "p0.rego:2: error CH-POLICY-030: an expression is nested more than 300 deep")
		})
	}
}

func TestComputedKeyCanReadOtherRoutes(t *testing.T) {
	t.Parallel()
	for reference, want := range map[string]bool{"data[input.point].hosts": true, "data.company.hosts": false} {
		m := parseValid(t, regoFiles(routeHead + "deny contains " + reference)[0])
		testenv.Same(t, reference, m.readsOtherRoutes(), want)
	}
}

func TestOnlyAnImpossibleKindIsATypo(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{
		"HTTPRoutes": true, "*": true, "httproutes.gateway.networking.k8s.io": true, "gateway.networking.k8s.io/v1/HTTPRoute": true,
		"HTTPRoute.v1.gateway.networking.k8s.io": true, "HTTPRoute.networking.k8s.io": true, "Service.core": true, "webapps": true,
		"HTTPRoute.x.test": false, "HTTPRoute.gateway.networking.k8s.io": false, "Gateway.networking.istio.io": false,
		"Ingress.networking.internal.knative.dev": false, "Service.": false, "Deployment.apps": false, "WebApp": false,
	} {
		message, _ := misspelledKind(name)
		testenv.Same(t, name, message != "", want)
	}
}

func TestMetadataLineStartsANewBlock(t *testing.T) {
	t.Parallel()
	var texts []string
	parsed := ast.MustParseModule("# METADATA\n# title: a\n# METADATA\n# title: b\n" + routeHead)
	for _, block := range metadataBlocks(parsed.Comments) {
		texts = append(texts, string(block.text))
	}
	testenv.EqualLines(t, texts, "title: a\n", "title: b\n")
}

func TestTranslatorReportsItsFirstUnknownInput(t *testing.T) {
	t.Parallel()
	_, err := CompileTranslator(translatorHead + "mutate contains input.first\ndeny contains input.second")
	testenv.Same(t, "error", fmt.Sprint(err), "source.rego:3: input.first does not exist; known fields: kind, object, origins, related")
}

func TestEmptyFileIsASyntaxError(t *testing.T) {
	t.Parallel()
	if diags := Syntax(&Module{File: "p.rego"}); len(diags) != 1 || diags[0].Code != codeSyntax {
		t.Errorf("got %v, want one syntax error", diags)
	}
}
