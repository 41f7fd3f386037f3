package status

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
)

func TestPolicyReportHasOnlySeveritiesOfTheCRD(t *testing.T) {
	t.Parallel()
	object := &snapshot.Object{Ref: snapshot.Ref{Kind: "Service", Namespace: "shop", Name: "web"}, UID: "1"}
	for severity, isValid := range map[string]bool{"critical": true, "high": true, "medium": true, "low": true, "info": true, "urgent": false, "": false} {
		t.Run("severity "+severity, func(t *testing.T) {
			text := fmt.Appendf(nil, "# METADATA\n# custom: {id: own, severity: %q}\npackage chancery.admission.p\ndeny contains \"x\"\n", severity)
			report := toJSON(policyReports(Observation{
				Snapshot: snapshot.Empty().Derive([]*snapshot.Object{object}, nil, nil),
				Policies: engine.NewLoader().Load(engine.Input{Modules: []engine.Module{{File: "p.rego", Text: text}}}),
				Findings: []snapshot.Diagnostic{{Code: engine.CodeDryRun, Policy: "own", Object: object.Ref}},
			})["shop"])
			want := `"result":"fail","message"`
			if isValid {
				want = `"severity":"` + severity + `"`
			}
			if !strings.Contains(report, want) {
				t.Errorf("%s is missing from %s", want, report)
			}
		})
	}
}
