package admission

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/settings"
)

func TestEditThatCostsAServiceGetsAWarning(t *testing.T) {
	t.Parallel()
	class := func(name, pool string) string {
		return fmt.Sprintf(`{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: %s},
		spec: {controllerName: chancery.dev/gateway-controller, parametersRef: {group: chancery.dev, kind: Pool, name: %s}}}`, name, pool)
	}
	gateway := func(class string, port int) string {
		return fmt.Sprintf(`{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: own, namespace: edge},
		spec: {gatewayClassName: %s, listeners: [{name: http, port: %d, protocol: HTTP}]}}`, class, port)
	}
	const deletes, drops = "deletes Service/edge/gateway-edge-own-", "drops source ranges of Service/edge/gateway-edge-own-"
	stored := gateway("private", 80)
	c := newCluster(t)
	c.reviewer = reviewerFor(&settings.Settings{AmbassadorID: "default", Namespace: "edge", UpdateStatus: true,
		GatewayServiceTemplate: "main", GatewaySharedPorts: []int32{8443}})
	c.store(stored, class("private", "private"), class("same", "private"), class("unknown", "absent"),
		strings.Replace(class("vendor", "x"), "chancery.dev/", "vendor.test/", 1),
		class("second, annotations: {getambassador.io/ambassador-id: second}", "x"),
		`{apiVersion: v1, kind: Service, spec: {type: LoadBalancer}, metadata: {name: main, namespace: edge, annotations:
		{chancery.dev/pools: "{private: {selector: {a: b}, loadBalancerSourceRanges: [10.0.0.0/8]}, open: {selector: {a: c}}}"}}}`,
		`{apiVersion: v1, kind: Service, spec: {type: LoadBalancer, loadBalancerSourceRanges: [10.0.0.0/8]},
		metadata: {name: gateway-edge-own-fa2f2b08e242, namespace: edge,
		labels: {chancery.dev/service-template: main}, annotations: {chancery.dev/gateway: edge/own}}}`)
	for name, x := range map[string]struct{ edit, old, want string }{
		"another port":           {gateway("private", 81), stored, ""},
		"a mistyped class":       {gateway("typo", 80), stored, ""},
		"a missing pool":         {gateway("unknown", 80), stored, ""},
		"the same ranges":        {gateway("same", 80), stored, ""},
		"another controller":     {gateway("vendor", 80), stored, deletes},
		"another installation":   {gateway("second", 80), stored, deletes},
		"the main Service":       {gateway("c", 8443), stored, deletes},
		"the main pool":          {gateway("c", 80), stored, drops},
		"the class changes pool": {class("private", "open"), class("private", "private"), drops},
	} {
		t.Run(name, func(t *testing.T) {
			allowed, text := c.review(x.edit, x.old)
			for _, warning := range []string{deletes, drops} {
				if !allowed || strings.Contains(text, warning) != (warning == x.want) {
					t.Errorf("allowed is %t with %q; want %q", allowed, text, x.want)
				}
			}
		})
	}
}

func TestGatewayThatStopsAskingForAnInternalLoadBalancerGetsAWarning(t *testing.T) {
	t.Parallel()
	const internal = "networking.gke.io/load-balancer-type: Internal"
	gateway := func(infrastructure string) string {
		return `{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: own, namespace: edge},
		spec: {gatewayClassName: c, listeners: [{name: http, port: 80, protocol: HTTP}], infrastructure: {` + infrastructure + `}}}`
	}
	stored := gateway("annotations: {" + internal + "}")
	for name, x := range map[string]struct {
		ofMainService, edit string
		isWarned            bool
	}{
		"removed":               {"", "", true},
		"external":              {"", "annotations: {networking.gke.io/load-balancer-type: External}", true},
		"further label":         {"", "labels: {team: a}, annotations: {" + internal + "}", false},
		"internal main Service": {internal, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.reviewer = reviewerFor(&settings.Settings{AmbassadorID: "default", Namespace: "edge", UpdateStatus: true, GatewayServiceTemplate: "main"})
			c.store(stored,
				`{apiVersion: v1, kind: Service, spec: {type: LoadBalancer}, metadata: {name: main, namespace: edge, annotations: {`+x.ofMainService+`}}}`,
				`{apiVersion: v1, kind: Service, spec: {type: LoadBalancer}, metadata: {name: gateway-edge-own-fa2f2b08e242, namespace: edge,
				labels: {chancery.dev/service-template: main}, annotations: {chancery.dev/gateway: edge/own, `+internal+`}}}`)
			allowed, text := c.review(gateway(x.edit), stored)
			if !allowed || strings.Contains(text, "no longer asks for an internal load balancer") != x.isWarned {
				t.Errorf("allowed is %t with %q; want a warning: %t", allowed, text, x.isWarned)
			}
		})
	}
}

func TestServiceIsRejectedOnlyForANewViolationOfAPolicyThatNamesTheKind(t *testing.T) {
	t.Parallel()
	service := func(metadata, kind string, port int) string {
		return fmt.Sprintf(`{apiVersion: v1, kind: Service, metadata: {name: s, %s}, spec: {type: %s, ports: [{port: %d}]}}`, metadata, kind, port)
	}
	const team, denial = "namespace: shop", "use the gateway"
	forAllKinds := policyWith(fmt.Sprintf("rego: %q", "package chancery.admission.all\ndeny contains \"no owner\" if input.object.metadata.name == \"s\""))
	c := newCluster(t, strings.Replace(forAllKinds, "name: rule", "name: all", 1), policyWith(fmt.Sprintf("match: {kinds: [Service]}, rego: %q",
		"package chancery.admission.rule\ndeny contains \""+denial+"\" if input.object.spec.type == \"LoadBalancer\"")))
	c.reviewer.config().Settings.WebhookServices = true
	private, public := service(team, "ClusterIP", 80), service(team, "LoadBalancer", 80)
	c.expect(public, "", false, denial)
	c.expect(public, private, false, denial)
	c.expect(service(team, "LoadBalancer", 81), public, true, denial)
	c.expect(private, "", true, "")
	c.expect(service(team+`, annotations: {getambassador.io/config: "{apiVersion: getambassador.io/v3alpha1, kind: Mapping, name: m, prefix: 3}"}`, "ClusterIP", 80), "", true, "")
	c.expect(service("namespace: edge", "LoadBalancer", 80), "", true, "")
	c.expect(service("namespace: kube-system", "LoadBalancer", 80), "", true, "")
}

func TestPolicyThatDeniesServicesGetsAWarningUnlessTheWebhookReceivesThem(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		rule, metadata       string
		isReceived, isWarned bool
	}{
		"in a cluster":   {"deny", "uid: u, ", false, true},
		"with the value": {"deny", "uid: u, ", true, false},
		"only warns":     {"warn", "uid: u, ", false, false},
		"in a file":      {"deny", "", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.reviewer = reviewerFor(&settings.Settings{AmbassadorID: "default", Namespace: "edge", WebhookServices: test.isReceived})
			c.store()
			rego := "package chancery.admission.rule\n" + test.rule + ` contains "no" if input.object.spec.type == "NodePort"`
			policy := policyWith(fmt.Sprintf("match: {kinds: [Service]}, rego: %q", rego))
			_, text := c.review(strings.Replace(policy, "name: rule", test.metadata+"name: rule", 1), "")
			if strings.Contains(text, "does not receive Services") != test.isWarned {
				t.Errorf("got %q", text)
			}
		})
	}
}
