package command

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/files"
	"github.com/chancery-gateway/chancery/translators"
)

func (a *app) policyCheckCommand() *cobra.Command {
	var format string
	var from []string
	var failOnWarning bool
	c := &cobra.Command{
		Use:   "check PATH...",
		Short: "Validate policies and evaluate objects against them",
		Long: `Parses policies, checks them for forbidden built-in functions, and type-checks them against the input schemas.
With --from or --cluster, also reads objects as check does, and reports the policy results and the input that was not checked.

Exit codes: 0 success, 1 an object is denied or unreadable, 2 usage error, 3 a policy is invalid, 4 warnings with --fail-on-warning.`,
		Example: `  chancery policy check guardrails/
  chancery policy check guardrails/ --from manifests/ --format sarif`,
		Args: needPaths,
		RunE: func(c *cobra.Command, paths []string) error {
			if !slices.Contains(report.Formats(), format) {
				return usage("--format %q must be one of %s", format, strings.Join(report.Formats(), ", "))
			}
			admitter, r, err := a.previewPolicies(c.Context(), paths, from)
			if err != nil {
				return err
			}
			found, options := a.policyDiagnostics(r), a.reportOptions(format, slices.Concat(paths, from))
			summary := fmt.Sprintf("%s; %s, %s evaluated", report.Summary(found), report.Count(len(admitter.Policies()), "policy"), report.Count(len(admitter.Verdicts()), "object"))
			if len(from) > 0 || a.input.cluster {
				options.Coverage = a.coverage(r)
				summary += "; " + options.Coverage.String()
			}
			if err := report.Write(a.out, format, found, options); err != nil {
				return failure("writing diagnostics: %w", err)
			}
			if format != "json" && format != "sarif" { // these contain the summary
				fmt.Fprintln(a.err, summary)
			}
			return exitStatus(found, failOnWarning)
		},
	}
	c.Flags().StringSliceVar(&from, "from", nil, "Manifest `paths` with the objects to evaluate.")
	c.Flags().StringVar(&format, "format", "text", "Output `format`: "+strings.Join(report.Formats(), ", ")+".")
	c.Flags().BoolVar(&failOnWarning, "fail-on-warning", false, "Exit with 4 if there are warnings.")
	return c
}

// previewPolicies evaluates the policy sources on the objects of from and --cluster.
func (a *app) previewPolicies(ctx context.Context, sources, from []string) (*policies.Admitter, *translators.Result, error) {
	s, err := a.readPolicies(ctx, sources)
	if err != nil {
		return nil, nil, err
	}
	a.activePolicies = func() *policies.Supply { return s } // its Tenants decide whether --cluster reads Pods
	objects, err := a.readAllKinds(ctx, from)
	if err != nil {
		return nil, nil, err
	}
	if a.input.cluster {
		// Like any local file, a Policy of the sources replaces its applied version.
		var replaced []snapshot.Ref
		for _, o := range s.Objects {
			replaced = append(replaced, o.Ref)
		}
		objects = objects.Derive(nil, replaced, objects.Findings())
	}
	return a.evaluatePolicies(ctx, s, objects)
}

// readAllKinds reads the objects for a policy command. Policies can match any kind, so all are kept.
func (a *app) readAllKinds(ctx context.Context, from []string) (*snapshot.Snapshot, error) {
	a.input.KeepUnused = true
	return a.read(ctx, from)
}

// evaluatePolicies compiles the objects with the policies, without an Envoy.
func (a *app) evaluatePolicies(ctx context.Context, s *policies.Supply, objects *snapshot.Snapshot) (*policies.Admitter, *translators.Result, error) {
	a.activePolicies = func() *policies.Supply { return s }
	a.settings.Envoy = "none"
	r, _, err := a.evaluate(ctx, a.config(), objects, false)
	return a.admitter.Load(), r, err
}

// policyDiagnostics returns the diagnostics of the newest result that concern policies and tenancy, or input that they did not see.
func (a *app) policyDiagnostics(r *translators.Result) []snapshot.Diagnostic {
	return slices.DeleteFunc(slices.Clone(r.Diagnostics), func(d snapshot.Diagnostic) bool {
		ofSource := slices.ContainsFunc(a.activePolicies().Findings, func(own snapshot.Diagnostic) bool { return own.Code == d.Code && own.Message == d.Message })
		ofPolicy := d.Policy != "" || inFamily(d, "POLICY", "TENANT")
		return !ofSource && !ofPolicy && !a.hidesFromPolicies(r, d)
	})
}

// previewGaps returns the policyDiagnostics that are not decisions on objects.
func (a *app) previewGaps(r *translators.Result) []snapshot.Diagnostic {
	return slices.DeleteFunc(a.policyDiagnostics(r), func(d snapshot.Diagnostic) bool { return d.Policy != "" && d.Object.Name != "" })
}

// hidesFromPolicies reports whether a diagnostic can explain why a policy was not evaluated on a part of the input.
func (a *app) hidesFromPolicies(r *translators.Result, d snapshot.Diagnostic) bool {
	if d.Severity == snapshot.Info {
		return d.Code == files.Unrendered || d.Code == input.Releases
	}
	if d.Code.Class == snapshot.Unreadable || inFamily(d, "FILE", "KUBE", "EXTEND") {
		return true
	}
	o := cmp.Or(r.Snapshot.Get(d.Object.GroupKind(), d.Object.Namespace, d.Object.Name), &snapshot.Object{Ref: d.Object})
	synthesized := d.Position.File == "" && o.UID == ""
	return !synthesized && len(a.admitter.Load().Skipped(o)) > 0
}

func inFamily(d snapshot.Diagnostic, families ...string) bool {
	return slices.ContainsFunc(families, func(family string) bool { return strings.HasPrefix(d.Code.ID, "CH-"+family+"-") })
}

// reportGaps prints the input that a policy command did not check, and the summary of check.
func (a *app) reportGaps(gaps []snapshot.Diagnostic, coverage *report.Coverage) {
	_ = report.Write(a.err, "text", gaps, report.Options{Colour: terminal(a.err)}) // standard error
	fmt.Fprintln(a.err, coverage)
}
