package deploy_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// clusterRule is a ValidatingAdmissionPolicy with one validation, and its binding. The fields other than name and expression are YAML.
type clusterRule struct {
	name, expression string
	// rule has the fields of the resource rule, and defaults to all writes of HTTPRoutes.
	rule string
	// constraints, validation, spec and binding are further fields.
	constraints, validation, spec, binding string
}

func (r clusterRule) manifests(action string) string {
	return fmt.Sprintf(`---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: %[1]s}
spec: {matchConstraints: {resourceRules: [{%[2]s}], %[3]s}, validations: [{expression: %[4]q, %[5]s}], %[6]s}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: %[1]s}
spec: {policyName: %[1]s, validationActions: [%[7]s], %[8]s}
`, r.name, cmp.Or(r.rule, writesOf("httproutes", "*")), r.constraints, r.expression, r.validation, r.spec, action, r.binding)
}

func writesOf(resource, version string) string {
	return fmt.Sprintf("apiGroups: ['*'], apiVersions: ['%s'], operations: [CREATE, UPDATE], resources: ['%s']", version, resource)
}

const (
	byConfigMap = "paramKind: {apiVersion: v1, kind: ConfigMap}"
	withZones   = "paramRef: {name: zones, namespace: shop, parameterNotFoundAction: Deny}"
)

var predictedRules = []clusterRule{
	{name: "defaults", expression: "object.spec.rules.all(r, r.matches.all(m, m.path.type == 'PathPrefix') && r.backendRefs.all(b, b.weight == 1))"},
	{name: "no-namespace-in-conditions", expression: "namespaceObject.metadata.name == 'blog'",
		spec: "matchConditions: [{name: a, expression: 'namespaceObject == null'}]"},
	{name: "false-condition", expression: "false", spec: "matchConditions: [{name: a, expression: 'object.spec.none == 1'}, {name: b, expression: 'false'}]"},
	{name: "equivalent", rule: writesOf("httproutes", "v1beta1"), expression: "false",
		validation: `messageExpression: "string(object.apiVersion) + ' ' + request.kind.version + ' ' + request.requestResource.version"`},
	{name: "exact", rule: writesOf("httproutes", "v1beta1"), constraints: "matchPolicy: Exact", expression: "false"},
	{name: "beta-of-all-kinds", rule: writesOf("*", "v1beta1"), expression: "false"},
	{name: "excluded", expression: "false", constraints: "excludeResourceRules: [{resourceNames: [fresh], " + writesOf("httproutes", "v1beta1") + "}]"},
	{name: "empty-host", rule: writesOf("ingresses", "v1"), expression: "object.spec.rules.all(r, has(r.host))"},
	{name: "service-defaults", rule: writesOf("services", "v1"), expression: "object.spec.type == 'ClusterIP'"},
	{name: "name-label", expression: "namespaceObject.metadata.labels['kubernetes.io/metadata.name'] == 'shop'"},
	{name: "name-selector", expression: "false", binding: "matchResources: {namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: blog}}}"},
	{name: "old-labels", expression: "false", binding: "matchResources: {objectSelector: {matchLabels: {frozen: 'yes'}}}"},
	{name: "plural", rule: writesOf("gateways/*", "v1"), expression: "false", validation: "messageExpression: 'string(request.resource.resource)'"},
	{name: "cluster-scope", rule: "scope: Cluster, " + strings.Replace(writesOf("*", "v1"), "'*'", "gateway.networking.k8s.io", 1),
		expression: "namespaceObject != null", constraints: "namespaceSelector: {matchLabels: {unit: none}}"},
	{name: "old-object", expression: "oldObject == null || object.spec == oldObject.spec", validation: "message: fixed"},
	{name: "operation", expression: "false", validation: "messageExpression: 'string(request.operation)'"},
	{name: "missing-key", expression: "object.spec.hostnames.size() > 0"},
	{name: "ignored-error", expression: "object.spec.none == 1", spec: "failurePolicy: Ignore"},
	{name: "failed-message", expression: "false", validation: "messageExpression: 'string(object.spec.none)', message: fallback"},
	{name: "parameter", expression: "object.spec.?hostnames.orValue([]).all(h, !isIP(h) && h.endsWith(params.data[namespaceObject.metadata.labels.unit]))",
		spec: byConfigMap, binding: withZones},
	{name: "unbound-parameter", expression: "params != null", spec: byConfigMap},
}

const predictedContext = `---
{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {unit: retail}}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: blog, labels: {unit: press}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: zones, namespace: shop}, data: {retail: .shop.test, press: .blog.test}}
`

func predictedRoute(version, metadata, spec string) string {
	return fmt.Sprintf("---\n{apiVersion: gateway.networking.k8s.io/%s, kind: HTTPRoute, metadata: {%s}, "+
		"spec: {rules: [{backendRefs: [{name: web, port: 80}]}], %s}}\n", version, metadata, spec)
}

// policyWarnings implements rest.WarningHandler.
type policyWarnings struct{ texts []string }

