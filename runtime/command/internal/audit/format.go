package audit

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/system/redact"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Formats are the names that Write accepts.
var Formats = []string{"text", "json", "csv", "html", "sarif"}

// Write writes the report in one of the Formats.
func (r *Report) Write(w io.Writer, format string, o report.Options) error {
	if format == "sarif" {
		o.Coverage = r.Summary
		return report.Write(w, format, r.violations(), o)
	}
	w, r = redact.Fields(w, r)
	switch format {
	case "json":
		return reportformat.JSON(w, r)
	case "csv":
		return r.writeCSV(w)
	case "html":
		return r.writeHTML(w)
	}
	return r.writeText(w, o.Colour)
}

// String returns the counts, as in "1 fail, 0 skipped, 0 waived, 7 pass".
func (t totals) String() string {
	return fmt.Sprintf("%d fail, %d skipped, %d waived, %d pass", t[fail], t[skipped], t[waived], t[pass])
}

func (r *Report) writeText(w io.Writer, colored bool) error {
	var exceptions [][]string
	for _, x := range r.Exceptions {
		if x.TargetMissing {
			x.Target += " (does not exist)"
		}
		exceptions = append(exceptions, []string{x.Name, x.State, x.Policy, x.Target, x.Owner, x.Expires, x.Scope})
	}
	parts := []string{
		report.Count(len(r.Policies), "policy") + ": " + r.Total.color().Paint(r.Total.String(), colored) + "\n",
		countTable("POLICY", r.Policies), countTable("TENANT", r.Tenants), paintResults(r.resultTable(), colored),
		reportformat.Table("EXCEPTION STATE POLICY TARGET OWNER EXPIRES SCOPE", exceptions),
	}
	_, err := io.WriteString(w, strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "\n"))
	return err
}

func countTable(title string, byName map[string]totals) string {
	if len(byName) == 1 && byName[""] != nil {
		return "" // Without tenants, it would repeat the total.
	}
	var rows [][]string
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		row := []string{name}
		for _, outcome := range byUrgency {
			row = append(row, fmt.Sprint(byName[name][outcome]))
		}
		rows = append(rows, row)
	}
	return reportformat.Table(title+" FAIL SKIPPED WAIVED PASS", rows)
}

// resultTable has one row for all policies that skip an object for the same reason.
func (r *Report) resultTable() string {
	const policyColumn, severityColumn = 1, 5
	var rows [][]string
	skippedRows := map[[2]string][]string{}
	for _, one := range r.Open() {
		row := []string{one.Result, one.Policy, one.Object, one.Tenant, one.Owner, one.Severity, one.Host, one.Path, one.File,
			one.Scope, one.Created, one.Text()}
		if key := [2]string{one.Object, one.Text()}; one.Result == skipped {
			if first := skippedRows[key]; first != nil {
				first[policyColumn], first[severityColumn] = joinLists(first[policyColumn], one.Policy), joinLists(first[severityColumn], one.Severity)
				continue
			}
			skippedRows[key] = row
		}
		rows = append(rows, row)
	}
	return reportformat.Table("RESULT POLICY OBJECT TENANT OWNER SEVERITY HOST PATH FILE SCOPE SINCE MESSAGE", rows)
}

func (r *Report) writeCSV(w io.Writer) error {
	rows := [][]string{strings.Fields("policy object result tenant owner severity enforcement message position host path file exception scope created expires")}
	for _, one := range r.Results {
		rows = append(rows, []string{one.Policy, one.Object, one.Result, one.Tenant, one.Owner, one.Severity, string(one.Enforcement), one.Text(), one.Position,
			one.Host, one.Path, one.File, one.Exception, one.Scope, one.Created, one.Expires})
	}
	return reportformat.CSV(w, rows)
}

// violations returns a diagnostic for each failed result, with its policy in place of the diagnostic code.
func (r *Report) violations() (out []snapshot.Diagnostic) {
	rules := map[string]*snapshot.Code{}
	for _, one := range r.Results[:r.Total[fail]] {
		if rules[one.Policy] == nil {
			title := cmp.Or(one.meta.Title, one.Policy)
			rules[one.Policy] = &snapshot.Code{ID: one.Policy, Title: title, Cause: cmp.Or(one.meta.Description, title), Cure: engine.CodeDenied.Cure}
		}
		d := slices.MinFunc(one.diagnostics, func(x, y snapshot.Diagnostic) int { return cmp.Compare(x.Severity, y.Severity) })
		d.Code, d.Message = rules[one.Policy], one.Text()
		out = append(out, d)
	}
	return out
}
