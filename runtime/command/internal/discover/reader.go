package discover

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/checkout"
	"github.com/chancery-gateway/chancery/runtime/internal/input/environment"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/system/listset"
	"github.com/chancery-gateway/chancery/runtime/internal/system/redact"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
)

// Reader evaluates the input of a command that takes --discover. Without that flag, the input is a single Part.
type Reader struct {
	*session.Session
	Options
	// Discovers is --discover.
	Discovers bool
	// NeedsOne is set by a command that cannot join the results of several environments.
	NeedsOne bool
	// Summary covers the Parts that Each has finished.
	Summary *report.Coverage

	command       *cobra.Command
	environment   string
	hasNamedPaths bool
	loader        *Loader
	// settingsFile is "" for the default. The paths in that file start at settingsDir.
	settingsFile, settingsDir string
	// names are those of the finished Parts, and gaps their gaps.
	names          []string
	gaps           []input.Gap
	missingModules []string
}

// Part is the result for one environment.
type Part struct {
	*preview.Result
	// Name is "" if the command reads only one environment.
	Name    string
	IsLast  bool
	Session *session.Session
	Timings *session.Timings
	// ByUser has the kinds of classes whose adoption --discover has not assumed.
	ByUser preview.Adoption
}

// Each evaluates the environments one at a time, because a result can be large.
func (in *Reader) Each(ctx context.Context, use func(Part) error) error {
	useAndCount := func(p Part) error {
		defer in.count(p) // afterwards, because an audit adds gaps
		return use(p)
	}
	if in.Discovers {
		return in.eachDiscovered(ctx, useAndCount)
	}
	r, t, err := in.PreviewPaths(ctx, in.Paths)
	if err != nil {
		return err
	}
	if !in.readsStdin() {
		r.SuggestDiscovery()
	}
	return useAndCount(Part{Result: r, IsLast: true, Session: in.Session, Timings: t, ByUser: preview.AllClasses})
}

func (in *Reader) count(p Part) {
	in.names, in.gaps = append(in.names, p.Name), append(in.gaps, p.Gaps...)
	if in.Summary == nil {
		in.Summary = p.Summary
	} else {
		AddCoverage(in.Summary, p.Summary)
	}
}

func (in *Reader) eachDiscovered(ctx context.Context, use func(Part) error) error {
	all, err := in.environments(ctx)
	if err != nil {
		return err
	}
	defer in.Progress.Begin("evaluating")()
	for i, e := range all {
		p := Part{Session: in.Session, IsLast: i == len(all)-1}
		if e.Sources[environment.Head] != nil {
			p.Session = in.loader.SessionFor(e)
		}
		if len(all) > 1 {
			p.Name = cli.Printable(e.Name)
			in.Progress.Rename(fmt.Sprintf("evaluating %s (%d of %d)", p.Name, i+1, len(all)))
		}
		if err := in.evaluate(ctx, p, use); err != nil {
			return err
		}
	}
	for _, name := range in.missingModules {
		fmt.Fprintf(in.Err, "note: the Wasm module %s is missing; unpack the whole archive, or run make modules\n", name)
	}
	if in.Summary.Objects+len(in.gaps) == 0 {
		argument := "their PATH"
		if in.command.Flag("from") != nil {
			argument = "them with --from"
		}
		return cli.Usage("found no manifests in %s; pass %s, or a command that prints them with --render", strings.Join(in.Paths, ", "), argument)
	}
	if in.Summary.RoutesChecked+in.Summary.RoutesSkipped+len(in.gaps) == 0 {
		fmt.Fprintln(in.Err, "note: the input has no route; if that needs other values or another tool, pass --values or --render")
	}
	return nil
}

// environments returns the selected ones. An environment without sources stands for the paths as they are.
func (in *Reader) environments(ctx context.Context) (_ []environment.Environment, err error) {
	if err := in.LoadPolicies(ctx); err != nil { // first, because their files are not manifests
		return nil, err
	}
	if in.loader, err = in.newLoader(); err != nil {
		return nil, err
	}
	layout, _, err := in.loader.Environments(ctx)
	if err != nil {
		return nil, err
	}
	for _, path := range in.loader.unrendered {
		name := reportformat.WithoutCommands(cli.Printable(in.loader.Repository.FromWorkingDirectory(path)))
		fmt.Fprintf(in.Err, "note: %s has a route, but no environment renders it; if it is deployed, check it separately\n", name)
	}
	all := []environment.Environment{{Name: "default"}}
	if layout != nil {
		// Defaults that every environment overrides are rarely complete, so they are checked only on request.
		isLeftOut := func(e environment.Environment) bool { return e.Values.IsDefaults && e.Name != in.environment }
		all = slices.Concat(layout.Environments, slices.DeleteFunc(layout.Undeployed, isLeftOut))
	}
	var names []string
	for i, e := range all {
		if e.Name == in.environment {
			return all[i : i+1], nil
		}
		names = append(names, cli.Printable(e.Name))
	}
	switch list := strings.Join(names, ", "); {
	case in.environment != "":
		return nil, cli.Usage("--environment %q must be one of %s", in.environment, list)
	case in.NeedsOne && len(all) > 1:
		return nil, cli.Usage("the input has several environments; pass --environment with one of %s", list)
	}
	return all, nil
}

