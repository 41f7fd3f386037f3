package checkcmd

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/discover"
	"github.com/chancery-gateway/chancery/runtime/command/internal/heap"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/trace"
	"github.com/chancery-gateway/chancery/runtime/internal/input/assume"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/preview/explanation"
	"github.com/chancery-gateway/chancery/runtime/internal/system/redact"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

func explainCommand(in *discover.Reader) *cobra.Command {
	var object, format, identity string
	var headers []string
	var showValues bool
	var request routetest.Request
	c := &cobra.Command{
		Use:   "explain [PATH...] [METHOD] URL [-H 'name: value']...",
		Short: "Trace a request or an object through the compiled configuration",
		Long: `With a URL, shows the listener, filter chain, virtual host and route that match the request, the backends and their
weights, the source objects, and why other candidates did not match. No Envoy is needed.
The line "verdict:" gives the result after the route's guards, as "chancery test" predicts it. It is for a client
without credentials, unless you pass --as. --format test prints that result as a test.

With --object, lists the effective settings of the object's routes and listeners, each with its source, and the
Envoy resources generated from the object.
With only a diagnostic code, prints its cause and fix.
Without PATH, it reads the working directory with --discover. --environment selects one of several environments.

Lines that start with "problem:" give the reason why a route fails closed or not served, and report a Service that is
missing or has no ready endpoints. For a 404, they name the nearest paths or hosts.
If --cluster can read only some namespaces, the verdict and these lines come first.

Request header values, cookies, URL queries and bodies can be credentials, so only --show-values and
--format test print them. The values of other response headers are always printed.`,
		Example: `  chancery explain manifests/ http://shop.example.com/cart
  chancery explain manifests/ POST https://api.example.com:8443/v1 -H 'x-user: anna'
  chancery explain --client-address 192.0.2.7 --as '{claims: {groups: [admins]}}' https://shop.example.com/admin
  chancery explain manifests/ --object HTTPRoute/default/shop
  chancery explain manifests/ --object host/shop --format json
  chancery explain CH-POLICY-040`,
		Args: func(c *cobra.Command, args []string) error {
			start := requestStart(c, args)
			namesCode := len(args) == 1 && strings.HasPrefix(strings.ToUpper(args[0]), "CH-")
			switch {
			case object == "" && start < 0 && namesCode:
				return nil
			case object == "" && start < 0:
				return cli.Usage("explain needs a URL such as https://shop.example.com/, or --object KIND/NAMESPACE/NAME; see %q", c.CommandPath()+" --help")
			case object != "" && start >= 0 && len(args) > start:
				return cli.Usage("explain traces a request or an object, not both")
			case object != "" && slices.ContainsFunc([]string{"client-address", "as", "gateway", "header"}, c.Flags().Changed):
				return cli.Usage("-H, --client-address, --as and --gateway apply to a request, not to --object")
			case object != "" && format == "test":
				return cli.Usage("--format test needs a request, not --object")
			case !slices.Contains([]string{"text", "json", "test"}, format):
				return cli.Usage(`--format %q must be "text" or "json", or "test" for a request`, format)
			case start >= 0:
				args = args[:start]
			}
			return in.RequirePaths(args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			start := requestStart(c, args)
			if format == "text" {
				in.WrapLines()
			}
			if object == "" && start < 0 {
				return explainCode(in.Out, args[0], format)
			}
			var parsed simulator.Request
			var err error
			if c.Flags().Changed("as") {
				if request.As, err = routetest.ParseIdentity(identity); err != nil {
					return cli.Usage("--as: %w", err)
				}
			}
			if object == "" {
				if parsed, err = parseRequest(&request, args[start:], headers); err != nil {
					return err
				}
				parsed.HideValues = !showValues && format != "test" // A test needs the real values to pass.
			}
			defer heap.CollectRarely()()
			in.NeedsOne = true
			var status error
			err = in.Each(c.Context(), func(p discover.Part) error {
				if format == "text" && assume.IsRestricted(p.Snapshot) {
					defer noteMemberGaps(p.Session, p.Result)
				} else {
					in.ReportUnchecked(p.Result)
				}
				if object != "" {
					status = explainObject(p.Session, p.Result.Result, p.Summary, object, format, showValues)
				} else {
					status = explainRequest(p.Session, p.Result, &request, parsed, format)
				}
				return nil
			})
			if err != nil {
				return err
			}
			return in.End(format, status)
		},
	}
	c.Flags().StringVar(&object, "object", "", "The `object` to trace: KIND/NAMESPACE/NAME or KIND/NAME.")
	c.Flags().StringVar(&request.ClientAddress, "client-address", "", "IP `address` from which the client connects.")
	c.Flags().StringArrayVarP(&headers, "header", "H", nil, "Request `header`, such as 'x-user: anna'. Can be repeated.")
	c.Flags().StringVar(&identity, "as", "", "Give the client valid credentials. The `identity` is '{}', or YAML with claims and headers as in a test.")
	c.Flags().Uint32Var(&request.AuthStatus, "auth-status", 0, "The `status` with which the HTTP servers of externalAuth guards respond.")
	c.Flags().StringVar(&request.Gateway, "gateway", "", "Gateway that receives the request, as `NAMESPACE/NAME`. The default is the one that serves the host.")
	c.Flags().BoolVar(&showValues, "show-values", false, "Print the request header values, cookies, URL queries and bodies of the input. The content of Secrets stays hidden.")
	c.Flags().StringVar(&format, "format", "text", "Output `format`: text, json or test.")
	return c
}

// requestStart returns the index of the first argument that describes the request, or -1.
func requestStart(c *cobra.Command, args []string) int {
	last := len(args) - 1
	switch {
	case c.ArgsLenAtDash() >= 0, last < 0, !strings.Contains(args[last], "://"):
		return c.ArgsLenAtDash()
	case last > 0 && isMethod(args[last-1]):
		return last - 1
	}
	return last
}

// isMethod reports whether an argument is a word in capitals, and not a directory such as PROD.
func isMethod(arg string) bool {
	return arg != "" && strings.Trim(arg, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == "" && !find.Exists(arg)
}

// explainCode prints the entry of a diagnostic code.
func explainCode(w io.Writer, id, format string) error {
	all := snapshot.Codes()
	i := slices.IndexFunc(all, func(c *snapshot.Code) bool { return strings.EqualFold(c.ID, id) })
	switch {
	case i < 0:
		return cli.Usage("there is no diagnostic code %q; \"chancery codes\" lists them", id)
	case format != "text":
		return cli.Usage("--format %s applies to a request or an object, not to a diagnostic code", format)
	}
	c := all[i]
	_, err := fmt.Fprintf(w, "%s: %s\n\n%s\n\nClass: %s\nWhat to do: %s\n", c.ID, c.Title, c.Cause, c.Class, c.Cure)
	return err
}

// noteErrors points to check, for a command that does not print all diagnostics.
func noteErrors(env *cli.Env, r *translators.Result) {
	if n := r.Errors(); n > 0 {
		fmt.Fprintf(env.Err, "note: errors in the input: %d; see \"chancery check\"\n", n)
	}
}

// noteMemberGaps is ReportUnchecked for a user with rights in only some namespaces. One line replaces the warnings that every
// such user gets.
func noteMemberGaps(sess *session.Session, r *preview.Result) {
	var others []snapshot.Diagnostic
	for _, d := range session.Unchecked(r) {
		switch d.Code {
		case kube.PartlyVisible:
			fmt.Fprintf(sess.Err, "note: %s; see \"chancery check\" [%s]\n", cli.Printable(d.Message), d.Code.ID)
		case kube.Hidden: // the kinds that the user cannot read in any namespace
		default:
			others = append(others, d)
		}
	}
	_ = report.Write(sess.Err, "text", others, report.Options{Colour: cli.WantsColor(sess.Err)}) // standard error
}

// requestTrace is the output of explain for a request.
type requestTrace struct {
	routetest.Explanation
	Unchecked []string         `json:"unchecked,omitempty"`
	Summary   *report.Coverage `json:"summary"`
}

func explainRequest(sess *session.Session, r *preview.Result, request *routetest.Request, parsed simulator.Request, format string) error {
	answersFirst := format == "text" && assume.IsRestricted(r.Snapshot)
	if answersFirst {
		defer noteErrors(sess.Env, r.Result)
	} else {
		noteErrors(sess.Env, r.Result)
	}
	explainer := serving.NewExplainer(r.Result).Hiding(assume.Hides(r.Snapshot))
	result, err := routetest.NewPredictor(r.Result, r.Gaps).Explain(request, parsed, explainer)
	if err != nil {
		return cli.Usage("--gateway: %w", err)
	}
	t := requestTrace{Explanation: *result, Summary: r.Summary}
	var outcomeUnknown bool
	t.Unchecked, outcomeUnknown = session.UncheckedOnPath(r.Result, &t.Trace)
	if outcomeUnknown {
		t.Outcomes, t.Problems = t.Outcomes[:0], nil
	}
	switch format {
	case "json":
		err = reportformat.JSON(sess.Out, t)
	case "test":
		out, verdict := redact.Fields(sess.Out, t.Verdict)
		_, request := redact.Fields(sess.Out, request)
		text, undecided := verdict.AsTest(request)
		if undecided != nil {
			return &cli.Status{Code: cli.ExitUsage, Err: undecided}
		}
		_, err = io.WriteString(out, text)
	default:
		err = writeTrace(sess, &t, answersFirst)
	}
	if err != nil {
		return cli.Failure("writing the response: %w", err)
	}
	return cli.ExitStatus(r.Diagnostics, false)
}

func writeTrace(sess *session.Session, t *requestTrace, answersFirst bool) error {
	colored := cli.WantsColor(sess.Out)
	var text string
	for _, note := range t.Unchecked {
		text += reportformat.Yellow.Paint("not checked: ", colored) + cli.Printable(note) + "\n"
	}
	for _, patch := range t.Patches {
		text += reportformat.Yellow.Paint("patched: ", colored) + cli.Printable(patch) + "\n"
	}
	if len(t.Ignored) > 0 {
		text += reportformat.Yellow.Paint("assumed: ", colored) + cli.Printable(routetest.IgnoredText(t.Ignored)) + "\n"
	}
	answer := verdictColor(t).Paint("verdict: ", colored) + cli.Printable(t.Verdict.String()) + "\n"
	for _, p := range t.Problems {
		answer += reportformat.Red.Paint("problem: ", colored) + cli.Printable(p) + "\n"
	}
	for _, note := range t.Notes {
		answer += reportformat.Yellow.Paint("note: ", colored) + cli.Printable(note) + "\n"
	}
	if answersFirst {
		text = answer + text + t.Text()
	} else {
		text += t.Text() + answer
	}
	if _, err := io.WriteString(sess.Out, text); err != nil {
		return err
	}
	var involved []snapshot.Ref
	for _, o := range t.Outcomes {
		involved = append(involved, o.Origins...)
	}
	return explainPolicies(sess, involved)
}

func verdictColor(t *requestTrace) reportformat.Color {
	switch {
	case len(t.Problems) > 0:
		return reportformat.Red
	case t.Verdict.Undecided:
		return reportformat.Yellow
	case t.Verdict.Succeeds():
		return reportformat.Green
	}
	return reportformat.Red
}

// parseRequest adds an optional method, a URL and the headers to the request. After "--", args can also have -H in any position.
func parseRequest(request *routetest.Request, args, headers []string) (simulator.Request, error) {
	var words []string
	for i := 0; i < len(args); i++ {
		switch arg := args[i]; {
		case arg == "-H" || arg == "--header":
			i++
			if i == len(args) {
				return simulator.Request{}, cli.Usage("%s needs a value such as 'x-user: anna'", arg)
			}
			headers = append(headers, args[i])
		case strings.HasPrefix(arg, "-H"):
			headers = append(headers, arg[2:])
		case strings.HasPrefix(arg, "--header="):
			headers = append(headers, strings.TrimPrefix(arg, "--header="))
		case strings.HasPrefix(arg, "-"):
			return simulator.Request{}, cli.Usage("unknown option %q after \"--\"; only -H is allowed", arg)
		default:
			words = append(words, arg)
		}
	}
	switch len(words) {
	case 1:
		request.URL = words[0]
	case 2:
		request.Method, request.URL = words[0], words[1]
	default:
		return simulator.Request{}, cli.Usage("expected [METHOD] URL after \"--\", for example GET http://example.com/shop/")
	}
	parsed, err := request.Parse(headers...)
	if err != nil {
		return parsed, &cli.Status{Code: cli.ExitUsage, Err: err}
	}
	request.Headers = map[string]string{}
	for _, line := range headers {
		name, value, _ := strings.Cut(line, ":")
		values := []string{request.Headers[name], strings.TrimSpace(value)} // a test has one value for each name
		request.Headers[name] = strings.TrimPrefix(strings.Join(values, ","), ",")
	}
	return parsed, nil
}

func explainObject(sess *session.Session, r *translators.Result, summary *report.Coverage, name, format string, showValues bool) error {
	found := trace.Find(r.Snapshot, name)
	if len(found) == 0 {
		return cli.Usage("there is no object %q in the input; write it as KIND/NAMESPACE/NAME, for example HTTPRoute/default/shop", name)
	}
	explainer := serving.NewExplainer(r).Hiding(assume.Hides(r.Snapshot))
	describer := plan.New(r)
	describer.ShowValues = showValues
	for i, o := range found {
		refs := []snapshot.Ref{o.Ref}
		for _, generated := range r.Intermediate.Generated {
			if generated.Root().Ref == o.Ref && !generated.Withheld {
				refs = append(refs, generated.Ref)
			}
		}
		t := trace.Follow(r, o)
		t.Settings = describer.Object(refs...)
		t.Problems = explainer.Object(o)
		if format == "json" {
			withSummary := struct {
				*trace.Object
				Summary *report.Coverage `json:"summary"`
			}{t, summary}
			if err := reportformat.JSON(sess.Out, withSummary); err != nil {
				return cli.Failure("writing the response: %w", err)
			}
			continue
		}
		if i > 0 {
			fmt.Fprintln(sess.Out)
		}
		if err := t.Write(sess.Out, cli.WantsColor(sess.Out)); err != nil {
			return cli.Failure("writing the response: %w", err)
		}
		if err := explainPolicies(sess, refs); err != nil {
			return cli.Failure("writing the response: %w", err)
		}
	}
	return cli.ExitStatus(r.Diagnostics, false)
}

// explainPolicies prints the policies' effects on the objects: mutations, denials and merge results.
func explainPolicies(sess *session.Session, refs []snapshot.Ref) error {
	admitter := sess.Admitter()
	if admitter == nil || admitter.Set() == nil {
		return nil
	}
	seen := map[snapshot.Ref]bool{}
	for _, r := range refs {
		v := admitter.Verdict(r)
		if v == nil || seen[r] {
			continue
		}
		seen[r] = true
		if len(seen) == 1 {
			if _, err := io.WriteString(sess.Out, "\npolicies\n"); err != nil {
				return err
			}
		}
		if err := explanation.New(admitter, v).Write(sess.Out); err != nil {
			return err
		}
	}
	return nil
}
