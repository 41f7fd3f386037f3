package endtoend

import (
	"bytes"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/runtime/command"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
)

// parityObjects are added to every input: a Mapping that a policy denies, one that only Envoy rejects, and a Page from which the
// Wasm module makes another such Mapping.
var parityObjects = join(homePage,
	object("Mapping", "unwanted", `hostname: "*", prefix: /denied/, service: web`),
	object("Mapping", "rejected", `hostname: "*", prefix: /rejected/, service: web, add_request_headers: {x: {value: "`+rejectedByEnvoy+`"}}`))

// restrictsOtherObjects matches the golden cases that could also reject or change parityObjects.
var restrictsOtherObjects = regexp.MustCompile(`kind: (Policy|Tenant|Translator)\b`)

// usualParityCases has the golden cases for each Envoy version. They are named, so that a new case does not replace them.
var usualParityCases = map[string][]string{
	"newest": {"gateway-mistakes", "gateway-shares", "routepolicy-access-log-not-allowed", "two-claims"},
	"oldest": {"fallback-no-rate-limit-server", "ingress-tls", "routepolicy-optional-guards"},
}

// parityCasesOf selects the inputs for one Envoy version. Each takes seconds, so only `make soak` runs them all, and divides the
// unnamed ones between the versions.
func parityCasesOf(version string, all []string) []string {
	usual := append([]string{"corpus"}, usualParityCases[version]...)
	soak := slices.Clone(usual)
	for i, name := range all {
		isOwn := (i%2 == 0) == (version == "newest")
		if isOwn && !slices.Contains(usual, name) {
			soak = append(soak, name)
		}
	}
	return testenv.Effort(usual, usual, soak)
}

type diagnostic struct {
	Severity, Code, Path, Message string
	Object                        struct{ Kind, Namespace, Name string }
}

func (d diagnostic) about() string {
	return snapshot.Ref{Kind: d.Object.Kind, Namespace: d.Object.Namespace, Name: d.Object.Name}.String()
}

// checkOnlyCodes are those that no server reports: unreachable routes, loops, routes without another controller's policy, and the
// fields that a mutation has set.
var checkOnlyCodes = []string{"CH-LINK-036", "CH-LINK-043", "CH-ATTACH-113", "CH-ATTACH-022", "CH-POLICY-064"}

// serverOnlyCode matches the diagnostics about the serving Envoy, the cluster connection, and tenants' endpoints in a cluster.
var serverOnlyCode = regexp.MustCompile(`^CH-(RUN-|KUBE-|TENANT-011)`)

// reportsDenials matches the golden cases with onDeny: report, which is the default of one library policy.
var reportsDenials = regexp.MustCompile(`onDeny: report|library: route_consent`)

// missingServiceCodes are the reports of the entry points that assume no Service.
var missingServiceCodes = []string{"CH-GATEWAY-008", "CH-INGRESS-009", "CH-CLUSTER-009"}

// parseDiagnostics leaves out checkOnlyCodes and serverOnlyCode.
func parseDiagnostics(text string) []diagnostic {
	var doc struct{ Diagnostics []diagnostic }
	json.Unmarshal([]byte(text), &doc) // no diagnostics never equal the expected ones
	return slices.DeleteFunc(sortedDiagnostics(doc.Diagnostics), func(d diagnostic) bool {
		return serverOnlyCode.MatchString(d.Code) || slices.Contains(checkOnlyCodes, d.Code)
	})
}

