// Package load turns settings into policies, Wasm modules and an evaluator. It has no state.
// The server, the one-shot commands and runtime/compiler all use it, so that a setting has one meaning.
package load

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/passwords"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/proof"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/translators"
)

// List splits a comma-separated setting.
func List(text string) (out []string) {
	for _, part := range strings.Split(text, ",") {
		if part = strings.TrimSpace(part); part != "" {
			out = append(out, part)
		}
	}
	return out
}

// InputOptions completes input options from the settings.
func InputOptions(s *settings.Settings, o input.Options) input.Options {
	o.ID = s.AmbassadorID
	o.GatewayVariables = s.TenantVariables()
	o.HasModules = o.HasModules || s.Modules != ""
	o.KeepUnused = o.KeepUnused || s.Policies != "" || s.Modules != ""
	return o
}

// Evaluator returns an evaluator that validates with the Envoy of the settings, if one is found.
func Evaluator(ctx context.Context, c evaluate.Config) (*evaluate.Offline, error) {
	path, err := supervisor.Find(c.Settings.Envoy)
	if err != nil && !errors.Is(err, supervisor.ErrNotFound) {
		return nil, err
	}
	return evaluate.NewOffline(ctx, c, path), nil
}

// Diagnostics returns the final diagnostics of a result that can carry traffic. static means that no control plane will serve it.
func Diagnostics(s *snapshot.Snapshot, r *translators.Result, static bool) []snapshot.Diagnostic {
	references.Typos(s, r.Diagnostics)
	all := files.Summarize(r.Diagnostics)
	if !static {
		return all
	}
	return snapshot.SortDiagnostics(slices.Concat(all, passwords.Unverified(r, "the static configuration")))
}

// EnvoyRejects reports whether Envoy has rejected the result as a whole.
func EnvoyRejects(r *translators.Result) bool {
	return slices.ContainsFunc(r.Diagnostics, func(d snapshot.Diagnostic) bool { return d.Code == proof.Refused })
}
