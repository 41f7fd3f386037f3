// Package explanation describes the policy decisions on an object, for explain and policy explain.
package explanation

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
)

// DecisionLabel summarizes the policy decision on an object in one word.
func DecisionLabel(v *policies.Verdict) string {
	switch {
	case v == nil:
		return "admitted"
	case v.Denied:
		return "denied"
	case slices.ContainsFunc(v.Findings, func(d snapshot.Diagnostic) bool { return d.Severity == snapshot.Warning }):
		return "warned"
	case len(v.Changes) > 0:
		return "changed"
	}
	return "admitted"
}

// Object is the output of `chancery policy explain`.
type Object struct {
	Object   string            `json:"object"`
	Tenant   string            `json:"tenant"`
	Verdict  string            `json:"verdict"`
	Asked    []evaluatedPolicy `json:"asked"`
	Findings []report.Finding  `json:"findings"`
	Changes  []policies.Change `json:"changes"`
	// Merges are the claims that the object takes part in.
	Merges []*policies.Merged `json:"merges,omitempty"`
	// Inputs are the distinct inputs of Evaluations, followed by the routes and hosts that no policy evaluated.
	Inputs      []json.RawMessage `json:"inputs,omitempty"`
	Evaluations []engine.Replay   `json:"evaluations,omitempty"`
	Skipped     []skippedPolicy   `json:"skipped,omitempty"`
	// Generated explains the objects that a Wasm module generated from this one.
	Generated []*Object        `json:"generated,omitempty"`
	Summary   *report.Coverage `json:"summary,omitempty"`
}

// AddEvaluations replaces the routes and hosts in Inputs with the complete inputs of the policies.
func (e *Object) AddEvaluations(evaluations []engine.Replay) {
	partial := e.Inputs
	e.Inputs, e.Evaluations = nil, evaluations
	for _, one := range evaluations {
		text, _ := json.Marshal(one.Input) // the input was decoded from JSON
		if !slices.ContainsFunc(e.Inputs, func(other json.RawMessage) bool { return bytes.Equal(other, text) }) {
			e.Inputs = append(e.Inputs, text)
		}
	}
	for _, text := range partial {
		var part struct{ Route, Host any }
		_ = json.Unmarshal(text, &part)
		evaluated := func(one engine.Replay) bool {
			input, _ := one.Input.(map[string]any)
			return part.Route != nil && input["route"] != nil || part.Host != nil && input["host"] != nil
		}
		if !slices.ContainsFunc(evaluations, evaluated) {
			e.Inputs = append(e.Inputs, text)
		}
	}
}

type evaluatedPolicy struct {
	ID       string `json:"id"`
	Package  string `json:"package"`
	Revision string `json:"revision"`
	Broken   bool   `json:"broken,omitempty"`
}

// New explains a decision of the admitter.
func New(a *policies.Admitter, v *policies.Verdict) *Object {
	e := &Object{Object: v.Object.Ref.String(), Tenant: v.Tenant, Verdict: DecisionLabel(v), Asked: []evaluatedPolicy{}, Changes: v.Changes, Inputs: v.Inputs,
		Findings: report.NewDocument(v.Findings).Diagnostics}
	if e.Changes == nil {
		e.Changes = []policies.Change{}
	}
	add := func(ids []string, broken bool) {
		for _, id := range ids {
			for _, p := range a.Policies() {
				if p.ID == id {
					e.Asked = append(e.Asked, evaluatedPolicy{p.ID, p.Package, p.Revision, broken})
				}
			}
		}
	}
	add(v.Asked, false)
	add(v.Broken, true)
	e.Merges = a.MergesOf(v.Object.Ref)
	for _, m := range e.Merges {
		if slices.Contains(m.Losers, v.Object.Ref) {
			e.Verdict = "lost"
		}
	}
	return e
}

// Write prints the explanation as text.
func (e *Object) Write(w io.Writer) error {
	var b strings.Builder
	tenant := ""
	if e.Tenant != "" {
		tenant = ", tenant " + e.Tenant
	}
	reportformat.Linef(&b, "%s: %s%s", e.Object, e.Verdict, tenant)
	for _, p := range e.Asked {
		title := p.ID
		if p.Broken {
			title += " (broken)"
		}
		if p.Revision != "" { // A source that does not load has none.
			title += ", revision " + p.Revision
		}
		reportformat.Linef(&b, "  evaluated %s", title)
		e.writeEvaluations(&b, p.ID)
		for _, f := range e.Findings {
			if f.Policy != nil && f.Policy.ID == p.ID {
				reportformat.Linef(&b, "    %s: %s", strings.TrimSpace(fmt.Sprint(f.Severity, " ", f.Policy.Rule)), f.Message)
			}
		}
	}
	for _, p := range e.Skipped {
		reportformat.Linef(&b, "  skipped %s: %s", p.ID, p.Reason)
	}
	for _, c := range e.Changes {
		reportformat.Linef(&b, "  %s: %s -> %s by %s at %s", c.Path, absent(c.Old), absent(c.New), c.Policy, c.Rule)
	}
	for _, f := range e.Findings {
		if f.Policy == nil || !slices.ContainsFunc(e.Asked, func(p evaluatedPolicy) bool { return p.ID == f.Policy.ID }) {
			reportformat.Linef(&b, "  %s: %s", f.Severity, f.Message)
		}
	}
	for _, m := range e.Merges {
		writeMerge(&b, m)
	}
	for _, generated := range e.Generated {
		b.WriteString("generated ")
		_ = generated.Write(&b) // a Builder returns no error
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// writeMerge prints the object that won a claim, the deciding rule, and the source of each field.
func writeMerge(b *strings.Builder, m *policies.Merged) {
	by := "the default (the oldest claim wins between tenants; the platform wins for gateway-wide objects)"
	if m.Kind == "Defaults" {
		by = "the default (a route's settings take precedence, except for security settings)"
	}
	if m.Policy != "" {
		by = fmt.Sprintf("policy %s, revision %s, rule at %s", m.Policy, m.Revision, m.Rule)
	}
	fmt.Fprintf(b, "  claim to %s %s\n    ", m.Kind, m.Claim)
	if m.Winner.Name == "" {
		reportformat.Linef(b, "no winner, decided by %s", by)
	} else {
		reportformat.Linef(b, "won by %s, decided by %s", m.Winner, by)
	}
	if m.Reason != "" {
		reportformat.Linef(b, "    reason: %s", m.Reason)
	}
	for _, l := range m.Losers {
		reportformat.Linef(b, "    lost: %s", l)
	}
	for _, f := range m.Fields {
		from := f.Winner
		if from == "" {
			from = "several"
		}
		reportformat.Linef(b, "    %s from %s (%s of %s)", f.Path, from, f.Strategy, strings.Join(f.Contributors, ", "))
	}
}

func absent(v []byte) string {
	if v == nil {
		return "(absent)"
	}
	return string(v)
}