// withoutPreviewNotes returns the diagnostics of check as the entry points that assume nothing must report them. It verifies the
// rest: a route that is not checked must be a gap in the summary, and only an error in the default namespace mentions the namespace.
// assuming has the objects for which check has assumed a Service.
func withoutPreviewNotes(t *testing.T, checkOutput string) (common []diagnostic, assuming []string) {
	var doc struct{ Summary report.Coverage }
	if err := json.Unmarshal([]byte(checkOutput), &doc); err != nil {
		t.Fatalf("%v\n%s", err, checkOutput)
	}
	for _, d := range parseDiagnostics(checkOutput) {
		message, _, hasNote := strings.Cut(d.Message, "; the object has no namespace, so it is checked in default")
		isErrorInDefault := d.Severity == "error" && d.Object.Namespace == "default"
		if hasNote && !isErrorInDefault {
			t.Errorf("%v should not mention the namespace", d)
		}
		if d.Code == "CH-FILE-303" {
			assuming = append(assuming, d.about())
			continue
		}
		if d.Code != "CH-FILE-304" && d.Code != "CH-FILE-028" {
			d.Message = message
			common = append(common, d)
			continue
		}
		isGap := slices.ContainsFunc(doc.Summary.Gaps, func(g report.Gap) bool { return g.Object == d.about() && g.Reason == d.Message })
		if !isGap || d.Severity != "warning" {
			t.Errorf("%v should be a warning, and a gap in the summary", d)
		}
	}
	return sortedDiagnostics(common), assuming
}

func sortedDiagnostics(ds []diagnostic) []diagnostic {
	slices.SortFunc(ds, func(a, b diagnostic) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	return ds
}

func difference(a, b []diagnostic) []diagnostic {
	return slices.DeleteFunc(slices.Clone(a), func(d diagnostic) bool { return slices.Contains(b, d) })
}

func writeTo(t testing.TB, dir, name, content string) string {
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(content), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

// parityInputs returns each golden case, and the broken corpus as one directory.
func parityInputs(t *testing.T) (names []string, inputs map[string]manifests) {
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	ca, encode := newTestCA(t), base64.StdEncoding.EncodeToString
	cert, key := ca.issue("*.example.com")
	cert2, key2 := ca.issue("other.example")
	keys := strings.NewReplacer("$PEM", strconv.Quote(string(cert)), `"$TRUST"`, strconv.Quote(string(cert)), "$CERT2", encode(cert2), "$KEY2", encode(key2), "$CERT", encode(cert), "$KEY", encode(key))
	corpus := manifests{"frame.yaml": object("Listener", "frame", "port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}") + "---\n" +
		object("Host", "frame", `hostname: "*", requestPolicy: {insecure: {action: Route}}`)}
	broken, _ := filepath.Glob("../../../../testdata/broken/*.[yj]*")
	objects, _ := filepath.Glob("../../../../testdata/broken/objects/*.[yj]*")
	cases, _ := filepath.Glob("../../../../testdata/cases/*/input.yaml")
	if len(broken) < 30 || len(objects) < 20 || len(cases) < 80 {
		t.Fatalf("%d broken files, %d broken objects, %d cases", len(broken), len(objects), len(cases))
	}
	for i, path := range append(broken, objects...) {
		corpus[fmt.Sprint(i, filepath.Base(path))] = strings.ReplaceAll(read(path), "name: bad", fmt.Sprint("name: bad", i))
	}
	names, inputs = []string{"corpus"}, map[string]manifests{"corpus": corpus}
	for _, path := range cases {
		name := filepath.Base(filepath.Dir(path))
		names, inputs[name] = append(names, name), manifests{"input.yaml": keys.Replace(read(path))}
	}
	// Only check validates the routes of a Host whose Secret is unreadable, so parityObjects need an open Host too.
	inputs["refused-secret"]["frame.yaml"] = corpus["frame.yaml"]
	return names, inputs
}

// TestEntryPointsAgree sends the broken corpus and the golden cases through every entry point, with a policy and a Wasm module,
// on the oldest and the newest Envoy. All must report what `check` reports.
func TestEntryPointsAgree(t *testing.T) {
	newest := testenv.Envoy(t)
	cluster := kubetest.Dedicated(t)
	t.Setenv("KUBECONFIG", kubetest.Kubeconfig(t, cluster.Config()))
	policies, permissive, modules := t.TempDir(), t.TempDir(), t.TempDir()
	writeTo(t, policies, "rule.yaml", regoPolicy("admission", `input.object.metadata.name == "unwanted"`, ""))
	writeTo(t, permissive, "rule.yaml", regoPolicy("admission", `input.object.metadata.name == ""`, ""))
	module := writeTo(t, modules, "m.wasm", string(generatorModule("Mapping", `{"hostname":"*","prefix":"/made/","service":"web","add_request_headers":{"x":{"value":"`+rejectedByEnvoy+`"}}}`).Bytes()))
	names, inputs := parityInputs(t)
	for version, envoy := range map[string]string{"newest": newest, "oldest": testenv.OldestEnvoy(t)} {
		// The cases name fixed ports and outside hosts, so Envoy validates them but must not serve them.
		envoy = writeTo(t, t.TempDir(), "envoy", "#!/bin/sh\ncase \"$*\" in *--log-format-escaped*) exec sleep 3600;; esac\nexec '"+envoy+"' \"$@\"\n")
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			for _, name := range parityCasesOf(version, names) {
				t.Run(name, func(t *testing.T) {
					ports := porttest.Free(t, 4)
					p := &parity{t: t, dir: t.TempDir(), health: fmt.Sprint("127.0.0.1:", ports[0]), webhook: fmt.Sprint("127.0.0.1:", ports[3])}
					p.restricted = restrictsOtherObjects.MatchString(inputs[name]["input.yaml"])
					p.servesDenied = reportsDenials.MatchString(inputs[name]["input.yaml"])
					for file, content := range inputs[name].with("parity.yaml", parityObjects) {
						writeTo(t, p.dir, file, content)
					}
					p.flags = []string{"--envoy", envoy, "--policies", policies, "--modules", modules, "--state-dir", t.TempDir(), "--ads-address", "127.0.0.1:0",
						"--health-address", "127.0.0.1", "--health-port", fmt.Sprint(ports[0]), "--admin-port", fmt.Sprint(ports[1]), "--ready-port", fmt.Sprint(ports[2]),
						"--default-listeners", "--gateway-service-template="} // check would assume the chart's values of these.
					out, errs := p.run("check", p.dir, "--format", "json")
					p.want, p.assuming = withoutPreviewNotes(t, out)
					lacksModuleError := name == "corpus" && len(p.errorCodes("Page/app/home")) != 1
					denials := len(p.errorCodes("Mapping/app/unwanted"))
					hasOtherDenials := denials > 1 && !p.restricted
					if denials == 0 || hasOtherDenials || lacksModuleError {
						t.Fatalf("check reports\n%s%s", out, errs)
					}
					p.commands(permissive, policies, module)
					p.server(func() {}, "serve", p.dir)
					p.server(p.reviews, "entrypoint", "--config-dir", p.dir, "--update-status=false", "--webhook-address", p.webhook,
						"--webhook-configuration", p.registerWebhook(cluster))
				})
			}
		})
	}
}

