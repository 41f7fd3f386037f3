package rulediff

import (
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/snapshot"
)

// outcome is the strictest result of a policy for an object.
type outcome int

const (
	// tolerated means that the policy only warns or audits. The zero value stands for an object that passes.
	tolerated outcome = iota + 1
	waived
	denied
)

// decision names an object and a policy. The policy is "" for the grants of the object's Tenant.
type decision struct {
	policy string
	object snapshot.Ref
}

// effect is an object whose outcome has changed.
type effect struct {
	object   snapshot.Ref
	old, now outcome
}

// scope names a policy, as decision does, and a namespace.
type scope struct{ policy, namespace string }

// effects holds each effect twice, because a policy applies to many namespaces, and an exception or a grant to one.
type effects struct {
	byPolicy map[string][]effect
	byScope  map[scope][]effect
}

func effectsOf(old, now Side) effects {
	all := effects{map[string][]effect{}, map[scope][]effect{}}
	before := outcomesOf(old)
	for d, after := range outcomesOf(now) {
		if before[d] != after {
			e, in := effect{d.object, before[d], after}, scope{d.policy, d.object.Namespace}
			all.byPolicy[d.policy] = append(all.byPolicy[d.policy], e)
			all.byScope[in] = append(all.byScope[in], e)
		}
	}
	return all
}

func outcomesOf(side Side) map[decision]outcome {
	outcomes := map[decision]outcome{}
	for _, d := range side.Diagnostics {
		key := decision{d.Policy, d.Object}
		exceedsGrant := d.Policy == "" && d.Severity == snapshot.Error && d.Code.Class == snapshot.Forbidden
		switch {
		case d.Code == engine.CodeDenied, exceedsGrant:
			outcomes[key] = denied
		case d.Code == engine.CodeWaived:
			outcomes[key] = max(outcomes[key], waived)
		case d.Code == engine.CodeWarned, d.Code == engine.CodeDryRun:
			outcomes[key] = max(outcomes[key], tolerated)
		}
	}
	return outcomes
}

// addEffect lists the object if it is newly denied, or if a lower enforcement waives its denial.
func (c *Change) addEffect(e effect) {
	switch {
	case e.now == denied:
		c.Denied = append(c.Denied, e.object.String())
	case e.old == denied && e.now == tolerated:
		c.Waived = append(c.Waived, e.object.String())
	}
}
