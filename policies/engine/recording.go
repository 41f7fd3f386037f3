package engine

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/topdown"

	"github.com/chancery-gateway/chancery/policies/index"
)

// A recorded evaluation runs without OPA's rule index, which reads every field that a rule names, even those of its message.
// These limits bound the work that the index might have saved. They depend on neither the cache nor other objects.
const (
	maxRecordedRules = 100
	maxRecordedSteps = 10_000
)

// recordedObject is an object in the input that records which members OPA reads. Its field is never whole, so OPA only calls
// Get and IsGround. The embedded interface is nil on purpose: another method panics instead of reading unnoticed.
type recordedObject struct {
	ast.Object
	actual ast.Object
	field  *inputField
	*recording
}

// recording is the state of one recorded evaluation.
type recording struct {
	parameters *ast.Term
	read       []*inputField // in the order of their first use
}

// IsGround implements ast.Value.
func (*recordedObject) IsGround() bool { return true }

// Get implements ast.Object.
func (o *recordedObject) Get(key *ast.Term) *ast.Term {
	name := key.Value.(ast.String)
	if len(o.field.path) == 0 && name == "parameters" { // equal for all objects
		return o.parameters
	}
	field := o.field.members[name]
	if field == nil {
		panic("unexpected read of the input field " + name)
	}
	if !slices.Contains(o.read, field) {
		o.read = append(o.read, field)
	}
	member := o.actual.Get(key)
	if field.hasRecordedMembers(member) {
		return ast.NewTerm(&recordedObject{actual: member.Value.(ast.Object), field: field, recording: o.recording})
	}
	return member
}

// hasRecordedMembers reports whether reading the field reveals only that its value, which may be nil, is an object.
func (f *inputField) hasRecordedMembers(value *ast.Term) bool {
	if f.whole || value == nil {
		return false
	}
	_, isObject := value.Value.(ast.Object)
	return isObject
}

// ruleCache is OPA's cache of rule values within one evaluation, without the entry points. Those are read only once, and
// storing them takes a sixth of a short evaluation.
type ruleCache struct{ topdown.VirtualCache }

// Put implements topdown.VirtualCache.
func (c ruleCache) Put(rule ast.Ref, value *ast.Term) {
	name, _ := rule[len(rule)-1].Value.(ast.String)
	if !strings.HasSuffix(string(name), entrySuffix) {
		c.VirtualCache.Put(rule, value)
	}
}

// evaluateRecorded is like evaluate, and also returns the fields that it read. After an error, the caller must repeat the
// evaluation with the rule index, which can skip the rule that failed or used up the steps.
func (p *plan) evaluateRecorded(ctx context.Context, input ast.Object, root *inputField, store *index.Store) (a Answer, steps int64, read []*inputField, err error) {
	stats, started := p.policy.Stats, time.Now()
	m := newMeter(p.policy, backstopFactor*maxRecordedSteps)
	m.deadline = min(m.deadline, maxRecordedSteps)
	r := &recording{parameters: p.policy.parameters, read: make([]*inputField, 0, 8)}
	a, err = p.run(ctx, &recordedObject{actual: input, field: root, recording: r}, store, &index.Reading{}, m)
	stats.cost.Add(m.costSteps())
	if err == nil {
		stats.observe(time.Since(started))
		stats.usage.charge(m.steps, false)
	}
	return a, m.steps, r.read, err
}
