package command

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/serving"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/runtime/trace"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

func (a *app) explainCommand() *cobra.Command {
	var object, format string
	c := &cobra.Command{
		Use:   "explain PATH... -- [METHOD] URL [-H 'name: value']...",
		Short: "Trace a request or an object through the compiled configuration",
		Long: `With a URL, shows the listener, filter chain, virtual host and route that match the request, the backends and their
weights, the source objects, and why other candidates did not match. No Envoy is needed.

With --object, shows every listener, virtual host, route and cluster generated from the object.

Lines that start with "problem:" give the reason why a route is closed or not served, and report a Service that is missing
or has no ready endpoints.`,
		Example: `  chancery explain manifests/ -- GET http://shop.example.com/cart
  chancery explain manifests/ -- POST https://api.example.com:8443/v1 -H 'x-user: anna'
  chancery explain manifests/ --object Mapping/default/shop
  chancery explain manifests/ --object host/shop --format json`,
		Args: func(c *cobra.Command, args []string) error {
			dash := c.ArgsLenAtDash()
			switch {
			case object == "" && dash < 0:
				return usage("explain needs a request after \"--\", or --object KIND/NAMESPACE/NAME; see %q", c.CommandPath()+" --help")
			case object != "" && dash >= 0 && len(args) > dash:
				return usage("explain traces a request or an object, not both")
			case (dash == 0 || len(args) == 0) && !a.input.cluster:
				return needPaths(c, nil)
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			paths := args
			var request simulator.Request
			if dash := c.ArgsLenAtDash(); dash >= 0 {
				paths = args[:dash]
				if object == "" {
					var err error
					if request, err = parseRequest(args[dash:]); err != nil {
						return err
					}
				}
			}
			defer collectRarely()()
			previewed, _, err := a.previewPaths(c.Context(), paths)
			if err != nil {
				return err
			}
			r := previewed.Result
			a.reportUnchecked(previewed)
			if object != "" {
				return a.finish(previewed, format, a.explainObject(r, previewed.Summary, object, format))
			}
			if n := r.Errors(); n > 0 {
				fmt.Fprintf(a.err, "note: errors in the input: %d; see \"chancery check\"\n", n)
			}
			t := simulator.Simulate(r.Effective(), request)
			problems := serving.NewExplainer(r).Hiding(input.Hides(r.Snapshot)).Request(&t)
			unchecked, outcomeUnknown := uncheckedOnPath(r, &t)
			if outcomeUnknown {
				t.Outcomes, problems = t.Outcomes[:0], nil
			}
			if format == "json" {
				err = writeJSON(a.out, struct {
					simulator.Trace
					Problems  []string         `json:"problems,omitempty"`
					Unchecked []string         `json:"unchecked,omitempty"`
					Summary   *report.Coverage `json:"summary"`
				}{t, problems, unchecked, previewed.Summary})
			} else {
				var text string
				for _, note := range unchecked {
					text += "not checked: " + note + "\n"
				}
				text += t.Text()
				for _, p := range problems {
					text += "problem: " + p + "\n"
				}
				if _, err = io.WriteString(a.out, text); err == nil {
					var involved []snapshot.Ref
					for _, o := range t.Outcomes {
						involved = append(involved, o.Origins...)
					}
					err = a.explainPolicies(involved)
				}
			}
			if err != nil {
				return failure("writing the response: %w", err)
			}
			return a.finish(previewed, format, exitStatus(r.Diagnostics, false))
		},
	}
	c.Flags().StringVar(&object, "object", "", "The `object` to trace: KIND/NAMESPACE/NAME or KIND/NAME.")
	textOrJSON(c, &format)
	return c
}

// parseRequest parses the arguments after "--": an optional method and a URL, with -H headers in any position, as in curl.
func parseRequest(args []string) (simulator.Request, error) {
	var words, headers []string
	for i := 0; i < len(args); i++ {
		switch arg := args[i]; {
		case arg == "-H" || arg == "--header":
			i++
			if i == len(args) {
				return simulator.Request{}, usage("%s needs a value such as 'x-user: anna'", arg)
			}
			headers = append(headers, args[i])
		case strings.HasPrefix(arg, "-H"):
			headers = append(headers, arg[2:])
		case strings.HasPrefix(arg, "--header="):
			headers = append(headers, strings.TrimPrefix(arg, "--header="))
		case strings.HasPrefix(arg, "-"):
			return simulator.Request{}, usage("unknown option %q after \"--\"; only -H is allowed", arg)
		default:
			words = append(words, arg)
		}
	}
	method, url := "", ""
	switch len(words) {
	case 1:
		url = words[0]
	case 2:
		method, url = words[0], words[1]
	default:
		return simulator.Request{}, usage("expected [METHOD] URL after \"--\", for example GET http://example.com/shop/")
	}
	r, err := simulator.ParseRequest(method, url, headers)
	if err != nil {
		return r, &status{exitUsage, err}
	}
	return r, nil
}

func (a *app) explainObject(r *translators.Result, summary *report.Coverage, name, format string) error {
	found := trace.Find(r.Snapshot, name)
	if len(found) == 0 {
		return usage("there is no object %q in the input; write it as KIND/NAMESPACE/NAME, for example Mapping/default/shop", name)
	}
	explainer := serving.NewExplainer(r).Hiding(input.Hides(r.Snapshot))
	for i, o := range found {
		t := trace.Follow(r, o)
		t.Problems = explainer.Object(o)
		if format == "json" {
			withSummary := struct {
				*trace.Object
				Summary *report.Coverage `json:"summary"`
			}{t, summary}
			if err := writeJSON(a.out, withSummary); err != nil {
				return failure("writing the response: %w", err)
			}
			continue
		}
		if i > 0 {
			fmt.Fprintln(a.out)
		}
		if err := t.Write(a.out, terminal(a.out)); err != nil {
			return failure("writing the response: %w", err)
		}
		if err := a.explainPolicies([]snapshot.Ref{o.Ref}); err != nil {
			return failure("writing the response: %w", err)
		}
	}
	return exitStatus(r.Diagnostics, false)
}
