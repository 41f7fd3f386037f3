package checkcmd

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/discover"
	"github.com/chancery-gateway/chancery/runtime/command/internal/heap"
	"github.com/chancery-gateway/chancery/runtime/command/internal/review"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/inventory"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

func routesCommand(in *discover.Reader) *cobra.Command {
	var format string
	var onlyPublic bool
	formats := strings.Join(inventory.Formats, ", ")
	c := &cobra.Command{
		Use:   "routes [PATH...]",
		Short: "List the served routes and their guards",
		Long: `Lists each route with its host, path, access, guards and object.
The formats wide, json and csv add the ports, backend, tenant and file, and the gateway's two health probes.
The formats wide and json also have the Tenant's owner.
It reads its input as check does. Without PATH or --cluster, it reads the working directory with --discover.
No header, query or claim value is printed.

The column ACCESS has one of these values:
  authenticated  Every client needs credentials.
  partly public  Clients need credentials, except from the addresses in GUARDS. JSON and CSV have "public".
  public         A client without credentials can get content. An IP allowlist or denylist may still apply.
  redirect       The gateway responds with a redirect, and calls no backend. JSON and CSV have "none".
  error          The gateway responds with an error status, and calls no backend. JSON and CSV have "none".
  unknown        The route could not be checked.

Standard error gets the errors, the input that was not checked, and rewrites that reach a restricted path.
The exit code is that of check.`,
		Example: `  chancery routes                      # all charts, overlays and clusters of a repository
  chancery routes --public manifests/  # the routes that need no authentication
  chancery routes --public --cluster --format csv > public.csv`,
		Args: func(_ *cobra.Command, paths []string) error { return in.RequirePaths(paths) },
		RunE: func(c *cobra.Command, _ []string) error {
			if !slices.Contains(inventory.Formats, format) {
				return cli.Usage("--format %q must be one of %s", format, formats)
			}
			defer heap.CollectRarely()()
			in.Input.Checking, in.Input.AssumeSecrets = true, true
			return listRoutes(c.Context(), in, format, onlyPublic)
		},
	}
	c.Flags().StringVar(&format, "format", "text", "Output `format`: "+formats+".")
	c.Flags().BoolVar(&onlyPublic, "public", false, "List only the routes that some clients reach without authentication, or whose guards are unknown, with their IP lists.")
	return c
}

// qualifiesList reports whether the list would mislead without the diagnostic.
func qualifiesList(d snapshot.Diagnostic) bool {
	bypassesListedGuard := d.Code == translators.CodeRestrictedRewrite
	return d.Severity == snapshot.Error || bypassesListedGuard
}

func listRoutes(ctx context.Context, in *discover.Reader, format string, onlyPublic bool) error {
	var routes discover.Findings[inventory.Route]
	problems, gaps := discover.NewDiagnostics(), discover.NewDiagnostics()
	err := in.Each(ctx, func(p discover.Part) error {
		routes.Add(p.Name, inventory.List(p.Inventory())...)
		found := slices.DeleteFunc(slices.Clone(p.Diagnostics), func(d snapshot.Diagnostic) bool { return !qualifiesList(d) })
		for _, g := range p.Gaps {
			switch {
			case g.Severity == snapshot.Error, format == "json": // JSON has the gaps in its summary.
			case format == "text":
				gaps.Add(p.Name, g.Diagnostic)
			default:
				found = append(found, g.Diagnostic)
			}
		}
		problems.Add(p.Name, found...)
		return nil
	})
	if err != nil {
		return err
	}
	list := &inventory.Report{Version: 1, Routes: []inventory.Route{}, Summary: in.Summary}
	isTable := format == "text" || format == "wide"
	for _, r := range routes.All {
		r.Environments = routes.Environments(r)
		if isTable && !onlyPublic {
			r.Addresses = nil // One long list would widen every row.
		}
		if !onlyPublic || r.MayBePublic() {
			list.Routes = append(list.Routes, r)
		}
	}
	if err := list.Write(in.Out, format); err != nil {
		return cli.Failure("writing the routes: %w", err)
	}
	in.PrintDiagnostics(problems)
	review.PrintGaps(in.Err, gaps)
	if format != "json" {
		in.PrintSummary("")
	}
	ending := session.Ending{Summary: in.Summary, Format: format, Gaps: in.Blocking(in.Input.FailOnGaps)}
	return in.FinishWith(ending, cli.ExitStatus(problems.All, false))
}
