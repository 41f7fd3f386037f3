package modules

import (
	"bytes"
	"crypto/subtle"
	"slices"
	"unicode"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// unitInput is the input of one unit of phase lower.
type unitInput struct {
	// id is the unit's object. It has the name "*" for a namespace, and no name for a whole kind.
	id snapshot.Ref
	// related are the objects of the other kinds that Wasm modules without look-ups read. Only a whole kind has them.
	members, related []*snapshot.Object
}

func (in unitInput) isWholeKind() bool { return in.id.Name == "" }

func (in unitInput) key() string {
	if in.isWholeKind() {
		return in.id.GroupKind().String()
	}
	return in.id.GroupKind().String() + " " + in.id.Namespace + "/" + in.id.Name
}

func isBuiltIn(known func(snapshot.GroupKind) bool, k snapshot.GroupKind) bool {
	hasFrontEnd := known != nil && known(k)
	isCore := k.Group == "" && api.Known(k)
	return hasFrontEnd || isCore || k.Group == groupChancery
}

// lowerable reports whether modules translate objects of the kind. No front end may read the kind, and its objects must have raw
// JSON.
func lowerable(s *snapshot.Snapshot, known func(snapshot.GroupKind) bool, k snapshot.GroupKind) bool {
	if isBuiltIn(known, k) {
		return false
	}
	for o := range s.List(k) {
		return o.Spec == nil && o.Raw != nil
	}
	return false
}

// kindInputs returns the input for each lowerable kind that modules read.
func kindInputs(s *snapshot.Snapshot, known func(snapshot.GroupKind) bool, read readSet) (inputs []unitInput) {
	appendKind := func(objects []*snapshot.Object, k snapshot.GroupKind) []*snapshot.Object {
		for o := range s.List(k) {
			if exposable(o) {
				objects = append(objects, o)
			}
		}
		return objects
	}
	for _, k := range s.Kinds() {
		if !read.has(k.String()) || !lowerable(s, known, k) {
			continue
		}
		in := unitInput{id: snapshot.Ref{Group: k.Group, Kind: k.Kind}, members: appendKind(nil, k)}
		for _, other := range read.objects {
			if other != k {
				in.related = appendKind(in.related, other)
			}
		}
		inputs = append(inputs, in)
	}
	return inputs
}

func lowerUnits(s *snapshot.Snapshot, inputs []unitInput) (units []wasm.Unit) {
	for _, in := range inputs {
		units = append(units, in.unit(lookupSource{snapshot: s}, new([]abi.Query)))
	}
	return units
}

// unit has the related objects as read-only items. It appends its look-ups to queries.
func (in unitInput) unit(from lookupSource, queries *[]abi.Query) wasm.Unit {
	var h hasher
	for _, o := range slices.Concat(in.members, in.related) {
		content := o.Hash
		content[0] = 0 // A withheld copy differs only in this byte, and gives the same item.
		h.add(content)
	}
	divide := func(items []abi.Item) *wasm.Batch {
		return divideItems(items, func(i abi.Item) snapshot.Ref { return refOf(keyOf(i)) })
	}
	return wasm.Unit{Key: in.key(), Tenant: in.id.Namespace, Hash: h.hash(), Divide: divide, Lookup: from.recording(queries), Items: func() (items []abi.Item) {
		for _, o := range in.members {
			items = append(items, objectItem(o, false))
		}
		for _, o := range in.related {
			items = append(items, objectItem(o, true))
		}
		return items
	}}
}

func (in unitInput) without(hidden map[snapshot.Ref]bool) unitInput {
	isHidden := func(o *snapshot.Object) bool { return hidden[o.Ref] }
	return unitInput{in.id, slices.DeleteFunc(slices.Clone(in.members), isHidden), slices.DeleteFunc(slices.Clone(in.related), isHidden)}
}

// inputVersions identifies, for each namespace, the related objects from which its members may take a guard. A failed call does not
// show what it read, so these are the custom objects and ConfigMaps of that namespace, of the platform, and of each namespace that
// its custom objects mention.
func (l *lowering) inputVersions(k *loweredUnit) map[string]string {
	contents := map[string]snapshot.Hash{}
	custom := slices.Clone(k.input.members)
	for _, o := range k.input.related {
		isCustom := l.isCustom[o.GroupKind()]
		if isCustom || o.Kind == "ConfigMap" {
			contents[o.Namespace] = combine(contents[o.Namespace], o.Hash)
		}
		if isCustom {
			custom = append(custom, o)
		}
	}
	if len(contents) == 0 {
		return nil
	}
	mentioned := map[string][]string{}
	endsName := func(r rune) bool { return r != '-' && !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	for _, o := range custom {
		names := append(mentioned[o.Namespace], o.Namespace)
		for word := range bytes.FieldsFuncSeq(o.Raw, endsName) {
			if _, isNamespace := contents[string(word)]; isNamespace {
				names = append(names, string(word))
			}
		}
		mentioned[o.Namespace] = names
	}
	versions := map[string]string{}
	for namespace, names := range mentioned {
		names = slices.Concat(names, l.modules.options.Namespaces, []string{""})
		slices.Sort(names)
		var sum snapshot.Hash
		for _, name := range slices.Compact(names) {
			sum = combine(sum, contents[name])
		}
		if sum != (snapshot.Hash{}) {
			versions[namespace] = sum.String()
		}
	}
	return versions
}

// combine adds a hash to that of a set. The empty set has the zero hash.
func combine(sum, h snapshot.Hash) snapshot.Hash {
	subtle.XORBytes(sum[:], sum[:], h[:])
	return sum
}
