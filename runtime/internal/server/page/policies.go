package page

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/grid"
	"github.com/chancery-gateway/chancery/runtime/internal/system/listset"
	"github.com/chancery-gateway/chancery/snapshot"
)

// violationsShown bounds the violations in a policy's row. The overview has only the first.
const violationsShown = 5

// policyRow is a policy with its first violations, and the number of further ones.
type policyRow struct {
	Policy
	OnDeny     string
	Violations []finding
	More       int
	// Bar has a segment for each outcome that has objects. Without any, Idle is the policy's state, and WhyIdle the reason.
	Bar           []segment
	Idle, WhyIdle string
	// IsOff means that the policy checks no object of any tenant.
	IsOff bool
	// RejectedEdit links to the error of a newer revision than the enforced one, or is "".
	RejectedEdit string
	failing      int
	// messages has the policy's diagnostics for each object.
	messages map[snapshot.Ref][]string
}

// segment is the part of a bar for one outcome. Start and Width are percentages.
type segment struct {
	Name, Link   string
	Objects      []*coverage.Object
	Start, Width int
}

var outcomeNames = map[coverage.Outcome]string{
	coverage.Passing: grid.Passing, coverage.Failing: grid.Failing, coverage.Skipped: grid.Skipped, coverage.Waived: grid.Waived,
}

// policyRows lists the policies of the platform and of the selected tenants, the most urgent first.
func (v *view) policyRows(diagnostics []snapshot.Diagnostic) (out []policyRow) {
	onDeny, rejectedEdits := map[string]string{}, map[string]string{}
	kept := keptRevisionsOf(v.Findings)
	for _, p := range cmp.Or(v.Coverage.Set, &engine.Set{}).Policies {
		onDeny[p.ID] = p.Spec.OnDeny
		rejectedEdits[p.ID] = kept.link(p)
	}
	type violation struct {
		policy  string
		object  snapshot.Ref
		code    *snapshot.Code
		message string
	}
	byPolicy, isListed := map[string][]snapshot.Diagnostic{}, map[violation]bool{}
	for _, d := range diagnostics {
		// Each route of an object can have the same result, which differs only in its field.
		key := violation{d.Policy, d.Object, d.Code, d.Message}
		if d.Policy != "" && d.Object.Name != "" && !isListed[key] {
			isListed[key] = true
			byPolicy[d.Policy] = append(byPolicy[d.Policy], d)
		}
	}
	for _, p := range v.Policies {
		if v.Tenant != "" && p.Tenant != "" && p.Tenant != v.Tenant {
			continue
		}
		all := byPolicy[p.ID]
		row := policyRow{Policy: p, OnDeny: cmp.Or(onDeny[p.ID], "remove"), messages: map[snapshot.Ref][]string{}}
		row.RejectedEdit = rejectedEdits[p.ID]
		row.Enforcement = cmp.Or(p.Enforcement, "deny")
		row.Violations = rows(head(all, violationsShown))
		if v.View == "" {
			row.Violations = head(row.Violations, 1)
		}
		row.More = len(all) - len(row.Violations)
		for _, d := range all {
			row.messages[d.Object] = listset.Union(row.messages[d.Object], d.Message)
		}
		row.setCoverage(v.Coverage.Policies[p.ID], v.tenant)
		out = append(out, row)
	}
	slices.SortStableFunc(out, func(a, b policyRow) int { return cmp.Or(a.rank()-b.rank(), b.failing-a.failing) })
	return out
}

// keptRevisions has the objects and files whose edit was rejected, and whose previous revision stays active.
type keptRevisions struct {
	objects map[snapshot.Ref]bool
	files   map[string]bool
}

func keptRevisionsOf(diagnostics []snapshot.Diagnostic) keptRevisions {
	kept := keptRevisions{map[snapshot.Ref]bool{}, map[string]bool{}}
	for _, d := range diagnostics {
		switch {
		case !keepsPrevious(d.Code):
		case d.Object.Name != "":
			kept.objects[d.Object] = true
		case d.Position.File != "":
			kept.files[d.Position.File] = true
		}
	}
	return kept
}

// keepsPrevious reports whether the policy engine or a source has rejected an edit in favor of the previous revision. c may be nil.
func keepsPrevious(c *snapshot.Code) bool {
	if c == nil {
		return false
	}
	return c == engine.CodeLastKnownGood || c.Class == snapshot.Retained
}

// link returns the URL of the errors in a policy's rejected edit, or "" if it has none.
func (k keptRevisions) link(p *engine.Policy) string {
	search := func(text string) string { return link(url.Values{"view": {"findings"}, "q": {text}}) }
	if p.Object != nil && k.objects[p.Object.Ref] {
		return search(p.Object.Ref.String())
	}
	for _, rule := range p.Rules {
		if k.files[rule.Position.File] {
			return search(rule.Position.File)
		}
	}
	return ""
}