// parity is one input with the diagnostics of `check`.
type parity struct {
	t               *testing.T
	dir             string
	health, webhook string
	// reviewURL returns the secret URL of the webhook, once Chancery has set it.
	reviewURL func() string
	flags     []string
	want      []diagnostic
	// assuming has the objects with a Service that check assumes, and that the other entry points lack.
	assuming []string
	// restricted is set if the input matches restrictsOtherObjects.
	restricted bool
	// servesDenied is set if a Policy has onDeny: report. A server then only warns about its denials.
	servesDenied bool
}

func (p *parity) run(name string, args ...string) (stdout, stderr string) {
	_, stdout, stderr = runCommand(p.t, slices.Concat(strings.Fields(name), p.flags, args)...)
	return stdout, stderr
}

// errorCodes returns the sorted codes of the errors on an object, or of all errors for "".
func (p *parity) errorCodes(object string) (codes []string) {
	for _, d := range p.want {
		if d.Severity == "error" && (object == "" || d.about() == object) {
			codes = append(codes, d.Code)
		}
	}
	return codes
}

var printedError = regexp.MustCompile(`(?s)(?:^|[ \n])error: .*? \[(CH-[A-Z]+-\d+)\]\n`)

// resolvedError matches an error that only the input without the Wasm module has.
var resolvedError = regexp.MustCompile(`(?m)^resolved: .*`)

