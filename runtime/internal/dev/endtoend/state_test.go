package endtoend

import (
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/statefile"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// releasedVersion is the version 0.MINOR.0, whose binary wrote fixtures in testdata.
type releasedVersion struct {
	minor  int
	commit string
	// addedRoutes are the paths that its state adds to that of the version before, with their status. A host can precede a path.
	addedRoutes map[string]int
}

// releasedVersions is ordered, and ends with the previous release.
var releasedVersions = []releasedVersion{
	{1, "c4752e7", map[string]int{"/page": http.StatusAccepted, "/moved": http.StatusMovedPermanently}},
	// /legacy is mutated, and kept by onDeny: keepLastGood.
	{2, "bda368b", map[string]int{"/embedded": http.StatusMovedPermanently, "/legacy": http.StatusTemporaryRedirect}},
	// /site/admin is a lost target. The state also holds a Wasm module that would close every route.
	{3, "e7dacba3", map[string]int{
		"/site": http.StatusUnauthorized, "/site/admin": http.StatusServiceUnavailable,
		"/guarded": http.StatusUnauthorized, "/guarded?key=" + guardKey: http.StatusMovedPermanently,
	}},
	{4, "f5a302e3", map[string]int{"/token": http.StatusUnauthorized}},
	{5, "0e00aea1", nil},
	{6, "bf11dd74", nil},
	// Once the App crashes its Wasm module of ABI 1.1, only the stored output keeps these requests from /moved.
	{7, "3dbe85b0", map[string]int{"/moved/app": http.StatusServiceUnavailable}},
	// The issuer is down, so these routes return 503 without the stored discovery document.
	{8, "0fa94501", map[string]int{"/discovered": http.StatusUnauthorized, "/login": http.StatusFound}},
	{9, "68154118", map[string]int{
		// One RoutePolicy with only restrictedPaths targets /shop and the lost target /site/shop.
		"/shop": http.StatusMovedPermanently, "/shop/metrics": http.StatusForbidden, "/site/shop/metrics": http.StatusServiceUnavailable,
		// The file of the Wasm module "webs" admits every address. Only its stored version rejects this client.
		"/moved/web": http.StatusForbidden,
	}},
	// Only the newer of the two stored policy revisions denies this route.
	{10, "24ab4c92", map[string]int{"/large": http.StatusNotFound}},
	// A rollback has undone the newest revision, which admits /large.
	{11, "3032c010", nil},
	{12, "601d114b", nil},
	// Once the Translator's Rego no longer compiles, only its stored version guards this route.
	{13, "d53cd28d", map[string]int{"/inline": http.StatusMovedPermanently, "/inline/private": http.StatusForbidden}},
	{14, "adad952c", nil},
	{15, "68aac356", nil},
	{16, "d5bc93fa", nil},
	// The Tenant through which a RoutePolicy selected this route is deleted.
	{17, "8d451205", map[string]int{"bank.test/bank": http.StatusServiceUnavailable}},
	// A guarded UDPRoute is renamed. No HTTP request reaches it, so serve checks its diagnostic.
	{18, "bcebcfb0", nil},
}

// releaseOf returns the version 0.MINOR.0.
func releaseOf(minor int) releasedVersion { return releasedVersions[minor-1] }

// forReleasesSince runs a subtest such as 0.13.0 for the version 0.MINOR.0 and each later one. With -short it takes only that
// version and the last, whose fixture has the routes of all versions before it.
func forReleasesSince(t *testing.T, minor int, test func(t *testing.T, release releasedVersion)) {
	for _, release := range releasedVersions[minor-1:] {
		isBetween := release.minor > minor && release.minor < len(releasedVersions)
		if testing.Short() && isBetween {
			continue
		}
		t.Run(fmt.Sprintf("0.%d.0", release.minor), func(t *testing.T) { test(t, release) })
	}
}

func (r releasedVersion) stateFixture() string {
	if r.minor == 1 {
		return "../../../../testdata/state"
	}
	return "../../../../testdata/state-" + r.commit
}

// routes returns the paths of the release's state with their status.
func (r releasedVersion) routes() map[string]int {
	routes := map[string]int{}
	for _, release := range releasedVersions[:r.minor] {
		maps.Copy(routes, release.addedRoutes)
	}
	return routes
}

// releasedState is a copy of a fixture. It is the test's working directory.
type releasedState struct {
	t       *testing.T
	release releasedVersion
	// source is the subdirectory for the manifests, and input their text.
	source, input string
	sourceDown    atomic.Bool
	// bindAddress is empty unless a test needs that of the release's run.
	bindAddress string
}

func (s *releasedState) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// hasGuards reports whether the fixture has guards, a lost target and a held Wasm module.
func (s *releasedState) hasGuards() bool {
	return s.release.minor >= 3
}

func copyReleasedState(t *testing.T, release releasedVersion) *releasedState {
	s, dir := &releasedState{t: t, release: release}, t.TempDir()
	original, err := filepath.Abs(release.stateFixture())
	s.check(errors.Join(err, os.CopyFS(dir, os.DirFS(original))))
	t.Chdir(dir) // the stored policy revision refers to the relative path "policies"
	sum := sha256.Sum256([]byte(filepath.Join(dir, "input.yaml")))
	s.source = "state/files-" + hex.EncodeToString(sum[:6])
	s.check(errors.Join(os.Rename("state/source", s.source), os.Chmod(s.source+"/modules", 0o700)))
	binaries, _ := filepath.Glob(original + "/state/source/modules/modules/2f70*.wasm")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.sourceDown.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		http.ServeFile(w, r, binaries[0]+strings.TrimPrefix(r.URL.Path, "/pages.wasm"))
	}))
	t.Cleanup(server.Close)
	text, err := os.ReadFile("input.yaml")
	s.check(err)
	s.input = regexp.MustCompile(`http://127\.0\.0\.1:\d+`).ReplaceAllString(string(text), server.URL)
	// This is the change log's upgrade step for a JWT provider without an audience.
	if release.minor < 16 {
		const tokenPolicy = `"kind": "RoutePolicy", "metadata": {"name": "token",`
		s.input = strings.Replace(s.input, tokenPolicy, tokenPolicy+` "annotations": {"chancery.dev/any-audience": "true"},`, 1)
	}
	return s
}

