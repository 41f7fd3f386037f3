package guards

import (
	"bytes"
	"maps"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	compositev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/composite/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/build"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Envoy 1.40 reads the content of a slot from a setting of the route configuration. Routes and guards then change together, and a request
// keeps the guards that it started with. Without that setting, the slot admits every request, so code that removes it must also
// give the listener's filter its content.

// tableSetting returns the setting that gives a slot its content. Output for an older Envoy has it too, so that every combination of
// listeners and routes is safe while Envoy is upgraded. That Envoy skips an optional setting, and rejects any other.
func (x *Slot) tableSetting(older bool) *anypb.Any {
	if older {
		return build.Pack(&routev3.FilterConfig{Config: x.setting, IsOptional: true})
	}
	return x.setting
}

// EditTableSlots replaces the setting of each slot that a route configuration mentions. edit gets nil if there is none.
func EditTableSlots(config *ir.Resource, edit func(id SlotID, setting *anypb.Any) *anypb.Any) *ir.Resource {
	if config.Type != ir.TypeRouteConfig || !bytes.Contains(config.Value, []byte(SlotPrefix)) {
		return config
	}
	// The back end has encoded the resource, so it can be decoded.
	head, _ := wire.WithoutFields(config.Value, wire.FieldVirtualHosts)
	m := &routev3.RouteConfiguration{}
	_ = proto.Unmarshal(head, m)
	settings := map[string]*anypb.Any{}
	maps.Copy(settings, m.TypedPerFilterConfig)
	for name, id := range DynamicSlots {
		if settings[name] != nil || bytes.Contains(config.Value, []byte(name)) {
			settings[name] = edit(id, settings[name])
		}
	}
	out := *config
	out.Value, _ = wire.WithoutFields(config.Value, fieldConfigFilterConfig)
	out.Value = append(out.Value, encodeSettings(fieldConfigFilterConfig, settings)...)
	out.Version = wire.Version(wire.Hash(out.Value))
	return &out
}

// editTableFilters edits the filters in a route configuration's slots whose names have the prefix.
func editTableFilters(config *ir.Resource, prefix string, edit func(*corev3.TypedExtensionConfig)) *ir.Resource {
	if !bytes.Contains(config.Value, []byte(prefix)) {
		return config
	}
	return EditTableSlots(config, func(_ SlotID, setting *anypb.Any) *anypb.Any {
		wrapper, content := &routev3.FilterConfig{Config: setting}, &compositev3.CompositePerRoute{}
		isOptional := setting.UnmarshalTo(wrapper) == nil
		if !bytes.Contains(setting.GetValue(), []byte(prefix)) || wrapper.Config.UnmarshalTo(content) != nil {
			return setting
		}
		build.EditFilters(content.Matcher, prefix, edit)
		edited := Slot{setting: build.Pack(content)}
		return edited.tableSetting(isOptional)
	})
}

// WithoutTableSlots returns a route configuration that only enables its slots.
func WithoutTableSlots(config *ir.Resource) *ir.Resource {
	return EditTableSlots(config, func(SlotID, *anypb.Any) *anypb.Any { return enabled() })
}

// WithSlotsInECDS applies WithoutTableSlots to a set.
func WithSlotsInECDS(set ir.ResourceSet) ir.ResourceSet {
	return replaceGuardResources(set, WithoutTableSlots)
}

// WithClosedTableSlots returns a route configuration whose slots respond to their routes with 503.
func WithClosedTableSlots(config *ir.Resource) *ir.Resource {
	return EditTableSlots(config, func(id SlotID, _ *anypb.Any) *anypb.Any { return newSlot(id, nil).tableSetting(true) })
}

// WithTableSlots fills the closed slots of a route configuration. A slot for which slotOf returns nil stays closed.
func WithTableSlots(config *ir.Resource, older bool, slotOf func(SlotID) *Slot) *ir.Resource {
	return EditTableSlots(config, func(id SlotID, closed *anypb.Any) *anypb.Any {
		if x := slotOf(id); x != nil {
			return x.tableSetting(older)
		}
		return closed
	})
}

// SlotForCopy returns a slot for a route configuration into which an extension has copied the routes of others.
func SlotForCopy(config *ir.Resource, id SlotID, sources []*SlotSet) *Slot {
	filters := map[string]*featureFilter{}
	for _, slots := range sources {
		if x := slots[id]; x != nil {
			maps.Copy(filters, x.filters)
		}
	}
	maps.DeleteFunc(filters, func(_ string, x *featureFilter) bool { return !bytes.Contains(config.Value, []byte(x.entry)) })
	return newSlot(id, filters)
}
