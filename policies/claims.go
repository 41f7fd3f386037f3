package policies

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/index"
	"github.com/chancery-gateway/chancery/policies/internal/claimkey"
	"github.com/chancery-gateway/chancery/policies/merge"
	"github.com/chancery-gateway/chancery/snapshot"
)

// kindDefaults is the claim kind for settings that both a tenant's Mapping and the platform's Module resource define.
const kindDefaults = "Defaults"

// claimKinds lists the claim kinds in the order of Merges. The Module resource precedes the objects that its defaults bind.
var claimKinds = []string{"Module", kindDefaults, "AuthService", "RateLimitService", "LogService", "TracingService", "Host", "Listener", "Mapping"}

// Merged is the outcome of one contested claim.
type Merged struct {
	// Kind is the kind of the competing objects, or "Defaults". Claim describes the contested resource.
	Kind  string `json:"kind"`
	Claim string `json:"claim"`
	// Winner is the object that takes precedence, or the zero value. Losers are the objects that were removed.
	Winner snapshot.Ref   `json:"winner"`
	Losers []snapshot.Ref `json:"losers"`
	// Policy and Rule identify the deciding merge policy; they are empty if the built-in rule decided. If the objects were
	// merged, Fields has the source of each field.
	Policy   string        `json:"policy,omitempty"`
	Revision string        `json:"revision,omitempty"`
	Rule     string        `json:"rule,omitempty"`
	Reason   string        `json:"reason,omitempty"`
	Fields   []merge.Field `json:"fields,omitempty"`
}

// claimState holds the objects that compete for one claim, and the outcome.
type claimState struct {
	key       claimkey.Key
	members   map[snapshot.Ref]*objectState
	overrides map[snapshot.Ref]*snapshot.Object // the members that the outcome changed; nil for a removed one
	diags     []snapshot.Diagnostic
	outcome   *Merged
	// reads are the index entries that merge policies have read.
	reads []index.Key
	// routes is set if route fragments compete instead of whole objects.
	routes *routeMerge
	// numbers is the outcome of BoundRoute.
	numbers map[string]int64
	// failure is that of the last policy that was applied, or nil.
	failure *engine.Failure
}

func (m *claimState) removes(ref snapshot.Ref) bool {
	version, isOverridden := m.overrides[ref]
	return isOverridden && version == nil
}

// resolvesClaims reports whether there are merge policies or Tenants. Otherwise the linker resolves all conflicts.
func (ps *policyState) resolvesClaims() bool {
	return len(ps.mergePolicies) > 0 || len(ps.tenancy.All()) > 0
}

// addClaim replaces the object's claim with that of version, which may be nil, and marks both claims as dirty.
func (a *Admitter) addClaim(e *objectState, version *snapshot.Object, dirty map[claimkey.Key]bool) {
	key := claimkey.Of(version, a.options.AmbassadorID)
	if key != (claimkey.Key{}) {
		key.Scope = a.state.claimScope(version)
	}
	if e.claim != key {
		a.removeClaim(e, dirty)
	}
	if key == (claimkey.Key{}) {
		return
	}
	m := a.claims[key]
	if m == nil {
		m = &claimState{key: key, members: map[snapshot.Ref]*objectState{}}
		a.claims[key] = m
	}
	e.claim = key
	m.members[e.object.Ref] = e
	dirty[key] = true
}

// removeClaim releases the object's claim, if it has one, and marks the claim as dirty.
func (a *Admitter) removeClaim(e *objectState, dirty map[claimkey.Key]bool) {
	if m := a.claims[e.claim]; m != nil {
		delete(m.members, e.object.Ref)
		dirty[e.claim] = true
	}
	e.claim = claimkey.Key{}
}

