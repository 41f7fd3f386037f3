package auditlog

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/inventory"
	"github.com/chancery-gateway/chancery/snapshot/delay"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/wasm"
)

const (
	pollInterval = 250 * time.Millisecond
	// comparisonInterval limits the cost of a stream of edits, because each comparison scans every route. It leaves two of the ten
	// seconds that the manual promises for the comparison itself.
	comparisonInterval = 8 * time.Second
	inventoryInterval  = 24 * time.Hour
)

// publication is a published result, with the rules that it was compiled with.
type publication struct {
	result     *translators.Result
	policies   []*engine.Policy
	exceptions []*api.Exception
	// tenancy may be nil.
	tenancy *api.Tenancy
	// modules has the revision of each translator, by its name.
	modules map[string]string
}

// RecordResult implements recent.Recorder.
func (l *Log) RecordResult(r *translators.Result, modules map[string]string) {
	p := &publication{result: r, modules: modules}
	// The next compile replaces the admitter's rules, so they are read now.
	if admitter := coverage.AdmitterOf(r); admitter != nil && admitter.Set() != nil {
		p.policies = admitter.Policies()
		p.exceptions = admitter.Exceptions()
		p.tenancy = admitter.Tenancy()
	}
	l.newest.Store(p)
}

// subject identifies the route object or rule whose records replace each other.
type subject struct {
	audit, object, policy string
	// group distinguishes Knative's Ingress from a Kubernetes Ingress of the same name.
	group string
}

func (s subject) compare(other subject) int {
	return cmp.Or(cmp.Compare(s.audit, other.audit), cmp.Compare(s.object, other.object),
		cmp.Compare(s.policy, other.policy), cmp.Compare(s.group, other.group))
}

// stateWriter writes the records of routes and rules.
type stateWriter struct {
	log *Log
	// election may be nil.
	election Election
	errors   *slog.Logger

	// written has a digest of the content of each subject's last record.
	written  map[subject]uint64
	follower inventory.Follower
	// compared is the publication of the last comparison, or nil if that must be repeated.
	compared                      *publication
	nextComparison, nextInventory time.Time
}

func (w *stateWriter) run(ctx context.Context) {
	for delay.Sleep(ctx, pollInterval) {
		p, now := w.log.newest.Load(), time.Now()
		needsInventory := !now.Before(w.nextInventory)
		switch {
		case w.election != nil && !w.election.Leading():
			// Another pod writes meanwhile, so the next term starts with an inventory.
			w.nextInventory = time.Time{}
			w.compared = nil
		case p == nil, now.Before(w.nextComparison):
		case needsInventory, p != w.compared:
			w.nextComparison = now.Add(comparisonInterval)
			w.writeState(p, now, needsInventory)
		}
	}
}

// writeState writes the subjects that have changed or ended, or all of them for an inventory. Its records have the same time.
func (w *stateWriter) writeState(p *publication, now time.Time, isInventory bool) {
	defer w.recoverFromPanic()
	if isInventory {
		w.follower = inventory.Follower{}
	}
	contents := map[subject][]json.RawMessage{}
	for s := range w.written {
		if isInventory || s.audit == ruleRecord {
			contents[s] = nil // It has ended, unless it is added again.
		}
	}
	p.addRoutes(contents, &w.follower)
	p.addRules(contents, now)
	for _, s := range slices.SortedFunc(maps.Keys(contents), subject.compare) {
		if !w.writeSubject(s, contents[s], now, isInventory) {
			w.nextInventory = time.Time{} // Only an inventory repairs the reader's state.
			return
		}
	}
	w.compared = p
	// A reader ignores an inventory without this end.
	if isInventory && w.log.write(record{Audit: "inventory", Time: formatTime(now)}) {
		w.nextInventory = now.Add(inventoryInterval)
	}
}

