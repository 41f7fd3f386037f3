package deploy_test

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

const provisionedClass = `
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
`

// redirectingGateway returns a Gateway with a route that redirects to NAME.test.
func redirectingGateway(name string, port int, spec string) string {
	return fmt.Sprintf(`
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: %[1]s, namespace: default},
 spec: {gatewayClassName: chancery, listeners: [{name: http, port: %[2]d, protocol: HTTP}], %[3]s}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: %[1]s, namespace: default},
 spec: {parentRefs: [{name: %[1]s}], rules: [{filters: [{type: RequestRedirect, requestRedirect: {hostname: %[1]s.test}}]}]}}
---
`, name, port, spec)
}

// provisioning runs Chancery under the role of the install manifest. The test acts as the load balancer and as kube-proxy.
type provisioning struct {
	*gateway
	client   *kubetest.Client
	services coreclient.ServiceInterface
	// adminKubeconfig is the path of a kubeconfig file with full access.
	adminKubeconfig string
}

func startProvisioning(t *testing.T) *provisioning {
	c := kubetest.Dedicated(t)
	p := &provisioning{client: kubetest.NewClient(t, c.Config()), services: coreclient.NewForConfigOrDie(c.Config()).Services("chancery")}
	p.adminKubeconfig = kubetest.Kubeconfig(t, c.Config())
	manifest, err := deploy.Install("test")
	if err != nil {
		t.Fatal(err)
	}
	p.client.Apply(kubetest.GatewayAPI(t, "gatewayclasses", "gateways", "httproutes"))
	for _, o := range kubetest.Objects(t, manifest) {
		if !strings.HasSuffix(o.GetKind(), "WebhookConfiguration") {
			p.client.Apply(asJSON(t, o.Object))
		}
	}
	p.client.Apply(provisionedClass)
	config := c.Config()
	config.Impersonate.UserName = "system:serviceaccount:chancery:chancery"
	p.client.Allows(config.Impersonate.UserName, "", "watch", "", "services")
	shared := porttest.Free(t, 1)[0]
	address := fmt.Sprintf("127.89.%d.%d", shared/256, shared%256) // the bind ports are fixed, so the address must be unique
	p.gateway = entrypoint(t, config, shared, "--namespace", "chancery", "--bind-address", address,
		"--gateway-service-template", "chancery", "--gateway-shared-ports", fmt.Sprint(shared), "--adopt-gateway-classes", "vendor")
	p.ready()
	return p
}

// await waits until the observed text contains want.
func (p *provisioning) await(want string, observe func() string) {
	p.t.Helper()
	var got string
	defer func() {
		if !strings.Contains(got, want) {
			p.t.Logf("last observed: %s", got)
		}
	}()
	testenv.Eventually(p.t, want, func() bool {
		got = observe()
		return strings.Contains(got, want)
	})
}

func (p *provisioning) awaitStatus(kind, name, field, want string) {
	p.t.Helper()
	client := p.client.Of(&unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "gateway.networking.k8s.io/v1", "kind": kind, "metadata": map[string]any{"namespace": "default"}}})
	p.await(want, func() string {
		o, err := client.Get(p.t.Context(), name, metav1.GetOptions{})
		if err != nil {
			return err.Error()
		}
		value, _, _ := unstructured.NestedFieldNoCopy(o.Object, "status", field)
		return fmt.Sprint(value)
	})
}

// awaitService waits until the Service of a Gateway, or the main Service for "", satisfies ok. A missing Service is the zero value.
func (p *provisioning) awaitService(gateway string, ok func(corev1.Service) bool) (service corev1.Service) {
	p.t.Helper()
	selector := "gateway.networking.k8s.io/gateway-name=" + gateway
	if gateway == "" {
		selector = "app.kubernetes.io/component=ambassador-service"
	}
	testenv.Eventually(p.t, "the expected state of the Service with "+selector, func() bool {
		list, err := p.services.List(p.t.Context(), metav1.ListOptions{LabelSelector: selector})
		if err != nil {
			return false
		}
		service = append(list.Items, corev1.Service{})[0]
		return ok(service)
	})
	return service
}

