package server

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/modules/wasmroutes"
	state "github.com/chancery-gateway/chancery/runtime/internal/server/status"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// customKinds returns the kinds that only the live Wasm modules translate, as far as the API server has them.
func (srv *process) customKinds(source *kube.Source) (kinds []state.CustomKind) {
	set := srv.modules.Host().Acquire()
	defer set.Release()
	for _, h := range slices.Concat(set.Handles(abi.Lower), set.Handles(abi.Attach)) {
		for _, name := range h.Manifest.Reads {
			kind := wasmroutes.Kind(name)
			if api.Known(kind) && !api.IsForeignPolicy(kind) {
				continue
			}
			if resource := source.ResourceName(kind); resource != "" {
				kinds = append(kinds, state.CustomKind{Kind: kind, Resource: resource, Namespaces: h.Namespaces(), Status: h.GrantsStatus(name)})
			}
		}
	}
	return kinds
}
