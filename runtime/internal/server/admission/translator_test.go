package admission

import (
	"fmt"
	"testing"
)

func TestRegoTranslatorIsRejectedWithTheReason(t *testing.T) {
	t.Parallel()
	translator := func(rules, more string) string {
		return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: t, namespace: edge}, spec: {%s source: {rego: %q},
		grant: {namespaces: ["*"], writes: [{kind: xds/envoy.config.cluster.v3.Cluster}]}}}`, more, "package chancery.translate.t\n\n"+rules)
	}
	const valid = `mutate contains {"op": "set", "path": "/connectTimeout", "value": "1s"}`
	c := newCluster(t)
	c.expect(translator(valid, ""), "", true, "")
	c.expect(translator(valid+" if {", ""), translator(valid, ""), false, "source.rego:3: ")
	c.expect(translator(valid, "settings: {a: 1},"), "", false, "settings: not allowed with source.rego")
	c.expect(translator(valid, "phases: [attach],"), "", false, "no phase attach")
	c.reviewer.config().Settings.ModuleKeys = "keys"
	c.expect(translator(valid, ""), "", false, "not allowed with --module-keys")
}
