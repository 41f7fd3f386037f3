package validator

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// inspection is the result of examining a unit before it is sent to Envoy.
type inspection struct {
	// errorText, if not empty, rejects the unit without sending it to Envoy.
	errorText string
	// risky is set if the unit runs code when it loads, names files, or has opaque content. It is then sent alone.
	risky bool
	// usesFiles is set if the unit names files. Its result then depends on more than its content and is never cached.
	usesFiles bool
	// normalized, if not nil, is sent in place of the unit's value. Its SDS references use the probe's secrets, which are
	// loaded. With other names, Envoy would ACK an invalid TLS context and report the error only when the secrets arrive.
	normalized []byte
	// renamed is set if names were replaced in the message that is being walked.
	renamed bool
	// undecoded is set if the scan found nothing to inspect, so the protobuf validation rules were not checked.
	undecoded bool
	// serverNamesRemoved is set if normalized is a filter chain without its server names. The probe adds unique ones.
	serverNamesRemoved bool
	// clusters are the cluster names in the unit. Envoy requires some of them to exist, such as those of tracers.
	clusters []string
}

func newMessage(k ir.UnitKind) proto.Message {
	switch k {
	case ir.UnitRoute:
		return &routev3.Route{}
	case ir.UnitHost:
		return &routev3.VirtualHost{}
	case ir.UnitRouteConfig:
		return &routev3.RouteConfiguration{}
	case ir.UnitCluster:
		return &clusterv3.Cluster{}
	case ir.UnitEndpoints:
		return &endpointv3.ClusterLoadAssignment{}
	case ir.UnitSecret:
		return &tlsv3.Secret{}
	case ir.UnitListener:
		return &listenerv3.Listener{}
	case ir.UnitChain:
		return &listenerv3.FilterChain{}
	case ir.UnitExtension:
		return &corev3.TypedExtensionConfig{}
	}
	return nil
}

// inspect looks for files, code and secret references in a unit, and normalizes it. If the unit has to be decoded for that,
// inspect also checks the protobuf validation rules, including those of messages packed in an Any.
func inspect(u *ir.Unit) inspection {
	var x inspection
	m := newMessage(u.Kind)
	switch {
	case m == nil:
		x.errorText = fmt.Sprintf("cannot validate a %s", u.Kind)
	case !needsClusters(u.Kind) && nothingToInspect(m, u.Value):
		x.undecoded = true
	default:
		x = inspectDecoded(u, m)
	}
	if u.Kind == ir.UnitCluster {
		value := u.Value
		if x.normalized != nil {
			value = x.normalized
		}
		if x.normalized = normalizeCluster(value); x.normalized == nil && x.errorText == "" {
			x.errorText = "the name is empty, is not valid UTF-8, or is a resource locator"
		}
	}
	return x
}

// needsClusters reports whether units of a kind can refer to clusters that must exist when they load.
func needsClusters(k ir.UnitKind) bool {
	return k == ir.UnitListener || k == ir.UnitChain || k == ir.UnitExtension
}

// inspectDecoded decodes a unit into m and inspects it.
func inspectDecoded(u *ir.Unit, m proto.Message) inspection {
	var x inspection
	if err := proto.Unmarshal(u.Value, m); err != nil {
		x.reject("", err)
		return x
	}
	x.checkRules("", m)
	x.walk("", m.ProtoReflect(), "")
	if c, ok := m.(*listenerv3.FilterChain); ok {
		c.Name, x.renamed = "", true
		x.serverNamesRemoved = plainServerNames(c.GetFilterChainMatch().GetServerNames())
		if x.serverNamesRemoved {
			c.FilterChainMatch.ServerNames = nil
		}
	}
	if x.renamed {
		x.normalized = mustMarshal(m)
	}
	return x
}

// bestErrorText returns the error message for a rejected unit. It prefers a violated protobuf rule, which names the field,
// to Envoy's message, which dumps the whole resource and is truncated.
func bestErrorText(u *ir.Unit, envoyText string) string {
	if u.Confidential {
		return "the filter or its Secret is invalid (the error message is withheld because it may quote the Secret)"
	}
	if m := newMessage(u.Kind); m != nil && proto.Unmarshal(u.Value, m) == nil {
		if x := inspectDecoded(u, m); x.errorText != "" {
			return x.errorText
		}
	}
	return envoyText
}

func (x *inspection) reject(path string, err error) {
	if x.errorText == "" {
		x.errorText = strings.TrimPrefix(path+": ", ": ") + err.Error()
	}
}

// checkRules runs the checks that protoc-gen-validate generated.
func (x *inspection) checkRules(path string, m proto.Message) {
	if v, ok := m.(interface{ Validate() error }); ok {
		if err := v.Validate(); err != nil {
			x.reject(path, err)
		}
	}
}

