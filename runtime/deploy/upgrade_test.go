package deploy_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/guidetest"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// previousRelease returns the binary of 0.18.0. .ci/previous-release puts its chart and CRDs next to it.
func previousRelease(t testing.TB) string {
	return kubetest.Program(t, "chancery", "chancery-bcebcfb0")
}

// upgradedSite has a route without a guard, and one that rejects the test's client.
const upgradedSite = `
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: public, namespace: chancery},
 spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: shop},
 spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: admin}], ipAllow: [192.0.2.0/24]}}
`

const upgradedRoute = `
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: %[1]s, namespace: shop},
 spec: {parentRefs: [{name: public, namespace: chancery}], rules: [{matches: [{path: {value: /%[1]s}}], backendRefs: [{name: web, port: 80}]}]}}
`

// changesOfThisRelease are the lines of diff --running for the whole site. Each change needs a row in the change log.
var changesOfThisRelease = []string{"There is no difference."}

// startupPath is requested until the first pod serves the site, so its logged responses can differ.
const startupPath = "/cart/startup"

// retiredPaths denies a served route only with the data of the checks, which stands for a change of the new version.
const retiredPaths = `package chancery.route.paths

deny contains "the path is retired" if input.route.match.path in data.chancery.retired.paths
`

// TestHelm4UpgradesFromThePreviousReleaseAndRollsBack runs the commands of the manual's upgrade section. No kubelet runs, so a
// process replaces each pod, and its output replaces `kubectl logs`.
func TestHelm4UpgradesFromThePreviousReleaseAndRollsBack(t *testing.T) {
	t.Parallel()
	u := installPreviousRelease(t)
	u.pod = u.startPod()
	u.findPort(u.pod.gateway)
	u.pod.port = u.port
	u.pod.awaitResponse(startupPath, 200, "web")
	u.pod.startClients(u.responses)
	u.awaitAccessLog()
	u.run("kubectl logs", 0)

	t.Log("All three checks find the route that the upgrade would stop, and pass after the fix.")
	expectText(t, u.run("chancery check", 1), "the path is retired", "HTTPRoute/shop/cart")
	expectText(t, u.run("chancery replay", 1), " fails: ", "HTTPRoute/shop/cart", "!HTTPRoute/shop/admin", " 0 undecided")
	expectText(t, u.diffRunning(1), "~ removed route: forwards", "the path is retired")
	u.write("policies/chancery/retired/data.yaml", "paths: [/basket]")
	expectText(t, u.run("chancery check", 0), "2 routes checked", "!INCOMPLETE")
	expectText(t, u.run("chancery replay", 0), " 0 changed", " 0 undecided")
	u.expectChanges(changesOfThisRelease)

	// Helm 4 uses server-side apply, so it would report a conflict for a field that Chancery writes too.
	var caBundle string
	testenv.Eventually(t, "the webhook has its CA", func() bool {
		caBundle = u.webhookCA()
		return caBundle != ""
	})
	u.awaitReview(u.pod.release)
	u.run("kubectl apply", 0)
	releasedStatus := sets.KeySet(u.statusKeys(previousRelease(t)))
	u.awaitStatusKeys(releasedStatus)
	u.run("helm upgrade", 0)
	u.replacePod("upgraded")
	u.awaitNoDifference()
	// The members of a recent change depend on the edit, and the new pod has seen other edits than the old one.
	maps.DeleteFunc(releasedStatus, func(key string, _ sets.Empty) bool { return strings.HasPrefix(key, ".recent_changes.changes[].") })
	u.awaitStatusKeys(releasedStatus)
	if u.pod.program != "" {
		t.Errorf("the upgrade started %s", u.pod.program)
	}
	u.run("helm rollback", 0)
	u.replacePod("restored")
	if u.pod.program != previousRelease(t) {
		t.Errorf("the rollback started %s", u.pod.program)
	}
	if u.webhookCA() != caBundle {
		t.Error("the webhook's CA has changed")
	}
	u.pod.stopClients()
}

// upgradeCluster is an installation with one replica of each Deployment.
type upgradeCluster struct {
	t       *testing.T
	cluster *kubetest.Cluster
	client  *kubetest.Client
	shell   *guidetest.Shell
	pod     *upgradePod
	// port is the target port of the Gateway's Service, and responses has the status of each path that clients request.
	port      int
	responses map[string]int
}

// upgradePod is a pod with a steady client for each path.
type upgradePod struct {
	*release
	clients []func() (wrong int64)
}