// breakSources leaves the stored state as the only source of the translators, the policies and the valid versions of objects.
func (s *releasedState) breakSources() {
	s.sourceDown.Store(true)
	s.check(os.RemoveAll("policies"))
	s.input = strings.Replace(s.input, `"host_redirect": true`, `"host_redirect": true, "timeout_ms": "soon"`, 1)
	if s.release.minor >= 2 {
		s.input = strings.NewReplacer("embedded.example.com", "a:b", `"tls.crt": "LS0t`, `"tls.crt": "AAAA`,
			`"deadline": "1s"`, `"deadline": "soon"`, `"sha256": "2f70`, `"sha256": "0000`, `"state": "fine"`, `"state": "boom"`,
			"package chancery.translate.", "pakage chancery.translate.").Replace(s.input)
	}
}

// serve runs a command until it serves the fixture's routes from a compiled configuration. It returns the log and the files set aside.
func (s *releasedState) serve(envoy, subcommand string) (string, []string) {
	t, ports, log := s.t, porttest.Free(s.t, 4), &buffer{}
	_, err := os.Stat("state")
	hasStateDirectory := err == nil
	portField := regexp.MustCompile(`"port": (\d+)`)
	host, port := "127.0.0.1", fmt.Sprint(ports[0])
	if s.hasGuards() {
		// A lost target is stored with its port, so this run gets its own loopback address instead.
		host, port = fmt.Sprintf("127.1.%d.%d", ports[0]/256, ports[0]%256), portField.FindStringSubmatch(s.input)[1]
	}
	host = cmp.Or(s.bindAddress, host)
	address := net.JoinHostPort(host, port)
	put(t, "input.yaml", []byte(portField.ReplaceAllString(s.input, `"port": `+port)))
	own := gatewaytest.Ports{Health: ports[1], Admin: ports[2], Ready: ports[3]}
	args := own.Args(strings.Fields(subcommand), "--state-dir", "state", "--policies", "policies", "--bind-address", host)
	// Later fixtures have a Translator with source.rego, which --module-keys rejects.
	if s.release.minor < 13 {
		args = append(args, "--module-keys", "keys")
	}
	if s.hasGuards() {
		args = append(args, "--modules", "modules", "--max-withdrawn-percent", "20")
	}
	process := gatewaytest.Run(t, command.Run, append(args, "--envoy", envoy), io.Discard, log)
	defer process.Stop()
	testenv.Eventually(t, "the first compile", func() bool { return strings.Contains(log.String(), "configuration published") })
	if s.hasGuards() {
		testenv.Eventually(t, "the Wasm module is held", func() bool { return confirmationHint.MatchString(log.String()) })
	}
	routes := s.release.routes()
	if _, holdsWidening := routes["/moved/web"]; holdsWidening {
		testenv.Eventually(t, "the version that widens access is held", func() bool {
			return strings.Contains(log.String(), "shadow.holdWidening is set")
		})
	}
	// The issuer is down, so only jwt-keys.json has its keys. Later releases also share them in a Secret.
	hasKeyFile := s.release.minor == 4 && hasStateDirectory
	sharesKeys := s.release.minor >= 5
	if hasKeyFile || sharesKeys {
		routes["/token?jwt="+readText(t, "token")] = http.StatusMovedPermanently
	}
	if _, usesDiscovery := routes["/discovered"]; usesDiscovery {
		routes["/discovered?jwt="+readText(t, "discovered-token")] = http.StatusMovedPermanently
	}
	for target, want := range routes {
		name, path, _ := strings.Cut(target, "/")
		testenv.Eventually(t, target, func() bool {
			a, _ := sendRequest(t, http.MethodGet, "http://"+address+"/"+path, cmp.Or(name, address), nil)
			return a.status == want
		})
	}
	if s.release.minor >= 18 {
		testenv.Eventually(t, "the successor of the lost UDPRoute is closed", func() bool {
			return strings.Contains(log.String(), "UDPRoute/default/dns no longer exists, so the connections that the policy guarded there are closed")
		})
	}
	if s.release.minor >= 2 {
		testenv.Eventually(t, "the certificate is served", func() bool {
			c, err := tls.Dial("tcp", address, &tls.Config{ServerName: "secure.test", InsecureSkipVerify: true})
			return err == nil && c.Close() == nil && c.ConnectionState().PeerCertificates[0].Subject.CommonName == "secure.test"
		})
	}
	var damaged []string
	_ = filepath.WalkDir("state", func(path string, _ fs.DirEntry, _ error) error { // temporary files come and go
		if name, ok := strings.CutSuffix(path, statefile.DamagedSuffix); ok {
			damaged = append(damaged, name)
		}
		return nil
	})
	return log.String(), damaged
}

