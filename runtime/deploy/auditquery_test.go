package deploy_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/snapshot/source/kube/kubetest"
)

// whoChanged runs the manual's query on a log, and returns the operation and user of each change of an object.
func whoChanged(t *testing.T, log, object string) (changes []string) {
	t.Helper()
	page, err := os.ReadFile("../../docs/reference/audit-record.md")
	if err != nil {
		t.Fatal(err)
	}
	query := regexp.MustCompile(`(?s)### Who changed it\?.*?\n\$ (jq .*? audit.jsonl)\n`).FindSubmatch(page)[1]
	records := regexp.MustCompile(`(?m)^{"audit":.*\n`).FindAllString(log, -1)
	cmd := exec.Command("sh", "-c", string(query))
	cmd.Dir = t.TempDir()
	if err := os.WriteFile(filepath.Join(cmd.Dir, "audit.jsonl"), []byte(strings.Join(records, "")), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for line := range strings.Lines(string(out)) {
		if fields := strings.SplitN(strings.TrimSpace(line), " ", 4); fields[2] == object {
			changes = append(changes, fields[1]+" "+fields[3])
		}
	}
	return changes
}

func TestAuditQueryNamesTheUserOfEachReviewedEdit(t *testing.T) {
	c := clusterWithCRDs(t)
	admin := kubetest.NewClient(t, c.Config())
	admin.Apply("{apiVersion: v1, kind: Namespace, metadata: {name: shop}}")
	admin.Apply(`{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: l, namespace: shop},
  spec: {port: 8080, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: SELF}}}}`)
	g, author := guarded(t, c, admin, "shop", 8080, "--envoy", "none", "--label-selector", "owner!=other")
	author.editHook(func(hook map[string]any) {
		hook["rules"] = append(hook["rules"].([]any), map[string]any{"apiGroups": []any{"gateway.networking.k8s.io"},
			"apiVersions": []any{"*"}, "operations": []any{"*"}, "resources": []any{"*"}})
		hook["matchConditions"] = []any{map[string]any{"name": "reviewed", "expression": "request.userInfo.username != 'unreviewed'"}}
	})
	users := map[string]*kubetest.Client{}
	for _, name := range []string{"anna", "ben", "carl", "unreviewed"} {
		config := c.Config()
		config.Impersonate = rest.ImpersonationConfig{UserName: name, Groups: []string{"system:masters"}}
		config.WarningHandler = rest.NoWarnings{}
		users[name] = kubetest.NewClient(t, config)
	}
	kubetest.Eventually(t, waitTimeout, "the edited webhook applies", func(ctx context.Context) bool {
		invalid := author.object("v3alpha1", "Mapping", "probe", `hostname: "*", prefix: "/(", prefix_regex: true, service: s`)
		_, err := users["unreviewed"].Of(invalid).Create(ctx, invalid, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return err == nil
	})

	const grant = `{apiVersion: gateway.networking.k8s.io/%s, kind: ReferenceGrant, metadata: {name: %[1]s, namespace: shop},
  spec: {from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: blog}], to: [{group: "", kind: Service}]}}`
	const host = `{apiVersion: getambassador.io/%s, kind: Host, metadata: {name: %[1]s, namespace: shop},
  spec: {hostname: %[1]s.test, acmeProvider: {authority: none}}}`
	for _, manifest := range []string{
		fmt.Sprintf(grant, "v1"), fmt.Sprintf(grant, "v1beta1"), fmt.Sprintf(host, "v2"), fmt.Sprintf(host, "v3alpha1"),
	} {
		o := kubetest.Objects(t, []byte(manifest))[0]
		t.Run(o.GetKind()+" "+o.GetName(), func(t *testing.T) {
			check := func(_ *unstructured.Unstructured, err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			patch := func(user, metadata string) {
				t.Helper()
				body := []byte(`{"metadata":` + metadata + `}`)
				check(users[user].Of(o).Patch(t.Context(), o.GetName(), types.MergePatchType, body, metav1.PatchOptions{}))
			}
			var want []string
			expect := func(change string) {
				t.Helper()
				want = append(want, change)
				var got []string
				kubetest.Eventually(t, waitTimeout, "the record has "+change, func(context.Context) bool {
					got = whoChanged(t, g.log.String(), o.GetKind()+"/shop/"+o.GetName())
					return len(got) >= len(want)
				})
				if strings.Join(got, ", ") != strings.Join(want, ", ") {
					t.Fatalf("got %q, want %q", got, want)
				}
			}
			check(users["anna"].Of(o).Create(t.Context(), o, metav1.CreateOptions{}))
			expect("CREATE anna")
			patch("ben", `{"labels":{"owner":"ben"}}`)
			expect("UPDATE ben")
			patch("unreviewed", `{"labels":{"owner":"unknown"}}`)
			expect("UPDATE not reviewed")
			patch("carl", `{"labels":{"owner":"other"}}`)
			expect("DELETE carl")
			patch("anna", `{"labels":{"owner":"anna"}}`)
			expect("CREATE anna")

			foreground := metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationForeground)}
			check(nil, users["ben"].Of(o).Delete(t.Context(), o.GetName(), foreground))
			check(nil, users["anna"].Of(o).Delete(t.Context(), o.GetName(), foreground))
			patch("carl", `{"finalizers":null}`) // as the garbage collector does
			expect("DELETE ben")
		})
	}
}
