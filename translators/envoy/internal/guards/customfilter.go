package guards

import (
	"strings"

	xdstypev3 "github.com/cncf/xds/go/xds/type/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func init() { registerFeature(translateCustomFilter) }

func translateCustomFilter(b *featureBuilder, c *ir.CustomFilter) {
	order := orderAfterAuth
	switch c.Position {
	case "", ir.AfterAuth:
	case ir.BeforeAuth:
		order = orderBeforeAuth
	default:
		b.invalid("position", "must be %q or %q", ir.BeforeAuth, ir.AfterAuth)
	}
	x := b.addPacked(order, packJSON("config", c.Config, &b.Errs))
	if strings.HasPrefix(wire.ConfigType(x.config), "envoy.extensions.filters.http.router.") {
		b.invalid("config", "the router cannot be a route's filter, because it would skip the filters that follow")
	}
	if len(c.RouteConfig) > 0 && string(c.RouteConfig) != "null" {
		x.routeConfig = packJSON("routeConfig", c.RouteConfig, &b.Errs)
	}
}

// packJSON converts protobuf JSON with "@type". If it uses a type that is not linked in, the result is a TypedStruct, which only
// Envoy can validate.
func packJSON(path string, text []byte, f *checks.Errors) *anypb.Any {
	fields := &structpb.Struct{}
	if protojson.Unmarshal(text, fields) != nil || fields.Fields["@type"].GetStringValue() == "" {
		f.Add(checks.CodeValue, path, `must be a JSON object with "@type"`)
		return nil
	}
	packed, types := &anypb.Any{}, &trackingResolver{Types: protoregistry.GlobalTypes}
	err := protojson.UnmarshalOptions{Resolver: types}.Unmarshal(text, packed)
	if types.missed {
		typeURL := fields.Fields["@type"].GetStringValue()
		delete(fields.Fields, "@type")
		return f.Pack(path, &xdstypev3.TypedStruct{TypeUrl: typeURL, Value: fields})
	}
	if err != nil {
		f.Add(checks.CodeValue, path, "%s", wire.ErrorText(err))
		return nil
	}
	n := len(*f)
	f.CheckMessage(&corev3.TypedExtensionConfig{Name: path, TypedConfig: packed})
	for i := n; i < len(*f); i++ {
		(*f)[i].Path = path + strings.TrimPrefix((*f)[i].Path, "typed_config")
	}
	return packed
}

// trackingResolver records whether a type was not found.
type trackingResolver struct {
	*protoregistry.Types
	missed bool
}

// FindMessageByURL implements protoregistry.MessageTypeResolver.
func (r *trackingResolver) FindMessageByURL(url string) (protoreflect.MessageType, error) {
	t, err := r.Types.FindMessageByURL(url)
	r.missed = r.missed || err != nil
	return t, err
}
