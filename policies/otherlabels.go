package policies

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
)

// An admission policy's match.labels selects by the labels of three versions of an object:
//
//   - the written one;
//   - the mutated one, so that a default label has the effect of a written one;
//   - the stored one, for the rules that read input.old, so that an edit cannot avoid them by removing the label.
//
// Only an evaluation knows the last two. A selection therefore lists the candidates, and each object records those that apply.

// selectByOtherLabels returns sel.byOtherLabels for an object.
func (ps *policyState) selectByOtherLabels(o *snapshot.Object, sel *policySelection) *policySelection {
	mayBeMutated := slices.ContainsFunc(sel.platform, func(p *engine.Policy) bool { return len(p.Spec.Writes) > 0 })
	mayBeStored := ps.point == api.PointWebhook || ps.reviewsUpdates
	if !mayBeMutated && !mayBeStored {
		return nil
	}
	other := &policySelection{owner: sel.owner}
	pick := func(from []*engine.Policy) (out []*engine.Policy) {
		for _, p := range from {
			switch {
			case !ps.lacksOnlyLabels(p, o, sel.owner):
			case p.Broken == nil && !quarantined(p, false):
				out = append(out, p)
			case p.FailsFor(o, ps.labels[o.Namespace]):
				other.broken = append(other.broken, p)
			}
		}
		return out
	}
	other.platform = pick(ps.platform)
	other.tenant = pick(ps.byTenant[sel.owner])
	if len(other.platform)+len(other.tenant)+len(other.broken) == 0 {
		return nil
	}
	return ps.intern(other, "other labels")
}

// lacksOnlyLabels reports whether an admission policy would select the object if that had the labels of its match.
func (ps *policyState) lacksOnlyLabels(p *engine.Policy, o *snapshot.Object, tenant string) bool {
	if selectsLabels(p, o.Labels) || !p.Inputs.TakesObject(o.Kind) {
		return false
	}
	match := p.Spec.Match
	match.Labels = nil
	return ps.matches(&match, o, tenant)
}

func selectsLabels(p *engine.Policy, set map[string]string) bool {
	return labels.ValidatedSetSelector(p.Spec.Match.Labels).Matches(labels.Set(set))
}

// labelCandidates returns the policies of byOtherLabels.
func (sel *policySelection) labelCandidates() []*engine.Policy {
	other := sel.byOtherLabels
	if other == nil {
		return nil
	}
	return slices.Concat(other.platform, other.tenant, other.broken)
}

// selectByStoredLabels starts an evaluation with the candidates that the stored version selects.
func (a *Admitter) selectByStoredLabels(e *objectState) {
	e.addedByLabels = nil
	e.onlyByStored = nil
	if a.review == nil || a.review.ref != e.object.Ref {
		return
	}
	for _, p := range e.selection.labelCandidates() {
		if selectsLabels(p, a.review.oldLabels) && slices.ContainsFunc(p.Rules, readsOld) {
			e.addedByLabels = append(e.addedByLabels, p.ID)
			e.onlyByStored = append(e.onlyByStored, p.ID)
		}
	}
}

func readsOld(r *engine.Rule) bool { return r.Reads("old") }

// selectByMutatedLabels adds the candidates that the mutated version selects, and reports whether further rules now apply.
func (e *objectState) selectByMutatedLabels() (added bool) {
	for _, p := range e.selection.labelCandidates() {
		switch {
		case !selectsLabels(p, e.mutated.Labels):
		case !slices.Contains(e.addedByLabels, p.ID):
			e.addedByLabels = append(e.addedByLabels, p.ID)
			added = true
		case slices.Contains(e.onlyByStored, p.ID):
			e.onlyByStored = slices.DeleteFunc(e.onlyByStored, func(id string) bool { return id == p.ID })
			added = true
		}
	}
	return added
}

// counts reports whether the rule of a result applies to the object.
func (e *objectState) counts(r engine.Result) bool {
	return !slices.Contains(e.onlyByStored, r.Policy.ID) || readsOld(r.Rule)
}

// policies returns the selection with the candidates that apply to the object.
func (e *objectState) policies() *policySelection {
	if len(e.addedByLabels) == 0 {
		return e.selection
	}
	return e.selection.extended(e.addedByLabels)
}

// extended returns the shared selection that also has the named candidates. It is safe for concurrent use.
func (sel *policySelection) extended(ids []string) *policySelection {
	key := strings.Join(ids, " ")
	if cached, found := sel.extensions.Load(key); found {
		return cached.(*policySelection)
	}
	extend := func(selected, candidates []*engine.Policy) []*engine.Policy {
		named := slices.DeleteFunc(slices.Clone(candidates), func(p *engine.Policy) bool { return !slices.Contains(ids, p.ID) })
		return slices.Concat(selected, named)
	}
	shared, _ := sel.extensions.LoadOrStore(key, &policySelection{
		platform: extend(sel.platform, sel.byOtherLabels.platform),
		tenant:   extend(sel.tenant, sel.byOtherLabels.tenant),
		broken:   extend(sel.broken, sel.byOtherLabels.broken),
		owner:    sel.owner,
	})
	return shared.(*policySelection)
}
