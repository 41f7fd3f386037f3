package gateway

import (
	"fmt"
	"slices"

	bootstrapv3 "github.com/envoyproxy/go-control-plane/envoy/config/bootstrap/v3"

	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds"
)

// manyCertificates is the number of certificates on one listener above which a new one costs Envoy about a second.
const manyCertificates = 300

// requestIncrementalListeners applies --incremental-listeners to the bootstrap of an Envoy that is about to start. A running Envoy
// keeps its form of listeners, because a switch would drain all HTTPS connections.
func requestIncrementalListeners(b *bootstrapv3.Bootstrap, s *settings.Settings) {
	if s.IncrementalListeners {
		b.Node.ClientFeatures = append(b.Node.ClientFeatures, xds.IncrementalListenersFeature)
	}
}

// suggestIncrementalListeners returns a suggestion for each listener with many certificates, if a connected Envoy could use the setting.
func suggestIncrementalListeners(p *ir.Program, nodes []xds.NodeStatus) (suggestions []string) {
	if !slices.ContainsFunc(nodes, couldUseIncrementalListeners) {
		return nil
	}
	for _, l := range p.Listeners {
		if count := countHTTPSCertificates(l); count > manyCertificates {
			suggestions = append(suggestions, fmt.Sprintf(
				"listener %s has %d certificates; set --incremental-listeners where Envoy runs, so that a new one costs Envoy less", l.Name, count))
		}
	}
	return suggestions
}

func couldUseIncrementalListeners(n xds.NodeStatus) bool {
	isRecent := n.Version != "" && envoy.Fit(n.Version) == nil // Only Envoys before 1.40 need a conversion.
	return n.Delta && isRecent && !slices.Contains(n.Features, xds.IncrementalListenersFeature)
}

func countHTTPSCertificates(l *ir.Listener) int {
	if l.UDP { // HTTP/3 gains nothing.
		return 0
	}
	certificates := map[string]struct{}{}
	for _, chain := range l.Chains {
		if chain.TLS == nil || chain.HTTP == nil {
			continue
		}
		for _, name := range chain.TLS.Certificates {
			certificates[name] = struct{}{}
		}
	}
	return len(certificates)
}
