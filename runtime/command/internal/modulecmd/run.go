package modulecmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/compare"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// withModule compiles the paths without and with one Wasm module.
func withModule(ctx context.Context, sess *session.Session, paths []string, spec wasm.Spec) (plain, extended *translators.Result, state modules.Report, err error) {
	in, _, err := sess.LoadPaths(ctx, paths)
	if err != nil {
		return nil, nil, state, err
	}
	config := sess.Config()
	if sess.Input.Assume {
		if config, err = session.WithDefaultCertificate(config, in); err != nil {
			return nil, nil, state, err
		}
	}
	others := snapshot.Empty()
	if spec.IsRego() { // It must receive the output of the other Translators, as in a gateway.
		others = withoutTranslator(in.Snapshot, spec)
		in.Snapshot = others
	}
	if plain, _, err = sess.Evaluate(ctx, config, in.Snapshot, false); err != nil {
		return nil, nil, state, err
	}
	m, err := sess.ModulesOnce(spec)
	if err != nil {
		return nil, nil, state, err
	}
	defer m.Close()
	m.Take(others)
	if err := sess.AwaitModules(ctx, m); err != nil {
		return nil, nil, state, cli.Failure("cannot load the translator: %w", err)
	}
	if s, err := m.Host().Find(spec.Name); err != nil {
		return nil, nil, state, cli.Failure("%w", err)
	} else if s.SpecErr != nil {
		return nil, nil, state, moduleError(s.SpecErr)
	} else if s.Live == nil {
		return nil, nil, state, moduleError(fmt.Errorf("the translator is rejected: %w", s.Candidate.Err))
	}
	config.Extender = m
	if extended, _, err = sess.Evaluate(ctx, config, plain.Snapshot, false); err != nil {
		return nil, nil, state, err
	}
	if sess.Input.Assume { // The generated routes can need further Services.
		completed, err := in.Completed(extended.Admitted, false, nil)
		if completed != nil {
			extended, _, err = sess.Evaluate(ctx, config, completed, false)
		}
		if err != nil {
			return nil, nil, state, err
		}
	}
	extended.Written = onlyWritesOf(spec.Name, extended.Written)
	reports := slices.DeleteFunc(m.Reports(), func(r modules.Report) bool { return r.Name != spec.Name })
	return plain, extended, reports[0], nil
}

