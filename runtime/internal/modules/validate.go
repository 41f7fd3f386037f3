package modules

import (
	"context"
	"fmt"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/modules/wasmroutes"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
)

// validateItems implements wasm.Config.Validate. Changed items must decode, and must not cause new errors in the Envoy back end.
func (m *Modules) validateItems(_ context.Context, p abi.Phase, u *wasm.Unit, items []abi.Item) error {
	if p == abi.Attach {
		return nil // package wasmroutes validates, because it needs the snapshot
	}
	before := map[string]abi.Item{}
	for _, i := range u.Items() {
		before[i.Kind+"\x00"+i.Namespace+"\x00"+i.Name] = i
	}
	var original, modified ir.Program
	var changed []abi.Item // as they were before
	invalid := wasm.InvalidItems{}
	for _, i := range items {
		old, exists := before[i.Kind+"\x00"+i.Namespace+"\x00"+i.Name]
		if exists && string(old.Value) == string(i.Value) {
			continue
		}
		var err error
		switch p {
		case abi.Lower:
			err = validateLowered(i)
		case abi.IR:
			if err = decodeInto(&modified, i); exists {
				changed = append(changed, old)
			}
		default:
			var r *ir.Resource
			if r, err = m.parsed.parse(i, nil); err == nil && r.Name != i.Name {
				err = fmt.Errorf("its name is %q", r.Name)
			}
		}
		if err != nil {
			invalid[keyOf(i)] = fmt.Errorf("%s %s: %w", i.Kind, i.Name, err)
		}
	}
	if len(invalid) > 0 {
		return invalid
	}
	if p != abi.IR {
		return nil
	}
	problems := envoy.Faults(&modified)
	if len(problems) == 0 {
		return nil
	}
	for _, old := range changed {
		if err := decodeInto(&original, old); err != nil {
			return err
		}
	}
	known := map[string]bool{}
	for _, d := range envoy.Faults(&original) {
		known[d.Message] = true
	}
	for _, d := range problems {
		if !known[d.Message] {
			return fmt.Errorf("%s: %s", d.Code.ID, d.Message)
		}
	}
	return nil
}

func validateLowered(i abi.Item) error {
	source := &snapshot.Object{Ref: snapshot.Ref{Kind: "Object", Namespace: i.Namespace, Name: i.Name}}
	if i.Kind == kindFragment {
		f, err := decodeFragment(i, source)
		if err != nil {
			return err
		}
		f.Route.Origins = nil
		return wasmroutes.ValidateRoute(f.Route)
	}
	if !api.Known(wasmroutes.Kind(i.Kind)) {
		return fmt.Errorf("a Wasm module cannot create objects of this kind")
	}
	o, found := api.Decode(i.Value, snapshot.Source{}, nil)
	if o == nil {
		for _, d := range found {
			return fmt.Errorf("%s: %s", strings.TrimPrefix(d.Path+": ", ": "), d.Message)
		}
	}
	return nil
}

func decodeInto(p *ir.Program, i abi.Item) error {
	n, err := decodeNode(i, node{}, nil, false)
	switch {
	case err != nil:
		return err
	case n.host != nil:
		p.RouteConfigs = append(p.RouteConfigs, &ir.RouteConfig{Name: fmt.Sprintf("validate %d", len(p.RouteConfigs)), VirtualHosts: []*ir.VirtualHost{n.host}})
	case n.listener != nil:
		p.Listeners = append(p.Listeners, n.listener)
	default:
		p.Clusters = append(p.Clusters, n.cluster)
	}
	return nil
}
