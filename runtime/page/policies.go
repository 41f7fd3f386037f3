package page

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/snapshot"
)

// summaryPolicies keeps the summary on the first screen.
const violationsShown, summaryPolicies = 5, 8

// policyRow is a policy with its first violations, and the number of further ones.
type policyRow struct {
	Policy
	Violations []finding
	More       int
	// Bar has a segment for each outcome that has objects. Without any, Idle is the policy's state, and WhyIdle the reason.
	Bar           []segment
	Idle, WhyIdle string
	// IsOff means that the policy checks no object of any tenant.
	IsOff   bool
	failing int
}

// segment is the part of a bar for one outcome. Start and Width are percentages.
type segment struct {
	Name, Link   string
	Objects      []*coverage.Object
	Start, Width int
}

var outcomeNames = map[coverage.Outcome]string{coverage.Passing: "passing", coverage.Failing: "failing", coverage.Waived: "waived"}

// policyRows lists the policies of the platform and of the selected tenants, the most urgent first.
func policyRows(s *State, tenant tenantFilter, diagnostics []snapshot.Diagnostic) (out []policyRow) {
	byPolicy := map[string][]snapshot.Diagnostic{}
	for _, d := range diagnostics {
		if d.Policy != "" && d.Object.Name != "" {
			byPolicy[d.Policy] = append(byPolicy[d.Policy], d)
		}
	}
	for _, p := range s.Policies {
		if tenant.name != "" && p.Tenant != "" && p.Tenant != tenant.name {
			continue
		}
		all := byPolicy[p.ID]
		shown := min(len(all), violationsShown)
		row := policyRow{Policy: p, Violations: rows(all[:shown]), More: len(all) - shown}
		row.setCoverage(s.Coverage.Policies[p.ID], tenant)
		out = append(out, row)
	}
	slices.SortStableFunc(out, func(a, b policyRow) int { return cmp.Or(a.rank()-b.rank(), b.failing-a.failing) })
	return out
}

// rank puts the platform's policies first, so that a hundred tenants cannot push them off the first screen.
func (r *policyRow) rank() (rank int) {
	if r.Tenant != "" {
		rank += 2
	}
	if !r.IsOff {
		rank++
	}
	return rank
}

// setCoverage sets the bar, or the reason why there is none. covered may be nil.
func (r *policyRow) setCoverage(covered *coverage.Policy, tenant tenantFilter) {
	r.IsOff = true
	switch {
	case r.Status != "accepted":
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
	for _, outcome := range []coverage.Outcome{coverage.Passing, coverage.Failing, coverage.Waived} {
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

// matchedObjects is one page of the objects behind a segment.
type matchedObjects struct {
	Policy, Result string
	Objects        []source
	pager
}

// listMatched returns the objects that the query asks for, or nil if it names no policy.
func listMatched(policies []policyRow, q url.Values) *matchedObjects {
	m := &matchedObjects{Policy: q.Get("policy"), Result: cmp.Or(q.Get("result"), "failing")}
	if m.Policy == "" {
		return nil
	}
	var objects []*coverage.Object
	for _, p := range policies {
		for _, s := range p.Bar {
			if p.ID == m.Policy && s.Name == m.Result {
				objects = s.Objects
			}
		}
	}
	slices.SortFunc(objects, func(a, b *coverage.Object) int { return a.Ref.Compare(b.Ref) })
	low, high, links := page(q, "mp", "matched", routesShown, len(objects))
	m.pager = links
	for _, o := range objects[low:high] {
		m.Objects = append(m.Objects, source{o.Ref.String(), objectLink(o.Source)})
	}
	return m
}
