package envoy

import (
	"fmt"
	"time"

	bootstrapv3 "github.com/envoyproxy/go-control-plane/envoy/config/bootstrap/v3"
	overloadv3 "github.com/envoyproxy/go-control-plane/envoy/config/overload/v3"
	connectionsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/resource_monitors/downstream_connections/v3"
	heapv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/resource_monitors/fixed_heap/v3"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// ClientTimeouts limit how long a slow client can hold a connection. Zero means no limit.
type ClientTimeouts struct {
	// RequestHeaders runs from the first to the last byte of a request's headers.
	RequestHeaders time.Duration
	TLSHandshake   time.Duration
}

// limitLoad adds the overload manager (Envoy documentation, "Configuring Envoy as an edge proxy"). The admin interface and
// the ready listener are exempt, so that probes do not restart a busy Envoy.
func limitLoad(out *bootstrapv3.Bootstrap, b *ir.Bootstrap) error {
	if b.MaxConnections == 0 && b.MaxHeapBytes == 0 {
		return nil
	}
	var f checks.Errors
	m := &overloadv3.OverloadManager{RefreshInterval: durationpb.New(250 * time.Millisecond)}
	monitor := func(name string, config checks.Validated) {
		m.ResourceMonitors = append(m.ResourceMonitors, &overloadv3.ResourceMonitor{
			Name: name, ConfigType: &overloadv3.ResourceMonitor_TypedConfig{TypedConfig: f.Pack(name, config)}})
	}
	if b.MaxConnections != 0 {
		monitor("envoy.resource_monitors.global_downstream_max_connections", &connectionsv3.DownstreamConnectionsConfig{MaxActiveDownstreamConnections: b.MaxConnections})
	}
	if b.MaxHeapBytes != 0 {
		const heap = "envoy.resource_monitors.fixed_heap"
		monitor(heap, &heapv3.FixedHeapConfig{MaxHeapSizeBytes: b.MaxHeapBytes})
		above := func(share float64) []*overloadv3.Trigger {
			return []*overloadv3.Trigger{{Name: heap, TriggerOneof: &overloadv3.Trigger_Threshold{Threshold: &overloadv3.ThresholdTrigger{Value: share}}}}
		}
		m.Actions = []*overloadv3.OverloadAction{
			{Name: "envoy.overload_actions.shrink_heap", Triggers: above(0.95)},
			{Name: "envoy.overload_actions.stop_accepting_requests", Triggers: above(0.98)},
		}
	}
	if len(f) > 0 {
		return fmt.Errorf("bootstrap: %s: %s", f[0].Path, f[0].Message)
	}
	out.OverloadManager, out.Admin.IgnoreGlobalConnLimit = m, true
	for _, l := range out.StaticResources.Listeners {
		l.IgnoreGlobalConnLimit, l.BypassOverloadManager = true, true
	}
	return nil
}
