package modules

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

var _ translators.EnvoyGatewayExtension = (*run)(nil)

// EnvoyGatewayNamespaces implements translators.EnvoyGatewayExtension.
func (r *run) EnvoyGatewayNamespaces(s *snapshot.Snapshot, kind snapshot.GroupKind) (namespaces []string) {
	for _, h := range r.set.Handles(abi.Lower) {
		if replacesEnvoyGateway(h.Manifest) && slices.Contains(h.Manifest.Reads, kind.String()) && !isUnlisted(s, kind) {
			namespaces = append(namespaces, h.Namespaces()...)
		}
	}
	return namespaces
}

// replacesEnvoyGateway recognizes the Wasm module envoy-gateway and its forks. Another module that reads only one of the two kinds
// may apply it in ways that the compiler cannot recognize, so it does not count.
func replacesEnvoyGateway(m *abi.Manifest) bool {
	reads := func(kind snapshot.GroupKind) bool { return slices.Contains(m.Reads, kind.String()) }
	readsBoth := reads(api.KindClientTrafficPolicy) && reads(api.KindEnvoyExtensionPolicy)
	return readsBoth || m.Name == "envoy-gateway" // A grant can withhold one of its kinds.
}

// isUnlisted reports whether the objects of a kind are unknown, for example because the role lacks it.
func isUnlisted(s *snapshot.Snapshot, kind snapshot.GroupKind) bool {
	return s.Len(kind) == 0 && slices.ContainsFunc(s.Findings(), func(d snapshot.Diagnostic) bool {
		isAboutKind := d.Object.Name == "" && d.Object.GroupKind() == kind
		return isAboutKind && d.Code.Class == snapshot.Unresolved && !problem.IsAbsentKind(d.Code)
	})
}