// installPreviousRelease installs the chart with further flags for Helm, and applies the site. It starts no pod.
func installPreviousRelease(t *testing.T, flags ...string) *upgradeCluster {
	address, backendPort := backend(t, "web")
	u := &upgradeCluster{t: t, cluster: kubetest.Dedicated(t), responses: map[string]int{"/cart": 200, "/admin": 403, "/nothing": 404}}
	config := u.cluster.Config()
	u.client = kubetest.NewClient(t, config)
	self, err := os.Executable()
	u.check(err)
	u.shell = guidetest.NewShell(t, nil, map[string]string{
		"chancery": self,
		"helm":     kubetest.Program(t, "helm", "helm-"+newestHelm),
		"kubectl":  kubetest.Program(t, "kubectl", "kubectl-1.34.3-etcd-3.6.8"),
	})
	u.shell.Env = append(u.shell.Env, asProgram+"=1", "HOME="+t.TempDir(), "KUBECONFIG="+kubetest.Kubeconfig(t, config), "CHANCERY_POLICIES=policies")
	released := filepath.Dir(previousRelease(t))
	for dir, path := range map[string]string{"deployed": "/basket", "policies": "/cart"} {
		u.write(dir+"/paths.rego", retiredPaths)
		u.write(dir+"/chancery/retired/data.yaml", "paths: ["+path+"]")
	}

	u.client.Apply(kubetest.GatewayAPI(t, "gatewayclasses", "gateways", "httproutes"))
	u.execute("kubectl apply --server-side -f "+released+"/crds.yaml", 0)
	install := "helm install chancery " + released + "/chart --namespace chancery --create-namespace --values " + released + "/" + gatewayAPIValues
	u.execute(install+" "+strings.Join(flags, " "), 0)
	awaitOwnCRDs(t, u.client)
	u.client.Apply(upgradedSite)
	u.client.Apply(fmt.Sprintf(shopEndpoints, backendPort, address))
	u.client.Apply(fmt.Sprintf(upgradedRoute, "cart"))
	u.client.Apply(fmt.Sprintf(upgradedRoute, "admin"))
	return u
}

// findPort waits until the control plane has created the Gateway's Service.
func (u *upgradeCluster) findPort(controlPlane *gateway) {
	p := provisioning{gateway: controlPlane, services: coreclient.NewForConfigOrDie(u.cluster.Config()).Services("chancery")}
	service := p.awaitService("public", func(s corev1.Service) bool { return len(s.Spec.Ports) > 0 })
	u.port = service.Spec.Ports[0].TargetPort.IntValue()
}

// startPod runs the image of the Deployment until it is ready.
func (u *upgradeCluster) startPod() *upgradePod {
	return &upgradePod{release: u.startEntrypoint(u.podSpec("chancery"), "--bind-address", freeBindAddress(u.t))}
}

// freeBindAddress returns a loopback address that no other test uses, because Gateways' bind ports are fixed.
func freeBindAddress(t *testing.T) string {
	port := porttest.Free(t, 1)[0]
	return fmt.Sprintf("127.89.%d.%d", port/256, port%256)
}

// startEntrypoint runs a pod that has the control plane until it is ready.
func (u *upgradeCluster) startEntrypoint(spec corev1.PodSpec, flags ...string) *release {
	flags = append(flags, "--policies", filepath.Join(u.shell.Dir, "deployed"))
	pod := newPod(u.t, u.cluster, u.client, spec, "chancery", u.port, porttest.Free(u.t, 1)[0], flags...)
	pod.program = u.programOf(spec)
	pod.start()
	pod.ready()
	return pod
}

// podSpec returns the pod that a Deployment would start now.
func (u *upgradeCluster) podSpec(name string) corev1.PodSpec {
	deployment := u.get("{apiVersion: apps/v1, kind: Deployment, metadata: {name: " + name + ", namespace: chancery}}")
	return podTemplate(u.t, objectList{deployment}, name).Spec
}

// programOf returns the binary of the pod's image, which is empty for this version.
func (u *upgradeCluster) programOf(spec corev1.PodSpec) string {
	if strings.Contains(spec.Containers[0].Image, ":0.18.0") {
		return previousRelease(u.t)
	}
	return ""
}

// replacePod is a rolling update. The new pod gets requests as soon as it is ready, and both pods must serve a new route.
func (u *upgradeCluster) replacePod(newRoute string) {
	next := u.startPod()
	next.startClients(u.responses)
	u.client.Apply(fmt.Sprintf(upgradedRoute, newRoute))
	u.pod.awaitResponse("/"+newRoute, 200, "web")
	next.awaitResponse("/"+newRoute, 200, "web")
	u.responses["/"+newRoute] = 200
	u.pod.stopClients()
	u.pod.stop()
	u.pod = next
	u.awaitReview(next.release)
}

