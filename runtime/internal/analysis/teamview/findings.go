package teamview

import (
	"cmp"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/tenantreport"
	"github.com/chancery-gateway/chancery/snapshot"
)

const maxFindings = 50

// The results of findings.
const (
	denied   = "denied"
	reported = "reported"
	warned   = "warned"
	waived   = "waived"
)

// byUrgency keeps the denials in a list that is cut off.
var byUrgency = []string{denied, reported, warned, waived}

// addFindings gives each report the policies' results for the objects of its namespace. It copies no message, because a rule
// can quote any object.
func (in Input) addFindings(reports map[string]tenantreport.Report) {
	if in.Policies == nil {
		return
	}
	publicIDs := map[string]string{}
	for _, p := range in.Policies.Policies {
		if !isUnloadedSource(p) {
			publicIDs[p.ID] = p.ID
		}
	}
	expiries := map[snapshot.Ref]string{}
	for _, x := range in.Exceptions {
		expiries[x.Object.Ref] = x.Spec.Expires
	}
	byNamespace := map[string]map[tenantreport.Finding]bool{}
	for namespace := range reports {
		byNamespace[namespace] = map[tenantreport.Finding]bool{}
	}
	for i := range in.Findings {
		d := &in.Findings[i]
		// An object in an annotation belongs to its author, whatever namespace it names.
		found := byNamespace[cmp.Or(d.ParentNamespace, d.Object.Namespace)]
		if found == nil || d.Policy == "" || coverage.OutcomeOf(d) == coverage.Passing {
			continue
		}
		f := tenantreport.Finding{Object: d.Object.String(), Policy: publicIDs[d.Policy], Result: resultOf(d)}
		if f.Result == waived {
			f.Expires = expiries[d.Related]
		}
		found[f] = true
	}
	for namespace, found := range byNamespace {
		all := slices.SortedFunc(maps.Keys(found), compareFindings)
		r := reports[namespace]
		r.Findings = all[:min(len(all), maxFindings)]
		r.TotalFindings = len(all)
		reports[namespace] = r
	}
}

func resultOf(d *snapshot.Diagnostic) string {
	switch {
	case d.Code == engine.CodeWaived:
		return waived
	case d.Code == engine.CodeDryRun, d.KeepServing:
		return reported
	case d.Code == engine.CodeDenied, d.Severity == snapshot.Error: // The denial of a wildcard route on one host is a warning.
		return denied
	}
	return warned
}

func compareFindings(a, b tenantreport.Finding) int {
	urgency := slices.Index(byUrgency, a.Result) - slices.Index(byUrgency, b.Result)
	return cmp.Or(urgency, cmp.Compare(a.Expires, b.Expires), cmp.Compare(a.Object, b.Object), cmp.Compare(a.Policy, b.Policy))
}
