package endtoend

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

const comparisonData = "testdata/nginx-comparison/"

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// comparisonBackend describes each request in the headers of its response. closed holds the x-close values that it has seen.
func comparisonBackend(t *testing.T, name string, closed *sync.Map) *backend {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if id := r.Header.Get("X-Close"); id != "" {
			if _, seen := closed.LoadOrStore(id, true); !seen {
				panic(http.ErrAbortHandler)
			}
		}
		w.Header().Set("Backend", name+" "+r.RequestURI)
		w.Header().Set("Received", strings.ReplaceAll(headerLines("", r.Header), "\n", " | "))
		if strings.HasSuffix(r.URL.Path, "/large-header") {
			w.Header().Set("X-Large", strings.Repeat("x", 100<<10))
		}
	}))
	t.Cleanup(s.Close)
	return &backend{port: s.Listener.Addr().(*net.TCPAddr).Port}
}

// comparedProxy is nginx or Chancery.
type comparedProxy struct{ clear, secure int }

// outcome sends a request of requests.yaml byte for byte, and describes the response.
func (p comparedProxy) outcome(request string) string {
	parts := strings.Split(request, " | ")
	words := append(strings.Fields(parts[0]), "HTTP/1.1")
	scheme, rest, _ := strings.Cut(words[1], "://")
	serverName, path, _ := strings.Cut(rest, "/")
	host, headers, show := serverName, "", []string(nil)
	for _, part := range parts[1:] {
		switch key, value, _ := strings.Cut(part, ": "); key {
		case "host":
			host = value
		case "SHOW":
			show = append(show, value)
		case "HEADERS":
			n, _ := strconv.Atoi(value)
			for i := range n {
				headers += fmt.Sprintf("x-%d: x\r\n", i)
			}
		default:
			headers += part + "\r\n"
		}
	}
	if host != "" {
		headers = "host: " + host + "\r\n" + headers
	}
	conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", map[string]int{"http": p.clear, "https": p.secure}[scheme]))
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(testenv.Timeout))
	if scheme == "https" {
		conn = tls.Client(conn, &tls.Config{ServerName: serverName, InsecureSkipVerify: true})
	}
	fmt.Fprintf(conn, "%s /%s %s\r\n%s\r\n", words[0], path, words[2], headers)
	r, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return err.Error()
	}
	result := []string{cmp.Or(r.Header.Get("Backend"), strconv.Itoa(r.StatusCode)), r.Header.Get("Location")}
	for _, item := range show {
		switch side, name, _ := strings.Cut(item, " "); side {
		case "<":
			result = append(result, r.Header.Get(name))
		case ">":
			result = append(result, strings.TrimSuffix(lineAfter("\n"+strings.ReplaceAll(r.Header.Get("Received"), " | ", "\n"), name+": "), " |"))
		default:
			result = append(result, conn.(*tls.Conn).ConnectionState().PeerCertificates[0].DNSNames[0])
		}
	}
	return strings.Join(strings.Fields(strings.Join(result, " ")), " ")
}

// startNginx runs nginx with the configuration in comparisonData and the files that it refers to.
func startNginx(t *testing.T, ports map[string]int, files map[string][]byte) {
	for _, name := range []string{"nginx.conf", "listen.conf", "location.conf"} {
		text := readText(t, comparisonData+name)
		for key, port := range ports {
			text = strings.ReplaceAll(text, "{{"+key+"}}", fmt.Sprint("127.0.0.1:", port))
		}
		files[name] = []byte(text)
	}
	runNginx(t, files)
	testenv.Eventually(t, "nginx serves", func() bool {
		return comparedProxy{clear: ports["CLEAR"]}.outcome("GET http://shop.test/api") == "a /api"
	})
}