func (p *upgradePod) startClients(responses map[string]int) {
	for path, status := range responses {
		p.clients = append(p.clients, p.trafficWithStatus(path, status))
	}
	p.t.Cleanup(p.endClients) // They must not outlive a test that fails.
}

// stopClients waits for further responses, so that they follow the caller's last step.
func (p *upgradePod) stopClients() {
	testenv.AwaitMore(p.t, 100, "responses", p.requests.Load)
	p.endClients()
}

func (p *upgradePod) endClients() {
	for _, end := range p.clients {
		if wrong := end(); wrong > 0 {
			p.t.Errorf("the pod at %s gave %d wrong responses", p.host, wrong)
		}
	}
	p.clients = nil
}

// awaitAccessLog saves the pod's log once it has every path. Like that of a container, it has both output streams.
func (u *upgradeCluster) awaitAccessLog() {
	requests := func() string {
		var lines strings.Builder
		for line := range strings.Lines(u.read(u.pod.accessLog)) {
			if strings.HasSuffix(line, "\n") && !strings.Contains(line, startupPath) {
				lines.WriteString(line)
			}
		}
		return lines.String()
	}
	for path := range u.responses {
		testenv.Eventually(u.t, "the log has "+path, func() bool { return strings.Contains(requests(), path) })
	}
	u.write("pod.log", requests()+u.pod.log.String())
}

// run executes the command of the manual's upgrade section that starts with prefix, with further flags.
func (u *upgradeCluster) run(prefix string, exit int, flags ...string) string {
	u.t.Helper()
	return u.execute(regexp.MustCompile(`^kubectl logs [^>]*`).ReplaceAllString(u.manualCommand(prefix, flags), "cat pod.log "), exit)
}

func (u *upgradeCluster) manualCommand(prefix string, flags []string) string {
	u.t.Helper()
	_, section, _ := strings.Cut(u.read("../../docs/reference/upgrade.md"), "\n## Upgrade\n")
	section, _, _ = strings.Cut(section, "\n## ")
	command := regexp.MustCompile(`(?m)^` + prefix + ` (?:.*\\\n)*.*`).FindString(section)
	if command == "" {
		u.t.Fatalf("the upgrade section has no %s", prefix)
	}
	packageDir, err := os.Getwd()
	u.check(err)
	return strings.ReplaceAll(command, "runtime/deploy", packageDir) + " " + strings.Join(flags, " ")
}

// diffRunning runs the manual's diff --running for the pod's Envoy. It needs no port-forward.
func (u *upgradeCluster) diffRunning(exit int, flags ...string) string {
	u.t.Helper()
	return u.execute(u.diffRunningCommand(flags), exit)
}

func (u *upgradeCluster) diffRunningCommand(flags []string) string {
	return strings.Replace(u.manualCommand("curl", flags), "localhost:8001", fmt.Sprint("127.0.0.1:", u.pod.admin), 1)
}

func (u *upgradeCluster) expectChanges(want []string, flags ...string) {
	u.t.Helper()
	var lines []string
	for line := range strings.Lines(u.execute(u.diffRunningCommand(flags)+" 2>/dev/null", 0)) {
		if !strings.HasPrefix(line, "Not compared: ") {
			lines = append(lines, strings.Join(strings.Fields(line), " "))
		}
	}
	testenv.EqualLines(u.t, lines, want...)
}

// awaitNoDifference passes no setting, so the command must inherit them all from a pod of this version.
func (u *upgradeCluster) awaitNoDifference(flags ...string) {
	u.t.Helper()
	var output string
	defer func() { gatewaytest.PrintIfFailed(u.t, output) }()
	testenv.Eventually(u.t, "diff --running finds no difference", func() bool {
		output = u.execute(u.diffRunningCommand(flags)+" || true", 0) // Envoy may still be applying the last edit.
		return strings.Contains(output, "There is no difference.")
	})
}

func (u *upgradeCluster) execute(command string, exit int) string {
	u.t.Helper()
	process := exec.Command("sh", "-c", command)
	process.Dir, process.Env = u.shell.Dir, u.shell.Env
	output, err := process.CombinedOutput()
	if process.ProcessState.ExitCode() != exit {
		u.t.Fatalf("$ %s\n%s\ngot the error %v, want the exit code %d", command, output, err, exit)
	}
	return string(output)
}

