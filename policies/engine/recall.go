package engine

import (
	"context"
	"encoding/binary"
	"sync"

	"github.com/chancery-gateway/chancery/policies/index"
)

// Memory keeps what policies said about objects, by what they read of them: another object that agrees there need not be
// asked about. It holds for one set, one tenancy and one point; answers that depend on other objects are not kept. It is safe
// for concurrent use.
type Memory struct {
	mu  sync.Mutex
	all map[remembering]*answers
}

// NewMemory returns a memory of nothing.
func NewMemory() *Memory { return &Memory{all: map[remembering]*answers{}} }

type remembering struct {
	policy *Policy
	phase  Phase
}

// cached is the outcome of one evaluation and its cost.
type cached struct {
	results []Result
	steps   int64
}

// answers are those of one policy in one phase.
type answers struct {
	mu           sync.Mutex
	said         map[index.Print]cached
	asked, found int
	// given is set when objects differ too much for it to be worth while.
	given bool
}

// The bounds of what is kept of one policy: that many answers, and after trial questions at least one in worth found.
const (
	maxAnswers = 4096
	trial      = 1000
	worth      = 8
)

func (m *Memory) of(p *Policy, ph Phase) *answers {
	m.mu.Lock()
	defer m.mu.Unlock()
	key := remembering{p, ph}
	if m.all[key] == nil {
		m.all[key] = &answers{said: map[index.Print]cached{}}
	}
	return m.all[key]
}

// find returns the cached outcome. It turns the cache off if hits are too rare.
func (a *answers) find(k index.Print) (said cached, found bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.given {
		return cached{}, false
	}
	said, found = a.said[k]
	a.asked++
	if found {
		a.found++
	}
	if a.asked == trial {
		if a.found*worth < a.asked {
			a.given, a.said = true, nil
		}
		a.asked, a.found = 0, 0
	}
	return said, found
}

func (a *answers) keep(k index.Print, said cached) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.given {
		return
	}
	if len(a.said) >= maxAnswers {
		clear(a.said)
	}
	a.said[k] = said
}

// recall is how a query remembers.
type recall struct {
	fields index.Fields
	// of is, by policy, what it remembers with; nil for one whose answers cannot be kept.
	of      []*answers
	readers []*reader
}

// reader is a projection with the places of its fields.
type reader struct {
	rules []placed
	roots []int
}

type placed struct {
	guard        int // -1 for none
	conditions   []*placedCondition
	fields, next []int
	around, open bool
}

// hopeless reports whether no object can be told from another: the roots, which nothing guards, read too much.
func (r *reader) hopeless() bool {
	for _, n := range r.roots {
		if r.rules[n].open && r.rules[n].guard < 0 {
			return true
		}
	}
	return false
}

func newReader(p projection, ph Phase, fields *index.Fields) *reader {
	r := &reader{}
	for _, e := range ph.entries() {
		r.roots = append(r.roots, p.entries[e]...)
	}
	for _, one := range p.rules {
		at := placed{guard: -1, next: one.next, around: one.around, open: one.open}
		if one.guard != (index.Path{}) {
			at.guard = fields.Add(one.guard)
		}
		for _, c := range one.conditions {
			placed := &placedCondition{condition: c, place: -1, failed: map[index.Print]bool{}}
			if c.field != (index.Path{}) {
				placed.place = fields.Add(c.field)
			}
			at.conditions = append(at.conditions, placed)
		}
		for _, path := range one.paths {
			at.fields = append(at.fields, fields.Add(path))
		}
		r.rules = append(r.rules, at)
	}
	return r
}

// key is a print of all that the policy would read of an object; ok is false when that cannot be told. What a rule reads
// counts only where its guard is there and no condition fails.
func (r *reader) key(prints []index.Print, around index.Print, input InputFunc) (k index.Print, ok bool) {
	text := make([]byte, 0, 512)
	seen := make([]bool, len(r.rules))
	add := func(p index.Print) {
		text = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(text, p[0]), p[1])
	}
	var visit func(n int) bool
	visit = func(n int) bool {
		if seen[n] {
			return true
		}
		seen[n] = true
		one := &r.rules[n]
		if one.guard >= 0 {
			add(prints[one.guard])
			if prints[one.guard] == (index.Print{}) {
				return true
			}
		}
		for _, c := range one.conditions {
			field := around
			if c.place >= 0 {
				field = prints[c.place]
			}
			add(field)
			if c.fails(field, input) {
				text = append(text, 0)
				return true
			}
			text = append(text, 1)
		}
		if one.open {
			return false
		}
		for _, at := range one.fields {
			add(prints[at])
		}
		if one.around {
			add(around)
		}
		for _, to := range one.next {
			if !visit(to) {
				return false
			}
		}
		return true
	}
	for _, n := range r.roots {
		if !visit(n) {
			return index.Print{}, false
		}
	}
	return index.PrintOf(text), true
}

// Remember makes the query keep in the memory what the policies say.
func (q *Query) Remember(m *Memory) *Query {
	if q == nil || m == nil {
		return q
	}
	r, any := &recall{}, false
	for _, p := range q.policies {
		one := newReader(p.reads, q.phase, &r.fields)
		var of *answers
		if !one.hopeless() {
			of, any = m.of(p, q.phase), true
		}
		r.of, r.readers = append(r.of, of), append(r.readers, one)
	}
	if any {
		q.recall = r
	}
	return q
}

// About asks the question about an object whose text is the document's and whose namespace is around, as Ask does; what a
// policy has said of the same is taken again.
func (q *Query) About(ctx context.Context, document *index.Document, around string, input InputFunc, store *index.Store) Answer {
	if q == nil || q.recall == nil {
		return q.Ask(ctx, input, store)
	}
	r := q.recall
	prints := r.fields.Prints(document)
	if prints == nil {
		return q.Ask(ctx, input, store)
	}
	var a Answer
	namespace := index.PrintOf([]byte(around))
	for i, p := range q.policies {
		var key index.Print
		cacheable := r.of[i] != nil && !p.Stats.quarantined.Load()
		if cacheable {
			key, cacheable = r.readers[i].key(prints, namespace, input)
		}
		if cacheable {
			if hit, found := r.of[i].find(key); found {
				p.Stats.Remembered.Add(1)
				p.Stats.usage.charge(hit.steps, false)
				a.take(Answer{Results: hit.results})
				continue
			}
		}
		fresh, steps := q.plans[i].evaluate(ctx, input, store)
		if cacheable && len(fresh.Failures)+len(fresh.Reads) == 0 {
			r.of[i].keep(key, cached{fresh.Results, steps})
		}
		a.take(fresh)
	}
	return a
}