// plainStatus returns the status of a request on a new connection, or 0 if there is no response.
func plainStatus(port int, path string) int {
	request, _ := http.NewRequest(http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d%s", port, path), nil)
	response, err := (&http.Transport{DisableKeepAlives: true, ResponseHeaderTimeout: 20 * time.Second}).RoundTrip(request)
	if err != nil {
		return 0
	}
	response.Body.Close()
	return response.StatusCode
}

func TestReleasedStateLoadsFully(t *testing.T) {
	testenv.Integration(t)
	envoy := testenv.Envoy(t)
	forReleasesSince(t, 1, func(t *testing.T, release releasedVersion) {
		s := copyReleasedState(t, release)
		s.breakSources()
		log, damaged := s.serve(envoy, "serve input.yaml")
		if len(damaged) > 0 || !strings.Contains(log, "serving the last known good configuration") {
			t.Errorf("set aside: %v\n%s", damaged, log)
		}
	})
}

// Without baseline.json, the process would compile nothing. If it had other digests than the release, it would close the routes.
func TestReleasedBaselineKeepsRoutesWithoutANewTranslator(t *testing.T) {
	testenv.Integration(t)
	envoy := testenv.Envoy(t)
	forReleasesSince(t, 14, func(t *testing.T, release releasedVersion) {
		s := copyReleasedState(t, release)
		s.breakSources()
		s.bindAddress = "127.1.0.14" // The digests cover the listener's address.
		s.input += `---
{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: unfinished, namespace: default}, spec: {source: {rego: pakage},
  grant: {namespaces: ["*"], writes: [{kind: xds/envoy.config.cluster.v3.Cluster, fields: [/connectTimeout]}]}}}
`
		log, damaged := s.serve(envoy, "serve input.yaml")
		if len(damaged) > 0 || !strings.Contains(log, "translator default/unfinished") {
			t.Errorf("set aside: %v\n%s", damaged, log)
		}
	})
}

// A new pod has only the Secrets that the released build wrote while the sources were broken.
func TestReleasedSecretsLoadFully(t *testing.T) {
	config := kubetest.Dedicated(t).Config()
	forReleasesSince(t, 2, func(t *testing.T, release releasedVersion) { testReleasedSecrets(t, config, release) })
}

const releasedEntrypoint = "entrypoint --namespace default --update-status=false --config-dir input.yaml"

// removeSharedState deletes the Secrets and Leases of earlier pods, from which a pod could take what its fixture lacks.
func removeSharedState(t *testing.T, config *rest.Config) {
	client := kubetest.NewClient(t, config)
	for _, resource := range []schema.GroupVersionResource{
		{Version: "v1", Resource: "secrets"}, {Group: "coordination.k8s.io", Version: "v1", Resource: "leases"},
	} {
		if err := client.Resource(resource).Namespace("default").DeleteCollection(t.Context(), metav1.DeleteOptions{}, metav1.ListOptions{}); err != nil {
			t.Fatal(err)
		}
	}
}

func testReleasedSecrets(t *testing.T, config *rest.Config, release releasedVersion) {
	envoy := testenv.Envoy(t)
	removeSharedState(t, config)
	s := copyReleasedState(t, release)
	secrets, err := os.ReadFile("secrets.yaml")
	s.check(errors.Join(err, os.RemoveAll("state")))
	kubetest.NewClient(t, config).Apply(string(secrets))
	t.Setenv("KUBECONFIG", kubetest.Kubeconfig(t, config))
	s.breakSources()
	if log, _ := s.serve(envoy, releasedEntrypoint); strings.Contains(log, "CH-RUN-010") {
		t.Errorf("the Secrets are unusable:\n%s", log)
	}
}

// Only entrypoint reads listed-kinds.json.
func TestReleasedClusterStateLoadsFully(t *testing.T) {
	config := kubetest.Dedicated(t).Config()
	forReleasesSince(t, 3, func(t *testing.T, release releasedVersion) { testReleasedClusterState(t, config, release) })
}

func testReleasedClusterState(t *testing.T, config *rest.Config, release releasedVersion) {
	envoy := testenv.Envoy(t)
	removeSharedState(t, config)
	s := copyReleasedState(t, release)
	sum := sha256.Sum256([]byte(config.Host + "\x00default\x00"))
	s.check(os.Rename(s.source, "state/cluster-"+hex.EncodeToString(sum[:6])))
	t.Setenv("KUBECONFIG", kubetest.Kubeconfig(t, config))
	s.breakSources()
	log, damaged := s.serve(envoy, releasedEntrypoint)
	if len(damaged) > 0 || !strings.Contains(log, "serving the last known good configuration") {
		t.Errorf("set aside: %v\n%s", damaged, log)
	}
}

func TestDamagedStateFileNeverStopsTheStart(t *testing.T) {
	testenv.Integration(t)
	envoy := testenv.Envoy(t)
	for _, pattern := range []string{
		"../operator.token", "last-good.xds", "last-good.objects", "last-bootstrap.json", "validator/verdicts",
		"modules/promoted.json", "modules/modules/*.wasm", "modules/modules/*.sig", "policies/record.json", "policies/*.json.gz",
	} {
		t.Run(filepath.Base(pattern), func(t *testing.T) {
			s := copyReleasedState(t, releaseOf(1))
			files, _ := filepath.Glob(filepath.Join(s.source, pattern))
			data, err := os.ReadFile(files[0])
			s.check(err)
			clear(data[len(data)/2:])
			put(t, files[0], data)
			log, damaged := s.serve(envoy, "serve input.yaml")
			if !slices.Equal(damaged, files) || !strings.Contains(log, filepath.Base(files[0])+" is damaged") {
				t.Errorf("set aside %v, want %v\n%s", damaged, files, log)
			}
		})
	}
}
