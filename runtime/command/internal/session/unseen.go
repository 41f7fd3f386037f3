package session

import (
	"context"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/input/assume"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/simulator"
	"github.com/chancery-gateway/chancery/wasm"
)

// A command with --cluster may be unable to fetch a Wasm module or read an object that the gateway can. This file reports such
// "unseen" input as unchecked, instead of as an error in the cluster.

// withoutUnseenModules replaces each Translator whose Wasm module this machine cannot fetch with a warning.
// A Wasm module that is fetched and then rejected remains an error.
func (sess *Session) withoutUnseenModules(ctx context.Context, s *snapshot.Snapshot) (*snapshot.Snapshot, error) {
	if sess.Input.FromCluster && sess.lacksTranslators(s) {
		sess.Input.mayLackModules = true
	}
	if !sess.Input.FromCluster || s.Len(modules.KindTranslator) == 0 {
		return s, nil
	}
	end, err := sess.LoadModules(ctx, s)
	if err != nil {
		return nil, err
	}
	defer end()
	reasons := map[string]string{}
	for _, m := range sess.modules.Host().Status() {
		if m.Live == nil && m.Candidate.Stage == wasm.StageFetch && m.Candidate.Err != nil {
			reasons[m.Name] = "this machine cannot fetch " + snapshot.RedactURLs(m.Source)
		}
	}
	var unseen []snapshot.Ref
	notes := slices.Clone(s.Findings())
	for o := range s.List(modules.KindTranslator) {
		reason := reasons[o.Namespace+"/"+o.Name]
		if needsHiddenSecret(s, o) && !slices.Contains(sess.modules.Replaced(), o.Ref) {
			reason = "you may not read the Secret of its source"
		}
		if reason == "" {
			continue
		}
		note := o.About(snapshot.Warning, gap.UnseenModule, "spec.source", "Wasm module "+o.Name+" is not checked, because "+reason, gap.UnseenModule.Cure)
		note.Digest = o.Hash.String() // lets a diff detect an edit
		unseen, notes = append(unseen, o.Ref), append(notes, note)
		sess.Input.mayLackModules = true
	}
	return s.Derive(nil, unseen, snapshot.SortDiagnostics(notes)), nil
}

func needsHiddenSecret(s *snapshot.Snapshot, translator *snapshot.Object) bool {
	for _, field := range []string{"source.pullSecret", "source.tokenSecret", "source.caSecret"} {
		for _, name := range references.Names(translator, field) {
			secret := snapshot.Ref{Kind: snapshot.KindSecret.Kind, Namespace: translator.Namespace, Name: name}
			if assume.Hides(s)(secret) && s.Get(snapshot.KindSecret, secret.Namespace, name) == nil {
				return true
			}
		}
	}
	return false
}

// lacksTranslators reports whether the gateway may run a translator that the snapshot lacks.
func (sess *Session) lacksTranslators(s *snapshot.Snapshot) bool {
	inPlatform := snapshot.Ref{Group: modules.KindTranslator.Group, Kind: modules.KindTranslator.Kind, Namespace: sess.Settings.Namespace}
	if sess.Settings.Modules == "" && assume.Hides(s)(inPlatform) {
		return true
	}
	return slices.ContainsFunc(s.Findings(), func(d snapshot.Diagnostic) bool { return d.Code == gap.UnseenModule })
}

// downgradeUnseenModuleErrors turns the errors that a Wasm module in the pods may resolve into warnings, such as those about
// ingress-nginx annotations.
func (sess *Session) downgradeUnseenModuleErrors(ds []snapshot.Diagnostic) {
	if !sess.Input.mayLackModules {
		return
	}
	for i := range ds {
		d := &ds[i]
		if d.Missing == snapshot.MissingModule && d.Object.IsRoute() {
			d.Severity, d.Code, d.Help = snapshot.Warning, gap.UnseenModule, gap.UnseenModule.Cure
			d.Message = "not checked, because a Wasm module in the pods may handle it; without one: " + d.Message
		}
	}
}

// UncheckedOnPath lists the unseen objects on which a traced request depends. outcomeUnknown means that the trace shows only
// the failure that their absence causes.
func UncheckedOnPath(r *translators.Result, t *simulator.Trace) (notes []string, outcomeUnknown bool) {
	var origins []snapshot.Ref
	for _, outcome := range t.Outcomes {
		origins = append(origins, outcome.Origins...)
	}
	for _, d := range r.Diagnostics {
		switch {
		case d.Code != gap.UnseenModule:
		case d.Object.GroupKind() == modules.KindTranslator:
			notes = append(notes, "the effect of "+d.Object.String())
		case slices.Contains(origins, d.Object):
			notes = append(notes, "the response of "+d.Object.String()+", which needs a Wasm module; pass its Translator or --modules")
			outcomeUnknown = true
		}
	}
	for _, ref := range origins {
		route := r.Snapshot.Get(ref.GroupKind(), ref.Namespace, ref.Name)
		if route == nil {
			continue
		}
		for _, parent := range references.Of(route) {
			if parent.To.GroupKind() == api.KindGateway && assume.IsAssumed(r.Snapshot, parent.To) {
				notes = append(notes, "whether "+parent.To.String()+" exists and accepts "+ref.String()+"; this trace holds only if it does")
			}
		}
	}
	slices.Sort(notes)
	return slices.Compact(notes), outcomeUnknown
}
