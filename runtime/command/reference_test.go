package command

import (
	"errors"
	"flag"
	"os"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/server"
	"github.com/chancery-gateway/chancery/runtime/deploy"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/docgen"
	"github.com/chancery-gateway/chancery/runtime/internal/server/auditlog"
	"github.com/chancery-gateway/chancery/runtime/internal/server/brake"
	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
	"github.com/chancery-gateway/chancery/runtime/internal/server/metrics"
	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
	"github.com/chancery-gateway/chancery/runtime/internal/system/memory"
	"github.com/chancery-gateway/chancery/wasm"
)

var updatePages = flag.Bool("update", false, "rewrite the generated pages in docs/reference/")

// gatewayMetrics returns a gateway's own metrics, without the collectors in its options.
func gatewayMetrics() *metrics.Metrics {
	m := metrics.New("")
	m.WatchValidator(func() metrics.Validator { return metrics.Validator{} })
	m.Register(new(gateway.Gateway).Collector())
	m.Register(new(memory.Monitor))
	return m
}

// TestReferencePages compares the generated pages with the program. `make generate` runs it with -update.
func TestReferencePages(t *testing.T) {
	quiet(t)
	own, ownErr := deploy.OwnDefinitions()
	emissary, readErr := os.ReadFile("../deploy/crds.yaml")
	kinds, kindsErr := docgen.Kinds(own, emissary)
	values, valuesErr := os.ReadFile("../deploy/chart/values.yaml")
	chart, chartErr := docgen.ChartValues(string(values))
	metricsPage, metricsErr := docgen.Metrics(gatewayMetrics().Describe, new(server.PolicyMetrics).Describe, webhook.NewMeasures(nil).Describe, wasm.Metrics{}.Describe,
		new(brake.Brake).Describe, auditlog.New(nil, "").Dropped.Describe, metrics.DroppedLogLines(nil).Describe)
	schema, schemaErr := os.ReadFile("../../translators/ir/schema.json")
	irPage, irErr := docgen.IR(schema)
	rego, regoErr := docgen.Rego()
	alerts, alertsErr := docgen.Alerts("../deploy/chart/monitoring/alerts.yaml", "../deploy/chart/monitoring/tenant-alerts.yaml")
	code, library, stderr := call(t, "", "policy", "docs")
	if err := errors.Join(ownErr, readErr, kindsErr, valuesErr, chartErr, metricsErr, schemaErr, irErr, regoErr, alertsErr); err != nil || code != exitOK {
		t.Fatal(err, stderr)
	}
	for name, want := range map[string]string{
		"cli.md":                 docgen.CLI(rootCommand(new(cli.Env))),
		"settings.md":            docgen.Settings(),
		"kinds.md":               kinds.Own,
		"emissary-kinds.md":      kinds.Emissary,
		"route-policy-fields.md": kinds.RoutePolicy,
		"chart-values.md":        chart,
		"rego.md":                rego,
		"alerts.md":              alerts,
		"ir.md":                  irPage,
		"metrics.md":             metricsPage,
		"diagnostic-codes.md":    codesPage(),
		"policy-library.md":      library,
	} {
		path := "../../docs/reference/" + name
		if *updatePages {
			if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got, _ := os.ReadFile(path); string(got) != want {
			t.Errorf("docs/reference/%s is missing or out of date; run `make generate`", name)
		}
	}
}
