package envoy

import (
	"bytes"
	"testing"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestUpgradeKeepsTheSocketOptionsOfEachEnvoy(t *testing.T) {
	t.Parallel()
	for _, udp := range []bool{false, true} {
		m := listenerHead(&ir.Listener{Name: "l", Address: "127.0.0.1", Port: 80, UDP: udp}, ClientTimeouts{}, new(checks.Errors))
		compiled := wire.WithMessage(&ir.Resource{}, m)
		m.SocketOptions = nil
		stored := wire.WithMessage(&ir.Resource{}, m)
		for _, published := range []*ir.Resource{stored, compiled} {
			if !bytes.Equal(FitSockets(published, nil).Value, stored.Value) {
				t.Errorf("UDP %t: the options of an earlier release's Envoy change", udp)
			}
			if !bytes.Equal(FitSockets(published, []string{CurrentFeature}).Value, compiled.Value) {
				t.Errorf("UDP %t: the options of a new Envoy change", udp)
			}
		}
	}
}