var policyWarning = regexp.MustCompile(`^Validation failed for ValidatingAdmissionPolicy '(.*?)' with binding '.*?': (.*)`)

func (w *policyWarnings) HandleWarningHeader(_ int, _, text string) {
	if m := policyWarning.FindStringSubmatch(text); m != nil {
		w.texts = append(w.texts, m[1]+": "+m[2])
	}
}

// evaluationError matches the start of an error, which the API server and Chancery word differently.
var evaluationError = regexp.MustCompile(`expression '.*' resulted in error|an expression of the policy fails with`)

func TestPredictionsEqualTheVerdictsOfTheAPIServer(t *testing.T) {
	cluster := kubetest.Dedicated(t)
	warnings := &policyWarnings{}
	config := cluster.Config()
	config.WarningHandler = warnings
	client := kubetest.NewClient(t, config)
	dryRun := func(ctx context.Context, o *unstructured.Unstructured) error {
		warnings.texts = nil
		_, err := client.Of(o).Apply(ctx, o.GetName(), o, metav1.ApplyOptions{FieldManager: "kubetest", DryRun: []string{metav1.DryRunAll}})
		return err
	}
	predict := func(manifests string, exit int) (found []report.Finding) {
		flags := fmt.Sprintf("--cluster --kubeconfig %s --state-dir %s", kubetest.Kubeconfig(t, cluster.Config()), t.TempDir())
		var document report.Document
		if err := json.Unmarshal([]byte(runCommand(t, manifests, "check - --envoy none --format json "+flags, exit)), &document); err != nil {
			t.Fatal(err)
		}
		return slices.DeleteFunc(document.Diagnostics, func(f report.Finding) bool { return !strings.HasPrefix(f.Code, "CH-POLICY-13") })
	}
	unchanged := predictedRoute("v1", "name: kept, namespace: shop", "hostnames: [kept.shop.test]")
	client.Apply(kubetest.GatewayAPI(t, "gatewayclasses", "gateways", "httproutes"))
	client.Apply(predictedContext + unchanged + predictedRoute("v1", "name: edited, namespace: shop, labels: {frozen: 'yes'}", "hostnames: [a.shop.test]"))
	writes := unchanged + predictedRoute("v1", "name: edited, namespace: shop", "hostnames: [b.shop.test]") +
		predictedRoute("v1", "name: fresh, namespace: blog", "hostnames: [a.shop.test]") + predictedRoute("v1beta1", "name: beta, namespace: shop", "") + `---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: other}, spec: {controllerName: example.com/other}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop},
  spec: {gatewayClassName: other, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: any, namespace: shop}, spec: {ingressClassName: other, rules: [{host: ''}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
`
	var policies string
	for _, rule := range predictedRules {
		policies += rule.manifests("Warn")
	}
	// The API server sees policies and bindings in their order, so the last one shows that all are active, and have their parameters.
	client.Apply(policies + clusterRule{name: "last", rule: writesOf("secrets", "v1"), expression: "false", spec: byConfigMap, binding: withZones}.manifests("Warn"))
	secret := kubetest.Objects(t, []byte("{apiVersion: v1, kind: Secret, metadata: {name: probe}}"))[0]
	kubetest.Eventually(t, time.Minute, "the policies are active", func(ctx context.Context) bool {
		return dryRun(ctx, secret) == nil && len(warnings.texts) > 0
	})

	var want, got []string
	for _, o := range kubetest.Objects(t, []byte(writes)) {
		if err := dryRun(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		for _, text := range warnings.texts {
			want = append(want, o.GetName()+" "+evaluationError.ReplaceAllString(text, "error"))
		}
	}
	for _, f := range predict(predictedContext+policies+writes, 0) {
		if f.Policy == nil {
			t.Fatal(f.Message)
		}
		message := evaluationError.ReplaceAllString(strings.TrimPrefix(f.Message, "the API server will warn: "), "error")
		got = append(got, f.Object.Name+" "+strings.TrimPrefix(f.Policy.ID, "ValidatingAdmissionPolicy/")+": "+message)
	}
	slices.Sort(want)
	slices.Sort(got)
	testenv.Equal(t, "verdicts", got, want)
	testenv.Same(t, "number of failures", len(want), 38)

	// The API server rejects an unchanged violation too, but the change that is checked has not caused that.
	denial := clusterRule{name: "closed", expression: "false"}.manifests("Deny")
	client.Apply(denial)
	kept := kubetest.Objects(t, []byte(unchanged))[0]
	kubetest.Eventually(t, time.Minute, "an unchanged apply fails", func(ctx context.Context) bool { return dryRun(ctx, kept) != nil })
	severities := map[string]string{}
	for _, f := range predict(denial+writes, 1) {
		severities[f.Object.Name] = f.Severity
	}
	testenv.Equal(t, "severities", severities, map[string]string{"kept": "warning", "edited": "error", "fresh": "error", "beta": "error"})
}
