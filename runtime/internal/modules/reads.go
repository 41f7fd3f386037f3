package modules

import (
	"crypto/sha256"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/modules/wasmroutes"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// The names of kinds within the ABI.
const (
	kindPrefixIR  = "ir/"
	kindPrefixXDS = "xds/"

	kindVirtualHost = "ir/VirtualHost"
	kindListener    = "ir/Listener"
	kindCluster     = "ir/Cluster"
	kindFragment    = "ir/RouteFragment"

	endpointMessage = "envoy.config.endpoint.v3.ClusterLoadAssignment"
)

// readSet is the set of kinds that the modules of a phase read.
type readSet struct {
	all   bool
	kinds map[string]bool
	// objects lists those that are kinds of source objects.
	objects []snapshot.GroupKind
}

func phaseReads(set *wasm.Set, p abi.Phase) readSet {
	if set.Len(p) == 0 {
		return readSet{}
	}
	return readsOf(set.Reads(p))
}

func readsOf(kinds []string) readSet {
	r := readSet{kinds: map[string]bool{}}
	for _, k := range kinds {
		if k == "*" {
			r.all = true
			continue
		}
		r.kinds[k] = true
		if !strings.HasPrefix(k, kindPrefixIR) && !strings.HasPrefix(k, kindPrefixXDS) {
			r.objects = append(r.objects, wasmroutes.Kind(k))
		}
	}
	return r
}

func (r readSet) none() bool { return !r.all && len(r.kinds) == 0 }

func (r readSet) has(kind string) bool { return r.all || r.kinds[kind] }

// exposable reports whether any module may read an object. Secrets, which have no raw JSON, and Chancery's own kinds are excluded.
// So are the stand-ins for failed translations, which the input of a preview has.
func exposable(o *snapshot.Object) bool {
	isStandIn := o.Withheld && o.Parent != nil && o.Spec == nil
	return o.Raw != nil && o.Group != groupChancery && !isStandIn
}

const groupChancery = "chancery.dev"

func objectItem(o *snapshot.Object, readOnly bool) abi.Item {
	return abi.Item{Kind: o.GroupKind().String(), Namespace: o.Namespace, Name: o.Name, ReadOnly: readOnly, Value: o.Raw}
}

// hasher combines hashes.
type hasher struct{ sum []byte }

func (h *hasher) add(x snapshot.Hash) { h.sum = append(h.sum, x[:]...) }

func (h *hasher) hash() snapshot.Hash { return hashText(h.sum) }

func hashText(text []byte) (out snapshot.Hash) {
	sum := sha256.Sum256(text)
	copy(out[:], sum[:])
	return out
}

// tenant is the namespace that origins belong to; "" for none. Several are joined with "+", as wasm.Unit.Tenant expects.
func tenant(origins []snapshot.Ref) string {
	var all []string
	for _, o := range origins {
		if o.Namespace != "" && !slices.Contains(all, o.Namespace) {
			all = append(all, o.Namespace)
		}
	}
	slices.Sort(all)
	return strings.Join(all, "+")
}
