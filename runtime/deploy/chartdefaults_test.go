package deploy_test

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestChartDefaults(t *testing.T) {
	t.Parallel()
	const (
		local       = `"externalTrafficPolicy":"Local"`
		noPolicy    = "!externalTrafficPolicy"
		poolPolicy  = `{\"p\":{\"externalTrafficPolicy\":\"`
		isDefault   = `"chancery.dev/default-traffic-policy":"true"`
		aws         = "service.beta.kubernetes.io/aws-load-balancer-"
		proxied     = aws + "proxy-protocol: '*'"
		period      = `"terminationGracePeriodSeconds":`
		http, https = "{name: http, port: 80, targetPort: 8080", "{name: https, port: 443, targetPort: 8080"
	)
	for _, c := range []struct{ values, kind, name, want string }{
		{"{}", "Service", "chancery", local},
		{"service: {gatewaysOnly: true}", "Service", "chancery", `\"externalTrafficPolicy\":\"Local\" !` + local},
		{"service: {externalTrafficPolicy: Cluster}", "Service", "chancery", `"externalTrafficPolicy":"Cluster"`},
		{"{}", "Service", "chancery", isDefault},
		{"service: {externalTrafficPolicy: Local, annotations: {" + proxied + "}}", "Service", "chancery", local + " !" + isDefault},
		{"service: {annotations: {" + proxied + "}}", "Service", "chancery", `"externalTrafficPolicy":"Cluster" \"externalTrafficPolicy\":\"Local\" ` + isDefault},
		{"service: {annotations: {" + aws + "target-group-attributes: proxy_protocol_v2.enabled=true}}", "Service", "chancery", `"externalTrafficPolicy":"Cluster"`},
		{"service: {annotations: {" + proxied + ", " + aws + "nlb-target-type: ip}}", "Service", "chancery", local},
		{"service: {gatewaysOnly: true, annotations: {" + proxied + "}}", "Service", "chancery", `\"externalTrafficPolicy\":\"Local\" ` + isDefault},
		{"service: {externalTrafficPolicy: Local, annotations: {metallb.io/allow-shared-ip: a}}", "Service", "chancery", local},
		{"{mode: split, pools: {p: {service: {externalTrafficPolicy: Local}}}}", "Service", "chancery", `default-traffic-policy\":null`},
		{"service: {type: NodePort}", "Service", "chancery", noPolicy},
		{"service: {type: ClusterIP}", "Service", "chancery", noPolicy},
		{"{replacesEmissary: true, fullnameOverride: chancery}", "Service", "chancery", noPolicy},
		{"{mode: split, service: {type: NodePort}, pools: {p: {service: {type: LoadBalancer}}}}", "Service", "chancery", poolPolicy + "Local"},
		{"{mode: split, pools: {p: {service: {type: NodePort}}}}", "Service", "chancery", poolPolicy + "Cluster"},
		{"{mode: split, service: {type: NodePort, externalTrafficPolicy: Cluster}, pools: {p: {service: {type: LoadBalancer}}}}", "Service", "chancery", "!Local"},

		{"{}", "Deployment", "chancery", period + `65 "CHANCERY_SHUTDOWN_DELAY","value":"30s" topology.kubernetes.io/zone","when kubernetes.io/hostname`},
		{"{}", "Deployment", "chancery", "check_ready?lead=10s"},
		{"readinessProbe: {periodSeconds: 5, failureThreshold: 2}", "Deployment", "chancery", "check_ready?lead=11s"},
		{"terminationGracePeriodSeconds: 45", "Deployment", "chancery", period + "65"},
		{"terminationGracePeriodSeconds: 600", "Deployment", "chancery", period + "600"},
		{"env: {CHANCERY_SHUTDOWN_GRACE: 2m}", "Deployment", "chancery", period + "155"},
		{"{terminationGracePeriodSeconds: 45, env: {CHANCERY_SHUTDOWN_DELAY: 10s}}", "Deployment", "chancery", period + "45"},
		{"topologySpreadConstraints: []", "Deployment", "chancery", "!topologySpreadConstraints"},
		{"mode: split", "Deployment", "chancery-control-plane", "kubernetes.io/hostname"},
		{"{mode: split, pools: {p: {}}}", "Deployment", "chancery-pool-p", "kubernetes.io/hostname"},
		{"autoscaling: {enabled: true}", "HorizontalPodAutoscaler", "chancery", "cpu !memory"},

		{"{}", "IngressClass", "chancery", `adopt-classless":"false"`},
		{"ingressClassResource: null", "Deployment", "chancery", period + "65"},
		{"test: {enabled: true}", "Pod", "chancery-test-ready", `"runAsNonRoot":true RuntimeDefault "allowPrivilegeEscalation":false "drop":["ALL"]`},
		{"daemonSet: true", "PodDisruptionBudget", "chancery", `"minAvailable":1`},
		{"{daemonSet: true, podDisruptionBudget: {maxUnavailable: 1}, mode: split, pools: {p: {}}}", "PodDisruptionBudget", "chancery-pool-p", "maxUnavailable"},

		{"service: {ports: [" + http + "}, " + https + "}]}", "Deployment", "chancery", `"name":"http" !"name":"https"`},
		{"service: {ports: [" + http + "}, " + https + "}]}", "Service", "chancery", `"targetPort":8080 !"targetPort":"`},
		{"service: {ports: [" + http + "}, " + https + ", hostPort: 443}]}", "Deployment", "chancery", `"hostPort":443 !"name":"http"`},
		{"service: {ports: [" + http + "}, " + https + ", protocol: UDP}]}", "Deployment", "chancery", `"name":"http" "name":"https"`},
		{"service: {ports: [{name: probe, port: 81, targetPort: 8877}]}", "Deployment", "chancery", `"name":"admin" !"name":"probe"`},
	} {
		t.Run(strings.ReplaceAll(c.values, ",", ""), func(t *testing.T) { // Helm splits the path of the values file at commas.
			t.Parallel()
			expectText(t, asJSON(t, find(t, rendered(t, "chancery", "edge", c.values), c.kind, c.name)), strings.Fields(c.want)...)
		})
	}
}

