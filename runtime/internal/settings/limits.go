package settings

import (
	"cmp"
	"math"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/system/memory"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func init() {
	register(
		number("max-connections", "0", "Maximum number of client connections. 0 derives it from the open file limit, and -1 removes the limit.",
			-1, math.MaxInt32, func(s *Settings) *int { return &s.MaxConnections }),
		number("envoy-max-heap-mib", "0", "Heap size in MiB at which Envoy ends stalled streams. It needs 8% of room above that size. "+
			"0 derives it from the memory limit, and -1 removes the limit.",
			-1, math.MaxInt32, func(s *Settings) *int { return &s.EnvoyMaxHeapMiB }),
		flag("keep-stalled-streams", "Do not end idle connections and large or silent streams when Envoy's heap is full, and reject requests at 98% of its limit. "+
			"One team can then fill the heap for all. Set it where Envoy runs.",
			func(s *Settings) *bool { return &s.KeepStalledStreams }),
		duration("request-headers-timeout", "1m", "Time for a client to send the headers of a request. 0s removes the limit.",
			0, 24*time.Hour, func(s *Settings) *time.Duration { return &s.RequestHeadersTimeout }),
		duration("tls-handshake-timeout", "30s", "Time for a client to complete the TLS handshake. 0s removes the limit.",
			0, 24*time.Hour, func(s *Settings) *time.Duration { return &s.TLSHandshakeTimeout }),
	)
}

// capacity is what Envoy's machine provides. A memory size of 0 is unknown.
type capacity struct{ files, memory uint64 }

// typicalCapacity is assumed for compiled output, which must not depend on the machine that compiles it.
var typicalCapacity = capacity{files: 1 << 20}

// localCapacity is read once, because a change of the bootstrap restarts Envoy.
var localCapacity = sync.OnceValue(func() capacity {
	usage := memory.Read(os.DirFS("/"))
	c := capacity{files: typicalCapacity.files, memory: cmp.Or(usage.Limit, usage.Physical)}
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) == nil {
		c.files = min(uint64(limit.Max), math.MaxInt32) // Envoy raises its soft limit to the hard limit.
	}
	return c
})

// LocalBootstrap is like Bootstrap, but derives the default limits from this machine.
func (s *Settings) LocalBootstrap(p *ir.Program) *ir.Bootstrap {
	b := s.Bootstrap(p)
	s.setLimits(b, localCapacity())
	return b
}

func (s *Settings) setLimits(b *ir.Bootstrap, c capacity) {
	b.MaxConnections, b.MaxHeapBytes = int64(max(s.MaxConnections, 0)), uint64(max(s.EnvoyMaxHeapMiB, 0))<<20
	b.KeepStalledStreams = s.KeepStalledStreams
	// The overload manager would override a limit in the Module resource's runtime_flags.
	if s.MaxConnections == 0 && b.Runtime["overload.global_downstream_max_connections"] == nil {
		// Each client may need an upstream connection. The last fifth is for listeners, logs and idle upstream connections.
		b.MaxConnections = int64(c.files * 2 / 5)
	}
	if s.EnvoyMaxHeapMiB == 0 {
		b.MaxHeapBytes = c.memory / 4 * 3 // Chancery, the validator and the heap's reserve share the rest.
	}
}
