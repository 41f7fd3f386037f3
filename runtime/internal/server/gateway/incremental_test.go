package gateway

import (
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds"
)

func TestIncrementalListenersAreSuggestedAbove300Certificates(t *testing.T) {
	listener := func(chains, certificates int) *ir.Listener {
		l := &ir.Listener{Name: "https"}
		for i := range chains {
			l.Chains = append(l.Chains, &ir.FilterChain{HTTP: &ir.HTTPChain{}, TLS: &ir.DownstreamTLS{Certificates: []string{fmt.Sprint(i % certificates)}}})
		}
		return l
	}
	many, http3 := listener(301, 301), listener(301, 301)
	http3.UDP = true
	recent := xds.NodeStatus{Version: "1.40.2", Delta: true}
	for name, test := range map[string]struct {
		listeners []*ir.Listener
		node      xds.NodeStatus
		want      int
	}{
		"301 certificates":   {[]*ir.Listener{many, http3}, recent, 1},
		"300 certificates":   {[]*ir.Listener{listener(400, 300)}, recent, 0},
		"two listeners":      {[]*ir.Listener{listener(200, 200), listener(200, 200)}, recent, 0},
		"already set":        {[]*ir.Listener{many}, xds.NodeStatus{Version: "1.40.2", Delta: true, Features: []string{xds.IncrementalListenersFeature}}, 0},
		"older Envoy":        {[]*ir.Listener{many}, xds.NodeStatus{Version: "1.39.0", Delta: true}, 0},
		"state of the world": {[]*ir.Listener{many}, xds.NodeStatus{Version: "1.40.2"}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			got := suggestIncrementalListeners(&ir.Program{Listeners: test.listeners}, []xds.NodeStatus{test.node})
			testenv.Same(t, "suggestions", len(got), test.want)
		})
	}
}
