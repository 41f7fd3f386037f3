package quarantine

import (
	"bytes"
	"context"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds/validator"
)

// rejectsBad rejects the units that contain "/bad/".
type rejectsBad struct{}

func (rejectsBad) Judge(_ context.Context, units []*ir.Unit) (validator.Verdicts, error) {
	out := validator.Verdicts{Refused: map[*ir.Unit]string{}}
	for _, u := range units {
		if bytes.Contains(u.Value, []byte("/bad/")) {
			out.Refused[u] = "invalid prefix '/bad/'"
		}
	}
	return out, nil
}

// The fallback rules are tested in runtime/internal/evaluate.
func TestQuarantineReachesTheEvaluator(t *testing.T) {
	opened := 0
	options := Options{Dir: t.TempDir(), Open: func(context.Context, *ir.Bootstrap) (Judge, error) { opened++; return rejectsBad{}, nil }}
	prove := func(q *Quarantine, prefix string) (*snapshot.Object, *snapshot.Snapshot, []snapshot.Diagnostic) {
		o, found := api.Decode([]byte(`{"apiVersion":"getambassador.io/v3alpha1","kind":"Mapping","metadata":{"name":"a","namespace":"app"},
			"spec":{"hostname":"*","prefix":"`+prefix+`","service":"a"}}`), snapshot.Source{}, nil)
		if o == nil {
			t.Fatal(found)
		}
		s := snapshot.Empty().Derive([]*snapshot.Object{o}, nil, nil)
		unit := &ir.Unit{Kind: ir.UnitRoute, Value: o.Raw, Origins: []ir.Origin{o.Ref}}
		return o, s, q.Prove(t.Context(), s, &translators.Result{Snapshot: s, Program: &ir.Program{}, Changed: []*ir.Unit{unit}}).Findings
	}
	first, err := New(options)
	if err != nil {
		t.Fatal(err)
	}
	good, _, _ := prove(first, "/good/")
	if err := first.Save(); err != nil {
		t.Fatal(err)
	}

	restarted, err := New(options)
	if err != nil {
		t.Fatal(err)
	}
	bad, s, found := prove(restarted, "/bad/")
	if len(found) != 1 || found[0].Code != Held || Field(bad, found[0].Message) != "spec.prefix" {
		t.Errorf("diagnostics are %v, want %s about spec.prefix", found, Held.ID)
	}
	if o := restarted.Take(s).Get(good.GroupKind(), "app", "a"); o.Hash != good.Hash || restarted.Held() != 1 {
		t.Errorf("Take returns %s with %d objects held, want the stored version", o.Raw, restarted.Held())
	}
	restarted.Reopen()
	if prove(restarted, "/good/"); opened != 3 {
		t.Errorf("the validator was opened %d times, want once for each Quarantine and once after Reopen", opened)
	}
}
