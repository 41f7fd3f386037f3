package checkcmd

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/heap"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/onboarding"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/objects"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

func tenantsCommand(sess *session.Session) *cobra.Command {
	var byPath bool
	command := &cobra.Command{
		Use:   "tenants [PATH...]",
		Short: "Print Tenants for the namespaces that have routes and no Tenant",
		Long: `Prints a Tenant for each namespace that has routes and no Tenant, except for the platform's namespaces.
Each Tenant grants the hosts, ports, Secrets, backends and infrastructure that its objects use now.
It has maxRouteHeapMiB if its routes exceed the default.
Namespaces that share a host name form one Tenant, and can then use each other's Secrets.

With --by-path, each team of a shared host gets its own Tenant, with paths and except. Other spellings of a
delegated path, such as /SHOP and //shop, then get 404. Namespaces still form one Tenant if no prefix separates
their requests, or if one of them has the host's certificate, listener or passthrough. These Tenants must take
effect together, before the routes get traffic. Otherwise, paths get 404 until all are applied.

It compiles the input with these Tenants, as with --tenancy=enforce unless the mode is strict.
If a response would change, it names the route on standard error, and the exit code is 1.
The exit code is 2 if a part of the input could not be checked. --allow-unchecked accepts such input.`,
		Example: `  chancery tenants manifests/ > tenants.yaml
  chancery tenants --by-path manifests/ > tenants.yaml
  chancery tenants --cluster > tenants.yaml && kubectl apply -f tenants.yaml`,
		Args: func(c *cobra.Command, paths []string) error {
			if sess.Input.FromCluster {
				return nil
			}
			return cli.NeedPaths(c, paths)
		},
		RunE: func(c *cobra.Command, paths []string) error {
			defer heap.CollectRarely()()
			sess.Input.AssumeSecrets = true
			sess.Input.AddsTenants = true
			return printTenants(c.Context(), sess, paths, byPath)
		},
	}
	command.Flags().BoolVar(&byPath, "by-path", false, "give each team of a shared host its own Tenant, with paths and except")
	return command
}

func printTenants(ctx context.Context, sess *session.Session, paths []string, byPath bool) error {
	in, _, err := sess.LoadPaths(ctx, paths)
	if err != nil {
		return err
	}
	evaluate := func(mode tenancy.Mode) (*preview.Result, error) {
		c := sess.Config()
		c.KeepsCompiler = true
		c.Settings = new(*c.Settings)
		c.Settings.Tenancy = string(mode)
		return sess.Preview(ctx, c, in, nil)
	}
	// The mode warn would hide every change.
	mode := tenancy.Enforce
	before, err := evaluate(mode)
	if err != nil {
		return err
	}
	proposal := onboarding.Propose(before.Result, sess.Settings, byPath)
	gaps := before.Gaps
	if tenancy.Mode(sess.Settings.Tenancy) == tenancy.Strict {
		mode = tenancy.Strict
		if before, err = evaluate(mode); err != nil {
			return err
		}
	}
	var text []byte
	var after *preview.Result
	for after == nil || proposal.RaiseHeapLimits(after.Result) {
		if text, err = addTenants(in, proposal); err != nil {
			return cli.Failure("%w", err)
		}
		if after, err = evaluate(mode); err != nil {
			return err
		}
	}
	if _, err := sess.Out.Write(text); err != nil {
		return cli.Failure("writing the Tenants: %w", err)
	}
	sess.ReportUnchecked(before)
	status := reportProposal(sess.Env, proposal, proposal.Changes(before.Result, after.Result))
	return sess.FinishWith(session.Ending{Summary: before.Summary, Gaps: gaps}, status)
}

// addTenants adds the proposed Tenants to the input, and returns them as YAML.
func addTenants(in *input.Revision, proposal *onboarding.Proposal) (text []byte, err error) {
	var tenants []*snapshot.Object
	for _, document := range proposal.Documents() {
		asJSON, err := json.Marshal(document)
		if err != nil {
			return nil, err
		}
		asYAML, err := yaml.JSONToYAML(asJSON)
		if err != nil {
			return nil, err
		}
		o, found := api.Decode(asJSON, snapshot.Source{}, nil)
		if o == nil {
			return nil, fmt.Errorf("a proposed Tenant is not valid: %v", found)
		}
		tenants = append(tenants, o)
		text = append(text, "---\n"+string(asYAML)...)
	}
	in.Snapshot = objects.Derive(in.Snapshot, tenants, nil, slices.Clone(in.Findings()))
	return text, nil
}

// reportProposal prints to standard error, and returns the command's result.
func reportProposal(env *cli.Env, proposal *onboarding.Proposal, changes []string) error {
	for _, warning := range proposal.Warnings {
		fmt.Fprintln(env.Err, "warning: "+warning)
	}
	for _, change := range changes {
		fmt.Fprintln(env.Err, "error: "+snapshot.RedactURLs(change))
	}
	count := report.Count(len(proposal.Tenants), "Tenant")
	if len(changes) > 0 {
		fmt.Fprintf(env.Err, "%s; the responses of the objects above can change\n", count)
		return &cli.Status{Code: cli.ExitErrors}
	}
	fmt.Fprintf(env.Err, "%s; no checked response changes\n", count)
	return nil
}
