package command

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// startIssuer serves a discovery document and keys.
func startIssuer(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/keys" {
			fmt.Fprint(w, `{"keys": [{"kty": "OKP", "crv": "Ed25519", "x": "cmVwbGFjZSB0aGlzIHdpdGggYSBwdWJsaWMga2V5ISE"}]}`)
			return
		}
		fmt.Fprintf(w, `{"issuer": "%[1]s", "authorization_endpoint": "%[1]s/authorize", "token_endpoint": "%[1]s/token", "jwks_uri": "%[1]s/keys",
			"end_session_endpoint": "%[1]s/logout"}`, "http://"+r.Host)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// dumpOf serves a site until Envoy has its discovered URLs and fetched keys. args select the same configuration for diff.
func dumpOf(t *testing.T, envoy string, flags ...string) (dump string, s site, args []string) {
	p := porttest.Free(t, 5)
	s = newSite(t, p[3], p[4], startIssuer(t))
	serve := gatewaytest.Ports{Health: p[0], Admin: p[1], Ready: p[2]}.Args([]string{"serve", s.file(t)},
		slices.Concat([]string{"--envoy", envoy, "--validator=false", "--state-dir", t.TempDir()}, flags)...)
	process := gatewaytest.Run(t, Run, serve, io.Discard, &gatewaytest.Log{})
	defer process.Stop()
	gatewaytest.AwaitReady(t, p[0])
	args = slices.Concat([]string{"--bind-address", "127.0.0.1", "--health-port", fmt.Sprint(p[0])}, flags)
	path := s.file(t)
	// Envoy applies the resources one type after the other, so only the comparison itself can tell that it has them all.
	var out string
	defer func() { gatewaytest.PrintIfFailed(t, out) }()
	testenv.Eventually(t, "the dump equals the compiled configuration", func() bool {
		dump = fetch(t, fmt.Sprintf("http://127.0.0.1:%d/config_dump", p[1]))
		if !strings.Contains(dump, "/logout") || strings.Count(dump, "/chancery.remote") < 2 {
			return false
		}
		_, stdout, stderr := runWithoutEnvoy(t, dump, slices.Concat([]string{"diff", "--running", "-", path}, args)...)
		out = stdout + stderr
		return strings.HasPrefix(stdout, "There is no difference.")
	})
	return dump, s, args
}

func fetch(t *testing.T, url string) string {
	response, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

func TestADumpDiffersOnlyInTheEdit(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		envoy func(testing.TB) string
		flags []string
	}{
		"newest Envoy":          {testenv.Envoy, []string{"--traffic-attribution"}},
		"incremental listeners": {testenv.Envoy, []string{"--incremental-listeners"}},
		"oldest Envoy":          {testenv.OldestEnvoy, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dump, s, args := dumpOf(t, c.envoy(t), c.flags...)
			r := diff(t, dump, append(args, s.edited(t, "token", "[a]", "[b]").file(t))...)
			testenv.EqualLines(t, linesOf(r), "chancery.slot/jwt.providers[*].audiences: (hidden) -> (hidden): HTTPRoute/default/token")
			testenv.Equal(t, "not compared", r.NotCompared,
				[]string{"Secrets", "fetched keys", "values that Envoy redacts", "discovered URLs", "endpoints", "the bootstrap", "Envoy itself"})
		})
	}
}

// withoutSection removes a part of a dump, such as "RoutesConfigDump".
func withoutSection(t *testing.T, dump, section string) string {
	var document map[string][]json.RawMessage
	if err := json.Unmarshal([]byte(dump), &document); err != nil {
		t.Fatal(err)
	}
	document["configs"] = slices.DeleteFunc(document["configs"], func(part json.RawMessage) bool { return bytes.Contains(part, []byte("."+section)) })
	text, err := json.Marshal(document)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestAnUnusableFileIsAnErrorThatQuotesNothing(t *testing.T) {
	t.Parallel()
	dump, s, _ := dumpOf(t, testenv.Envoy(t))
	path := s.file(t)
	for name, c := range map[string]struct{ content, reason string }{
		"empty":            {"", "not a complete JSON object"},
		"cut":              {dump[:strings.Index(dump, "s3cretHeader")+8], "not a complete JSON object"},
		"two dumps":        {dump + dump, "not a complete JSON object"},
		"other JSON":       {`{"s3cret": 1}`, "neither Envoy's /config_dump nor"},
		"other shape":      {`{"resources": {"s3cret": [1, [], {"@type": 2}]}}`, "no listener"},
		"foreign":          {strings.ReplaceAll(dump, "dev.chancery.", "org.other."), "Chancery does not configure"},
		"warming":          {strings.Replace(dump, `"active_state"`, `"warming_state"`, 1), "still warming"},
		"no bootstrap":     {withoutSection(t, dump, "BootstrapConfigDump"), "without a query"},
		"no listeners":     {withoutSection(t, dump, "ListenersConfigDump"), "no listener"},
		"no route configs": {withoutSection(t, dump, "RoutesConfigDump"), "refers to a RouteConfiguration"},
		"no clusters":      {withoutSection(t, dump, "ClustersConfigDump"), "refers to a Cluster"},
	} {
		code, out, errs := runWithoutEnvoy(t, c.content, "diff", "--running", "-", path)
		errs = strings.Join(strings.Fields(errs), " ")
		if code != 2 || out != "" || !strings.Contains(errs, "standard input") || !strings.Contains(errs, c.reason) || strings.Contains(errs, "s3cret") {
			t.Errorf("%s: got exit code %d, want 2 and %q:\n%s%s", name, code, c.reason, out, errs)
		}
	}
}

func TestUsageErrors(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"--running dump.json":              "PATH... or --cluster",
		"--running= site.yaml":             "needs a file",
		"--running - -":                    "only one of",
		"--running - --access site.yaml":   "cannot be combined",
		"--running absent.json other.yaml": "absent.json",
	} {
		code, _, errs := runWithoutEnvoy(t, "", append([]string{"diff"}, strings.Fields(line)...)...)
		if code != 2 || !strings.Contains(errs, want) {
			t.Errorf("%s: got exit code %d, want 2 and %q:\n%s", line, code, want, errs)
		}
	}
}
