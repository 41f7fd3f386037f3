package policycmd

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/heap"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/trace"
	"github.com/chancery-gateway/chancery/runtime/internal/load"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/preview/explanation"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/snapshot"
)

func explainCommand(sess *session.Session) *cobra.Command {
	var object, format string
	var from []string
	c := &cobra.Command{
		Use:   "explain [POLICIES...] --from PATH --object KIND/NS/NAME",
		Short: "Show the policy decisions on an object, and why a rule did not fire",
		Long: `Shows the policy decisions on an object, and why a rule did not fire.
POLICIES defaults to --policies. The Policy objects of the input apply too.`,
		Example: `  chancery policy explain guardrails/ --from manifests/ --object HTTPRoute/shop/cart`,
		Args: func(c *cobra.Command, _ []string) error {
			hasInput := len(from) > 0 || sess.Input.FromCluster
			if object == "" || !hasInput {
				return cli.Usage("explain needs --from and --object, or --cluster in place of --from; see %q", c.CommandPath()+" --help")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			defer heap.CollectRarely()()
			if format != "text" && format != "json" {
				return cli.Usage("--format %q must be \"text\" or \"json\"", format)
			}
			if len(args) == 0 {
				args = load.List(sess.Settings.Policies)
			}
			if err := readPolicies(c.Context(), sess, args); err != nil {
				return err
			}
			r, _, err := sess.PreviewPaths(c.Context(), from)
			if err != nil {
				return err
			}
			sess.ReportUnchecked(r)
			reportIneffectiveRules(sess.Env, sess.Policies(), r.Diagnostics)
			found := trace.Find(r.Snapshot, object)
			if len(found) == 0 {
				return cli.Usage("there is no object %q in the input; write it as KIND/NAMESPACE/NAME", object)
			}
			for _, o := range found {
				e := explainObject(c.Context(), r, o)
				e.Summary = r.Summary
				if format == "json" {
					err = reportformat.JSON(sess.Out, e)
				} else {
					err = e.Write(sess.Out)
				}
				if err != nil {
					return cli.Failure("writing the response: %w", err)
				}
			}
			return sess.Finish(r, format, nil)
		},
	}
	c.Flags().StringSliceVar(&from, "from", nil, "Manifest `paths` with the object and the objects that it depends on.")
	c.Flags().StringVar(&object, "object", "", "KIND/NAMESPACE/NAME")
	c.Flags().StringVar(&format, "format", "text", "Output `format`: text or json.")
	return c
}

// explainObject explains the decisions on an object, and on those that a Wasm module generated from it.
func explainObject(ctx context.Context, r *preview.Result, o *snapshot.Object) *explanation.Object {
	explain := func(v *policies.Verdict) *explanation.Object {
		e := explanation.New(r.Admitter, r.Decision(v))
		e.AddEvaluations(r.Admitter.Replays(ctx, v.Object.Ref))
		e.AddSkipped(r.Admitter, v.Object)
		return e
	}
	e := explain(cmp.Or(r.Admitter.Verdict(o.Ref), &policies.Verdict{Object: o, Form: o}))
	for _, v := range r.Admitter.Verdicts() {
		if v.Source == o.Ref && v.Object.Ref != o.Ref {
			e.Generated = append(e.Generated, explain(v))
		}
	}
	return e
}
