package envoy

import (
	"bytes"
	"maps"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	compositev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/composite/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Envoy 1.40 reads the content of a slot from a setting of the route configuration. Routes and guards then change together, and a request
// keeps the guards that it started with. Without that setting, the slot admits every request, so code that removes it must also
// give the listener's filter its content.

// tableSetting returns the setting that gives a slot its content. Output for an older Envoy has it too, so that every combination of
// listeners and routes is safe while Envoy is upgraded. That Envoy skips an optional setting, and rejects any other.
func (x *slot) tableSetting(older bool) *anypb.Any {
	if older {
		return packValid(&routev3.FilterConfig{Config: x.setting, IsOptional: true})
	}
	return x.setting
}

// editTableSlots replaces the setting of each slot that a route configuration mentions. edit gets nil if there is none.
func editTableSlots(config *ir.Resource, edit func(id slotID, setting *anypb.Any) *anypb.Any) *ir.Resource {
	if config.Type != ir.TypeRouteConfig || !bytes.Contains(config.Value, []byte(slotPrefix)) {
		return config
	}
	// This package has encoded the resource, so it can be decoded.
	head, _ := withoutFields(config.Value, 0, fieldVirtualHosts)
	m := &routev3.RouteConfiguration{}
	_ = proto.Unmarshal(head, m)
	settings := map[string]*anypb.Any{}
	maps.Copy(settings, m.TypedPerFilterConfig)
	for name, id := range dynamicSlots {
		if settings[name] != nil || bytes.Contains(config.Value, []byte(name)) {
			settings[name] = edit(id, settings[name])
		}
	}
	out := *config
	out.Value, _ = withoutFields(config.Value, 0, fieldConfigFilterConfig)
	out.Value = append(out.Value, encodeSettings(fieldConfigFilterConfig, settings)...)
	out.Version = version(contentHash(out.Value))
	return &out
}

// editTableFilters edits the filters in a route configuration's slots whose names have the prefix.
func editTableFilters(config *ir.Resource, prefix string, edit func(*corev3.TypedExtensionConfig)) *ir.Resource {
	if !bytes.Contains(config.Value, []byte(prefix)) {
		return config
	}
	return editTableSlots(config, func(_ slotID, setting *anypb.Any) *anypb.Any {
		wrapper, content := &routev3.FilterConfig{Config: setting}, &compositev3.CompositePerRoute{}
		isOptional := setting.UnmarshalTo(wrapper) == nil
		if !bytes.Contains(setting.GetValue(), []byte(prefix)) || wrapper.Config.UnmarshalTo(content) != nil {
			return setting
		}
		editFilters(content.Matcher, prefix, edit)
		edited := slot{setting: packValid(content)}
		return edited.tableSetting(isOptional)
	})
}

// withoutTableSlots returns a route configuration that only enables its slots.
func withoutTableSlots(config *ir.Resource) *ir.Resource {
	return editTableSlots(config, func(slotID, *anypb.Any) *anypb.Any { return enabled() })
}

// withSlotsInECDS applies withoutTableSlots to a set.
func withSlotsInECDS(set ir.ResourceSet) ir.ResourceSet {
	return replaceGuardResources(set, withoutTableSlots)
}

// withClosedTableSlots returns a route configuration whose slots respond to their routes with 503.
func withClosedTableSlots(config *ir.Resource) *ir.Resource {
	return editTableSlots(config, func(id slotID, _ *anypb.Any) *anypb.Any { return newSlot(id, nil).tableSetting(true) })
}

// restoreTableSlots fills the slots of a route configuration that an extension has written. Extensions cannot read or change them.
func (e *Emitter) restoreTableSlots(config *ir.Resource) *ir.Resource {
	if ir.Find(e.routes.resources, config.Name) == config {
		return config
	}
	state := e.routeCache.configs[config.Name]
	if state == nil {
		return e.withTableSlots(config, func(id slotID) *slot { return e.slotForCopy(config, id) })
	}
	if state.rewritten != config {
		state.rewritten = config
		state.restored = e.withTableSlots(config, func(id slotID) *slot { return state.slots[id] })
	}
	return state.restored
}

func (e *Emitter) withTableSlots(config *ir.Resource, slotOf func(slotID) *slot) *ir.Resource {
	return editTableSlots(config, func(id slotID, closed *anypb.Any) *anypb.Any {
		if x := slotOf(id); x != nil {
			return x.tableSetting(e.older(featureChainMinor))
		}
		return closed
	})
}

// slotForCopy returns a slot for a route configuration into which an extension has copied the routes of others.
func (e *Emitter) slotForCopy(config *ir.Resource, id slotID) *slot {
	filters := map[string]*featureFilter{}
	for _, state := range e.routeCache.configs {
		if x := state.slots[id]; x != nil {
			maps.Copy(filters, x.filters)
		}
	}
	maps.DeleteFunc(filters, func(_ string, x *featureFilter) bool { return !bytes.Contains(config.Value, []byte(x.entry)) })
	return newSlot(id, filters)
}
