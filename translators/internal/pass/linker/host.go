package linker

import (
	"k8s.io/apimachinery/pkg/labels"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// hostIndex finds hosts by their server name.
type hostIndex = *hostname.Index[*ir.HostFragment]

func indexHosts(hosts []*ir.HostFragment) hostIndex {
	return hostname.NewIndex(hosts, func(h *ir.HostFragment) string { return h.SNI })
}

func labelsMatch(want, have labels.Set) bool { return labels.ValidatedSetSelector(want).Matches(have) }

// hostSelects reports whether the fragment's route attaches to the host. As in Emissary, both the hostname and the mappingSelector
// must match, unless the host has SelectAny.
func hostSelects(h *ir.HostFragment, f *ir.RouteFragment) bool {
	byName := func() bool {
		switch f.Hosts.Kind {
		case ir.HostGlob:
			return hostname.Overlaps(h.SNI, f.Hosts.Value)
		case ir.HostRegex:
			return true
		default:
			return false
		}
	}
	switch {
	case f.Hosts.Kind == ir.HostEvery:
		return true
	case h.IngressRulesOnly:
		return selectsIngressRule(h, f)
	case bypassesSelector(h, f):
		return true
	case h.Select == nil:
		return byName()
	case h.SelectAny:
		if byName() {
			return true
		}
		for k, v := range h.Select {
			if value, ok := f.Labels[k]; ok && value == v {
				return true
			}
		}
		return false
	default:
		return labelsMatch(h.Select, f.Labels) && (f.Hosts.Kind == ir.HostNone || byName())
	}
}
