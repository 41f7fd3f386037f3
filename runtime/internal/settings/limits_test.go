package settings

import (
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestDerivedLimits(t *testing.T) {
	for _, c := range []struct {
		setting     int
		connections int64
		heap        uint64
	}{{0, 204, 768 << 20}, {-1, 0, 0}, {50, 50, 50 << 20}} {
		var b ir.Bootstrap
		(&Settings{MaxConnections: c.setting, EnvoyMaxHeapMiB: c.setting}).setLimits(&b, capacity{files: 512, memory: 1 << 30})
		if b.MaxConnections != c.connections || b.MaxHeapBytes != c.heap {
			t.Errorf("%+v: got %d connections and %d bytes", c, b.MaxConnections, b.MaxHeapBytes)
		}
	}
}