// awaitRedirect waits until the target of a Service port redirects to the location.
func (p *provisioning) awaitRedirect(gateway string, port int, location string) (service corev1.Service, target int) {
	p.t.Helper()
	service = p.awaitService(gateway, func(s corev1.Service) bool {
		for _, each := range s.Spec.Ports {
			if int(each.Port) == port {
				target = each.TargetPort.IntValue()
			}
		}
		return target != 0
	})
	client := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	p.await(location, func() string {
		r, err := client.Get(fmt.Sprintf("http://%s:%d/", p.host, target))
		if err != nil {
			return err.Error()
		}
		defer r.Body.Close()
		return cmp.Or(r.Header.Get("Location"), r.Status)
	})
	return service, target
}

func (p *provisioning) patchService(name, patch string, subresource ...string) {
	p.t.Helper()
	if _, err := p.services.Patch(p.t.Context(), name, types.MergePatchType, []byte(patch), metav1.PatchOptions{}, subresource...); err != nil {
		p.t.Fatal(err)
	}
}

// assignAddress gives a Service its load balancer, and waits until the Gateway is programmed there.
func (p *provisioning) assignAddress(gateway, service, ip string) {
	p.t.Helper()
	p.patchService(service, fmt.Sprintf(`{"status": {"loadBalancer": {"ingress": [{"ip": %q}]}}}`, ip), "status")
	p.awaitStatus("Gateway", gateway, "addresses", "[map[type:IPAddress value:"+ip+"]]")
	p.awaitStatus("Gateway", gateway, "conditions", "status:True type:Programmed")
}

