package deploy_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/guidetest"
	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// TestClusterGuidesFromFiles covers the pages that run without a cluster. It gives each version of their manifests to one gateway as
// a file, and to another through an API server, with the chart's roles and the webhook. Both must have the same routes, guards and errors.
func TestClusterGuidesFromFiles(t *testing.T) {
	t.Parallel()
	c := startExampleCluster(t)
	// The API server rejects loopback endpoints. Other tests may listen on the ports of the servers that guards call.
	substitute := strings.NewReplacer("[127.0.0.1]", "["+podAddress(t)+"]", "127.0.0.1:", c.address+":")
	withRoutes, withErrors := 0, 0
	for i, example := range guidetest.Examples(t, "../..") {
		objects := slices.DeleteFunc(kubetest.Objects(t, []byte(substitute.Replace(example.Manifests))), needsWasmModule)
		c.writeFile(objects, fmt.Sprintf("version-%03d", i))
		c.deleteOthers(objects)
		want := c.expectSameResult(example.Page, objects)
		withRoutes += min(1, strings.Count(want.routes, "web.shop:80"))
		withErrors += min(1, len(want.codes))
	}
	if withRoutes < 30 || withErrors < 3 {
		t.Errorf("only %d examples have routes, and %d have errors", withRoutes, withErrors)
	}
}

func needsWasmModule(o *unstructured.Unstructured) bool {
	return !regexp.MustCompile(`^(|.*\.k8s\.io|chancery\.dev|getambassador\.io)$`).MatchString(o.GroupVersionKind().Group)
}

// exampleCluster has a second gateway, which reads a file.
type exampleCluster struct {
	*guideCluster
	fromFile *gateway
	file     string
	stored   []*unstructured.Unstructured
}

