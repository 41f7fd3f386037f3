package control

import (
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/policies/supply"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
)

// PolicyStatus is the policies section of the diagnostics page.
type PolicyStatus struct {
	Digest   string         `json:"digest"`
	Profile  string         `json:"profile"`
	Bundle   string         `json:"bundleRevision,omitempty"`
	Policies []ActivePolicy `json:"policies"`
	// Revisions are the stored revisions of --policies, the newest last.
	Revisions []supply.Revision `json:"revisions,omitempty"`
}

// ActivePolicy is the state of one policy.
type ActivePolicy struct {
	ID          string `json:"id"`
	Tenant      string `json:"tenant,omitempty"`
	Package     string `json:"package"`
	Revision    string `json:"revision"`
	Enforcement string `json:"enforcement"`
	Status      string `json:"status"`
	Why         string `json:"why,omitempty"`
	// Objects is nil if the gateway does not evaluate the policy.
	Objects *coverage.Counts `json:"objects,omitempty"`
}

// PolicyRollbackCommand returns `chancery policy rollback`.
func PolicyRollbackCommand(env *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "rollback [REVISION]",
		Short: "Activate an earlier policy revision in a running Chancery",
		Long: `Activates a stored revision of --policies in the Chancery on this machine (see --health-port and --state-dir).
The rollback takes effect immediately and persists across restarts until the policies change. REVISION is a bundle
revision or a digest prefix from "chancery status". The default is the most recently active earlier revision that no
rollback has undone.

Exit codes: 0 success, 1 revision not found, 3 Chancery is unreachable.`,
		Example: `  chancery policy rollback
  chancery policy rollback 1.4`,
		Args: cli.ArgRange(0, 1, "one REVISION"),
		RunE: func(c *cobra.Command, args []string) error {
			which := ""
			if len(args) > 0 {
				which = args[0]
			}
			text, err := postAction(c.Context(), env, "policies/rollback", url.Values{"revision": {which}})
			if err != nil {
				return err
			}
			var all []supply.Revision
			if err := json.Unmarshal(text, &all); err != nil {
				return cli.Failure("the server on port %d is not Chancery", env.Settings.HealthPort)
			}
			return writeRevisions(env.Out, all)
		},
	}
}

// writePolicies prints the active policies and the stored revisions as text.
func writePolicies(out io.Writer, report any) error {
	var s PolicyStatus
	text, err := json.Marshal(report)
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	if err != nil {
		return err
	}
	failed := 0
	for _, p := range s.Policies {
		if p.Status != "accepted" {
			failed++
		}
	}
	fmt.Fprintf(out, "policies: %d active, %d failed, set %s\n", len(s.Policies)-failed, failed, short(s.Digest))
	for _, p := range s.Policies {
		switch c := p.Objects; {
		case p.Status != "accepted":
			fmt.Fprintf(out, "  %s is %s: %s\n", p.ID, p.Status, p.Why)
		case c == nil:
			fmt.Fprintf(out, "  %s has no counts: the gateway has not evaluated it\n", p.ID)
		default:
			fmt.Fprintf(out, "  %s: %d matched, %d failing, %d waived, %d skipped\n", p.ID, c.Matched, c.Failing, c.Waived, c.Skipped)
		}
	}
	return writeRevisions(out, s.Revisions)
}

func writeRevisions(out io.Writer, all []supply.Revision) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	for _, r := range all {
		state := ""
		switch {
		case r.RolledBack:
			state = "active (rolled back)"
		case r.Rejected:
			state = "rejected"
		case r.InForce:
			state = "active"
		case r.Undone:
			state = "undone"
		}
		bundle := r.Bundle
		if bundle == "" {
			bundle = "-"
		}
		fmt.Fprintf(w, "  revision %s\t%s\tloaded %s ago\t%s\n", bundle, short(r.Digest), ago(r.Taken), state)
	}
	return w.Flush()
}