func TestServicePerGateway(t *testing.T) {
	t.Parallel()
	p := startProvisioning(t)
	deleted := func(s corev1.Service) bool { return s.Name == "" }
	p.patchService("chancery", `{"metadata": {"annotations": {"lb.test/internal": "true", "dns.test/hostname": "main.test"}}, "spec": {"loadBalancerSourceRanges": ["10.0.0.0/8"]}}`)

	t.Log("Two Gateways use port 80, and a third keeps the main Service.")
	p.client.Apply(redirectingGateway("one", 80, "infrastructure: {labels: {team: a}, annotations: {note: b}}") +
		redirectingGateway("two", 80, "addresses: [{value: 192.0.2.2}]") + redirectingGateway("shared", p.port, ""))
	one, onePort := p.awaitRedirect("one", 80, "http://one.test/")
	two, twoPort := p.awaitRedirect("two", 80, "http://two.test/")
	main, _ := p.awaitRedirect("", p.port, fmt.Sprintf("http://shared.test:%d/", p.port))
	got := asJSON(t, []any{one.Labels["team"], one.Annotations["note"], one.Annotations["lb.test/internal"], one.Annotations["dns.test/hostname"],
		one.Spec.LoadBalancerSourceRanges, one.Spec.Selector, one.OwnerReferences[0].UID})
	if want := asJSON(t, []any{"a", "b", "true", "", []string{"10.0.0.0/8"}, main.Spec.Selector, main.UID}); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if spec := asJSON(t, two.Spec); !strings.Contains(spec, `"loadBalancerIP":"192.0.2.2"`) {
		t.Errorf("the address is not requested: %s", spec)
	}
	p.awaitStatus("Gateway", "one", "conditions", "reason:AddressNotAssigned status:False")
	p.awaitStatus("Gateway", "two", "conditions", "reason:AddressNotUsable status:False")
	p.assignAddress("one", one.Name, "192.0.2.1")
	p.assignAddress("two", two.Name, "192.0.2.2")
	p.assignAddress("shared", main.Name, "192.0.2.3")

	t.Log("check --cluster inherits the installation's settings, and flags override them.")
	check := func(flags ...string) string {
		var out strings.Builder
		args := append([]string{"chancery", "check", "--cluster", "--fail-on-warning", "--envoy", "none", "--kubeconfig", p.adminKubeconfig, "--state-dir", t.TempDir()}, flags...)
		code := command.Run(t.Context(), args, strings.NewReader(""), &out, &out)
		return fmt.Sprintf("%sexit code %d", &out, code)
	}
	p.await("exit code 0", func() string { return check() })
	p.await("CH-GATEWAY-010", func() string { return check("--gateway-service-template=") })

	t.Log("A new pod keeps the ports, cleans up, and does not reuse a released port.")
	p.stop()
	p.client.Delete(redirectingGateway("two", 80, "") + redirectingGateway("shared", p.port, ""))
	p.args = append(p.args, "--state-dir", t.TempDir())
	p.start()
	p.awaitService("two", deleted)
	p.awaitService("", func(s corev1.Service) bool { return len(s.Spec.Ports) == 2 })
	p.client.Apply(redirectingGateway("one", 80, "") + redirectingGateway("three", 81, ""))
	if _, port := p.awaitRedirect("three", 81, "http://three.test:81/"); port == twoPort {
		t.Errorf("port %d was reused", port)
	}
	p.awaitService("one", func(s corev1.Service) bool { return s.Labels["team"] == "" })

	t.Log("A Service that the API server rejects is reported.")
	p.client.Apply(redirectingGateway("bad", 80, "infrastructure: {annotations: {service.kubernetes.io/topology-mode: Auto, service.kubernetes.io/topology-aware-hints: Disabled}}"))
	p.awaitStatus("Gateway", "bad", "conditions", "reason:NoResources status:False")

	t.Log("A tenant needs a grant for the public port.")
	const tenant = `{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: team}, spec: {owner: team@example.com, namespaces: [default], hosts: ["*.test"], ports: [81]}}`
	p.client.Apply(tenant)
	p.awaitStatus("Gateway", "one", "conditions", "CH-TENANT-003")
	p.awaitStatus("HTTPRoute", "one", "parents", "Gateway/default/one is not accepted")
	p.awaitStatus("Gateway", "three", "listeners", "status:True type:Programmed")
	p.client.Delete(tenant)
	p.awaitStatus("Gateway", "one", "conditions", "status:True type:Programmed")

	t.Log("Nothing is served without the class, and the address survives.")
	p.client.Delete(provisionedClass)
	p.awaitStatus("Gateway", "one", "conditions", "status:False type:Programmed")
	p.awaitStatus("HTTPRoute", "one", "parents", "[]")
	p.client.Apply(provisionedClass)
	p.awaitStatus("Gateway", "one", "conditions", "status:True type:Programmed")
	if now, port := p.awaitRedirect("one", 80, "http://one.test/"); now.UID != one.UID || port != onePort {
		t.Errorf("got Service %s with port %d, want %s with %d", now.UID, port, one.UID, onePort)
	}

	t.Log("A Gateway loses its Service to another controller or installation, but not to a mistyped class.")
	p.client.Apply(strings.Replace(redirectingGateway("one", 80, ""), "chancery", "typo", 1))
	for name, class := range map[string]string{
		"other":  strings.ReplaceAll(provisionedClass, "chancery", "other"),
		"second": strings.Replace(provisionedClass, "chancery", "second, annotations: {getambassador.io/ambassador-id: second}", 1),
	} {
		p.client.Apply(class + redirectingGateway("three", 81, ""))
		p.awaitRedirect("three", 81, "http://three.test:81/")
		p.client.Apply(strings.Replace(redirectingGateway("three", 81, ""), "chancery", name, 1))
		p.awaitService("three", deleted)
	}
	p.client.Apply(redirectingGateway("one", 80, ""))
	if now, _ := p.awaitRedirect("one", 80, "http://one.test/"); now.UID != one.UID {
		t.Error("the mistyped class has replaced the Service")
	}

	t.Log("A Gateway of an adopted class gets a ClusterIP Service and no status, until it moves to Chancery's class.")
	adopted := redirectingGateway("adopted", 80, "addresses: [{value: 192.0.2.9}], infrastructure: {annotations: {dns.test/hostname: live.test}}")
	p.client.Apply(strings.Replace(adopted, "chancery", "vendor", 1))
	if s, _ := p.awaitRedirect("adopted", 80, "http://adopted.test/"); s.Spec.Type != corev1.ServiceTypeClusterIP || s.Annotations["dns.test/hostname"] != "" {
		t.Errorf("got the Service %s", asJSON(t, s))
	}
	p.assignAddress("one", one.Name, "192.0.2.4") // the writer has completed a round since
	p.awaitStatus("Gateway", "adopted", "conditions", "message:Waiting for controller reason:Pending status:Unknown type:Accepted")
	p.awaitStatus("HTTPRoute", "adopted", "parents", "<nil>")
	p.client.Apply(adopted)
	p.awaitService("adopted", func(s corev1.Service) bool { return s.Spec.Type == corev1.ServiceTypeLoadBalancer })
	p.awaitStatus("HTTPRoute", "adopted", "parents", "status:True type:Accepted")
	p.client.Apply(strings.Replace(adopted, "chancery", "vendor", 1))
	p.awaitService("adopted", func(s corev1.Service) bool { return s.Spec.Type == corev1.ServiceTypeClusterIP })
	p.awaitStatus("HTTPRoute", "adopted", "parents", "[]")

	p.testHTTP3Ports()

	t.Log("An invalid ConfigMap gets an Event.")
	const configMap = "{apiVersion: v1, kind: ConfigMap, metadata: {name: %s, namespace: %s}, data: {%s: 'mistyped: 1'}}"
	for _, c := range [][3]string{{"quic", "default", "client.yaml"}, {"chancery-defaults", "chancery", "defaults.yaml"}} {
		p.client.Apply(fmt.Sprintf(configMap, c[0], c[1], c[2]))
		awaitWarningEvent(t, p.client, "ConfigMap", c[0], "mistyped")
	}

	t.Log("The class reports CRDs of an unknown release.")
	p.awaitStatus("GatewayClass", "chancery", "conditions", "status:True type:SupportedVersion")
	p.client.Apply(strings.Replace(kubetest.GatewayAPI(t, "gateways"), "bundle-version: v1.", "bundle-version: v2.", 1))
	p.awaitStatus("GatewayClass", "chancery", "conditions", "reason:UnsupportedVersion status:False")
}