func (p *parity) expectPrinted(command, text string, want []string) {
	var got []string
	for _, m := range printedError.FindAllStringSubmatch(text, -1) {
		got = append(got, m[1])
	}
	if slices.Sort(got); !slices.Equal(slices.Compact(got), slices.Compact(want)) {
		p.t.Errorf("%s should report %v:\n%s", command, want, text)
	}
}

// clusterObject matches the objects that an API server creates itself. A case's Policy can select them.
var clusterObject = regexp.MustCompile(`^(Namespace/(default|kube-.*)|Service/default/kubernetes)$`)

func (p *parity) expect(command string, got []diagnostic) {
	got = slices.DeleteFunc(got, func(d diagnostic) bool {
		lacksService := slices.Contains(missingServiceCodes, d.Code) && slices.Contains(p.assuming, d.about())
		// For a command, an exception's target may be kept elsewhere.
		lacksTarget := d.Object.Kind == "PolicyException" && strings.Contains(d.Message, " was not found")
		onlyHere := lacksService || lacksTarget || clusterObject.MatchString(d.about())
		return onlyHere && !slices.Contains(p.want, d)
	})
	for i, d := range got {
		// A rule can print all Services, and a cluster has one of its own.
		got[i].Message = strings.Replace(d.Message, `"default/kubernetes", `, "", 1)
		d.Severity = "error"
		if p.servesDenied && d.Code == "CH-POLICY-040" && slices.Contains(p.want, d) {
			got[i] = d
		}
	}
	got = sortedDiagnostics(got)
	if !slices.Equal(got, p.want) {
		p.t.Errorf("%s also reports %v\nand lacks %v", command, difference(got, p.want), difference(p.want, got))
	}
}

func (p *parity) commands(permissive, policies, module string) {
	out, _ := p.run("compile", p.dir, "--emit", "diagnostics")
	p.expect("compile", parseDiagnostics(out))
	if _, errs := p.run("explain", p.dir, "--", "GET", "http://a.test/"); !strings.Contains(errs, fmt.Sprintf("errors in the input: %d;", len(p.errorCodes("")))) {
		p.t.Errorf("explain should count %v: %s", p.errorCodes(""), errs)
	}
	_, errs := p.run("diff", manifests{"ns": "{apiVersion: v1, kind: Namespace, metadata: {name: empty}}"}.file(p.t), p.dir)
	p.expectPrinted("diff", errs, p.errorCodes(""))
	_, errs = p.run("module run", module, "--from", p.dir, "--modules", "")
	p.expectPrinted("module run", resolvedError.ReplaceAllString(errs, ""), p.errorCodes("Page/app/home"))
	out, errs = p.run("policy diff", permissive, policies, "--from", p.dir)
	deniesOnlyIt := strings.Count(out, "-> denied") == 1 && strings.Contains(out, "Mapping/app/unwanted: admitted -> denied")
	if p.restricted { // The case's own rules can already warn about the Mapping, or deny it.
		deniesOnlyIt = strings.Count(out, "new: error rule: denied") == 1 && strings.Contains(out, "Mapping/app/unwanted: ")
	}
	if !deniesOnlyIt {
		p.t.Errorf("policy diff: %s%s", out, errs)
	}
}

// server starts a new process, compares its diagnostics, and calls then while it still runs.
func (p *parity) server(then func(), args ...string) {
	// A child that another test forks holds the earlier server's socket until it calls exec.
	testenv.Eventually(p.t, "the health port is free", func() bool {
		c, err := net.Dial("tcp", p.health)
		if err == nil {
			c.Close()
		}
		return errors.Is(err, syscall.ECONNREFUSED)
	})
	log := &buffer{}
	process := gatewaytest.Run(p.t, command.Run, slices.Concat(args, p.flags, []string{"--shutdown-grace", "10ms"}), io.Discard, log)
	defer process.StopWithCause(supervisor.ErrHurry)
	testenv.Eventually(p.t, args[0]+" publishes", func() bool { return strings.Contains(log.String(), "configuration published") })
	text, err := fetch("http://"+p.health+"/ambassador/v0/diag/?json=true", nil)
	if err != nil {
		p.t.Fatalf("%v\n%s", err, log)
	}
	p.expect(args[0], parseDiagnostics(text))
	then()
}

