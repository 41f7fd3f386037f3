package review

import (
	"cmp"
	"context"
	"errors"
	"os/exec"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/supply"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/input/checkout"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/snapshot"
)

// The rules of a review are its settings, policies, Wasm modules and tests. This file takes the first three from the tip of the base
// branch, so that a change cannot relax its own review.

func (r *reviewer) loadRules(ctx context.Context) error {
	if err := r.loadSettings(ctx); err != nil {
		return err
	}
	s := r.sess.Settings
	// The usual search for Envoy includes the working directory, where the change could put a program of that name.
	if _, err := exec.LookPath("envoy"); err != nil && s.Envoy == "" {
		s.Envoy = supervisor.None
	}
	for _, path := range []*string{&s.Modules, &s.ModuleKeys, &s.PolicyKey, &s.SourceCA} {
		versions, err := r.fromTip(ctx, *path)
		if err != nil {
			return err
		}
		if len(versions) == 0 {
			r.report.Warnings = append(r.report.Warnings, snapshot.Diagnostic{Severity: snapshot.Warning, Code: codeUnmerged,
				Message: *path + " is not used, because " + r.Base + " lacks it", Help: "merge it first, or keep it outside the repository"})
		}
		*path = cmp.Or(versions...)
	}
	r.addRuleFiles(ctx, slices.Concat(r.Tests, r.proposedSources, []string{r.proposedModules})...)
	// A PATH can contain the working tree's policy sources, which are not manifests.
	r.sess.Input.PolicySources = slices.Concat(r.policySources, r.proposedSources)
	sources, err := r.fromTip(ctx, r.policySources...)
	if err != nil || len(sources) == 0 {
		return err
	}
	r.trustedPolicies, err = r.readOldPolicies(ctx, sources)
	return err
}

// fromTip returns the tip's versions of the paths of rules, and lists the edits of those paths.
func (r *reviewer) fromTip(ctx context.Context, paths ...string) ([]string, error) {
	for _, path := range paths {
		if err := r.completeTip(ctx, path); err != nil {
			return nil, cli.Usage("--base %s: %w", r.Base, err)
		}
		relative, isVersioned := r.inRepository(ctx, path)
		if isVersioned && checkout.Containing(r.tip.EmptySubmodules, relative) != "" {
			return nil, cli.Usage("%s is in a submodule that is not checked out; run: git submodule update --init --recursive", path)
		}
	}
	r.addRuleFiles(ctx, paths...)
	return r.versionsIn(ctx, r.tip, paths...), nil
}

// readOldPolicies skips the directories that are still empty, such as one with only .gitkeep. The other sources still apply.
func (r *reviewer) readOldPolicies(ctx context.Context, sources []string) (*policies.Supply, error) {
	s, err := r.sess.ReadPolicies(ctx, sources)
	failed, _ := errors.AsType[*supply.Unusable](err)
	if errors.Is(err, supply.ErrEmpty) && failed != nil && strings.HasPrefix(failed.Path, r.temp) {
		return r.readOldPolicies(ctx, slices.DeleteFunc(sources, func(source string) bool { return source == failed.Path }))
	}
	return s, err
}

// checkChangedRules adds the errors and the widenings that the working tree's policies and Wasm modules cause, if the change edits them.
func (r *reviewer) checkChangedRules(ctx context.Context, old, now *preview.Result) error {
	changesPolicies := !slices.Equal(r.policySources, r.proposedSources) || len(r.changedFiles(ctx, r.proposedSources...)) > 0
	changesModules := r.modules != r.proposedModules || len(r.changedFiles(ctx, r.proposedModules)) > 0
	if !changesPolicies && !changesModules {
		return nil
	}
	oldModules, newModules := r.trustedModules, r.trustedModules
	if changesModules {
		oldModules = cmp.Or(r.versionsIn(ctx, r.base, r.modules)...)
	}
	// A branch that is behind has the rules that were relaxed since. Their effect is not the result of the change.
	var err error
	if r.base != r.tip {
		if original, err := r.readOldPolicies(ctx, r.versionsIn(ctx, r.base, r.policySources...)); err == nil && changesPolicies {
			r.sess.UsePolicies(original)
		}
		if old, err = r.preview(ctx, oldModules, old.Input); err != nil {
			return err
		}
	}
	if changesModules {
		newModules, err = r.confineProposedModules()
	}
	if changesPolicies && err == nil {
		err = r.useProposedPolicies(ctx)
	}
	if err != nil {
		r.report.Errors = append(r.report.Errors, unusable(err.Error()))
		return nil
	}
	changed, err := r.preview(ctx, newModules, now.Input)
	if err != nil {
		return err
	}
	c, err := preview.CompareAccess(old, changed, r.scope())
	if err != nil {
		return err
	}
	widenings, added := c.Diff(true).Changes, r.newDiagnostics(old, changed)
	preview.HideTokens(widenings)
	preview.HideURLCredentials(added)
	r.addWidenings(widenings)
	r.addRuleErrors(c, added)
	r.report.Settings = c.ChangedSettings() // After the merge, the changed rules set the mutations and ceilings.
	return nil
}

func (r *reviewer) useProposedPolicies(ctx context.Context) error {
	// A branch that is behind lacks the sources that the base branch has added since.
	sources := slices.DeleteFunc(slices.Clone(r.proposedSources), func(source string) bool {
		return !find.Exists(source) && len(r.versionsIn(ctx, r.base, source)) == 0
	})
	if err := r.rejectEditedLinks(sources...); err != nil {
		return err
	}
	proposed, err := r.sess.ReadPolicies(ctx, sources)
	r.sess.UsePolicies(proposed)
	return err
}

const withChangedRules = "with the changed rules: "

// addWidenings adds the changes of access that the base's rules do not show.
func (r *reviewer) addWidenings(changes []access.Change) {
	isListed := map[string]bool{}
	for _, change := range r.report.Access.Changes {
		isListed[change.String()] = true
	}
	for _, change := range changes {
		if !isListed[change.String()] {
			change.Message = withChangedRules + change.Message
			r.report.Access.Changes, r.report.Access.Widens = append(r.report.Access.Changes, change), true
		}
	}
}

// addRuleErrors adds the errors that the base's rules do not cause.
func (r *reviewer) addRuleErrors(c *preview.Comparison, added []snapshot.Diagnostic) {
	withoutRule := func(d snapshot.Diagnostic) snapshot.Diagnostic {
		d.Rule = snapshot.Position{}
		return d
	}
	isListed := map[snapshot.Diagnostic]bool{}
	for _, d := range r.report.Errors {
		isListed[withoutRule(d)] = true
	}
	for _, d := range added {
		if _, isGap := c.GapForError(d); d.Severity == snapshot.Error && !isGap && !isListed[withoutRule(d)] {
			d.Message = withChangedRules + d.Message
			r.report.Errors = append(r.report.Errors, d)
		}
	}
}