func runCommand(sess *session.Session) *cobra.Command {
	var from []string
	var format string
	var flags specFlags
	c := &cobra.Command{
		Use:   "run MODULE --from PATH",
		Short: "Run a translator on manifests and show its changes",
		Long: `Compiles the manifests with and without the translator. Prints each field that it wrote, with the reason and the old
and new value. It also prints the objects that it generated, its diagnostics, its resource usage, and the differences
as "chancery diff" does. It reads the manifests as "chancery check" does, and assumes the same objects.
It is granted everything that its manifest requests, unless --translator is set.
Text that the Wasm module prints goes to standard error.

With --format yaml, it prints only the generated objects, as manifests. Rejected and denied objects are missing, so
check the exit code.

MODULE can also be a file with a Translator that has source.rego. --format input then prints the input of its rules for
each item.`,
		Example: `  chancery module run module.wasm --from manifests/
  chancery module run module.wasm --from manifests/ --format yaml > generated.yaml
  chancery module run translator.yaml --from manifests/ --format input
  chancery module run module.wasm --from shop.yaml --settings '{"label": "team", "header": "x-team"}' --format json`,
		Args: oneModule,
		RunE: func(c *cobra.Command, args []string) error {
			switch {
			case format == "input" && !isManifest(args[0]):
				return cli.Usage("--format input applies only to a Translator with source.rego")
			case !slices.Contains([]string{"text", "json", "yaml", "input"}, format):
				return cli.Usage(`--format %q must be "text", "json" or "yaml"`, format)
			}
			if len(from) == 0 {
				return cli.Usage("module run needs --from PATH: the manifests to run on; see %q", c.CommandPath()+" --help")
			}
			_, info, spec, err := flags.open(args[0])
			if err != nil {
				return err
			}
			inputs := regoInputs{byItem: map[abi.Origin]json.RawMessage{}}
			if format == "input" {
				spec.OnInput = inputs.add
			}
			spec.OnCall = newCallObserver(sess.Err, format == "yaml").observe // The other formats contain the log.
			spec.KeepValues = true
			sess.Input.HasModules = true
			plain, extended, state, err := withModule(c.Context(), sess, from, withDefaultGrant(spec, info.Manifest))
			if err != nil {
				return err
			}
			appeared, vanished := report.Transitions(plain.Diagnostics, extended.Diagnostics)
			for _, d := range vanished {
				if d.Severity != snapshot.Info { // The note about skipped kinds would read as if the Wasm module had skipped its own.
					fmt.Fprint(sess.Err, "resolved: "+report.Line(d, cli.WantsColor(sess.Err)))
				}
			}
			for _, d := range appeared {
				fmt.Fprint(sess.Err, report.Line(d, cli.WantsColor(sess.Err)))
			}
			difference := differenceOf(plain, extended, spec)
			generated := generatedObjects(extended)
			switch format {
			case "input":
				err = inputs.write(sess.Out)
			case "yaml":
				err = writeManifests(sess.Out, generated)
			case "json":
				err = reportformat.JSON(sess.Out, map[string]any{"module": state, "written": slices.Concat(extended.Written...), "generated": generated, "difference": difference})
			default:
				n := state.Counts
				fmt.Fprintf(sess.Out, "%s %s: %s in %s, %d units of fuel, at most %d pages\n", info.Manifest.Name, info.Manifest.Version, report.Count(int(n.Calls), "unit"), n.Time.Round(time.Microsecond), n.Fuel, n.Pages)
				if n.Calls+n.Remembered+n.Kept+n.Skipped+n.Blocked == 0 {
					fmt.Fprintf(sess.Err, "note: %s\n", whyNotCalled(info))
				}
				for _, l := range state.Log {
					fmt.Fprintf(sess.Out, "log: %s\n", l)
				}
				writeOperations(sess.Env, slices.Concat(extended.Written...))
				err = writeManifests(sess.Out, generated)
				fmt.Fprintln(sess.Out)
				err = cmp.Or(err, difference.Write(sess.Out))
			}
			if err != nil {
				return cli.Failure("writing the response: %w", err)
			}
			if lost := lostSelectors(extended.Snapshot, info.Manifest); format == "yaml" && lost != nil {
				const message = "the output lists only today's targets for the spec.targetSelectors of %s, so later ones would lack the policy; " +
					"write targetSelectors in their translations, or give the sources targetRefs first"
				return &cli.Status{Code: cli.ExitErrors, Err: fmt.Errorf(message, strings.Join(lost, ", "))}
			}
			return cli.ExitStatus(appeared, false)
		},
	}
	c.Flags().StringSliceVar(&from, "from", nil, "Manifest `paths`: files, directories or -.")
	c.Flags().StringVar(&format, "format", "text", "Output `format`: text, json, yaml, or input for a Rego translator.")
	flags.add(c)
	return c
}

// lostSelectors returns the policies of Envoy Gateway that a module reads, and that have targetSelectors. A RoutePolicy's selector
// has another precedence, and cannot select a Gateway, so a translation names its targets.
func lostSelectors(s *snapshot.Snapshot, manifest *abi.Manifest) (names []string) {
	for _, name := range manifest.Reads {
		kind, group, _ := strings.Cut(name, ".")
		if group != api.KindSecurityPolicy.Group {
			continue
		}
		for o := range s.List(snapshot.GroupKind{Group: group, Kind: kind}) {
			if references.Names(o, "targetSelectors.kind") != nil {
				names = append(names, o.Ref.String())
			}
		}
	}
	return names
}

