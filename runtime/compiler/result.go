package compiler

import (
	"errors"
	"fmt"
	"io"
	"slices"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/runtime/internal/load"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Result has the xDS resources that `chancery compile --emit ads` prints. They belong to the caller.
// If Envoy rejects the configuration as a whole, it has only diagnostics.
type Result struct {
	Listeners []*listenerv3.Listener
	Routes    []*routev3.RouteConfiguration
	Clusters  []*clusterv3.Cluster
	Endpoints []*endpointv3.ClusterLoadAssignment
	// Secrets hold private keys.
	Secrets []*tlsv3.Secret
	// Extensions are the filters that listeners get through ECDS. They and Routes can hold credentials.
	Extensions []*corev3.TypedExtensionConfig
	// Diagnostics are the entries of `chancery compile --emit diagnostics`.
	Diagnostics []report.Finding

	bootstrap *ir.Bootstrap
	resources ir.ResourceSet
}

// HasErrors reports whether a diagnostic is an error, for which `chancery compile` would fail.
func (r *Result) HasErrors() bool {
	return slices.ContainsFunc(r.Diagnostics, func(d report.Finding) bool { return d.Severity == snapshot.Error.String() })
}

// WriteStatic writes a complete configuration in JSON, which `envoy -c` runs without a control plane. It holds private keys.
// Changes to the fields of the Result do not affect it.
func (r *Result) WriteStatic(w io.Writer) error {
	if r.bootstrap == nil {
		return errors.New("there is no configuration, because Envoy rejects it; see the diagnostics")
	}
	return envoy.WriteStatic(w, r.bootstrap, r.resources)
}

func newResult(compiled *translators.Result, s *settings.Settings) (*Result, error) {
	r := &Result{Diagnostics: report.NewDocument(compiled.Diagnostics).Diagnostics}
	if load.EnvoyRejects(compiled) {
		return r, nil
	}
	r.bootstrap, r.resources = s.Bootstrap(compiled.Program), compiled.Resources
	err := errors.Join(
		decode(r.resources[ir.TypeListener], &r.Listeners),
		decode(r.resources[ir.TypeRouteConfig], &r.Routes),
		decode(r.resources[ir.TypeCluster], &r.Clusters),
		decode(r.resources[ir.TypeEndpoint], &r.Endpoints),
		decode(r.resources[ir.TypeSecret], &r.Secrets),
		decode(r.resources[ir.TypeExtension], &r.Extensions),
	)
	if err != nil {
		return nil, err
	}
	return r, nil
}

type pointerTo[T any] interface {
	*T
	proto.Message
}

func decode[T any, Message pointerTo[T]](resources []*ir.Resource, into *[]Message) error {
	for _, resource := range resources {
		message := Message(new(T))
		if err := proto.Unmarshal(resource.Value, message); err != nil {
			return fmt.Errorf("resource %s: %w", resource.Name, err)
		}
		*into = append(*into, message)
	}
	return nil
}
