// Package control implements the commands that query or change a running Chancery, such as status and the rollbacks.
package control

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/server/brake"
	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
)

// StatusCommand returns `chancery status`.
func StatusCommand(env *cli.Env) *cobra.Command {
	var format string
	var cluster bool
	c := &cobra.Command{
		Use:   "status",
		Short: "Show the failures, recent changes, proxies, policies and translators of a running Chancery",
		Long: `Starts with the causes that fail or endanger requests now, as the diagnostics page does. Then shows how full Envoy's
heap is, the Envoy proxies with the versions of each resource type that they accepted or rejected, and the recent
changes.
It asks the local Chancery process (see --health-port), which in split mode must be a control plane pod.
With --cluster, lists every replica and its configuration hash instead.`,
		Example: `  chancery status
  chancery status --cluster --namespace chancery
  chancery status --health-port 18877 --format json`,
		Args: cli.ArgRange(0, 0, ""),
		RunE: func(c *cobra.Command, _ []string) error {
			if cluster {
				return clusterStatus(c.Context(), env, format)
			}
			v, err := fetchOverview(c.Context(), env)
			if err != nil {
				return err
			}
			if format == "json" {
				status := map[string]any{"envoy": v.EnvoyStatus, "nodes": v.Nodes, "errors": v.Errors, "policies": v.Policies, "modules": v.Modules,
					"held_revisions": heldRevisions(v), "recent_changes": v.RecentChanges, "incidents": v.Incidents}
				if v.Cluster != nil {
					status["api_server"] = v.Cluster
				}
				if v.Heap != nil {
					status["envoy_heap"] = v.Heap
				}
				if len(v.Suggestions) > 0 {
					status["suggestions"] = v.Suggestions
				}
				return reportformat.JSON(env.Out, status)
			}
			return writeStatus(env.Out, v)
		},
	}
	cli.TextOrJSON(c, &format)
	c.Flags().BoolVar(&cluster, "cluster", false, "List every replica in the Kubernetes cluster with its configuration hash.")
	return c
}

