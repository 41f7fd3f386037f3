package endtoend

import (
	"archive/zip"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds"
)

// A new Envoy gets the stored resources of 0.3.0, whose listeners lack filters that current routes need, because the first compile is late.
func TestUpgradeWithLateCompile(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		u := newUpgrade(t, releaseOf(3), args)
		u.serveStoredResources()
		load := u.startLoad()
		defer load.finish()
		load.awaitResponses(150)
		u.chancery.remove(compileBlocker)
		u.awaitUpgrade(load)
	})
}

// An Envoy with the bootstrap and the resources of the previous release connects to a new process.
func TestUpgradeAdoptsEnvoy(t *testing.T) {
	testenv.Integration(t)
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		u := newUpgrade(t, releaseOf(len(releasedVersions)), args)
		u.startReleasedEnvoy()
		u.serveStoredResources() // This process replaces the released binary.
		load := u.startLoad()
		defer load.finish()
		load.awaitResponses(150)
		load.closedPath.Store("/salted") // The password verifier ends with its process.
		u.chancery.kill()
		u.chancery.remove(compileBlocker)
		u.chancery.launch()
		u.awaitVerifier()
		load.closedPath.Store("")
		u.awaitUpgrade(load)
		if strings.Contains(u.chancery.logText(), "Envoy started") {
			t.Error("Envoy was replaced")
		}
	})
}

// compileBlocker is a file with a Tenant without a name, which delays a process's first compile.
const compileBlocker = "blocker.yaml"

// upgrade is an editedSite with the state directory that a release wrote for its first version.
type upgrade struct {
	*editedSite
	envoy     string
	readyPort int
	// source is the subdirectory of the state directory for the manifests.
	source string
}

// newUpgrade starts no process. envoyArgs come from onBothEnvoys.
func newUpgrade(t *testing.T, release releasedVersion, envoyArgs []string) *upgrade {
	u, fixture := prepareUpgrade(t, envoyArgs)
	archive, err := zip.OpenReader("../../../../testdata/upgrade-" + release.commit + "/" + fixture)
	u.check(err)
	defer archive.Close()
	u.restore(archive)
	u.chancery.write(compileBlocker, "{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {}, spec: {}}\n")
	return u
}

// prepareUpgrade writes the manifests. It also returns the name of the archive for this Envoy.
func prepareUpgrade(t *testing.T, envoyArgs []string) (u *upgrade, fixture string) {
	var ports []int
	for len(ports) < 8 {
		if port := porttest.Free(t, 1)[0]; port >= 1<<14 { // See restore.
			ports = append(ports, port)
		}
	}
	u, fixture = &upgrade{editedSite: newEditedSite(t, ports[:4]), envoy: testenv.Envoy(t), readyPort: ports[4]}, "envoy-1.40.zip"
	if len(envoyArgs) > 0 {
		u.envoy, fixture = envoyArgs[1], "envoy-1.36.zip"
	}
	output, err := os.Create(filepath.Join(t.TempDir(), "log"))
	u.check(err)
	m := &gatewayProcess{gateway: &gateway{t: t, dir: t.TempDir(), health: ports[5], admin: ports[6]}, ads: ports[7], state: t.TempDir(), output: output}
	t.Cleanup(m.expectNoEnvoyRemains)
	own := gatewaytest.Ports{Health: m.health, Admin: m.admin, Ready: u.readyPort, ADS: m.ads}
	m.args = own.Args([]string{"serve", m.dir}, "--state-dir", m.state, "--envoy", u.envoy, "--envoy-concurrency", "2", "--shutdown-grace", "0s", "--envoy-outlives")
	for name, content := range u.files() {
		m.write(name, content)
	}
	sum := sha256.Sum256([]byte(m.dir))
	u.chancery, u.source = m, filepath.Join(m.state, fmt.Sprintf("files-%x", sum[:6]))
	return u, fixture
}

func (u *upgrade) check(err error) {
	u.t.Helper()
	if err != nil {
		u.t.Fatal(err)
	}
}

// runAddresses are the values in the stored files that differ between runs.
type runAddresses struct {
	Source string
	Ports  []int
}

func (u *upgrade) addresses() runAddresses {
	m, servers := u.chancery, u.servers
	return runAddresses{u.source, slices.Concat(u.ports, []int{u.readyPort, m.health, m.admin, m.ads, servers.httpPort, servers.grpcPort, servers.backends[0].port})}
}

