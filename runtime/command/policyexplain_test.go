package command

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestExplainedEvaluationReplays(t *testing.T) {
	quiet(t)
	manifests := writeFile(t, "in.yaml", everyAPI+`
---
{apiVersion: v1, kind: Namespace, metadata: {name: default, labels: {env: prod}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: m, namespace: default}, spec: {hostname: m.test, requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: m, namespace: default}, spec: {hostname: m.test, prefix: /m/, service: web}}`)
	for point, kind := range map[string]string{"admission": "Mapping", "route": "Mapping", "host": "Host"} {
		rules := writeFile(t, "prod.rego", `# METADATA
# custom:
#   parameters: {type: object, properties: {env: {type: string}}}
#   defaults: {env: prod}
package chancery.`+point+`.prod

warn contains "production" if {
	print("env is", input.namespace.labels.env)
	input.namespace.labels.env == input.parameters.env
	data.chancery.index.namespaces[input.namespace.name]
}
`)
		args := []string{"policy", "explain", rules, "--from", manifests, "--object", kind + "/default/m"}
		if _, out, errs := call(t, "", args...); !strings.Contains(out, "prod.rego:8: env is prod\n") {
			t.Errorf("%s: no print output in\n%s%s", point, out, errs)
		}
		_, out, errs := call(t, "", append(args, "--format", "json")...)
		var e struct {
			Inputs      []json.RawMessage
			Evaluations []struct{ Data json.RawMessage }
		}
		if err := json.Unmarshal([]byte(out), &e); err != nil || len(e.Evaluations) == 0 {
			t.Fatalf("%s: %v\n%s%s", point, err, out, errs)
		}
		test := fmt.Sprintf("package replay_test\n\nread := %s\n\ntest_replay if {\n\tindex := read.chancery.index\n"+
			"\tcount(data.chancery.%s.prod.warn) == 1 with input as %s with data.chancery.index as index\n}\n", e.Evaluations[0].Data, point, e.Inputs[0])
		if err := os.WriteFile(filepath.Join(filepath.Dir(rules), "prod_test.rego"), []byte(test), 0o600); err != nil {
			t.Fatal(err)
		}
		if code, out, errs := call(t, "", "policy", "test", filepath.Dir(rules)); code != exitOK {
			t.Errorf("%s: the replay fails:\n%s%s%s", point, out, errs, test)
		}
	}
}