// walk visits every message in m, including those packed in an Any. at is the name of the field that holds m.
func (x *inspection) walk(path string, m protoreflect.Message, at protoreflect.Name) {
	switch name := m.Descriptor().FullName(); name {
	case "google.protobuf.Any":
		x.unpack(path, m)
		return
	case "envoy.config.core.v3.DataSource":
		x.checkFile(path+"filename", stringField(m, "filename"))
	case "envoy.extensions.access_loggers.file.v3.FileAccessLog":
		x.checkFile(path+"path", stringField(m, "path"))
	case "envoy.extensions.transport_sockets.tls.v3.SdsSecretConfig":
		x.useProbeSecret(m.Interface().(*tlsv3.SdsSecretConfig), at)
		return
	case "envoy.extensions.filters.network.http_connection_manager.v3.Rds":
		if r := m.Interface().(*hcmv3.Rds); r.GetConfigSource().GetAds() != nil && plainName([]byte(r.RouteConfigName)) {
			r.RouteConfigName, x.renamed = probeChainRoutes, true // never sent; Envoy ACKs the listener without it
		}
	case "xds.type.v3.TypedStruct":
		// Its content is opaque here, so it may run code or name files.
		x.risky = x.risky || m.Has(m.Descriptor().Fields().ByName("value"))
	default:
		x.risky = x.risky || runsCode(name)
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Kind() == protoreflect.StringKind && !f.IsList() && isClusterField(m.Descriptor(), f):
			x.clusters = append(x.clusters, v.String())
		case f.IsMap():
			if f.MapValue().Message() != nil {
				v.Map().Range(func(k protoreflect.MapKey, v protoreflect.Value) bool {
					x.walk(path+f.TextName()+"["+k.String()+"].", v.Message(), f.Name())
					return true
				})
			}
		case f.Message() == nil:
		case f.IsList():
			for i := range v.List().Len() {
				x.walk(path+f.TextName()+".", v.List().Get(i).Message(), f.Name())
			}
		default:
			x.walk(path+f.TextName()+".", v.Message(), f.Name())
		}
		return true
	})
}

// isClusterField reports whether a string field holds the name of a cluster.
func isClusterField(m protoreflect.MessageDescriptor, f protoreflect.FieldDescriptor) bool {
	switch f.Name() {
	case "cluster", "cluster_name", "collector_cluster":
		return true
	case "name":
		return m.Name() == "ClusterWeight"
	}
	return false
}

func stringField(m protoreflect.Message, field protoreflect.Name) string {
	if f := m.Descriptor().Fields().ByName(field); f != nil {
		return m.Get(f).String()
	}
	return ""
}

func (x *inspection) unpack(path string, m protoreflect.Message) {
	url := stringField(m, "type_url")
	kind, err := protoregistry.GlobalTypes.FindMessageByURL(url)
	if err != nil {
		x.risky = true // an unknown type cannot be inspected
		return
	}
	inner := kind.New()
	if err := proto.Unmarshal(m.Get(m.Descriptor().Fields().ByName("value")).Bytes(), inner.Interface()); err != nil {
		x.reject(path+url, err)
		return
	}
	x.checkRules(strings.TrimSuffix(path, "."), inner.Interface())
	before := x.renamed
	x.renamed = false
	x.walk(path, inner, "")
	if x.renamed {
		m.Set(m.Descriptor().Fields().ByName("value"), protoreflect.ValueOfBytes(mustMarshal(inner.Interface())))
	}
	x.renamed = x.renamed || before
}

// useProbeSecret points an SDS reference of a TLS context or a credential injector to the probe's secret. at is the field that holds the reference.
func (x *inspection) useProbeSecret(m *tlsv3.SdsSecretConfig, at protoreflect.Name) {
	switch at {
	case "tls_certificate_sds_secret_configs":
		m.Name = probeCertificate
	case "validation_context_sds_secret_config":
		m.Name = probeTrustedCA
	case "credential": // A cluster would wait for this secret, and so delay the next probes.
		m.Name, m.SdsConfig, x.renamed = probeCredential, nil, true
		return
	default:
		return // session tickets, other generic secrets
	}
	m.SdsConfig, x.renamed = overADS, true
}

// runsCode reports whether a message type belongs to an extension that runs code when it loads.
func runsCode(name protoreflect.FullName) bool {
	for _, part := range []string{".lua.", ".wasm.", ".golang.", ".dynamic_modules."} {
		if strings.Contains(string(name), part) {
			return true
		}
	}
	return false
}

// checkFile checks a file name without opening the file. Envoy would block forever on opening a FIFO.
func (x *inspection) checkFile(path, name string) {
	if name == "" {
		return
	}
	switch filepath.Clean(name) {
	case "/dev/null", "/dev/stdout", "/dev/stderr", "/dev/fd/1", "/dev/fd/2", "/proc/self/fd/1", "/proc/self/fd/2":
		return // these always exist
	}
	x.usesFiles, x.risky = true, true
	info, err := os.Stat(name)
	if err != nil {
		return // Envoy reports the error
	}
	if mode := info.Mode(); !mode.IsRegular() {
		x.reject(path, fmt.Errorf("%s is not a regular file but %s", name, describeFileType(mode)))
	}
}

func describeFileType(mode fs.FileMode) string {
	switch {
	case mode.IsDir():
		return "a directory"
	case mode&fs.ModeNamedPipe != 0:
		return "a FIFO"
	case mode&fs.ModeSocket != 0:
		return "a socket"
	default:
		return "a device"
	}
}
