package wirejson

import (
	"fmt"
	"math"
	"slices"
	"testing"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/fieldmaskpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

func TestValuesWithoutAJSONFormAreErrors(t *testing.T) {
	t.Parallel()
	const maxSeconds, firstSecond, lastSecond = 315_576_000_000, -62_135_596_800, 253_402_300_799
	for name, tc := range map[string]struct {
		message proto.Message
		want    string // "" for an error
	}{
		"NaN":                      {structpb.NewNumberValue(math.NaN()), ""},
		"infinity":                 {structpb.NewNumberValue(math.Inf(-1)), ""},
		"shortest duration":        {&durationpb.Duration{Seconds: -maxSeconds}, `"-315576000000s"`},
		"shorter duration":         {&durationpb.Duration{Seconds: -maxSeconds - 1}, ""},
		"a second of nanos":        {&durationpb.Duration{Nanos: 1e9}, ""},
		"minus a second of nanos":  {&durationpb.Duration{Nanos: -1e9}, ""},
		"first time":               {&timestamppb.Timestamp{Seconds: firstSecond}, `"0001-01-01T00:00:00Z"`},
		"earlier time":             {&timestamppb.Timestamp{Seconds: firstSecond - 1}, ""},
		"last time":                {&timestamppb.Timestamp{Seconds: lastSecond, Nanos: 1e9 - 1}, `"9999-12-31T23:59:59.999999999Z"`},
		"later time":               {&timestamppb.Timestamp{Seconds: lastSecond + 1}, ""},
		"time with negative nanos": {&timestamppb.Timestamp{Nanos: -1}, ""},
		"time with a second more":  {&timestamppb.Timestamp{Nanos: 1e9}, ""},
		"mask with a space":        {&fieldmaskpb.FieldMask{Paths: []string{"a b"}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			encoded, err := proto.Marshal(tc.message)
			if err != nil {
				t.Fatal(err)
			}
			got, err := new(Encoder).AppendMessage(nil, tc.message.ProtoReflect().Descriptor(), encoded)
			if err != nil {
				got = nil
			}
			if string(got) != tc.want {
				t.Errorf("got %s and the error %v, want %s", got, err, tc.want)
			}
		})
	}
}

// Go's protobuf library writes none of these encodings, but other libraries and damaged files can have them.
func TestUnusualEncodingsAgreeWithProtojson(t *testing.T) {
	t.Parallel()
	field := func(number protowire.Number, content ...byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), content)
	}
	key, isTrue := field(1, 'k'), field(2, 4<<3, 1)
	mapEntry := func(parts ...[]byte) []byte { return field(1, slices.Concat(parts...)...) }
	const sourcePorts = 7 // of FilterChainMatch
	for name, tc := range map[string]struct {
		message proto.Message
		encoded []byte
	}{
		"unpacked numbers":               {&listenerv3.FilterChainMatch{}, []byte{sourcePorts << 3, 80, sourcePorts << 3, 81}},
		"empty packed numbers":           {&listenerv3.FilterChainMatch{}, field(sourcePorts)},
		"truncated packed number":        {&listenerv3.FilterChainMatch{}, field(sourcePorts, 0x80)},
		"field number 0":                 {&corev3.Node{}, []byte{0, 0}},
		"truncated tag in a map entry":   {&structpb.Struct{}, mapEntry(key, isTrue, []byte{0x80})},
		"truncated value in a map entry": {&structpb.Struct{}, mapEntry(key, isTrue, []byte{2<<3 | 2, 5})},
		"unknown field in a map entry":   {&structpb.Struct{}, mapEntry(key, isTrue, field(3, 'x'))},
		"group in place of a map key":    {&structpb.Struct{}, mapEntry(key, isTrue, []byte{1<<3 | 3, 1<<3 | 4})},
		"map entry with two keys":        {&structpb.Struct{}, mapEntry(field(1, 0xff), key, isTrue)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			compare(t, tc.message.ProtoReflect().Type(), tc.encoded)
		})
	}
}

func TestWideMessageHasAllItsFieldsExceptGroups(t *testing.T) {
	t.Parallel()
	const group = 71
	message := &descriptorpb.DescriptorProto{Name: new("Wide"), NestedType: []*descriptorpb.DescriptorProto{{Name: new("Part")}}}
	for number := int32(1); number < group; number++ {
		message.Field = append(message.Field, &descriptorpb.FieldDescriptorProto{
			Name: new(fmt.Sprint("f", number)), Number: new(number), Type: descriptorpb.FieldDescriptorProto_TYPE_INT32.Enum(),
		})
	}
	message.Field = append(message.Field, &descriptorpb.FieldDescriptorProto{
		Name: new("part"), Number: new(int32(group)), TypeName: new(".Wide.Part"),
		Type: descriptorpb.FieldDescriptorProto_TYPE_GROUP.Enum(), Label: descriptorpb.FieldDescriptorProto_LABEL_REPEATED.Enum(),
	})
	file, err := protodesc.NewFile(&descriptorpb.FileDescriptorProto{Name: new("wide.proto"), MessageType: []*descriptorpb.DescriptorProto{message}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	var encoded []byte
	for _, number := range []protowire.Number{1, 64, 70} {
		encoded = append(protowire.AppendTag(encoded, number, protowire.VarintType), 7)
	}
	encoded = protowire.AppendGroup(protowire.AppendTag(encoded, group, protowire.StartGroupType), group, nil)
	encoded = protowire.AppendString(protowire.AppendTag(encoded, group, protowire.BytesType), "a")
	got, err := new(Encoder).AppendMessage(nil, file.Messages().Get(0), encoded)
	if want := `{"f1":7,"f64":7,"f70":7}`; err != nil || string(got) != want {
		t.Errorf("got %s and the error %v, want %s", got, err, want)
	}
}