// differenceOf compares the results without and with a module.
func differenceOf(plain, extended *translators.Result, spec wasm.Spec) *compare.Report {
	writes := slices.Concat(extended.Written...)
	appeared, _ := report.Transitions(plain.Diagnostics, extended.Diagnostics)
	if spec.IsRego() && len(writes)+len(appeared) == 0 {
		// A resource that a module reads has another layout, which is not an effect of the rules.
		return compare.Results(plain, plain)
	}
	difference := compare.Results(plain, extended)
	// The prediction of drains reads the IR, which lacks the writes of phase xds.
	for _, w := range writes {
		changesListener := w.Kind == "xds/envoy.config.listener.v3.Listener" && w.Op != string(abi.Add)
		drain := compare.Drain{Listener: w.Name, Reason: "the translator changes the listener or its filter chains"}
		if changesListener && !slices.Contains(difference.Drains, drain) {
			difference.Drains = append(difference.Drains, drain)
		}
	}
	return difference
}

// whyNotCalled returns the reason why a module has received no unit.
func whyNotCalled(info *wasm.Info) string {
	if attach := info.Manifest.Attach; info.IsRego() && attach != nil && len(attach.Annotations) > 0 {
		return "no route in grant.namespaces has an annotation that matches attach.annotations: " + strings.Join(attach.Annotations, ", ")
	}
	return "this installation has no object of the kinds that the translator reads: " + strings.Join(info.Manifest.Reads, ", ")
}

// writeOperations prints a Wasm module's operations, with the fields grouped by item.
func writeOperations(env *cli.Env, all []translators.Written) {
	if len(all) == 0 {
		fmt.Fprintln(env.Out, "no operations")
		return
	}
	fmt.Fprintln(env.Out, "operations")
	last := ""
	for _, w := range all {
		at := w.Name
		if w.Namespace != "" {
			at = w.Namespace + "/" + at
		}
		head := fmt.Sprintf("  %s %s %s: %s", w.Op, w.Kind, at, w.Reason)
		if head != last {
			reportformat.Linef(env.Out, "%s", head)
			last = head
		}
		from := make([]string, len(w.Objects))
		for i, o := range w.Objects {
			from[i] = o.String()
		}
		if w.Path != "" {
			line := w.Path
			if len(from) > 0 { // A route configuration has no source objects.
				line += "  from " + strings.Join(from[:min(len(from), 3)], ", ")
			}
			reportformat.Linef(env.Out, "    %s", line)
			reportformat.Linef(env.Out, "      %s -> %s", valueText(w.Old), valueText(w.New))
		}
	}
}

func valueText(value json.RawMessage) string { return cmp.Or(string(value), "(none)") }

func benchCommand(sess *session.Session) *cobra.Command {
	var from []string
	var rounds int
	var format string
	var flags specFlags
	c := &cobra.Command{
		Use:   "bench MODULE --from PATH",
		Short: "Measure a Wasm module's time, fuel and memory",
		Long: `Runs the Wasm module on every unit of the manifests and prints the maximum and total time, fuel and memory.
For the slowest unit, it compares the best times with Chancery's metering, with wazero's cancellation checks, and with
neither.`,
		Example: `  chancery module bench module.wasm --from manifests/
  chancery module bench module.wasm --from manifests/ --rounds 100 --format json`,
		Args: oneModule,
		RunE: func(c *cobra.Command, args []string) error {
			switch {
			case len(from) == 0:
				return cli.Usage("module bench needs --from PATH: the manifests to run on; see %q", c.CommandPath()+" --help")
			case rounds < 1:
				return cli.Usage("--rounds %d must be at least 1", rounds)
			}
			art, info, err := openModule(args[0])
			if err != nil {
				return err
			}
			spec, err := flags.spec(args[0])
			if err != nil {
				return err
			}
			r, _, err := sess.CompilePaths(c.Context(), from)
			if err != nil {
				return err
			}
			return bench(c.Context(), sess, art.Module, withDefaultGrant(spec, info.Manifest), info, r, rounds, format)
		},
	}
	c.Flags().StringSliceVar(&from, "from", nil, "Manifest `paths`: files, directories or -.")
	c.Flags().IntVar(&rounds, "rounds", 20, "Number of runs for each unit. The fastest is reported.")
	cli.TextOrJSON(c, &format)
	flags.add(c)
	return c
}

