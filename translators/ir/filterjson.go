package ir

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// filterConfigs maps the name of each configurable filter to a constructor of its configuration.
var filterConfigs = map[string]func() any{
	FilterExtAuthz:   func() any { return new(ExtAuthz) },
	FilterRateLimit:  func() any { return new(RateLimit) },
	FilterRBAC:       func() any { return new(AddressRules) },
	FilterBuffer:     func() any { return new(Buffer) },
	FilterCompressor: func() any { return new(Compressor) },
	FilterLua:        func() any { return new(Lua) },
	FilterGRPCStats:  func() any { return new(GRPCStats) },

	FilterCustomResponse: func() any { return new(ErrorResponses) },
}

// routeConfigs maps filter names to constructors of their per-route configurations.
var routeConfigs = map[string]func() any{
	FilterExtAuthz:   func() any { return new(ExtAuthzRoute) },
	FilterRateLimit:  func() any { return new(RateLimitRoute) },
	FilterCompressor: func() any { return new(CompressorRoute) },

	FilterCustomResponse: func() any { return new(ErrorResponses) },
}

// RouteFilters are a route's settings by filter name; values are pointers to this package's per-route configurations.
type RouteFilters map[string]any

// UnmarshalJSON decodes a filter, whose name determines the type of Config. It rejects unknown fields, and a configuration
// for a filter that takes none.
func (f *Filter) UnmarshalJSON(text []byte) error {
	var raw struct {
		Name    string          `json:"name"`
		Config  json.RawMessage `json:"config"`
		Origins []Origin        `json:"origins"`
	}
	if err := decodeStrict(text, &raw); err != nil {
		return err
	}
	config, err := decodeConfig(filterConfigs, raw.Name, raw.Config)
	if err != nil {
		return err
	}
	*f = Filter{Name: raw.Name, Config: config, Origins: raw.Origins}
	return nil
}

// UnmarshalJSON decodes per-route settings, whose types follow from the filter names. It rejects unknown fields, and
// settings for a filter that takes none.
func (f *RouteFilters) UnmarshalJSON(text []byte) error {
	var raw map[string]json.RawMessage
	if err := json.Unmarshal(text, &raw); err != nil {
		return err
	}
	*f = nil
	for name, encoded := range raw {
		config, err := decodeConfig(routeConfigs, name, encoded)
		if err != nil {
			return err
		}
		if *f == nil {
			*f = RouteFilters{}
		}
		(*f)[name] = config
	}
	return nil
}

func decodeConfig(types map[string]func() any, name string, text json.RawMessage) (any, error) {
	if len(text) == 0 || string(text) == "null" {
		return nil, nil
	}
	newConfig := types[name]
	if newConfig == nil {
		return nil, fmt.Errorf("filter %q does not accept configuration here", name)
	}
	config := newConfig()
	if err := decodeStrict(text, config); err != nil {
		return nil, fmt.Errorf("filter %q: %w", name, err)
	}
	return config, nil
}

func decodeStrict(text []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	return d.Decode(into)
}
