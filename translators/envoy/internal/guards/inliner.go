package guards

import (
	"maps"
	"slices"
	"strings"

	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// inliner moves secrets into slots and route configurations. It caches the edited resources while the secrets are unchanged.
type inliner struct {
	// all are the secrets of the last set. secrets are those with the prefix, and others the rest.
	all, secrets, others []*ir.Resource
	slots, configs       editedList
}

// apply takes the secrets whose names have the prefix out of a set. edit can then read them with value.
func (in *inliner) apply(set ir.ResourceSet, prefix string, edit func(*ir.Resource) *ir.Resource) ir.ResourceSet {
	in.selectSecrets(set[ir.TypeSecret], prefix)
	if len(in.secrets) == 0 {
		return set
	}
	out := maps.Clone(set)
	out[ir.TypeSecret] = in.others
	in.slots.apply(out, ir.TypeExtension, edit)
	in.configs.apply(out, ir.TypeRouteConfig, edit)
	return out
}

func (in *inliner) selectSecrets(all []*ir.Resource, prefix string) {
	if ir.SameNodes(all, in.all) {
		return
	}
	last := in.secrets
	in.all, in.secrets, in.others = all, nil, nil
	for _, r := range all {
		if strings.HasPrefix(r.Name, prefix) {
			in.secrets = append(in.secrets, r)
		} else {
			in.others = append(in.others, r)
		}
	}
	if !slices.EqualFunc(last, in.secrets, func(a, b *ir.Resource) bool { return a.Version == b.Version }) {
		in.slots, in.configs = editedList{}, editedList{}
	}
}

// editedList is the resources of one type, before and after an edit that keeps their names.
type editedList struct{ source, result []*ir.Resource }

// apply replaces the resources of a type in the set. It calls edit only for those that are new since the last call.
func (l *editedList) apply(set ir.ResourceSet, url string, edit func(*ir.Resource) *ir.Resource) {
	source := set[url]
	if !ir.SameNodes(source, l.source) {
		result := make([]*ir.Resource, len(source))
		for i, r := range source {
			switch {
			case i < len(l.source) && l.source[i] == r:
				result[i] = l.result[i]
			case ir.Find(l.source, r.Name) == r:
				result[i] = ir.Find(l.result, r.Name)
			default:
				result[i] = edit(r)
			}
		}
		l.source, l.result = source, result
	}
	if len(source) > 0 {
		set[url] = l.result
	}
}

// value returns the content of a secret, or nil.
func (in *inliner) value(name string) []byte {
	r, secret := ir.Find(in.secrets, name), &tlsv3.Secret{}
	if r == nil || proto.Unmarshal(r.Value, secret) != nil {
		return nil
	}
	return secret.GetGenericSecret().GetSecret().GetInlineBytes()
}