// applyDecisions resolves the affected claims, and returns the changes to the output snapshot. stale are the claims whose
// merge policies read a changed index entry.
func (a *Admitter) applyDecisions(decided []*objectState, stale map[claimkey.Key]bool, now time.Time) (put []*snapshot.Object, remove []snapshot.Ref) {
	resolvesClaims := a.state.resolvesClaims()
	// An object that has a claim is updated even after the last merge policy and Tenant are gone.
	tracksClaim := func(e *objectState) bool { return resolvesClaims || e.claim != claimkey.Key{} }
	dirty := a.vacated
	a.vacated = map[claimkey.Key]bool{}
	maps.Copy(dirty, stale)

	// Module resources come first, because the winner's defaults bind tenants' Mappings before those compete.
	touched := map[snapshot.Ref]*objectState{}
	for _, e := range decided {
		a.chooseVersion(e, now)
		touched[e.object.Ref] = e
		if e.object.Kind == "Module" && tracksClaim(e) {
			a.addClaim(e, e.candidate, dirty)
		}
	}
	a.resolveClaims(dirty, "Module")
	a.bindDefaults(touched, dirty)
	for _, e := range touched {
		if e.object.Kind != "Module" && tracksClaim(e) {
			a.addClaim(e, e.candidate, dirty)
		}
	}
	a.resolveClaims(dirty, "")

	// The outcome of a claim can change for members that did not change themselves.
	for key := range dirty {
		if m := a.claims[key]; m != nil && key.Kind != kindDefaults {
			maps.Copy(touched, m.members)
		}
	}
	for ref, e := range touched {
		if version := a.finalVersion(e); version != nil {
			put = append(put, version)
		} else {
			remove = append(remove, ref)
		}
	}
	return put, remove
}

// chooseVersion sets the version that is admitted for a decided object.
func (a *Admitter) chooseVersion(e *objectState, now time.Time) {
	e.withdrawn = false
	delete(a.kept, e.object.Ref)
	previous := a.keptVersion(e, now)
	switch {
	case e.object.Withheld:
		e.admitted = nil
	case previous != nil:
		e.admitted = previous
		a.kept[e.object.Ref] = e
	case !e.decision.denied || describesCluster(e.object):
		e.admitted = e.mutated
	case e.decision.platform:
		e.admitted = nil
	default: // only the tenant's own policies deny it
		e.admitted = e.mutated
		e.withdrawn = true
	}
	e.candidate = e.admitted
}

// finalVersion returns the version of an object that is compiled, or nil.
func (a *Admitter) finalVersion(e *objectState) *snapshot.Object {
	if e.withdrawn {
		return nil
	}
	if m := a.claims[e.claim]; m != nil {
		if version, touched := m.overrides[e.object.Ref]; touched {
			return version
		}
	}
	return e.candidate
}

// resolveClaims resolves the dirty claims of one kind. "" selects all kinds except Module and Defaults.
func (a *Admitter) resolveClaims(dirty map[claimkey.Key]bool, kind string) {
	for key := range dirty {
		m := a.claims[key]
		selected := key.Kind == kind || (kind == "" && key.Kind != "Module")
		if m == nil || key.Kind == kindDefaults || !selected {
			continue
		}
		if len(m.members) == 0 {
			delete(a.claims, key)
			continue
		}
		m.overrides = map[snapshot.Ref]*snapshot.Object{}
		m.diags, m.outcome, m.reads = nil, nil, nil
		a.resolveClaim(m)
	}
}

// ownerKey identifies an object's owner: its tenant, or else its namespace.
func ownerKey(e *objectState) string {
	if e.selection.owner != "" {
		return "tenant " + e.selection.owner
	}
	return "namespace " + e.object.Namespace
}

// resolveClaim decides one claim with the merge policies, or else by age.
func (a *Admitter) resolveClaim(m *claimState) {
	if len(m.members) < 2 {
		return
	}
	entries := slices.SortedFunc(maps.Values(m.members), m.comparePrecedence)
	claims := entries
	if claimkey.IsShared(m.key.Kind) {
		// One owner's objects share the claim, as a Mapping and its canary do. The first one represents the others.
		claims = firstOfEachOwner(entries)
		if len(claims) < 2 {
			return
		}
	}
	a.applyMergePolicies(m, entries, claims, claims[0].object.GroupKind())
}

// comparePrecedence sorts the oldest object first. For a singleton kind, the platform's objects precede all tenants' objects.
func (m *claimState) comparePrecedence(x, y *objectState) int {
	xIsPlatform, yIsPlatform := x.selection.owner == "", y.selection.owner == ""
	if claimkey.IsSingleton(m.key.Kind) && xIsPlatform != yIsPlatform {
		if xIsPlatform {
			return -1
		}
		return 1
	}
	if x.candidate.NewerThan(y.candidate) {
		return 1
	}
	return -1
}

func firstOfEachOwner(entries []*objectState) (first []*objectState) {
	seen := map[string]bool{}
	for _, e := range entries {
		if owner := ownerKey(e); !seen[owner] {
			seen[owner] = true
			first = append(first, e)
		}
	}
	return first
}