func awaitWarningEvent(t *testing.T, client *kubetest.Client, kind, name, text string) {
	t.Helper()
	events := client.Resource(corev1.SchemeGroupVersion.WithResource("events"))
	selector := "type=Warning,involvedObject.uid!=,involvedObject.kind=" + kind + ",involvedObject.name=" + name
	testenv.Eventually(t, "an Event for "+name+" with "+text, func() bool {
		list, err := events.List(t.Context(), metav1.ListOptions{FieldSelector: selector})
		return err == nil && strings.Contains(asJSON(t, list), text)
	})
}

// portsOf lists the ports of a Service that have the number, as "PROTOCOL TARGET".
func portsOf(s corev1.Service, number int32) (ports []string) {
	for _, port := range s.Spec.Ports {
		if port.Port == number {
			ports = append(ports, fmt.Sprint(port.Protocol, " ", port.TargetPort.String()))
		}
	}
	return ports
}

// testHTTP3Ports continues TestServicePerGateway.
func (p *provisioning) testHTTP3Ports() {
	p.t.Log("TCP and UDP of one public port share a target port, also in a Service that had two.")
	cert, key := testenv.Certificate{Names: []string{"quic.test"}}.Issue()
	p.client.Apply(fmt.Sprintf(`
{apiVersion: v1, kind: Secret, metadata: {name: quic, namespace: default}, type: kubernetes.io/tls, stringData: {tls.crt: %q, tls.key: %q}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: quic, namespace: default}, data: {client.yaml: "http3: true"}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: quic, namespace: default}, spec: {gatewayClassName: chancery,
 infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: quic}}, listeners: [{name: https, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: quic}]}}]}}`, cert, key))
	service := p.awaitService("quic", func(s corev1.Service) bool { return len(s.Spec.Ports) == 2 })
	target := service.Spec.Ports[0].TargetPort.IntValue()
	shared := func(s corev1.Service) bool {
		return fmt.Sprint(portsOf(s, 443)) == fmt.Sprintf("[TCP %d UDP %[1]d]", target)
	}
	if !shared(service) {
		p.t.Errorf("a new Service has %v", portsOf(service, 443))
	}
	awaitSocket := func(port int) {
		p.await(fmt.Sprintf("-quic::%s:%d", p.host, port), func() string {
			_, listeners := (&gateway{host: "127.0.0.1", port: p.admin}).get("/listeners")
			return listeners
		})
	}
	awaitSocket(target)
	p.stop()
	service.Spec.Ports[1].TargetPort.IntVal = 64000
	p.patchService(service.Name, asJSON(p.t, map[string]any{"spec": map[string]any{"ports": service.Spec.Ports}}))
	p.start()
	p.awaitService("quic", shared)
	awaitSocket(target)

	p.t.Log("The main Service has UDP 443 while its annotation asks for it.")
	for _, step := range [][2]string{{`"443:8443, 443:1, typo"`, "[TCP https UDP 8443]"}, {"null", "[TCP https]"}} {
		p.patchService("chancery", `{"metadata": {"annotations": {"chancery.dev/udp-ports": `+step[0]+`}}}`)
		p.awaitService("", func(s corev1.Service) bool { return fmt.Sprint(portsOf(s, 443)) == step[1] })
	}
	p.await(`invalid entry \"typo\"`, p.log.String)
}

