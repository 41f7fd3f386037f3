package main

import (
	"cmp"
	"slices"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// index looks objects up on demand, and decodes each once for a call.
type index struct {
	in    *sdk.Input
	lists map[kindInNamespace][]*apiObject
	specs map[target]*sdk.Field
	// requested are the policies to translate, in order of precedence.
	requested []*policy
	// policies has all policies of the call's kind, for the namespaces that were needed so far.
	policies map[string][]*policy
	// winners has the one policy that applies to each target in those namespaces.
	winners map[target]*policy
}

type kindInNamespace struct{ kind, namespace string }

type apiObject struct {
	sdk.Item
	decodedLabels map[string]string
	decodedSpec   *sdk.Field
}

func newIndex(in *sdk.Input) *index {
	return &index{
		in: in, lists: map[kindInNamespace][]*apiObject{}, specs: map[target]*sdk.Field{},
		policies: map[string][]*policy{}, winners: map[target]*policy{},
	}
}

// readRequest returns the policies to translate, with their targets.
func (x *index) readRequest() []*policy {
	x.requested = readPolicies(x.in.Of(x.in.Unit))
	for _, p := range x.requested {
		x.policiesIn(p.Namespace)
	}
	return x.requested
}

// policiesIn returns the competing policies of a namespace in order of precedence. A divided call has only some in its request.
func (x *index) policiesIn(namespace string) []*policy {
	policies, isKnown := x.policies[namespace]
	if isKnown {
		return policies
	}
	isRequested := map[string]bool{}
	for _, p := range x.requested {
		if p.Namespace == namespace {
			isRequested[p.Name], policies = true, append(policies, p)
		}
	}
	others := slices.DeleteFunc(x.in.List(x.in.Unit, namespace), func(i sdk.Item) bool { return isRequested[i.Name] })
	policies = append(policies, readPolicies(others)...)
	slices.SortStableFunc(policies, byPrecedence)
	for _, p := range policies {
		p.targets = p.readTargets(x)
		for _, t := range p.targets {
			x.winners[t] = cmp.Or(x.winners[t], p)
		}
	}
	x.policies[namespace] = policies
	return policies
}

// winner returns the policy that applies to a target, or nil.
func (x *index) winner(t target) *policy {
	x.policiesIn(t.Namespace)
	return x.winners[t]
}

// qualifiedKind returns the full name of a kind of the Gateway API, and whether the module may read it. A parentRef can name any
// other kind, such as the Service of a mesh, and looking that up would fail the call.
func qualifiedKind(kind string) (name string, isRead bool) {
	read := []string{"Gateway", "ListenerSet", "HTTPRoute", "GRPCRoute", "TCPRoute", "UDPRoute", "ReferenceGrant", "BackendTLSPolicy"}
	name = kind + "." + groupGatewayAPI
	return name, slices.Contains(read, kind) && sdk.MayRead(name)
}

func (x *index) list(kind, namespace string) []*apiObject {
	key := kindInNamespace{kind, namespace}
	list, isKnown := x.lists[key]
	if name, isRead := qualifiedKind(kind); isRead && !isKnown {
		for _, item := range x.in.List(name, namespace) {
			list = append(list, &apiObject{Item: item})
		}
		x.lists[key] = list
	}
	return list
}

// specOf returns an absent field if the object does not exist.
func (x *index) specOf(t target) *sdk.Field {
	spec := x.specs[t.whole()]
	if spec != nil {
		return spec
	}
	spec = &sdk.Field{}
	if kind, isRead := qualifiedKind(t.Kind); isRead {
		if item, found := x.in.Find(kind, t.Namespace, t.Name); found {
			spec = item.Field("spec")
		}
	}
	x.specs[t.whole()] = spec
	return spec
}

func (o *apiObject) spec() *sdk.Field {
	if o.decodedSpec == nil {
		o.decodedSpec = o.Field("spec")
	}
	return o.decodedSpec
}

func (o *apiObject) labels() map[string]string {
	if o.decodedLabels == nil {
		o.decodedLabels = map[string]string{}
		labels := o.Field("metadata", "labels")
		for _, key := range labels.Keys() {
			o.decodedLabels[key] = labels.At(key).Text()
		}
	}
	return o.decodedLabels
}
