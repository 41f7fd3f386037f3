package command

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/supply"
)

// policyStatus is the policies section of the diagnostics page.
type policyStatus struct {
	Digest   string         `json:"digest"`
	Profile  string         `json:"profile"`
	Bundle   string         `json:"bundleRevision,omitempty"`
	Policies []activePolicy `json:"policies"`
	// Revisions are the stored revisions of --policies, the newest last.
	Revisions []supply.Revision `json:"revisions,omitempty"`
}

type activePolicy struct {
	ID          string `json:"id"`
	Tenant      string `json:"tenant,omitempty"`
	Package     string `json:"package"`
	Revision    string `json:"revision"`
	Enforcement string `json:"enforcement"`
	Status      string `json:"status"`
	Why         string `json:"why,omitempty"`
}

// policyReport returns the active policies and the stored revisions, or nil if there are none.
func (a *app) policyReport(s *engine.Set) any {
	r := &policyStatus{Profile: engine.ProfileDigest(), Policies: []activePolicy{}}
	if a.watcher != nil {
		r.Revisions = a.watcher.Revisions()
	}
	if s == nil {
		if len(r.Revisions) == 0 {
			return nil
		}
		return r
	}
	r.Digest = s.Digest
	if a.activePolicies != nil {
		r.Bundle = a.activePolicies().Revision
	}
	for _, p := range s.Policies {
		one := activePolicy{ID: p.ID, Tenant: p.Tenant, Package: p.Package, Revision: p.Revision, Enforcement: string(p.Spec.Enforcement), Status: "accepted"}
		switch {
		case p.Broken != nil:
			one.Status, one.Why = "broken", p.Broken.String()
		case p.Quarantined():
			one.Status, one.Why = "quarantined", "repeatedly exceeded its deadline"
		}
		r.Policies = append(r.Policies, one)
	}
	return r
}

// policyActions handles POST .../rollback?revision=NAME. An empty NAME selects the previous revision.
func (a *app) policyActions() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.PathValue("action") != "rollback" {
			http.NotFound(w, r)
			return
		}
		if err := a.watcher.Rollback(r.URL.Query().Get("revision")); err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(a.watcher.Revisions()) // fails only if the client has disconnected
	})
}

func (a *app) policyRollbackCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "rollback [REVISION]",
		Short: "Activate an earlier policy revision in a running Chancery",
		Long: `Activates a stored revision of --policies in the Chancery on this machine (see --health-port and --state-dir).
The rollback takes effect immediately and persists across restarts until the policies change. REVISION is a bundle
revision or a digest prefix from "chancery status". The default is the revision before the active one.

Exit codes: 0 success, 1 revision not found, 3 Chancery is unreachable.`,
		Example: `  chancery policy rollback
  chancery policy rollback 1.4`,
		Args: argRange(0, 1, "one REVISION"),
		RunE: func(c *cobra.Command, args []string) error {
			which := ""
			if len(args) > 0 {
				which = args[0]
			}
			text, err := a.postAction(c.Context(), "policies/rollback", url.Values{"revision": {which}})
			if err != nil {
				return err
			}
			var all []supply.Revision
			if err := json.Unmarshal(text, &all); err != nil {
				return failure("the server on port %d is not Chancery", a.settings.HealthPort)
			}
			return writeRevisions(a.out, all)
		},
	}
}

// writePolicies prints the active policies and the stored revisions as text.
func writePolicies(out io.Writer, report any) error {
	var s policyStatus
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
		if p.Status != "accepted" {
			fmt.Fprintf(out, "  %s is %s: %s\n", p.ID, p.Status, p.Why)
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
		}
		bundle := r.Bundle
		if bundle == "" {
			bundle = "-"
		}
		fmt.Fprintf(w, "  revision %s\t%s\tloaded %s ago\t%s\n", bundle, short(r.Digest), ago(r.Taken), state)
	}
	return w.Flush()
}
