package gatewayapi

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"go.yaml.in/yaml/v3"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/internal/proxies"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var (
	codeParameters = snapshot.Unresolved.Code("CH-GATEWAY-020", "Gateway parameters cannot be used",
		"The infrastructure.parametersRef of a Gateway does not name a ConfigMap with valid client settings. The Gateway is not served.",
		"Create or correct the ConfigMap in the Gateway's namespace, or remove parametersRef.")
	codeClientSettings = snapshot.Invalid.Code("CH-GATEWAY-021", "Invalid client settings",
		"The ConfigMap that a Gateway names lacks the key client.yaml, or that has an unknown field or an invalid value.",
		"Use the fields proxyProtocol, trustedHops, trustedProxies, clientAddressHeader, stripTrailingHostDot, minTLSVersion and maxTLSVersion.")
)

var errParametersKind = errors.New(`the parameters must have group "" and kind ConfigMap`)

// clientSettings are a Gateway's settings for client connections.
type clientSettings struct {
	ir.PortSettings
	minTLS, maxTLS string
	// source is the ConfigMap, and err is the reason why the Gateway's parameters cannot be used. Both may be nil.
	source *snapshot.Object
	err    error
}

// parametersOf returns a Gateway's parametersRef and the ConfigMap that it names. Both may be nil.
func parametersOf(gateway *snapshot.Object, v *snapshot.View) (*gw.LocalParametersReference, *snapshot.Object) {
	spec, ok := gateway.Spec.(*gw.GatewaySpec)
	if !ok || spec.Infrastructure == nil {
		return nil, nil
	}
	ref := spec.Infrastructure.ParametersRef
	if ref == nil || !isConfigMap(ref) {
		return ref, nil
	}
	return ref, v.Get(snapshot.KindConfigMap, gateway.Namespace, ref.Name)
}

func isConfigMap(ref *gw.LocalParametersReference) bool {
	return ref.Group == "" && ref.Kind == "ConfigMap"
}

func readClientSettings(gateway *snapshot.Object, v *snapshot.View) (c clientSettings) {
	switch ref, source := parametersOf(gateway, v); {
	case ref == nil:
	case !isConfigMap(ref):
		c.err = errParametersKind
	case source == nil:
		c.err = fmt.Errorf("the ConfigMap %s/%s was not found", gateway.Namespace, ref.Name)
	default:
		c.source = source
		c.err = c.parse(source.Spec.(*snapshot.ConfigMap))
	}
	return c
}

func (c *clientSettings) parse(from *snapshot.ConfigMap) (err error) {
	text, ok := from.Data[api.KeyClientSettings]
	if !ok {
		return fmt.Errorf("the ConfigMap has no key %q", api.KeyClientSettings)
	}
	var fields map[string]yaml.Node
	if yaml.Unmarshal([]byte(text), &fields) != nil {
		return errors.New("the client settings must be a YAML mapping without duplicate fields")
	}
	const boolean, versions = "true or false", "1.0, 1.1, 1.2 or 1.3"
	var ranges []string
	var header string
	known := map[string]struct {
		into any
		want string
	}{
		"proxyProtocol": {&c.ProxyProtocol, boolean}, "stripTrailingHostDot": {&c.StripTrailingHostDot, boolean},
		"trustedHops": {&c.TrustedHops, "a whole number, 0 or more"}, "minTLSVersion": {&c.minTLS, versions}, "maxTLSVersion": {&c.maxTLS, versions},
		"trustedProxies": {&ranges, "a list of CIDR ranges"}, "clientAddressHeader": {&header, "a header name"},
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		field, node := known[name], fields[name]
		if field.into == nil {
			return fmt.Errorf("unknown client setting %q", name)
		}
		if node.Decode(field.into) != nil || field.want == versions && !slices.Contains([]string{"1.0", "1.1", "1.2", "1.3"}, node.Value) {
			return fmt.Errorf("%s must be %s", name, field.want)
		}
	}
	if least := cmp.Or(c.minTLS, "1.2"); least > cmp.Or(c.maxTLS, "1.3") {
		return fmt.Errorf("maxTLSVersion %s is below minTLSVersion %s", c.maxTLS, least)
	}
	if c.TrustedHops > 0 && len(ranges) > 0 {
		return errors.New("only one of trustedHops and trustedProxies may be set")
	}
	c.TrustedProxies, err = proxies.Parse(ranges, header)
	return err
}

// reportClientSettings also reports invalid content on the ConfigMap, so that the evaluator can keep its previous version.
func (l *lowering) reportClientSettings(c *clientSettings) {
	if c.err == nil {
		return
	}
	code := codeParameters
	if c.err == errParametersKind {
		code = codeUnsupported
	}
	l.fail(code, "spec.infrastructure.parametersRef", c.err.Error()+"; the Gateway is not served", codeParameters.Cure)
	if c.source != nil {
		l.out.Diagnostics = append(l.out.Diagnostics, c.source.About(snapshot.Error, codeClientSettings, "data", c.err.Error(), codeClientSettings.Cure))
	}
}

func (c *clientSettings) apply(f *ir.SectionFragment) {
	if !f.UDP {
		f.Settings = c.PortSettings
	}
	if f.TLS != nil {
		f.TLS.Params.MinVersion, f.TLS.Params.MaxVersion = c.minTLS, c.maxTLS
	}
}
