package evaluate

import (
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/snapshot"
)

// substitution replaces a rejected version of an object. A nil replacement drops the object.
type substitution struct {
	ref         snapshot.Ref
	version     version
	replacement *snapshot.Object
}

// Substitute returns the snapshot to compile in place of s.
func (f *Fallback) Substitute(s *snapshot.Snapshot) *snapshot.Snapshot {
	var put []*snapshot.Object
	var remove []snapshot.Ref
	for _, x := range *f.substitutions.Load() {
		switch {
		case !x.version.isCurrent(s, x.ref):
			// The object was edited or deleted, and that takes effect at once.
		case x.replacement == nil:
			remove = append(remove, x.ref)
		default:
			put = append(put, x.replacement)
		}
	}
	f.held.Store(int64(len(put)))
	if len(put)+len(remove) == 0 {
		return s
	}
	return s.Derive(put, remove, s.Findings())
}

// Held returns the number of objects that are replaced by their previous version.
func (f *Fallback) Held() int { return int(f.held.Load()) }

// publishSubstitutions makes the current fallbacks visible to Substitute.
func (f *Fallback) publishSubstitutions() {
	var list []substitution
	var held int64
	for _, x := range f.rejections {
		switch x.action {
		case usePrevious:
			list = append(list, substitution{x.ref, x.version, x.previous})
			held++
		case drop:
			list = append(list, substitution{x.ref, x.version, x.placeholder()})
		}
	}
	f.substitutions.Store(&list)
	f.held.Store(held)
}

// placeholder returns the object that the compiler gets for a dropped one, or nil.
func (x *rejection) placeholder() *snapshot.Object {
	switch {
	case x.class == snapshot.Denied && x.written != nil:
		// The object stays visible to admission, where it counts towards limits and keeps its explanation.
		if x.cachedPlaceholder == nil {
			x.cachedPlaceholder = withheldCopy(x.written)
		}
	case x.class != snapshot.Denied && object.IsRoutePolicy(x.ref):
		// An absent policy guards nothing, so GET /admin would pass without its login.
		if x.cachedPlaceholder == nil {
			x.cachedPlaceholder = x.forSalvage().ReplacementPolicy()
		}
	default:
		return nil
	}
	return x.cachedPlaceholder
}

func withheldCopy(o *snapshot.Object) *snapshot.Object {
	withheld := *o
	withheld.Withheld = true
	withheld.Hash[0] = ^o.Hash[0] // Caches must not take it for the original.
	return &withheld
}
