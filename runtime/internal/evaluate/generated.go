package evaluate

import (
	"cmp"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/lastgood"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/salvage"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
)

// This file has the evaluator's part in the failures of custom objects. Package modules closes their claims. The evaluator keeps
// the history for that, because only it knows which compiles are served.

func customTranslatorOf(c *translators.Compiler) lastgood.Translator {
	if c == nil {
		return nil
	}
	t, _ := c.Extender().(lastgood.Translator)
	return t
}

// outputHistory implements lastgood.History.
func (f *Fallback) outputHistory(o *snapshot.Object) (*lastgood.Output, *snapshot.Object) {
	output := cmp.Or(f.gateway.Local(), f.state.Load()).Outputs[o.Ref]
	shared := f.imported.Outputs[o.Ref]
	if output == nil {
		output = shared
	} else if output.Version == "" && shared != nil {
		output = shared // This process never translated the object, and another replica may have.
	}
	return output, f.previousOf(o)
}

// outputsToKeep returns the outputs of a final round, and the earlier ones of the objects that it did not translate although they
// may exist: an object can be unreadable, and its Wasm module can be missing.
func (f *Fallback) outputsToKeep(in *round) lastgood.Outputs {
	outputs := lastgood.Outputs{}
	maps.Copy(outputs, in.outputs)
	unlisted := in.unlistedKinds()
	for _, earlier := range []lastgood.Outputs{f.state.Load().Outputs, f.imported.Outputs} {
		for ref, output := range earlier {
			if outputs[ref] != nil {
				continue
			}
			if object.Get(in.given, ref) != nil || f.rejections[ref] != nil || slices.Contains(unlisted, ref.GroupKind()) {
				outputs[ref] = output
			}
		}
	}
	return outputs
}

// recordOutput notes the objects that the round compiled for the rejected version of a custom object. They also depend on other
// objects and on the Wasm module, so they can change while the version stays. Call it before updating x.errors.
func (in *round) recordOutput(x *rejection) {
	if !isCustomKind(x.written) || in.compiler == nil {
		return
	}
	state := in.outputs.State(x.ref)
	var generated []*snapshot.Object
	if state != lastgood.Discarded {
		generated = in.compiler.Generated(x.ref)
		slices.SortFunc(generated, func(a, b *snapshot.Object) int { return a.Compare(b.Ref) })
	}
	if !slices.Equal(generated, x.generated) || !slices.Equal(in.errors[x.ref], x.errors) {
		x.drafts = nil
	}
	x.generated, x.claimIsClosed = generated, state == lastgood.Closed
}

// definesRoutes reports whether the object is a route, or a Wasm module generates routes from it.
func (x *rejection) definesRoutes() bool {
	return x.ref.IsRoute() || slices.ContainsFunc(x.generated, (*snapshot.Object).IsRoute)
}

// claimsOnlyTargets reports whether withheld policies already close the whole claim of a custom object.
func (x *rejection) claimsOnlyTargets() bool {
	hasDocument := func(d snapshot.Diagnostic) bool { return d.Document != "" }
	return x.claimIsClosed && x.class != snapshot.Denied && len(x.generated) == 0 && !slices.ContainsFunc(x.errors, hasDocument)
}

// modulesReadDenied reports whether Wasm modules received a version that admission denied. They run first, so a denied Middleware
// would take effect through the Apps that use it. Under `onDeny: keepLastGood`, the version that is already served may do so.
func (in *round) modulesReadDenied(x *rejection) bool {
	if x.class != snapshot.Denied || in.outputs[x.ref] == nil {
		return false
	}
	admitted := in.admission()
	if object.Get(admitted.Objects, x.ref) == nil {
		return true
	}
	for _, kept := range admitted.Kept {
		if kept.Ref == x.ref {
			return kept.Hash != x.version.hash && object.Hash(x.previous) != x.version.hash
		}
	}
	return false
}

// abandon gives up the draft of a custom object, so that only the drafts of its output remain. Without any output, the previous
// version takes its place. A new pod never serves that version once it is withdrawn, but must still close the routes that it guarded.
func (x *rejection) abandon(d *draft) {
	var replacement *snapshot.Object
	if !d.abandoned && x.class == snapshot.Invalid && len(x.generated) == 0 {
		replacement = x.previous
	}
	*d = draft{Draft: salvage.DraftOf(replacement), abandoned: true}
}

// findRegenerated records the objects that Wasm modules generate differently in the intended configuration, and reports whether
// there are new ones. If the previous version of a Middleware is served, only the output of its App shows that the draft is narrower.
func (t *intent) findRegenerated(in *round, rejections []*rejection, intended *translators.Result) (found bool) {
	servesEarlierInput := func(x *rejection) bool { return in.outputs[x.ref] != nil && in.earlierVersion(x) != nil }
	if !slices.ContainsFunc(rejections, servesEarlierInput) {
		return false
	}
	served := map[snapshot.Ref]snapshot.Hash{}
	for _, o := range in.result.Intermediate.Generated {
		served[o.Ref] = o.Hash
	}
	for _, o := range intended.Intermediate.Generated {
		hash, isServed := served[o.Ref]
		differs := isServed && !o.Withheld && hash != o.Hash && !in.isStandalone(o.Ref)
		isInIntent := t.generators[o.Ref] != nil || object.Hash(t.regenerated[o.Ref]) == o.Hash
		if differs && !isInIntent {
			t.regenerated[o.Ref], found = o, true
		}
	}
	return found
}