// newLoader does not need git.
func (in *Reader) newLoader() (*Loader, error) {
	repository := &checkout.Repository{Root: find.RealPath(find.Root(in.Paths[0]))}
	repository.Prefix, _ = find.Below(repository.Root, ".") // The working directory can be outside.
	for _, path := range in.Paths {
		if _, inside := repository.Locate(path); !inside {
			return nil, cli.Usage("%s is not in the repository %s; run the command above it, or pass it with --with", path, repository.Root)
		}
	}
	return &Loader{Options: in.Options, Session: in.Session, Command: in.command, Repository: repository, HasNamedPaths: in.hasNamedPaths,
		InRepository: func(_ context.Context, path string) (string, bool) { return repository.Locate(path) }}, nil
}

// evaluate completes a Part, and calls use while its Wasm modules are loaded.
func (in *Reader) evaluate(ctx context.Context, p Part, use func(Part) error) error {
	sess, s := p.Session, p.Session.Settings
	revision, timings, err := sess.LoadPaths(ctx, in.Paths)
	if err != nil {
		return err
	}
	revision.Gaps = append(revision.Gaps, in.loader.LinkGaps(ctx)...)
	p.ByUser = preview.Adoption{Gateways: s.AdoptGatewayClasses != "", Ingresses: s.AdoptIngressClasses != ""}
	assumed, err := in.loader.AssumeInstallation(ctx, sess, s.Modules, revision)
	if err != nil {
		return err
	}
	_, missing := assumed.ModuleNames(s.Modules)
	in.missingModules = listset.Union(in.missingModules, missing...)
	temp, err := os.MkdirTemp("", "chancery-discover-")
	if err != nil {
		return cli.Failure("%w", err)
	}
	defer func() { _ = os.RemoveAll(temp) }() // a leftover does not affect the result
	staging := Staging{Dir: temp, Originals: map[string]string{}}
	dir, err := staging.WithBundled(s.Modules, assumed.Bundled)
	if err != nil {
		return cli.Usage("preparing the Wasm modules: %w", err)
	}
	config, end, err := sess.ConfigWithModules(ctx, dir, revision.Snapshot)
	if err != nil {
		return err
	}
	defer end()
	p.Timings = timings
	if p.Result, err = sess.Preview(ctx, config, revision, timings); err != nil {
		return err
	}
	for i, d := range p.Diagnostics {
		p.Diagnostics[i].Position.File, p.Diagnostics[i].Message = staging.Original(d.Position.File), staging.Original(d.Message)
	}
	if err := p.ExcuseAdopted(p.ByUser); err != nil {
		return cli.Failure("%w", err)
	}
	return use(p)
}

// PrintSummary prints Summary to standard error, after a prefix that has no text from the input.
func (in *Reader) PrintSummary(prefix string) {
	errs, summary := redact.Fields(in.Err, in.Summary)
	fmt.Fprintln(errs, prefix+summary.String())
	if len(in.names) > 1 {
		fmt.Fprintln(in.Err, "environments: "+strings.Join(in.names, ", "))
	}
}

// PrintDiagnostics prints diagnostics to standard error.
func (in *Reader) PrintDiagnostics(ds *Diagnostics) {
	_ = ds.Write(in.Err, "text", report.Options{Colour: cli.WantsColor(in.Err)}) // standard error
}

// Blocking returns the gaps that make the command exit with 2. Without failOnGaps or --discover, only empty input and
// the gaps with FailsCheck do.
func (in *Reader) Blocking(failOnGaps bool) []input.Gap {
	if failOnGaps || in.Discovers {
		// A member can never read other teams' routes, and they cannot change its own result.
		return slices.DeleteFunc(slices.Clone(in.gaps), func(g input.Gap) bool { return g.OtherTenants })
	}
	return slices.DeleteFunc(slices.Clone(in.gaps), func(g input.Gap) bool { return g.Code != gap.EmptyInput && !g.FailsCheck })
}

// End is Session.Finish for all Parts.
func (in *Reader) End(format string, err error) error {
	return in.FinishWith(session.Ending{Summary: in.Summary, Format: format, Gaps: in.Blocking(false)}, err)
}
