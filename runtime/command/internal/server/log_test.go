package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Of thousands of info diagnostics with one code, the first few are logged and the rest are counted. No error is omitted.
func TestLogDiagnosticsLimitsInfos(t *testing.T) {
	note, errorCode := &snapshot.Code{ID: "CH-TEST-001"}, &snapshot.Code{ID: "CH-TEST-002"}
	var ds []snapshot.Diagnostic
	for i := range 3000 {
		ds = append(ds, snapshot.Diagnostic{Severity: snapshot.Info, Code: note, Message: "kept", Object: snapshot.Ref{Kind: "Mapping", Name: fmt.Sprint("m", i)}})
	}
	for i := range 40 {
		ds = append(ds, snapshot.Diagnostic{Severity: snapshot.Error, Code: errorCode, Message: fmt.Sprintf("wrong %d.", i)})
	}
	for _, format := range []string{"text", "json"} {
		var out strings.Builder
		srv := &process{Env: &cli.Env{Err: &out, Settings: &settings.Settings{LogFormat: format}}}
		log := newLogger(&out, "info", format)
		srv.logDiagnostics(log, ds, ds[:maxInfosPerCode+1])
		got := out.String()
		for i := range 40 {
			if !strings.Contains(got, fmt.Sprintf("wrong %d.", i)) {
				t.Errorf("%s: error %d is not reported", format, i)
			}
		}
		if n := strings.Count(got, "kept"); n != 2*maxInfosPerCode {
			t.Errorf("%s: %d info diagnostics are reported, want %d", format, n, 2*maxInfosPerCode)
		}
		for _, want := range map[string][]string{
			"text": {"\ninfo: 2990 more with the same code [CH-TEST-001]\n", "resolved: info: 1 more with the same code [CH-TEST-001]\n"},
			"json": {`"more":2990`, `"more":1`},
		}[format] {
			if !strings.Contains(got, want) {
				t.Errorf("%s: %q is not reported", format, want)
			}
		}
	}
}