func fetchOverview(ctx context.Context, env *cli.Env) (*gateway.Overview, error) {
	address := env.Settings.DiagnosticsAddress()
	bounded, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	r, err := http.NewRequestWithContext(bounded, http.MethodGet, "http://"+address+"/ambassador/v0/diag/?json=true", nil)
	if err != nil {
		return nil, cli.Usage("%w", err)
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, cli.Failure("cannot reach Chancery on %s: %w; check that it is running, and check --health-port", address, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusNotFound {
		return nil, cli.Failure("the server on %s is not Chancery's control plane: %s; in split mode, run this command in a control plane pod, "+
			"such as deploy/chancery-control-plane", address, resp.Status)
	}
	var v gateway.Overview
	data, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK || json.Unmarshal(data, &v) != nil {
		return nil, cli.Failure("the server on %s is not Chancery: %s", address, resp.Status)
	}
	return &v, nil
}

// postAction sends an operator action, such as a rollback, to the local Chancery and returns the response body.
func postAction(ctx context.Context, env *cli.Env, action string, query url.Values) ([]byte, error) {
	address := env.Settings.DiagnosticsAddress()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+address+"/ambassador/v0/"+action+"?"+query.Encode(), nil)
	if err != nil {
		return nil, cli.Usage("%w", err)
	}
	if token, err := gateway.OperatorToken(env.Settings.StateDir); err == nil {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, cli.Failure("cannot reach Chancery on %s: %w; check that it is running, and check --health-port", address, err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	if resp.StatusCode == http.StatusForbidden {
		return nil, cli.Failure("%s: %s; use the same user and --state-dir as the running process", action, strings.TrimSpace(string(text)))
	}
	if err != nil || resp.StatusCode != http.StatusOK {
		return nil, &cli.Status{Code: cli.ExitErrors, Err: fmt.Errorf("%s: %s", action, strings.TrimSpace(string(text)))}
	}
	return text, nil
}

func writeStatus(out io.Writer, v *gateway.Overview) error {
	writeIncidents(out, v.Incidents)
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	e := v.EnvoyStatus
	fmt.Fprintf(w, "chancery %s, %s\n", v.System.Version, report.Count(len(v.Errors), "error"))
	writeClusterStatus(w, v.Cluster)
	for _, d := range v.Diagnostics {
		if d.Code == problem.CodeNoReviews.ID {
			fmt.Fprintf(w, "%s: %s\n", d.Code, d.Message)
		}
	}
	for _, held := range heldRevisions(v) {
		fmt.Fprintf(w, "%s: %s\n", held.Code, held.Message)
	}
	fmt.Fprintf(w, "local Envoy: %s", e.Process.State)
	if e.Process.PID != 0 {
		fmt.Fprintf(w, ", pid %d, up %s, restarts %d, ready %t", e.Process.PID, e.Uptime, e.Process.Restarts, e.Ready)
	}
	fmt.Fprintln(w)
	if v.Heap != nil {
		v.Heap.Write(w)
	} else {
		fmt.Fprintln(w, "Envoy's heap: not available here; the runbook of ChanceryEnvoyShedsLoad has the queries")
	}
	for _, text := range v.Suggestions {
		fmt.Fprintf(w, "suggestion: %s\n", text)
	}
	if len(v.Nodes) == 0 {
		fmt.Fprintln(w, "no Envoy is connected")
	}
	for _, n := range v.Nodes {
		protocol := "state of the world"
		if n.Delta {
			protocol = "delta"
		}
		fmt.Fprintf(w, "\nnode %s (%s), Envoy %s, %s, since %s\n", n.ID, n.Cluster, n.Version, protocol, ago(n.Since))
		fmt.Fprintln(w, "  TYPE\tSENT\tVERSION\tACKNOWLEDGED\tAGO\tREJECTED")
		for _, t := range n.Types {
			fmt.Fprintf(w, "  %s\t%d\t%s\t%s\t%s\t%d\n", t.Type[strings.LastIndexByte(t.Type, '.')+1:], t.Sent, short(t.SentVersion), short(t.AckedVersion), ago(t.AckedAt), len(t.Refused))
		}
		for _, t := range n.Types {
			for _, r := range t.Refused {
				fmt.Fprintf(w, "  rejected: %s: %s\n", strings.Join(r.Names, ", "), r.Text)
			}
			for _, l := range t.Lacks {
				fmt.Fprintf(w, "  too old: %s\n", l.Text)
			}
		}
	}
	if err := w.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(out)
	if err := v.RecentChanges.Write(out); err != nil {
		return err
	}
	if v.Policies != nil {
		fmt.Fprintln(out)
		if err := writePolicies(out, v.Policies); err != nil {
			return err
		}
	}
	if len(v.Modules) == 0 {
		return nil
	}
	fmt.Fprintln(out)
	return writeModules(out, v.Modules)
}

func writeClusterStatus(w io.Writer, c *gateway.ClusterStatus) {
	switch {
	case c == nil:
	case c.StaleSeconds == 0:
		fmt.Fprintln(w, "API server: connected")
	default:
		fmt.Fprintf(w, "API server: failing for %s\n", time.Duration(c.StaleSeconds)*time.Second)
		for _, message := range c.Errors {
			fmt.Fprintf(w, "  %s\n", message)
		}
	}
}

func ago(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return time.Since(t).Round(time.Second).String()
}

func short(version string) string { return version[:min(len(version), 12)] }

// heldRevision is a revision that --max-withdrawn-percent holds. Source is "policies" or "modules", as in the metric.
type heldRevision struct {
	Source       string `json:"source"`
	Module       string `json:"module,omitempty"`
	Code         string `json:"code"`
	Confirmation string `json:"confirmation"`
	Message      string `json:"message"`
}

func heldRevisions(v *gateway.Overview) []heldRevision {
	held := []heldRevision{}
	add := func(source, module, code, id, message string) {
		if brake.IsHeld(code) {
			held = append(held, heldRevision{source, module, code, id, message})
		}
	}
	for _, d := range v.Diagnostics {
		add("policies", "", d.Code, d.Confirmation, d.Message)
	}
	for _, m := range v.Modules {
		if c := m.Candidate; c != nil {
			add("modules", m.Name, c.Code, c.Confirmation, "the new version of translator "+m.Name+" is held: "+strings.TrimPrefix(c.Reason, c.Code+": "))
		}
	}
	return held
}