// unitMeasurement is the best run of one unit.
type unitMeasurement struct {
	Phase string     `json:"phase"`
	Unit  string     `json:"unit"`
	Usage wasm.Usage `json:"usage"`
}

func bench(ctx context.Context, sess *session.Session, binary []byte, spec wasm.Spec, info *wasm.Info, r *translators.Result, rounds int, format string) error {
	begun := time.Now()
	trial, err := wasm.Try(ctx, binary, spec)
	if err != nil {
		return moduleError(err)
	}
	defer trial.Close()
	compiled := time.Since(begun)
	fronts, known := sess.Config().NewCompiler().FrontEnds(), evaluate.FrontEndKinds()
	var all []unitMeasurement
	var slowest wasm.Unit
	var slowestPhase abi.Phase
	for _, p := range info.Manifest.Phases {
		for _, u := range modules.UnitsFor(r, fronts, known, trial.Handle(), p) {
			best := unitMeasurement{Phase: string(p), Unit: u.Key}
			for i := range rounds {
				_, used, err := trial.Translate(ctx, p, u)
				if err != nil {
					return moduleError(fmt.Errorf("%s %s: %w", p, u.Key, err))
				}
				if i == 0 || used.Time < best.Usage.Time {
					best.Usage = used
				}
			}
			if best.Usage.Time == 0 {
				continue // the unit has no item that the Wasm module reads
			}
			if len(all) == 0 || best.Usage.Time > slices.MaxFunc(all, func(a, b unitMeasurement) int { return cmp.Compare(a.Usage.Time, b.Usage.Time) }).Usage.Time {
				slowest, slowestPhase = u, p
			}
			all = append(all, best)
		}
	}
	if len(all) == 0 {
		return cli.Usage("the manifests hold no unit that the module reads: %s", strings.Join(info.Manifest.Reads, ", "))
	}
	guards, err := wasm.Compare(ctx, binary, spec, slowestPhase, slowest, rounds)
	if err != nil {
		return moduleError(err)
	}
	if format == "json" {
		return reportformat.JSON(sess.Out, map[string]any{"compileNanos": compiled, "units": all, "slowest": slowest.Key, "guards": guards})
	}
	w := tabwriter.NewWriter(sess.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "compiled in %s; %s, best of %s\n\nPHASE\tUNIT\tTIME\tFUEL\tPAGES\n", compiled.Round(time.Millisecond), report.Count(len(all), "unit"), report.Count(rounds, "run"))
	slices.SortStableFunc(all, func(a, b unitMeasurement) int { return cmp.Compare(b.Usage.Time, a.Usage.Time) })
	var sum wasm.Usage
	for i, m := range all {
		if i < 20 {
			fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%d\n", m.Phase, m.Unit, m.Usage.Time.Round(time.Microsecond), m.Usage.Fuel, m.Usage.Pages)
		}
		sum.Time, sum.Fuel, sum.Pages = sum.Time+m.Usage.Time, sum.Fuel+m.Usage.Fuel, max(sum.Pages, m.Usage.Pages)
	}
	fmt.Fprintf(w, "\tall\t%s\t%d\t%d\n\nMETERING\tTIME\tRELATIVE\n", sum.Time.Round(time.Microsecond), sum.Fuel, sum.Pages)
	names := make([]string, 0, len(guards))
	for g := range guards {
		names = append(names, string(g))
	}
	slices.Sort(names)
	for _, g := range names {
		none := guards["none"].Time
		share := ""
		if none > 0 {
			share = fmt.Sprintf("%.2f", float64(guards[wasm.Guard(g)].Time)/float64(none))
		}
		fmt.Fprintf(w, "%s\t%s\t%s\n", g, guards[wasm.Guard(g)].Time.Round(time.Microsecond), share)
	}
	return w.Flush()
}
