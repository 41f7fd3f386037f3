package deploy_test

import (
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"slices"
	"testing"

	core "k8s.io/api/core/v1"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestChartGivesEveryPodItsAddresses(t *testing.T) {
	t.Parallel()
	hasAddresses := func(e core.EnvVar) bool {
		return e.Name == "POD_IPS" && e.ValueFrom.FieldRef.FieldPath == "status.podIPs"
	}
	for _, values := range []string{"{}", "{mode: split}"} {
		all := rendered(t, "chancery", "edge", values)
		for _, o := range all {
			if o.GetKind() == "Deployment" && !slices.ContainsFunc(podTemplate(t, all, o.GetName()).Spec.Containers[0].Env, hasAddresses) {
				t.Errorf("%s: Deployment %s lacks POD_IPS", values, o.GetName())
			}
		}
	}
}

// ipv6Backend adds an address to the tests' network namespace, and responds there with the name. Its test must not be parallel,
// because another test lists the namespace's addresses.
func ipv6Backend(t *testing.T, address, name string) (port int) {
	t.Helper()
	podAddress(t)
	if out, err := exec.Command("ip", "address", "add", address, "dev", "lo", "nodad").CombinedOutput(); err != nil {
		testenv.Missing(t, fmt.Sprintf("the test needs ip and IPv6: %v %s", err, out))
	}
	t.Cleanup(func() {
		if out, err := exec.Command("ip", "address", "delete", address+"/128", "dev", "lo").CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
	})
	l, err := net.Listen("tcp", net.JoinHostPort(address, "0"))
	if err != nil {
		t.Fatal(err)
	}
	s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, name) })}
	go func() { _ = s.Serve(l) }() // It ends with an error when the test closes it.
	t.Cleanup(func() { s.Close() })
	return l.Addr().(*net.TCPAddr).Port
}

func TestIPv6OnlyCluster(t *testing.T) {
	const pod, clusterIP = "fd00:250::1", "fd00:96::80"
	podPort, servicePort := ipv6Backend(t, pod, "pod"), ipv6Backend(t, clusterIP, "cluster IP")
	c := kubetest.Dedicated(t, "--service-cluster-ip-range=fd00:96::/112", "--advertise-address="+pod)
	client, ports := kubetest.NewClient(t, c.Config()), porttest.Free(t, 3)
	client.Apply(string(deploy.CRDs))
	client.Apply(kubetest.GatewayAPI(t, "gatewayclasses", "gateways", "httproutes"))
	client.Apply(fmt.Sprintf(`
{apiVersion: v1, kind: Namespace, metadata: {name: six}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: six}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: six}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: l, namespace: six},
 spec: {port: %[1]d, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: SELF}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: six},
 spec: {clusterIP: %[2]q, sessionAffinity: ClientIP, ports: [{name: a, port: 80}, {name: b, port: %[3]d}]}}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: web, namespace: six, labels: {kubernetes.io/service-name: web}},
 addressType: IPv6, ports: [{name: a, port: %[5]d}], endpoints: [{addresses: [%[4]q]}]}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web, namespace: six},
 spec: {ingressClassName: six, defaultBackend: {service: {name: web, port: {name: b}}}}}
---`, ports[0], clusterIP, servicePort, pod, podPort) +
		fmt.Sprintf(oneGateway, "six", "g", ports[1], ports[2]) + fmt.Sprintf(oneHTTPRoute, "six", "route", "g", "web"))

	g := newGateway(t, c.Config(), ports[0], "--namespace", "six")
	for _, flag := range []string{"--bind-address", "--health-address"} {
		i := slices.Index(g.args, flag)
		g.args = slices.Delete(g.args, i, i+2)
	}
	g.host, g.env = "["+pod+"]", append(g.env, "POD_IPS="+pod)
	g.start()
	(&gateway{t: t, host: g.host, port: g.health}).awaitResponse("/ambassador/v0/check_ready", 200, "")
	g.awaitResponse("/", 200, "cluster IP")
	(&gateway{t: t, host: g.host, port: ports[1]}).awaitResponse("/route", 200, "pod")
}