// awaitStatusKeys waits until this version's status command prints the keys for the pod.
func (u *upgradeCluster) awaitStatusKeys(want sets.Set[string]) {
	u.t.Helper()
	var missing []string
	defer func() { gatewaytest.PrintIfFailed(u.t, fmt.Sprint("status lacks ", missing)) }()
	testenv.Eventually(u.t, "the JSON of status has the previous release's keys", func() bool {
		missing = sets.List(want.Difference(sets.KeySet(u.statusKeys("chancery"))))
		return len(missing) == 0
	})
}

// statusKeys returns the JSON keys that a program's status command prints for the pod.
func (u *upgradeCluster) statusKeys(program string) map[string]bool {
	var document any
	u.check(json.Unmarshal([]byte(u.execute(fmt.Sprintf("%s status --format=json --health-port=%d", program, u.pod.health), 0)), &document))
	found := map[string]bool{}
	collectKeys(found, "", document)
	return found
}

func (u *upgradeCluster) webhookCA() string {
	o := u.get("{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: chancery}}")
	bundle, _, err := unstructured.NestedString(o.Object["webhooks"].([]any)[0].(map[string]any), "clientConfig", "caBundle")
	u.check(err)
	return bundle
}

// awaitReview calls the pod's webhook at the stored path. The API server cannot do that, because it reaches no Service here.
func (u *upgradeCluster) awaitReview(pod *release) {
	u.t.Helper()
	testenv.Eventually(u.t, "the pod reviews at the stored path", func() bool {
		status, _ := call(http.MethodPost, fmt.Sprintf("https://127.0.0.1:%d%s", pod.webhookPort, webhookPaths(u.t, u.client)[0]), policyReview)
		return status == http.StatusOK
	})
}

func (u *upgradeCluster) get(manifest string) *unstructured.Unstructured {
	o := kubetest.Objects(u.t, []byte(manifest))[0]
	live, err := u.client.Of(o).Get(u.t.Context(), o.GetName(), metav1.GetOptions{})
	u.check(err)
	return live
}

func (u *upgradeCluster) read(path string) string {
	text, err := os.ReadFile(path)
	u.check(err)
	return string(text)
}

// write replaces a file in the shell's directory.
func (u *upgradeCluster) write(name, content string) {
	path := filepath.Join(u.shell.Dir, name)
	u.check(os.MkdirAll(filepath.Dir(path), 0o700))
	u.check(os.Rename(write(u.t, []byte(content)), path))
}

func (u *upgradeCluster) check(err error) {
	u.t.Helper()
	if err != nil {
		u.t.Fatal(err)
	}
}

func TestJSONOutputKeepsTheKeysOfThePreviousRelease(t *testing.T) {
	t.Parallel()
	released := previousRelease(t)
	const class = `{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery},
 spec: {controllerName: chancery.dev/gateway-controller}}`
	site := class + "\n---" + upgradedSite + "---" + fmt.Sprintf(upgradedRoute, "admin")
	dir := t.TempDir()
	for name, content := range map[string]string{
		"old.yaml":   site,
		"new.yaml":   site + "---" + fmt.Sprintf(upgradedRoute, "cart"),
		"paths.rego": strings.Replace(retiredPaths, "data.chancery.retired.paths", `["/cart"]`, 1),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"check --format=json new.yaml --policies paths.rego",
		"diff --format=json old.yaml new.yaml",
		"diff --format=json --access old.yaml new.yaml",
		"explain --format=json new.yaml -- GET http://shop.test/admin",
		"explain --format=json new.yaml --object HTTPRoute/shop/admin",
		"policy audit --format=json paths.rego --from new.yaml",
		"routes --format=json new.yaml",
		"settings --format=json",
	} {
		keys := func(program string) map[string]bool {
			process := exec.Command(program, strings.Fields(line)...)
			process.Dir = dir
			process.Env = append(os.Environ(), asProgram+"=1", "CHANCERY_ENVOY=none", "CHANCERY_STATE_DIR="+t.TempDir())
			var errs strings.Builder
			process.Stderr = &errs
			output, exitErr := process.Output() // Errors in the input are part of the sample.
			var document any
			if err := json.Unmarshal(output, &document); err != nil {
				t.Fatalf("%s %s: %v, %v\n%s", program, line, exitErr, err, &errs)
			}
			found := map[string]bool{}
			collectKeys(found, "", document)
			return found
		}
		current := keys(self)
		for key := range keys(released) {
			if !current[key] {
				t.Errorf("%s no longer prints %s", line, key)
			}
		}
	}
}

// collectKeys adds the path and the type of each value.
func collectKeys(found map[string]bool, path string, value any) {
	found[fmt.Sprintf("%s (%T)", path, value)] = true
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			collectKeys(found, path+"[]", element)
		}
	case map[string]any:
		for key, member := range value {
			collectKeys(found, path+"."+key, member)
		}
	}
}