// runNginx runs nginx in a new directory with the files, which include nginx.conf.
func runNginx(t *testing.T, files map[string][]byte) (dir string) {
	binary, _ := exec.LookPath("nginx")
	if binary == "" {
		binary, _ = exec.LookPath("/usr/sbin/nginx")
	}
	if binary == "" {
		testenv.Missing(t, "nginx is not installed")
	}
	dir = t.TempDir()
	for name, content := range files {
		put(t, filepath.Join(dir, name), content)
	}
	cmd, log := exec.Command(binary, "-p", dir, "-c", filepath.Join(dir, "nginx.conf"), "-e", "stderr"), &buffer{}
	cmd.Stderr = log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		if cmd.Wait(); t.Failed() {
			t.Log("nginx: ", log.String())
		}
	})
	return dir
}

// TestComparisonWithNginx sends the same requests to nginx and to Chancery with the ingress-nginx module. Each difference must be
// in the migration report and in the manual.
func TestComparisonWithNginx(t *testing.T) {
	testenv.Integration(t)
	testenv.Envoy(t)
	p, ca, modules, closed := porttest.Free(t, 6), newTestCA(t), t.TempDir(), new(sync.Map)
	nginx, chancery := comparedProxy{p[0], p[1]}, comparedProxy{p[2], p[3]}
	ports, files := map[string]int{"CLEAR": p[0], "SECURE": p[1], "DOWN": p[4], "NONE": p[5]}, map[string][]byte{}
	shared := []string{service("down", &backend{port: p[4]})}
	for _, name := range []string{"a", "b", "c"} {
		b := comparisonBackend(t, name, closed)
		ports[strings.ToUpper(name)], shared = b.port, append(shared, service(name, b))
	}
	for name, host := range map[string]string{"default": "default.test", "own": "own.test", "wild": "*.wild.test"} {
		cert, key := ca.issue(host)
		files[name+".pem"], shared = slices.Concat(cert, key), append(shared, ca.secret(name, host))
	}
	startNginx(t, ports, files)

	put(t, filepath.Join(modules, "ingress-nginx.wasm"), wasmtest.Example(t, "../../ingressnginx", "1.0.0"))
	put(t, filepath.Join(modules, "ingress-nginx.json"), []byte(`{"settings": {"config": {"proxy-buffer-size": "128k", "use-gzip": "false"}}}`))
	flags := []string{"--modules", modules, "--adopt-ingress-classes", "nginx", "--default-certificate", "app/default"}
	g := start(t, map[string]string{"all.yaml": join(
		object("Listener", "clear", fmt.Sprintf("port: %d, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", chancery.clear)),
		object("Listener", "tls", fmt.Sprintf("port: %d, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", chancery.secure)),
		join(shared...), strings.ReplaceAll(join(shared...), "namespace: app", "namespace: bank"), readText(t, comparisonData+"ingresses.yaml"),
	)}, flags...)
	var report bytes.Buffer
	code := command.Run(t.Context(), slices.Concat([]string{"chancery", "check", "--state-dir", g.state, g.dir}, flags), strings.NewReader(""), &report, &report)
	oneLine := func(text string) string { return strings.Join(strings.Fields(strings.ReplaceAll(text, "`", "")), " ") }
	reported, manual := oneLine(report.String()), oneLine(readText(t, "../../../../docs/guides/ingress-nginx-migration.md"))
	if code != 0 || strings.Count(reported, `"use-gzip" is not applied`) != 1 {
		t.Errorf("want no error and one warning about use-gzip, got exit code %d:\n%s", code, &report)
	}

	var requests [][]string
	if err := yaml.UnmarshalStrict([]byte(readText(t, comparisonData+"requests.yaml")), &requests); err != nil {
		t.Fatal(err)
	}
	for _, r := range requests {
		want := map[comparedProxy]string{nginx: r[1], chancery: r[1]}
		if len(r) > 2 {
			if want[chancery] = r[2]; !strings.Contains(reported, r[3]) || !strings.Contains(manual, r[3]) {
				t.Errorf("%s: the migration report and the manual must contain %q", r[0], r[3])
			}
		}
		for name, proxy := range map[string]comparedProxy{"nginx": nginx, "Chancery": chancery} {
			closed.Clear()
			if got := proxy.outcome(r[0]); got != want[proxy] {
				t.Errorf("%s: %s: got %q, want %q", r[0], name, got, want[proxy])
			}
		}
	}
}