// registerWebhook stores a configuration without rules, and returns its name.
func (p *parity) registerWebhook(cluster *kubetest.Cluster) string {
	_, port, _ := net.SplitHostPort(p.webhook)
	client, name := kubetest.NewClient(p.t, cluster.Config()), "parity-"+port
	manifest := fmt.Sprintf(`{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: %s},
 webhooks: [{name: admission.chancery.dev, admissionReviewVersions: [v1], sideEffects: None, clientConfig: {url: "https://%s"}}]}`, name, p.webhook)
	client.Apply(manifest)
	p.reviewURL = func() string {
		o, err := client.Of(kubetest.Objects(p.t, []byte(manifest))[0]).Get(p.t.Context(), name, metav1.GetOptions{})
		if err != nil {
			p.t.Fatal(err)
		}
		return o.Object["webhooks"].([]any)[0].(map[string]any)["clientConfig"].(map[string]any)["url"].(string)
	}
	return name
}

// reviews asks the webhook about every object with an error, and the offline review about one that Envoy may reject.
func (p *parity) reviews() {
	s, err := files.Load([]string{p.dir}, nil)
	if err != nil {
		p.t.Fatal(err)
	}
	known := snapshot.Codes()
	for _, kind := range s.Kinds() {
		for o := range s.List(kind) {
			// The webhook takes a reviewed object for the newest, which changes who wins a conflict.
			var codes []string
			allowed := true
			for _, d := range p.want {
				for _, c := range known {
					if c.ID == d.Code && d.Severity == "error" && d.about() == o.String() && (c.Class == snapshot.Invalid || c.Class == snapshot.Denied) {
						codes = append(codes, d.Code)
						allowed = allowed && gatewayapi.ReportedInStatus(&snapshot.Diagnostic{Code: c, Path: d.Path})
					}
				}
			}
			isRejectedByEnvoy := o.String() == "Mapping/app/rejected"
			if len(codes) == 0 && !isRejectedByEnvoy {
				continue
			}
			review := fmt.Appendf(nil, `{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview","request":{"uid":"1","operation":"CREATE","object":%s}}`, o.Raw)
			answers := make([]string, 1)
			testenv.Eventually(p.t, "the webhook answers", func() bool {
				answers[0], err = fetch(p.reviewURL()+"?timeout=30s", review)
				return err == nil && strings.Contains(answers[0], "AdmissionReview") && !strings.Contains(answers[0], "cannot determine the effect")
			})
			if isRejectedByEnvoy {
				out, _ := p.run("check", p.dir, "--admission-review", writeTo(p.t, p.t.TempDir(), "review.json", string(review)))
				answers = append(answers, out)
			}
			for _, text := range answers {
				var answer struct{ Response struct{ Allowed bool } }
				// The webhook only warns about a denial that a later object, such as a RoutePolicy, can end.
				isDeferred := p.restricted && strings.Contains(text, "(not served until ") && !strings.Contains(text, "Forbidden")
				if json.Unmarshal([]byte(text), &answer) != nil || answer.Response.Allowed != (allowed || isDeferred) ||
					slices.ContainsFunc(codes, func(code string) bool { return !strings.Contains(text, code) }) {
					p.t.Errorf("the review of %s should report %v: %s", o, codes, text)
				}
			}
		}
	}
}

// fetch posts a JSON body, or sends a GET without one.
func fetch(url string, body []byte) (string, error) {
	client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	send := client.Get
	if body != nil {
		send = func(url string) (*http.Response, error) {
			return client.Post(url, "application/json", bytes.NewReader(body))
		}
	}
	response, err := send(url)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return string(text), err
}