func TestManifestHasTheChartsDefaults(t *testing.T) {
	t.Parallel()
	manifest, err := deploy.Install(command.Version)
	if err != nil {
		t.Fatal(err)
	}
	expectText(t, string(manifest), "externalTrafficPolicy: Local", `adopt-classless: "false"`, "--shutdown-delay=30s",
		"terminationGracePeriodSeconds: 65", "topologyKey: kubernetes.io/hostname")
}

func TestChartRendersNoSettingThatHasNoEffect(t *testing.T) {
	t.Parallel()
	const adopted = "env: {CHANCERY_ADOPT_INGRESS_CLASSES: traefik}"
	for _, c := range []struct{ values, want string }{
		{"{daemonSet: true, podDisruptionBudget: {maxUnavailable: 1}}", "!kind: PodDisruptionBudget"},
		{"{daemonSet: true, podDisruptionBudget: {minAvailable: 50%}}", "!kind: PodDisruptionBudget"},
		{"{ingressNginx: {enabled: true}, " + adopted + "}", "<nil>"},
		{"{ingressNginx: {enabled: true, classes: [inner]}, " + adopted + "}", "Set either ingressNginx.classes"},
		{"{envoyGateway: {enabled: true, classes: [eg]}, envRaw: [{name: CHANCERY_ADOPT_GATEWAY_CLASSES, value: a}]}", "Set either envoyGateway.classes"},
		{"service: {loadBalancerIP: 192.0.2.1}", `loadBalancerIP: "192.0.2.1"`},
		{"service: {loadBalancerIP: 192.0.2.1, gatewaysOnly: true}", "service.loadBalancerIP has no effect"},
		{"service: {type: NodePort, loadBalancerSourceRanges: [10.0.0.0/8]}", "cannot restrict a Service of the type NodePort"},
		{"{mode: split, pools: {p: {service: {type: NodePort, loadBalancerSourceRanges: [10.0.0.0/8]}}}}", "pools.p.service.loadBalancerSourceRanges"},
	} {
		out, err := helm(t, "template", "r", "chart", "--values", valuesFile(t, c.values))
		expectText(t, fmt.Sprint(out, err), c.want)
	}
}

// Argo CD passes the cluster's APIs, but has no lookup.
func TestChartFollowsTheAPIsWithoutACluster(t *testing.T) {
	t.Parallel()
	const onlyGatewayAPI = "--api-versions=v1/Service,gateway.networking.k8s.io/v1/GatewayClass"
	for flags, want := range map[string][]string{
		"":             {"kind: Module", "!kind: GatewayClass"},
		onlyGatewayAPI: {"!kind: Module", "kind: GatewayClass"},
		onlyGatewayAPI + " --set=module.server_name=edge": {"kind: Module"},
	} {
		out, err := helm(t, append([]string{"template", "r", "chart"}, strings.Fields(flags)...)...)
		expectText(t, fmt.Sprint(out, err), append(want, "<nil>")...)
	}
}

// plainRelease is the release "chancery" in its own cluster.
type plainRelease struct {
	*testing.T
	version, kubeconfig string
}

