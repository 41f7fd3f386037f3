package modules

import (
	"crypto/sha256"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/wasmroutes"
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

// reads is what the modules of a phase are given.
type reads struct {
	all   bool
	kinds map[string]bool
	// objects are the kinds of objects among them.
	objects []snapshot.GroupKind
}

func newReads(set *wasm.Set, p abi.Phase) reads {
	if set.Len(p) == 0 {
		return reads{}
	}
	return readsOf(set.Reads(p))
}

func readsOf(kinds []string) reads {
	r := reads{kinds: map[string]bool{}}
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

func (r reads) none() bool { return !r.all && len(r.kinds) == 0 }

func (r reads) has(kind string) bool { return r.all || r.kinds[kind] }

// shown reports whether an object may be shown to modules at all: Secrets have no text.
func shown(o *snapshot.Object) bool { return o.Raw != nil && o.Group != groupChancery }

const groupChancery = "chancery.dev"

func objectItem(o *snapshot.Object, readOnly bool) abi.Item {
	return abi.Item{Kind: o.GroupKind().String(), Namespace: o.Namespace, Name: o.Name, ReadOnly: readOnly, Value: o.Raw}
}

// hasher joins hashes.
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
