package envoy

import (
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestHandshakeTimeoutCoversClientHello(t *testing.T) {
	listener := &ir.Listener{Name: "tls", Address: "127.0.0.1", Port: 8443, TLSInspector: true}
	for setting, want := range map[time.Duration]string{2 * time.Second: "2s", time.Minute: "default", 0: "default"} {
		got := "default"
		if limit := listenerHead(listener, ClientTimeouts{TLSHandshake: setting}, new(checks.Errors)).ListenerFiltersTimeout; limit != nil {
			got = limit.AsDuration().String()
		}
		if got != want {
			t.Errorf("handshake timeout %s: listener_filters_timeout is %s, want %s", setting, got, want)
		}
	}
}