// expect runs Helm, and checks its output and error as expectText does.
func (r plainRelease) expect(line string, want ...string) {
	r.Helper()
	out, err := helmOfVersion(r, r.version, append(strings.Fields(line), "--namespace=chancery", "--kubeconfig", r.kubeconfig)...)
	expectText(r.T, fmt.Sprint(out, err), want...)
}

func classlessIngress(name, annotations string) string {
	return fmt.Sprintf(`{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: %s, namespace: default, annotations: {%s}},
 spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}}`, name, annotations)
}

func TestHelmNeedsNoValuesFile(t *testing.T) {
	t.Parallel()
	const install, upgrade, manifest = "install chancery chart --create-namespace ", "upgrade chancery chart ", "get manifest chancery"
	const done = "STATUS: deployed"
	for _, version := range []string{oldestHelm, newestHelm} {
		t.Run(version, func(t *testing.T) {
			config := kubetest.Dedicated(t).Config()
			client, r := kubetest.NewClient(t, config), plainRelease{t, version, kubetest.Kubeconfig(t, config)}
			client.Apply(kubetest.GatewayAPI(t, "gatewayclasses"))

			t.Log("Without Emissary's CRDs, only a written setting needs them.")
			r.expect(install+"--set=module.ip_allow[0].peer=10.0.0.0/8", "module.ip_allow needs Emissary's CRDs")
			r.expect(install+"--set=module.enabled=true", "module.enabled needs Emissary's CRDs")
			r.expect(install, done, "gatewayClassName: chancery", "!WARNING")
			r.expect(manifest, "kind: GatewayClass", "!kind: Module")

			t.Log("With both, the release keeps its class.")
			client.Apply(string(deploy.CRDs))
			r.expect(upgrade+"--set=ingressClassResource.adoptClassless=true", done)
			r.expect(manifest, "kind: GatewayClass", "kind: Module")

			t.Log("An upgrade drops no adopted Ingress unasked.")
			client.Apply(classlessIngress("adopted", ""))
			client.Apply(classlessIngress("other-class", "kubernetes.io/ingress.class: gce"))
			client.Apply(classlessIngress("other-id", "getambassador.io/ambassador-id: second"))
			r.expect(upgrade+"--reset-values", "which have no class: default/adopted. ")
			r.expect(upgrade+"--set=ingressClassResource.adoptClassless=false", done)

			t.Log("Two ports can share a target, and the type can change.")
			const ports = `[{"name":"http","port":80,"targetPort":8080},{"name":"https","port":443,"targetPort":8080}]`
			r.expect(upgrade+"--set=service.type=ClusterIP --set-json=service.ports="+ports, done)
			r.expect("rollback chancery", "<nil>")

			t.Log("An upgrade adds no GatewayClass unasked.")
			client.Delete("{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}}")
			r.expect(upgrade+"--reset-values", done)
			r.expect(manifest, "!kind: GatewayClass")
		})
	}
}

func TestUpgradeKeepsRepeatedContainerPorts(t *testing.T) {
	t.Parallel()
	config := kubetest.Dedicated(t).Config()
	r := plainRelease{t, oldestHelm, kubetest.Kubeconfig(t, config)}
	const ports = `--set-json=service.ports=[{"name":"http","port":80,"targetPort":8080,"hostPort":80},{"name":"https","port":443,"targetPort":8080,"hostPort":443}]`
	r.expect("install chancery chart --create-namespace "+ports, "STATUS: deployed")
	withoutHostPorts := strings.NewReplacer(`,"hostPort":80`, "", `,"hostPort":443`, "").Replace(ports)
	r.expect("upgrade chancery chart --dry-run=server "+withoutHostPorts, "name: https\n          containerPort: 8080")
}

func TestIngressWithoutAClassGetsAnEvent(t *testing.T) {
	t.Parallel()
	config := kubetest.Dedicated(t).Config()
	client := kubetest.NewClient(t, config)
	client.Apply(classlessIngress("forgotten", ""))
	entrypoint(t, config, porttest.Free(t, 1)[0], "--namespace", "default", "--validator=false", "--publish-addresses", "192.0.2.10").ready()
	api := kubernetes.NewForConfigOrDie(config)
	testenv.Eventually(t, "the Ingress has an Event", func() bool {
		events, err := api.CoreV1().Events("default").List(t.Context(), metav1.ListOptions{FieldSelector: "involvedObject.name=forgotten"})
		return err == nil && len(events.Items) == 1 && strings.Contains(events.Items[0].Message, "has no class")
	})
	ingress, err := api.NetworkingV1().Ingresses("default").Get(t.Context(), "forgotten", metav1.GetOptions{})
	if err != nil || len(ingress.Status.LoadBalancer.Ingress) > 0 {
		t.Errorf("the Ingress has the status %v (%v)", ingress.Status, err)
	}
}