func TestChartLeavesTheHTTP3PortToChancery(t *testing.T) {
	all := rendered(t, "chancery", "chancery", "{service: {http3: true}, networkPolicy: {enabled: true}}")
	main := find(t, all, "Service", "chancery")
	spec := asJSON(t, main.Object["spec"])
	if main.GetAnnotations()["chancery.dev/udp-ports"] != "443:8443" || strings.Contains(spec, "UDP") || !strings.Contains(spec, `"port":443,"protocol":"TCP"`) {
		t.Errorf("the main Service is %s", asJSON(t, main))
	}
	if policy := asJSON(t, find(t, all, "NetworkPolicy", "chancery")); !strings.Contains(policy, `{"port":8443,"protocol":"UDP"}`) {
		t.Errorf("the NetworkPolicy is %s", policy)
	}
	_, err := helm(t, "template", "r", "chart", "--set", "service.http3=true,gatewayServices=false")
	if !strings.Contains(fmt.Sprint(err), "service.http3 needs gatewayServices") {
		t.Errorf("without gatewayServices: %v", err)
	}
}

func TestChartAdoptsNoIngressesOnGKE(t *testing.T) {
	for flag, want := range map[string]string{
		"--kube-version=1.33.4":               "true",
		"--api-versions=networking.gke.io/v1": "false",
		"--api-versions=cloud.google.com/v1":  "false",
	} {
		out, err := helm(t, "template", "chancery", "chart", flag, "--set=ingressClassResource.adoptClassless=true")
		if err != nil {
			t.Fatal(err)
		}
		class := find(t, kubetest.Objects(t, []byte(out)), "IngressClass", "chancery")
		if got := class.GetAnnotations()["chancery.dev/adopt-classless"]; got != want {
			t.Errorf("%s: got %q, want %q", flag, got, want)
		}
	}
}

func TestChartListsInheritedAnnotations(t *testing.T) {
	all := rendered(t, "chancery", "chancery", `gatewayServiceAnnotations: [example.com/zone, "example.net/*"]`)
	const want = `{"name":"CHANCERY_GATEWAY_SERVICE_ANNOTATIONS","value":"example.com/zone,example.net/*"}`
	if got := asJSON(t, container(t, all)); !strings.Contains(got, want) {
		t.Errorf("the container lacks %s: %s", want, got)
	}
}

func TestChartProvisionsServicesOnlyWhereTheyWork(t *testing.T) {
	const env = `{"name":"CHANCERY_GATEWAY_SERVICE_TEMPLATE","value":"chancery"},{"name":"CHANCERY_GATEWAY_SHARED_PORTS","value":"8080,8443"}`
	for values, want := range map[string]bool{"": true, "gatewayServices: false": false, "hostNetwork: true": false, "namespace: {name: other}": false} {
		all := rendered(t, "chancery", "chancery", values)
		enabled := strings.Contains(asJSON(t, container(t, all)), env)
		permitted := strings.Contains(fmt.Sprint(allowed(t, find(t, all, "Role", "chancery"))), `create [""]/services`)
		if enabled != want || permitted != want {
			t.Errorf("%q: enabled %t and permitted %t, want %t", values, enabled, permitted, want)
		}
	}
}