// writeSubject writes a subject's record if it is due. content is nil for a subject that has ended. It returns false after an error.
func (w *stateWriter) writeSubject(s subject, content []json.RawMessage, now time.Time, isInventory bool) bool {
	previous, wasWritten := w.written[s]
	if content == nil {
		delete(w.written, s)
		return !wasWritten || w.log.write(stateRecord(s, nil, now))
	}
	w.written[s] = digestOf(content)
	isDue := isInventory || w.written[s] != previous
	return !isDue || w.log.write(stateRecord(s, content, now))
}

// recoverFromPanic keeps a fault in the listing of routes from stopping the gateway. The next comparison starts again.
func (w *stateWriter) recoverFromPanic() {
	if reason := recover(); reason != nil {
		w.errors.Error("cannot write the audit record of routes and rules", "panic", reason)
		w.nextInventory = time.Time{}
	}
}

func digestOf(content []json.RawMessage) uint64 {
	h := xxhash.New()
	for _, item := range content {
		_, _ = h.Write(item) // It never fails.
	}
	return h.Sum64()
}

const routesRecord, ruleRecord = "routes", "rule"

func stateRecord(s subject, content []json.RawMessage, now time.Time) record {
	r := record{Audit: s.audit, Time: formatTime(now), Object: s.object, Group: s.group, Policy: s.policy}
	switch {
	case content == nil:
		r.Ended = true
	case s.audit == routesRecord:
		r.Routes = content
	default:
		r.Settings = content[0]
	}
	return r
}

// addRoutes adds the route objects that may have changed.
func (p *publication) addRoutes(to map[subject][]json.RawMessage, follower *inventory.Follower) {
	in := inventory.Input{Result: new(*p.result), Admitter: coverage.AdmitterOf(p.result)}
	in.Admitted = cmp.Or(in.Admitted, in.Snapshot)
	for ref, rows := range follower.Next(in) {
		var content []json.RawMessage
		for _, row := range withoutWildcardCopies(rows) {
			row.Position = ""
			content = append(content, encodeAbridged(row))
		}
		to[subject{audit: routesRecord, object: ref.String(), group: ref.Group}] = content
	}
}

// policySettings include the defaults from the METADATA of the policy's package.
type policySettings struct {
	api.PolicySpec
	// Revision covers the Rego and the parameters, which can hold credentials.
	Revision string `json:"revision"`
	// Broken is the code of the error that keeps the policy from being evaluated.
	Broken string `json:"broken,omitzero"`
}

// translatorSettings have only a digest of the configuration, which can hold credentials.
type translatorSettings struct {
	Digest   string `json:"digest"`
	Revision string `json:"revision"`
}

func (p *publication) addRules(to map[subject][]json.RawMessage, now time.Time) {
	add := func(object, policy string, settings any) {
		to[subject{audit: ruleRecord, object: object, policy: policy}] = []json.RawMessage{encodeAbridged(settings)}
	}
	for _, policy := range p.policies {
		settings := policySettings{PolicySpec: policy.Spec, Revision: policy.Revision}
		settings.Rego = ""
		settings.Parameters = nil
		if policy.Broken != nil {
			settings.Broken = policy.Broken.Code.ID
		}
		object := ""
		if policy.Object != nil {
			object = policy.Object.Ref.String()
		}
		add(object, policy.ID, settings)
	}
	for _, x := range p.exceptions {
		if now.Before(x.Expiry) { // An expiry causes a publication.
			add(x.Object.Ref.String(), "", x.Spec)
		}
	}
	for name, revision := range p.modules {
		code, configuration := wasm.SplitRevision(revision)
		// The name starts with the Translator's namespace. A Wasm module of --modules has none.
		add("Translator/"+name, "", translatorSettings{Digest: code, Revision: configuration})
	}
	if p.tenancy == nil {
		return
	}
	for _, tenant := range p.tenancy.All() {
		settings := tenant.Spec
		// A Namespace can join by its labels, without an edit of the Tenant.
		settings.Namespaces = p.tenancy.Namespaces(tenant.Object.Name)
		add(tenant.Object.Ref.String(), "", settings)
	}
}
