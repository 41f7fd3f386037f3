package emissary

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestAttributionLogFields(t *testing.T) {
	t.Parallel()
	const at = " spec.config.attribution_log_fields"
	for name, c := range map[string]struct {
		attribution                 bool
		config, diagnostics, fields string
	}{
		"a field":         {true, `attribution_log_fields: {plan: "%REQ(X-PLAN)%"}`, "", `{"plan":"%REQ(X-PLAN)%"}`},
		"a built-in name": {true, `attribution_log_fields: {tenant: a, b: c}`, "error CH-MODULE-001" + at + ".tenant", `{"b":"c"}`},
		"an open command": {true, `attribution_log_fields: {a: "50%"}`, "error CH-MODULE-001" + at + ".a", `{}`},
		"a list":          {true, `attribution_log_fields: {a: [b]}`, "error CH-MODULE-001" + at + ".a", `{}`},
		"a log format":    {true, `envoy_log_type: json, envoy_log_format: {a: b}`, "info CH-MODULE-002 spec.config.envoy_log_format", "null"},
		"no attribution":  {false, `attribution_log_fields: {a: b}`, "info CH-MODULE-002" + at, "null"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, read := translateModule(t, c.config)
			s := New(Options{Attribution: c.attribution}).newSettings(read.object, nil)
			want(t, &ir.Fragments{Diagnostics: s.diagnostics}, c.diagnostics)
			equal(t, "fields", s.http.AccessLogs[0].JSON, c.fields)
		})
	}
}