// restore copies the stored files, and replaces the addresses of the run that wrote them. Every port has five digits and three bytes
// as a varint, so the length of no encoded message changes.
func (u *upgrade) restore(archive fs.FS) {
	read := func(name string) []byte {
		data, err := fs.ReadFile(archive, name)
		u.check(err)
		return data
	}
	portField := func(port int) string {
		const tag = 3 << 3 // SocketAddress.port_value
		return string(binary.AppendUvarint([]byte{tag}, uint64(port)))
	}
	var stored runAddresses
	u.check(json.Unmarshal(read("addresses.json"), &stored))
	pairs := []string{stored.Source, u.source}
	for i, port := range u.addresses().Ports {
		pairs = append(pairs, fmt.Sprint(stored.Ports[i]), fmt.Sprint(port), portField(stored.Ports[i]), portField(port))
	}
	relocate := replacing(pairs...)

	u.check(os.Mkdir(u.source, 0o700))
	put(u.t, filepath.Join(u.chancery.state, "operator.token"), read("operator.token"))
	checksum := regexp.MustCompile(`"\$state":"[^"]*",`)
	for _, name := range []string{"last-bootstrap.json", "envoy.json"} {
		put(u.t, filepath.Join(u.source, name), []byte(relocate(checksum.ReplaceAllString(string(read(name)), ""))))
	}
	put(u.t, filepath.Join(u.source, "last-good.xds"), read("last-good.xds"))
	set, err := xds.Load(u.source)
	u.check(err)
	for _, resources := range set {
		for _, r := range resources {
			r.Name, r.EndpointSet, r.Value = relocate(r.Name), relocate(r.EndpointSet), []byte(relocate(string(r.Value)))
		}
		slices.SortFunc(resources, func(a, b *ir.Resource) int { return strings.Compare(a.Name, b.Name) })
	}
	u.check(xds.Save(u.source, set))
}

// startReleasedEnvoy starts Envoy as the release did.
func (u *upgrade) startReleasedEnvoy() {
	envoy := exec.Command(u.envoy, "-c", filepath.Join(u.source, "envoy.json"), "--ignore-unknown-dynamic-fields",
		"--drain-strategy", "immediate", "--disable-hot-restart", "--concurrency", "2", "-l", "error",
		"--enable-fine-grain-logging", "--file-flush-interval-msec", "20")
	// Envoy opens its access log by a path, so that must be a file.
	output, err := os.OpenFile(filepath.Join(u.t.TempDir(), "envoy.log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	u.check(err)
	envoy.Stdout = output
	envoy.Stderr = output
	u.check(envoy.Start())
	u.t.Cleanup(func() {
		_ = envoy.Process.Kill() // It may have exited.
		_ = envoy.Wait()
		u.check(output.Close())
		if u.t.Failed() {
			text, err := os.ReadFile(output.Name())
			u.check(err)
			u.t.Logf("Envoy's responses and errors:\n%s", summarizeEnvoyLog(string(text)))
		}
	})
	testenv.Eventually(u.t, "Envoy runs", func() bool { return u.chancery.envoy("/ready") != "" })
	// The release's access log has a response's flags, but only the debug log of this file has its details.
	response, err := http.Post(fmt.Sprintf("http://127.0.0.1:%d/logging?filter_manager=debug", u.chancery.admin), "", nil)
	u.check(err)
	u.check(response.Body.Close())
}

var (
	accessLine     = regexp.MustCompile(`^ACCESS \S+ "\S+ ([^ ?]+)[^"]*" (\d+) (\S+)`)
	localReplyLine = regexp.MustCompile(`Preparing local reply with details (\S*)`)
)

// summarizeEnvoyLog counts the responses by path, status and flags, and Envoy's own responses by their details. It keeps the errors.
func summarizeEnvoyLog(log string) string {
	counts := map[string]int{}
	for line := range strings.Lines(log) {
		access, reply := accessLine.FindStringSubmatch(line), localReplyLine.FindStringSubmatch(line)
		switch {
		case access != nil:
			counts[fmt.Sprintf("%s got %s with the flags %s", access[1], access[2], access[3])]++
		case reply != nil:
			counts["Envoy responded with the details "+reply[1]]++
		case !strings.Contains(line, "[debug]"):
			counts[strings.TrimSpace(line)]++
		}
	}
	var summary strings.Builder
	for _, text := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(&summary, "%d times: %s\n", counts[text], text)
	}
	return summary.String()
}

func (u *upgrade) serveStoredResources() {
	u.chancery.launch()
	u.t.Cleanup(u.stop)
	u.chancery.ready()
	u.await(partGuards, partLogin)
	if !overview(u.t, u.chancery.gateway).EnvoyStatus.Stale {
		u.t.Fatal("the first compile is not late")
	}
}

func (u *upgrade) stop() {
	u.chancery.process.Stop()
	gatewaytest.PrintIfFailed(u.t, u.chancery.logText())
}

// awaitUpgrade waits until Envoy has the first compiled configuration, and then an edit of it.
func (u *upgrade) awaitUpgrade(load *siteLoad) {
	testenv.Eventually(u.t, "Envoy accepts the first compile", func() bool {
		u.expectFirstEnvoy()
		all := overview(u.t, u.chancery.gateway)
		return !all.EnvoyStatus.Stale && len(all.Nodes) > 0 && all.Nodes[0].Publication > 1 // The first has the stored resources.
	})
	load.awaitResponses(300)
	u.write(partGuards, partSecrets)
	u.await(partGuards)
	load.awaitResponses(150)
	if strings.Contains(u.chancery.logText(), "Envoy rejected a resource") {
		u.t.Error("Envoy rejected a resource")
	}
}