// resolveByAge applies if no merge policy decides. Between tenants the oldest claim wins, except that the platform wins for
// singleton kinds. Conflicts within one tenant, or among namespaces without a tenant, are left to the linker.
func (a *Admitter) resolveByAge(m *claimState, entries []*objectState) {
	if m.routes != nil { // The route API's own precedence applies.
		return
	}
	first, why := entries[0], "is older"
	for _, e := range entries {
		if e.selection.owner == first.selection.owner {
			continue
		}
		if !e.candidate.NewerThan(first.candidate) {
			why = "takes precedence"
		}
		message := fmt.Sprintf("%s of %s has the same claim and %s", first.object.Ref, describeOwner(first), why)
		delete(m.overrides, e.object.Ref) // A merge policy may have made it the winner.
		a.rejectClaim(m, e, first, nil, "", message)
	}
	if len(m.overrides) > 0 && m.outcome == nil {
		m.outcome = &Merged{Kind: m.key.Kind, Claim: m.key.Target, Winner: first.object.Ref, Losers: losers(m)}
	}
}

func describeOwner(e *objectState) string {
	if e.selection.owner == "" {
		return "the platform"
	}
	return "tenant " + e.selection.owner
}

// losers returns the members that the outcome removed, sorted.
func losers(m *claimState) []snapshot.Ref {
	var out []snapshot.Ref
	for r, version := range m.overrides {
		if version == nil {
			out = append(out, r)
		}
	}
	slices.SortFunc(out, snapshot.Ref.Compare)
	return out
}

// rejectClaim removes a competing object and reports an error on it.
func (a *Admitter) rejectClaim(m *claimState, e, winner *objectState, by *decidingRule, path, why string) {
	if _, done := m.overrides[e.object.Ref]; done {
		return
	}
	m.overrides[e.object.Ref] = nil
	why = cmp.Or(why, "a merge policy rejects the claim, and gives no msg")
	d := e.object.About(snapshot.Error, CodeLost, path, why, "resolve the conflict with the owner of the other object, or change the claim")
	m.diags = append(m.diags, by.attribute(d))
}

// decidingRule is the merge policy and rule that decide a claim. A nil pointer means the built-in rule.
type decidingRule struct {
	policy *engine.Policy
	rule   snapshot.Position
}

// attribute returns the diagnostic with the policy and rule filled in.
func (s *decidingRule) attribute(d snapshot.Diagnostic) snapshot.Diagnostic {
	if s != nil {
		d.Policy, d.Rule = s.policy.ID, s.rule
	}
	return d
}

// Merges returns the outcomes of all contested claims, sorted by kind and claim.
func (a *Admitter) Merges() []*Merged {
	var out []*Merged
	for _, m := range slices.AppendSeq(a.routeClaims.all(), maps.Values(a.claims)) {
		if m.outcome != nil {
			out = append(out, m.outcome)
		}
	}
	slices.SortFunc(out, func(x, y *Merged) int {
		byKind := cmp.Compare(slices.Index(claimKinds, x.Kind), slices.Index(claimKinds, y.Kind))
		return cmp.Or(byKind, strings.Compare(x.Claim, y.Claim))
	})
	return out
}

// MergesOf returns the outcomes of the claims that the object competes for.
func (a *Admitter) MergesOf(r snapshot.Ref) (out []*Merged) {
	e := a.objects[r]
	if e == nil {
		return nil
	}
	for _, m := range a.claimsInvolving(e) {
		if m != nil && m.outcome != nil {
			out = append(out, m.outcome)
		}
	}
	return out
}

// claimsInvolving returns an object's claims: against the platform's defaults, as a whole, and for its routes. Entries may be nil.
func (a *Admitter) claimsInvolving(e *objectState) []*claimState {
	ref := e.object.Ref
	return append([]*claimState{a.claims[defaultsKey(ref)], a.claims[e.claim]}, a.routeClaims.of(ref)...)
}

// staleClaims returns the claims whose merge policies have read one of the index entries.
func (a *Admitter) staleClaims(keys map[index.Key]struct{}) map[claimkey.Key]bool {
	out := map[claimkey.Key]bool{}
	for key, m := range a.claims {
		if hasAny(keys, m.reads) {
			out[key] = true
		}
	}
	return out
}
