package wasmroutes

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// document is the value of an abi.KindTarget item. sdk.Target documents its fields.
type document struct {
	Kind     string              `json:"kind"`
	Name     string              `json:"name"`
	Routes   []placedRoute       `json:"routes,omitempty"`
	Clusters []cluster           `json:"clusters,omitempty"`
	Hosts    []host              `json:"hosts,omitempty"`
	Peers    []string            `json:"peers,omitempty"`
	Applied  []appliedAnnotation `json:"applied,omitempty"`
	Defaults *ir.RouteDefaults   `json:"defaults,omitempty"`
	// BehindProxy is only in the output, so that a later module cannot remove it.
	BehindProxy    string `json:"behindProxy,omitempty"`
	RouteLogLevels bool   `json:"routeLogLevels,omitempty"`
}

type placedRoute struct {
	// ID is the index in Fragments.Routes plus one.
	ID         int          `json:"id"`
	Standalone bool         `json:"standalone,omitempty"`
	Hostname   string       `json:"hostname,omitempty"`
	Field      string       `json:"field,omitempty"`
	Attached   []abi.Origin `json:"attached,omitempty"`
	Route      *ir.Route    `json:"route"`
}

type host struct {
	Name              string             `json:"name"`
	TLS               bool               `json:"tls,omitempty"`
	ClientCertificate *clientCertificate `json:"clientCertificate,omitempty"`
	Passthrough       string             `json:"passthrough,omitempty"`
}

type appliedAnnotation struct {
	Object string `json:"object"`
	Key    string `json:"key"`
}

// input is what one module receives for a route object.
type input struct {
	document
	module wasm.Handle
	// bindings are those whose objects could be read.
	bindings []binding
	objects  []*snapshot.Object
	// users holds the bindings that depend on each object.
	users map[snapshot.Ref][]binding
}

func (in *input) add(o *snapshot.Object, users ...binding) {
	if _, present := in.users[o.Ref]; !present {
		in.objects = append(in.objects, o)
	}
	in.users[o.Ref] = append(in.users[o.Ref], users...)
}

func (in *input) covering(r *ir.Route) []binding {
	return slices.DeleteFunc(slices.Clone(in.bindings), func(b binding) bool { return !b.covers(r) })
}

func (t *translation) input(x *selection) *input {
	in := &input{document: document{Kind: t.source.GroupKind().String(), Name: t.source.Name}, module: x.Handle, users: map[snapshot.Ref][]binding{}}
	in.Defaults = t.fragments.Defaults
	in.RouteLogLevels = t.stage.emissary.HasRouteLogLevels(t.view)
	in.add(t.source)
	for _, b := range x.bindings {
		objects, err := follow(x.Handle, t.view, b.object)
		if err != nil {
			t.fail([]binding{b}, CodeUnresolved, "", err.Error(), "")
			continue
		}
		in.bindings = append(in.bindings, b)
		for _, o := range objects {
			in.add(o, b)
		}
	}
	t.addRoutes(in)
	if t.outline == nil {
		return in
	}
	for _, h := range t.outline.Hosts {
		in.Hosts = append(in.Hosts, host{Name: h.Name, TLS: h.TLS, ClientCertificate: t.certificates[h.Name]})
	}
	peers, samePath := t.outline.Peers(x.Name, x.Manifest.Attach.PeerAnnotations)
	t.samePath = append(t.samePath, samePath...)
	for _, o := range peers {
		in.Peers = append(in.Peers, o.Name)
		in.add(o, in.bindings...)
	}
	return in
}

func (t *translation) isSolver(f *ir.RouteFragment) bool {
	return t.outline != nil && slices.Contains(t.outline.Solvers, f.At)
}

// addRoutes adds the selected routes and their clusters, without origins.
func (t *translation) addRoutes(in *input) {
	var clusters []string
	for i, f := range t.fragments.Routes {
		bindings := in.covering(f.Route)
		if len(bindings) == 0 || f.Shadow || t.isSolver(f) {
			continue
		}
		r := placedRoute{ID: i + 1, Field: f.At, Route: new(*f.Route)}
		r.Route.Origins = nil
		if f.Hosts.Kind == ir.HostGlob {
			r.Hostname = f.Hosts.Value
		}
		if f.Route.Rule > 0 {
			r.Field = fmt.Sprintf("spec.rules[%d]", f.Route.Rule-1)
		}
		for _, ref := range t.attached(bindings) {
			r.Attached = append(r.Attached, itemName(ref))
		}
		in.Routes, clusters = append(in.Routes, r), append(clusters, f.Route.Clusters()...)
	}
	for _, c := range t.fragments.Clusters {
		if slices.Contains(clusters, c.Name) {
			given := cluster{Cluster: *c}
			given.Origins = nil
			given.TrafficDefaults = false // as in the module's output, which is compared with this
			given.Sources = nil
			in.Clusters = append(in.Clusters, given)
		}
	}
}

func (in *input) unit(o *snapshot.Object) (wasm.Unit, error) {
	text, err := json.Marshal(in.document)
	items := []abi.Item{{Kind: abi.KindTarget, Namespace: o.Namespace, Name: o.Name, Value: text}}
	for _, o := range in.objects {
		items = append(items, abi.Item{Kind: o.GroupKind().String(), Namespace: o.Namespace, Name: o.Name, ReadOnly: true, Value: o.Raw})
	}
	return wasm.Unit{
		Key: o.Ref.String(), Tenant: o.Namespace, Hash: wasm.HashItems(items),
		Items:   func() []abi.Item { return items },
		Sources: func() []snapshot.Ref { return []snapshot.Ref{o.Root().Ref} },
		Origins: func() wasm.Origins { // They follow from the items, so they need no hash.
			target := abi.Origin{Kind: abi.KindTarget, Namespace: o.Namespace, Name: o.Name}
			return wasm.Origins{ByItem: map[abi.Origin][]snapshot.Ref{target: in.origins(o)}}
		},
	}, err
}

// origins returns the route object, the parents that it names and the Services of its clusters.
func (in *input) origins(route *snapshot.Object) []snapshot.Ref {
	refs := []snapshot.Ref{route.Ref}
	for _, r := range references.Of(route) {
		if strings.HasPrefix(r.Path, "spec.parentRefs") {
			refs = append(refs, r.To)
		}
	}
	for _, c := range in.Clusters {
		if c.Cluster.Service != "" {
			refs = append(refs, snapshot.Ref{Kind: snapshot.KindService.Kind, Namespace: c.Cluster.Namespace, Name: c.Cluster.Service})
		}
	}
	slices.SortFunc(refs, snapshot.Ref.Compare)
	return slices.Compact(refs)
}