func startExampleCluster(t *testing.T) *exampleCluster {
	c := &exampleCluster{guideCluster: startGuideCluster(t, nil), file: filepath.Join(t.TempDir(), "all.yaml")}
	config := c.cluster.Config()
	config.WarningHandler = rest.NoWarnings{}
	c.client = kubetest.NewClient(t, config)
	c.client.Apply(kubetest.GatewayAPI(t))
	c.client.Apply(string(deploy.CRDs))
	// The limit is off, as for the gateway that reads the file. The objects of a page arrive at once, not in its order.
	_, err := helm(t, "install", "chancery", "chart", "--namespace", "chancery", "--create-namespace", "--values", gatewayAPIValues,
		"--set", "gatewayClassResource.enabled=false,maxWithdrawnPercent=null", "--kubeconfig", kubetest.Kubeconfig(t, config))
	c.check(err)
	flags := []string{"--adopt-ingress-classes=nginx", "--adopt-gateway-classes=eg", "--drain-time=1s", "--publish-diagnostics=false", "--bind-address"}
	c.pod = startRelease(t, c.cluster, c.client, "chancery", "chancery", append(flags, c.address)...)
	flags = append(flags, strings.Replace(c.address, "127.89.", "127.90.", 1), "--namespace=chancery", "--default-listeners", filepath.Dir(c.file))
	c.fromFile = newGateway(t, config, 0, flags...)
	c.fromFile.args[0] = "serve"
	c.check(os.WriteFile(c.file, fmt.Appendf(nil, versionMarker, "none"), 0o600))
	c.fromFile.start()
	c.fromFile.ready()
	c.pod.ready()
	testenv.Eventually(t, "the webhook rejects an invalid object", func() bool {
		o := kubetest.Objects(t, []byte("{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: a}, spec: {ipDeny: [1.2.3]}}"))[0]
		_, err := c.client.Of(o).Create(t.Context(), o, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return err != nil && diagnosticCode.MatchString(err.Error())
	})
	return c
}

// versionMarker causes only a warning with its name.
const versionMarker = `{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: %s},
 spec: {gatewayClassName: missing, listeners: [{name: http, port: 80, protocol: HTTP}]}}`

func (c *exampleCluster) writeFile(objects []*unstructured.Unstructured, version string) {
	text := fmt.Sprintf(versionMarker, version)
	for _, o := range objects {
		text += "\n---\n" + asJSON(c.t, o.Object)
	}
	c.check(os.Rename(write(c.t, []byte(text)), c.file))
	testenv.Eventually(c.t, "the gateway has read "+version, func() bool { return strings.Contains(c.fromFile.page("?json=true"), version) })
}

// deleteOthers deletes the stored objects that the next version lacks.
func (c *exampleCluster) deleteOthers(next []*unstructured.Unstructured) {
	for _, o := range slices.Backward(c.stored) {
		isSame := func(other *unstructured.Unstructured) bool {
			return o.GetKind() == other.GetKind() && o.GetNamespace() == other.GetNamespace() && o.GetName() == other.GetName()
		}
		if slices.ContainsFunc(next, isSame) {
			continue
		}
		if err := c.client.Of(o).Delete(c.t.Context(), o.GetName(), metav1.DeleteOptions{}); !apierrors.IsNotFound(err) {
			c.check(err)
		}
	}
	c.stored = next
}

// expectSameResult applies the objects, and returns the result from the file.
func (c *exampleCluster) expectSameResult(page string, objects []*unstructured.Unstructured) (want servedResult) {
	var mismatch string
	// A timeout ends the goroutine, so only a deferred call can report the last attempt.
	defer func() {
		if mismatch != "" {
			c.t.Errorf("%s.md: %s", page, mismatch)
		}
	}()
	pending := listenersFirst(objects)
	testenv.Eventually(c.t, page+".md gives the same result in a cluster", func() bool {
		want, mismatch = c.fromFile.result(), ""
		pending = slices.DeleteFunc(pending, func(o *unstructured.Unstructured) bool {
			if namespace := o.GetNamespace(); namespace != "" {
				c.client.Apply("{apiVersion: v1, kind: Namespace, metadata: {name: " + namespace + "}}")
			}
			_, err := c.client.TryApply(o)
			if err != nil && !slices.Contains(want.codes, diagnosticCode.FindString(err.Error())) {
				mismatch = fmt.Sprintf("the file has the errors %v, but the API server returns: %v", want.codes, err)
			}
			return err == nil
		})
		time.Sleep(100 * time.Millisecond)
		if len(pending) > 0 { // The webhook keeps a deliberate error out of the cluster, so only its code can agree.
			return mismatch == ""
		}
		if got := c.pod.result(); got.routes != want.routes || !slices.Equal(got.codes, want.codes) {
			mismatch = fmt.Sprintf("the cluster gives %v\n%s\nbut the file gives %v\n%s", got.codes, got.routes, want.codes, want.routes)
		}
		return mismatch == ""
	})
	return want
}

// listenersFirst returns the order in which to create the objects. A Listener that is a second younger than an Ingress leaves
// the other default listener open, but the objects of a file have no age.
func listenersFirst(objects []*unstructured.Unstructured) []*unstructured.Unstructured {
	var listeners, others []*unstructured.Unstructured
	for _, o := range objects {
		if o.GetKind() == "Listener" {
			listeners = append(listeners, o)
		} else {
			others = append(others, o)
		}
	}
	return append(listeners, others...)
}

// servedResult has the text of the diagnostics page's route tables, and the codes of the errors.
type servedResult struct {
	routes string
	codes  []string
}

var (
	diagnosticCode = regexp.MustCompile(`CH-[A-Z]+-\d+`)
	hostTable      = regexp.MustCompile(`(?s)<details class="host".*?</details>`)
	rowStart       = regexp.MustCompile(`<tr>(<td class="soft">\d+</td>)?|</tbody>`) // without the position
	htmlTags       = regexp.MustCompile(`(\s*<[^>]*>\s*)+`)
)

func (g *gateway) page(query string) string {
	_, body := fetch(g.t, http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d/ambassador/v0/diag/%s", g.health, query))
	return string(body)
}

func (g *gateway) result() servedResult {
	var hosts, codes []string
	page := strings.ReplaceAll(g.page("?view=routes"), fmt.Sprint("127.0.0.1:", g.health), "the health port") // the backend of the probes
	for _, table := range hostTable.FindAllString(page, -1) {
		// The order of guards and of equal matches follows the age of their objects, which a file does not have.
		rows := rowStart.Split(table, -1)
		for i, row := range rows {
			rows[i] = strings.Join(slices.Sorted(slices.Values(htmlTags.Split(row, -1))), "|")
		}
		slices.Sort(rows[1:])
		hosts = append(hosts, strings.Join(rows, "\n"))
	}
	var overview struct {
		Diagnostics []struct{ Severity, Code string }
	}
	if err := json.Unmarshal([]byte(g.page("?json=true")), &overview); err != nil {
		g.t.Fatal(err)
	}
	for _, d := range overview.Diagnostics {
		if d.Severity == "error" {
			codes = append(codes, d.Code)
		}
	}
	slices.Sort(hosts)
	slices.Sort(codes)
	return servedResult{strings.Join(hosts, "\n"), codes}
}
