package review

import (
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file finds the routes and charts that work only in the base. For check, which has no base, they are warnings and gaps.

// addBrokenRoutes replaces the warnings about those routes with errors.
func (r *reviewer) addBrokenRoutes(c *preview.Comparison) {
	for _, broken := range c.BrokenRoutes() {
		isSame := func(d snapshot.Diagnostic) bool {
			isSameField := strings.HasPrefix(d.Path, broken.Path) || strings.HasPrefix(broken.Path, d.Path+".")
			return d.Object == broken.Object && d.Policy == "" && isSameField
		}
		r.report.Warnings = slices.DeleteFunc(r.report.Warnings, isSame)
		if !slices.ContainsFunc(r.report.Errors, isSame) {
			r.report.Errors = append(r.report.Errors, broken)
		}
	}
}

func (r *reviewer) addBrokenCharts(now *input.Revision) {
	for _, release := range r.releases.Broken() {
		at := snapshot.Diagnostic{Object: release.Owner.Ref, Position: release.Position}
		if !now.Accepts(input.Gap{Diagnostic: at}) {
			r.report.BrokenCharts = union(r.report.BrokenCharts, []string{cmp.Or(release.Dir, release.Chart.Name())})
		}
	}
}
