package deploy_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// upgradedTenant has the grants that strict tenancy needs, and a login. The proxy, and not Envoy, verifies a salted hash, so it needs
// the password file from the control plane. This is the hash of "first".
const upgradedTenant = `
{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {owner: ann, namespaces: [shop], hosts: [%s], backends: [%s/32]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: users, namespace: shop}, stringData: {htpasswd: "ann:$apr1$0FIVflWn$rCVdyaCBuNRtx4oJS4m821"}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: login, namespace: shop},
 spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: account}], basicAuth: {secretRef: {name: users}}}}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: chancery-secrets, namespace: shop},
 roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: chancery-secrets},
 subjects: [{kind: ServiceAccount, namespace: chancery, name: chancery}]}
`

// TestHelm4UpgradesSplitModeAndRollsBack uses the production values, as the production guide does.
func TestHelm4UpgradesSplitModeAndRollsBack(t *testing.T) {
	t.Parallel()
	const split = "--set mode=split"
	released := previousRelease(t)
	u := &splitUpgrade{address: freeBindAddress(t)}
	u.upgradeCluster = installPreviousRelease(t, split, "--values", filepath.Join(filepath.Dir(released), productionValues))
	u.client.Apply(fmt.Sprintf(upgradedTenant, u.address, podIP))
	u.client.Apply(fmt.Sprintf(upgradedRoute, "account"))
	u.responses["/account"] = 401
	u.control = u.startControlPlane()
	u.findPort(u.control.gateway)
	u.service = newReplicaService(t, u.control.fleetPort)
	u.startProxy()
	u.pod.awaitResponse(startupPath, 200, "web") // The first control plane is ready before the Gateway has its port.
	u.startClients()

	u.expectChanges(changesOfThisRelease, "--policies", "deployed")

	values, err := filepath.Abs(productionValues)
	u.check(err)
	u.run("kubectl apply", 0)
	u.run("helm upgrade", 0, split, "--values", values)
	u.rollOut("upgraded", "")
	u.awaitNoDifference("--policies", "deployed")
	u.run("helm rollback", 0)
	u.rollOut("restored", released)
	u.stopProxy()
}

// splitUpgrade is an installation in split mode. Its pod is the proxy.
type splitUpgrade struct {
	*upgradeCluster
	// address is the bind address of every proxy. The control plane sets it, so only one proxy can run at a time.
	address string
	control *controlPlanePod
	service *replicaService
}

type controlPlanePod struct {
	*release
	fleetPort int
}

// rollOut replaces both pods with those of the program. The Deployments roll out at the same time, so a proxy of either version
// can reach either control plane, and can move from the old one to the next.
func (u *splitUpgrade) rollOut(name, program string) {
	u.t.Log("The old proxy moves to the next control plane.")
	old, next := u.control, u.startControlPlane()
	u.service.moveTo(next.fleetPort)
	u.addRoute(name + "-control-plane")
	u.stopProxy()

	u.t.Log("The next proxy starts on the old control plane.")
	u.service.moveTo(old.fleetPort)
	u.startProxy()
	u.startClients()
	u.addRoute(name + "-proxy")

	u.t.Log("It moves when that control plane ends.")
	u.service.target.Store(int64(next.fleetPort))
	old.stop()
	u.control = next
	u.awaitReview(next.release)
	u.addRoute(name + "-both")
	if next.program != program || u.pod.program != program {
		u.t.Errorf("the rollout started %q and %q, want %q", next.program, u.pod.program, program)
	}
}

func (u *splitUpgrade) startControlPlane() *controlPlanePod {
	spec, port := u.podSpec("chancery-control-plane"), porttest.Free(u.t, 1)[0]
	flags := slices.Concat(spec.Containers[0].Args[1:], []string{"--bind-address", u.address, fmt.Sprint("--fleet-address=127.0.0.1:", port)})
	return &controlPlanePod{release: u.startEntrypoint(spec, flags...), fleetPort: port}
}

// startProxy runs the proxy with the arguments and the environment of its pod, until it is ready.
func (u *splitUpgrade) startProxy() {
	t, spec := u.t, u.podSpec("chancery")
	local := strings.NewReplacer("chancery-control-plane.chancery.svc:8004", u.service.address,
		"/var/run/secrets/chancery.dev/fleet", mountProxyCertificate(t, u.cluster, "chancery", "chancery-control-plane-client"))
	proxy := newGateway(t, u.cluster.Config(), u.port)
	proxy.host = u.address
	proxy.program = u.programOf(spec)
	proxy.args = strings.Fields(fmt.Sprintf("%s --health-address 127.0.0.1 --health-port %d --admin-port %d --ready-port %d "+
		"--envoy-concurrency 1 --shutdown-delay 0s --shutdown-grace 0s",
		local.Replace(strings.Join(spec.Containers[0].Args, " ")), proxy.health, proxy.admin, porttest.Free(t, 1)[0]))
	proxy.env = append(podEnv(spec), asProgram+"=1", "CHANCERY_STATE_DIR="+proxy.state, "TMPDIR="+t.TempDir())
	proxy.start()
	proxy.ready()
	u.pod = &upgradePod{release: &release{gateway: proxy}}
}

// startClients adds a client with a password to the steady ones.
func (u *splitUpgrade) startClients() {
	u.pod.startClients(u.responses)
	ann := &gateway{t: u.t, host: "ann:first@" + u.address, port: u.port}
	u.pod.clients = append(u.pod.clients, ann.traffic("/account"))
}

func (u *splitUpgrade) stopProxy() {
	u.pod.stopClients()
	if restarts := u.pod.metric("chancery_envoy_restarts"); restarts > 0 {
		u.t.Errorf("Envoy has restarted %v times", restarts)
	}
	u.pod.stop()
}

// addRoute shows that the proxy accepts the configuration of the control plane that the Service routes to.
// The steady clients do not request that route, because the other replica may not have seen it yet.
func (u *splitUpgrade) addRoute(name string) {
	u.client.Apply(fmt.Sprintf(upgradedRoute, name))
	u.pod.awaitResponse("/"+name, 200, "web")
	testenv.AwaitMore(u.t, 100, "responses", u.pod.requests.Load)
}
