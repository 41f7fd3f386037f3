package emissary

import (
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
)

// These indexes return candidates, which the caller still checks.
var (
	// byServerName finds Hosts, TLSContexts and TCPMappings by "kind/name". See withServerName.
	byServerName = snapshot.NewIndex("emissary/server-names", func(o *snapshot.Object) (keys []string) {
		var names []string
		switch spec := o.Spec.(type) {
		case *api.HostSpec:
			names = []string{hostname.WithoutPort(spec.Hostname)}
		case *api.TLSContextSpec:
			names = spec.Hosts
		case *api.TCPMappingSpec:
			names = []string{spec.Host}
		}
		for _, name := range names {
			if name == "" || strings.ContainsAny(strings.TrimPrefix(name, "*."), "*$") { // "$" may start a variable
				name = "*"
			}
			keys = append(keys, o.Kind+"/"+strings.ToLower(name))
		}
		return keys
	}, api.KindHost, api.KindTLSContext, api.KindTCPMapping)

	contextsByName = snapshot.NewIndex("emissary/contexts", func(o *snapshot.Object) []string { return []string{o.Name} }, api.KindTLSContext)

	// hostsByContext finds Hosts by the TLSContext that they name or imply.
	hostsByContext = snapshot.NewIndex("emissary/context-users", func(o *snapshot.Object) []string {
		if spec, ok := o.Spec.(*api.HostSpec); ok && spec.TLSContext != nil {
			return []string{spec.TLSContext.Name}
		}
		return []string{o.Name + "-context"}
	}, api.KindHost)

	// tlsMappingsByPort finds the TCPMappings that have a host.
	tlsMappingsByPort = snapshot.NewIndex("emissary/tls-ports", func(o *snapshot.Object) []string {
		if spec, ok := o.Spec.(*api.TCPMappingSpec); ok && spec.Host != "" {
			return []string{strconv.FormatInt(spec.Port, 10)}
		}
		return nil
	}, api.KindTCPMapping)
)

// withServerName returns the objects of the kind that may have or cover a server name, sorted.
func withServerName(v *snapshot.View, k snapshot.GroupKind, name string) (found []*snapshot.Object) {
	for wider := range hostname.CoveringByLabel(strings.ToLower(name)) {
		found = slices.AppendSeq(found, v.Lookup(byServerName, k.Kind+"/"+wider))
	}
	slices.SortFunc(found, func(a, b *snapshot.Object) int { return a.Ref.Compare(b.Ref) })
	return slices.Compact(found)
}
