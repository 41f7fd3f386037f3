package wire

import (
	"slices"
	"testing"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
)

func TestWalkerReportsEachAnyThatItCannotUnpack(t *testing.T) {
	t.Parallel()
	unknown := &anypb.Any{TypeUrl: TypePrefix + "example.Unknown"}
	nested := &routev3.RouteConfiguration{VirtualHosts: []*routev3.VirtualHost{{}, {TypedPerFilterConfig: map[string]*anypb.Any{"f": unknown}}}}
	for name, tc := range map[string]struct {
		message proto.Message
		want    []string
	}{
		"setting that only enables a filter": {&routev3.FilterConfig{Config: &anypb.Any{}}, nil},
		"setting without a type":             {&routev3.FilterConfig{Config: &anypb.Any{Value: []byte{8, 1}}}, []string{"config"}},
		"setting of an unknown type":         {&routev3.FilterConfig{Config: unknown}, []string{"config"}},
		"empty in another field":             {&corev3.TypedExtensionConfig{TypedConfig: &anypb.Any{}}, []string{"typed_config"}},
		"empty at the root":                  {&anypb.Any{}, []string{""}},
		"in a list and a map":                {nested, []string{"virtual_hosts[1].typed_per_filter_config[f]"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := Walker{Do: func(proto.Message, bool) {}}
			w.Walk(tc.message.ProtoReflect(), false) // OnUnpackError is optional.
			var got []string
			w.OnUnpackError = func(error) { got = append(got, w.FieldPath()) }
			w.Walk(tc.message.ProtoReflect(), false)
			if !slices.Equal(got, tc.want) {
				t.Errorf("got errors at %q, want %q", got, tc.want)
			}
		})
	}
}

func TestConfigTypeReadsOnlyAValidTypedStruct(t *testing.T) {
	t.Parallel()
	const typedStruct = "xds.type.v3.TypedStruct"
	described := AppendFramed(nil, 1, []byte(TypePrefix+"example.Filter"))
	for name, tc := range map[string]struct {
		config *anypb.Any
		want   string
	}{
		"valid":      {&anypb.Any{TypeUrl: TypePrefix + typedStruct, Value: described}, "example.Filter"},
		"truncated":  {&anypb.Any{TypeUrl: TypePrefix + typedStruct, Value: described[:3]}, typedStruct},
		"other type": {&anypb.Any{TypeUrl: TypePrefix + "example.Other", Value: described}, "example.Other"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := ConfigType(tc.config); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}
