package policycmd

import (
	"cmp"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/heap"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/compare"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/preview/explanation"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

// decisionChange describes an object on which two sets of policies decide differently.
type decisionChange struct {
	Object string   `json:"object"`
	Tenant string   `json:"tenant"`
	Old    string   `json:"old"`
	New    string   `json:"new"`
	Why    []string `json:"why"`
}

// policyDiff is the output of `chancery policy diff`.
type policyDiff struct {
	Verdicts []decisionChange `json:"verdicts"`
	// Tenants counts the newly denied objects by tenant ("" for none).
	Tenants map[string]int `json:"deniedAnewByTenant"`
	// Removed describes how the requests of each removed route would be handled.
	Removed []access.Removal `json:"removedRoutes"`
	Config  any              `json:"config"`
	Summary *report.Coverage `json:"summary"`
}

func diffCommand(sess *session.Session) *cobra.Command {
	var format string
	var from []string
	c := &cobra.Command{
		Use:   "diff OLD NEW --from PATH",
		Short: "Compare the decisions of two sets of policies",
		Long: `Evaluates the objects in --from with both sets of policies. Prints the changed decisions by tenant, what would answer
the requests of each removed route, and the changes to the Envoy configuration. Use it before moving a policy from
dryrun to warn to deny.

Exit codes: 0 no new denials, 1 new denials, 2 usage error, 3 a policy is invalid.`,
		Example: `  chancery policy diff guardrails/ guardrails-next/ --from manifests/`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) != 2 || len(from) == 0 && !sess.Input.FromCluster {
				return cli.Usage("diff needs the old and the new policies, and --from or --cluster; see %q", c.CommandPath()+" --help")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			defer heap.CollectRarely()()
			oldPolicies, err := sess.ReadOldPolicies(c.Context(), args[:1])
			if err != nil {
				return err
			}
			newPolicies, err := sess.ReadPolicies(c.Context(), args[1:])
			if err != nil {
				return err
			}
			sess.UsePolicies(newPolicies) // its Tenants decide whether --cluster reads Pods
			objects, err := readAllKinds(c.Context(), sess, from)
			if err != nil {
				return err
			}
			var decisions [2]map[snapshot.Ref]*policies.Verdict
			var found []snapshot.Diagnostic
			var results [2]*preview.Result
			sess.Fallbacks = evaluate.Serving(objects.Snapshot)
			for i, s := range []*policies.Supply{oldPolicies, newPolicies} {
				sess.UsePolicies(s)
				r, err := sess.Preview(c.Context(), sess.Config(), objects, nil)
				if err != nil {
					return err
				}
				results[i], found, decisions[i] = r, r.Diagnostics, map[snapshot.Ref]*policies.Verdict{}
				for _, v := range r.Admitter.Verdicts() {
					decisions[i][v.Object.Ref] = r.Decision(v)
				}
			}
			d := &policyDiff{Verdicts: []decisionChange{}, Tenants: map[string]int{}}
			d.compare(decisions[0], decisions[1])
			removed, _ := access.Removed(results[0].Result, results[1].Result, 0, nil)
			d.Removed = append([]access.Removal{}, removed...)
			config := compare.Results(results[0].Result, results[1].Result)
			d.Config, d.Summary = config, results[1].Summary
			if format == "json" {
				err = reportformat.JSON(sess.Out, d)
			} else if err = d.write(sess.Out); err == nil {
				err = config.Write(sess.Out)
			}
			if err != nil {
				return cli.Failure("writing the response: %w", err)
			}
			reportGaps(sess.Env, previewGaps(sess, results[1]), d.Summary)
			if slices.ContainsFunc(found, engine.Faulty) {
				err = &cli.Status{Code: cli.ExitFailure}
			} else if len(d.Tenants) > 0 {
				err = &cli.Status{Code: cli.ExitErrors}
			}
			return sess.Finish(results[1], format, err)
		},
	}
	c.Flags().StringSliceVar(&from, "from", nil, "Manifest `paths` with the objects to evaluate.")
	cli.TextOrJSON(c, &format)
	return c
}

func (d *policyDiff) compare(old, now map[snapshot.Ref]*policies.Verdict) {
	refs := maps.Clone(old)
	maps.Copy(refs, now)
	for _, ref := range slices.SortedFunc(maps.Keys(refs), snapshot.Ref.Compare) {
		before, after := old[ref], now[ref]
		c := decisionChange{Object: ref.String(), Old: explanation.DecisionLabel(before), New: explanation.DecisionLabel(after), Why: []string{}}
		messages := func(v *policies.Verdict) (out []string) {
			if v != nil {
				for _, f := range v.Findings {
					out = append(out, strings.TrimSpace(f.Severity.String()+" "+f.Policy)+": "+f.Message)
				}
				c.Tenant = cmp.Or(v.Tenant, c.Tenant)
			}
			return out
		}
		was, is := messages(before), messages(after)
		for _, s := range is {
			if !slices.Contains(was, s) {
				c.Why = append(c.Why, "new: "+s)
			}
		}
		for _, s := range was {
			if !slices.Contains(is, s) {
				c.Why = append(c.Why, "gone: "+s)
			}
		}
		startsRemoving := c.Old == "denied" && !slices.ContainsFunc(before.Findings, engine.Faulty) && !removes(before) && removes(after)
		if startsRemoving {
			c.Why = append(c.Why, "new: the gateway stops serving the object")
		}
		if len(c.Why) == 0 && c.Old == c.New {
			continue
		}
		if c.New == "denied" && c.Old != "denied" || startsRemoving {
			d.Tenants[c.Tenant]++
		}
		d.Verdicts = append(d.Verdicts, c)
	}
}

// removes reports whether a denial takes the object out of a running gateway. v may be nil.
func removes(v *policies.Verdict) bool {
	return v != nil && v.Denied && slices.ContainsFunc(v.Findings, func(d snapshot.Diagnostic) bool {
		return d.Severity == snapshot.Error && d.Code.Class == snapshot.Denied && !d.KeepPrevious && !d.KeepServing
	})
}

func (d *policyDiff) write(w io.Writer) error {
	var b strings.Builder
	for _, c := range d.Verdicts {
		tenant := ""
		if c.Tenant != "" {
			tenant = " (tenant " + c.Tenant + ")"
		}
		reportformat.Linef(&b, "%s%s: %s -> %s", c.Object, tenant, c.Old, c.New)
		for _, y := range c.Why {
			reportformat.Linef(&b, "    %s", y)
		}
	}
	if len(d.Verdicts) == 0 && d.Summary.RoutesSkipped > 0 {
		reportformat.Linef(&b, "no policy decision changes; %s not checked", report.Count(d.Summary.RoutesSkipped, "route"))
	} else if len(d.Verdicts) == 0 && !d.Summary.Complete {
		b.WriteString("no policy decision changes in the part of the input that could be checked\n")
	} else if len(d.Verdicts) == 0 {
		b.WriteString("no policy decision changes\n")
	}
	for _, t := range slices.Sorted(maps.Keys(d.Tenants)) {
		name := "without a tenant"
		if t != "" {
			name = "of tenant " + t
		}
		s := "s"
		if d.Tenants[t] == 1 {
			s = ""
		}
		reportformat.Linef(&b, "newly denied: %d object%s %s", d.Tenants[t], s, name)
	}
	if len(d.Removed) > 0 {
		b.WriteString("requests of removed routes\n")
	}
	for _, r := range d.Removed {
		reportformat.Linef(&b, "  %s", r)
	}
	_, err := io.WriteString(w, b.String())
	return err
}
