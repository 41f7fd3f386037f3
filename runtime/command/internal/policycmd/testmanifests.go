package policycmd

import (
	"context"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies"
	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/suite"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/discover"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/preview/policytest"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/snapshot"
)

// addManifestTests evaluates the policies on the manifests, and adds a test for each object.
func addManifestTests(ctx context.Context, in *discover.Reader, tests *suite.Report, s *policies.Supply, run string) error {
	filter, err := regexp.Compile(run)
	if err != nil {
		return cli.Usage("--run: %w", err)
	}
	in.Point = policy.PointAudit // There, a denial removes no object, so it hides no other result.
	usePolicies(in.Session, s)
	isContext := func(file string) bool {
		if file == "" {
			return in.Input.FromCluster && len(in.Paths) > 0
		}
		return isBelow(file, in.Input.With) && !isBelow(file, in.Paths)
	}
	var outcomes discover.Findings[suite.Outcome]
	printed, hasFired, isEmpty := discover.NewDiagnostics(), map[string]bool{}, false
	err = in.Each(ctx, func(p discover.Part) error {
		gaps := previewGaps(p.Session, p.Result)
		printed.Add(p.Name, snapshot.SortDiagnostics(slices.Concat(gaps, mutationWarnings(p.Result)))...)
		isEmpty = isEmpty || len(session.EmptyInput(p.Result)) > 0
		o := policytest.Options{Run: filter, IsContext: isContext, Diagnostics: gaps, HasFired: hasFired, Files: s.Modules}
		printed.Add(p.Name, policytest.ContextDenials(p.Result, o)...)
		outcomes.Add(p.Name, policytest.Run(ctx, tests, p.Result, o)...)
		return nil
	})
	if err != nil {
		return err
	}
	in.PrintDiagnostics(printed)
	in.PrintSummary("")
	switch {
	case slices.ContainsFunc(printed.All, engine.Faulty):
		return &cli.Status{Code: cli.ExitFailure}
	case isEmpty:
		return in.End("", nil)
	case len(hasFired) == 0:
		return cli.Usage("there is no policy to test in the paths or in --from")
	}
	for _, t := range outcomes.All {
		t.Message = reportformat.WithEnvironments(t.Message, outcomes.Environments(t))
		tests.Tests = append(tests.Tests, t)
	}
	tests.NeverFired = slices.DeleteFunc(slices.Sorted(maps.Keys(hasFired)), func(id string) bool { return hasFired[id] })
	return nil
}

// mutationWarnings leaves out the results of warn rules, which the examples expect.
func mutationWarnings(r *preview.Result) []snapshot.Diagnostic {
	return slices.DeleteFunc(slices.Clone(r.Diagnostics), func(d snapshot.Diagnostic) bool {
		return d.Severity != snapshot.Warning || d.Code == engine.CodeWarned || !r.IsAboutMutation(d)
	})
}

// isBelow reports whether a file is one of the paths, or is in one of them.
func isBelow(file string, paths []string) bool {
	return slices.ContainsFunc(paths, func(path string) bool {
		relative, err := filepath.Rel(path, file)
		return err == nil && filepath.IsLocal(relative)
	})
}

// neverFired returns the line that lists the policies without a result, or "".
func neverFired(r *suite.Report) string {
	if len(r.NeverFired) == 0 {
		return ""
	}
	return "policies that never fired: " + strings.Join(r.NeverFired, ", ") + "\n"
}