// IsFailing reports whether the policy is active, but cannot be evaluated for some objects.
func (r policyRow) IsFailing() bool { return r.Status == coverage.StatusFailing }

// Rule returns the policy with its stage.
func (r policyRow) Rule() grid.Rule {
	return grid.Rule{ID: r.ID, Enforcement: r.Enforcement, OnDeny: r.OnDeny}
}

// rank puts the platform's policies first, so that a hundred tenants cannot push them off the first screen.
func (r *policyRow) rank() (rank int) {
	if r.Tenant != "" {
		rank += 2
	}
	if !r.IsOff && !r.IsFailing() && r.RejectedEdit == "" {
		rank++
	}
	return rank
}

// setCoverage sets the bar, or the reason why there is none. covered may be nil.
func (r *policyRow) setCoverage(covered *coverage.Policy, tenant tenantFilter) {
	r.IsOff = true
	switch {
	case r.Status != "accepted" && !r.IsFailing():
		r.Idle = r.Status
	case covered == nil:
		r.Idle = "not evaluated"
		r.WhyIdle = "its points exclude the gateway, or it has just been loaded"
	case covered.EmptyMatch != nil:
		r.Idle = "matches nothing"
		r.WhyIdle = strings.TrimSuffix(covered.EmptyMatch.Message+"; "+covered.EmptyMatch.Help, "; ")
	case covered.Counts().Matched == 0:
		r.Idle = "checks nothing"
		r.WhyIdle = "the objects that it selects have no route, host or conflict for its rules"
	default:
		r.IsOff = false
		r.Idle = "no object of this tenant"
		r.setBar(covered, tenant)
	}
}

func (r *policyRow) setBar(covered *coverage.Policy, tenant tenantFilter) {
	total := 0
	for _, outcome := range []coverage.Outcome{coverage.Passing, coverage.Failing, coverage.Skipped, coverage.Waived} {
		objects := slices.DeleteFunc(slices.Clone(covered.Objects[outcome]), func(o *coverage.Object) bool { return !tenant.selects(o.Ref) })
		if len(objects) == 0 {
			continue
		}
		if outcome == coverage.Failing {
			r.failing = len(objects)
		}
		query := url.Values{"policy": {r.ID}, "result": {outcomeNames[outcome]}, "tenant": {tenant.name}}
		r.Bar = append(r.Bar, segment{Name: outcomeNames[outcome], Link: "?" + query.Encode() + "#matched", Objects: objects})
		total += len(objects)
	}
	const minWidth = 4 // keeps one failing object among thousands visible
	start := 0
	for i := range r.Bar {
		s := &r.Bar[i]
		s.Start = start
		s.Width = minWidth + (100-minWidth*len(r.Bar))*len(s.Objects)/total
		if i == len(r.Bar)-1 {
			s.Width = 100 - start
		}
		start += s.Width
	}
}

// objects returns the objects that have a result.
func (r *policyRow) objects(result string) []*coverage.Object {
	for _, s := range r.Bar {
		if s.Name == result {
			return s.Objects
		}
	}
	return nil
}

// reasons explains the result of an object. The diagnostics of a generated object can be on its source.
func (r *policyRow) reasons(o *coverage.Object) []string {
	if o.Reason != "" {
		return []string{o.Reason}
	}
	// The gateway no longer reports the other results for an object that one policy has removed.
	return listset.Union(nil, slices.Concat(r.messages[o.Ref], r.messages[o.Source], o.Messages(r.ID))...)
}

// matchedObjects is one page of the objects behind a segment or a cell. Row is nil for an unknown policy.
type matchedObjects struct {
	Policy, Result, Namespace string
	Row                       *policyRow
	listing[matchedObject]
}

type matchedObject struct {
	source
	Reasons []string
}

// listMatched returns the objects that the query asks for, or nil if it names no policy.
func (v *view) listMatched(policies []policyRow) *matchedObjects {
	q := v.query
	m := &matchedObjects{Policy: q.Get("policy"), Result: cmp.Or(q.Get("result"), grid.Failing), Namespace: q.Get("namespace")}
	if m.Policy == "" {
		return nil
	}
	i := slices.IndexFunc(policies, func(p policyRow) bool { return p.ID == m.Policy })
	if i < 0 {
		return m
	}
	m.Row = &policies[i]
	objects := m.Row.objects(m.Result)
	slices.SortFunc(objects, func(a, b *coverage.Object) int { return a.Ref.Compare(b.Ref) })
	var all []matchedObject
	for _, o := range objects {
		if !q.Has("namespace") || v.tenant.team(o.Ref) == (grid.Team{Namespace: m.Namespace}) {
			all = append(all, matchedObject{source{o.Ref.String(), objectLink(o.Source)}, m.Row.reasons(o)})
		}
	}
	m.listing = cut(v, "matched", all)
	return m
}
