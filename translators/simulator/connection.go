package simulator

import (
	"fmt"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// defaultConnectMillis is the connect timeout that every front end gives a cluster.
const defaultConnectMillis = 3000

// connectionSettings describes the settings of a cluster's connections that differ from the defaults.
func connectionSettings(c *ir.Cluster) (list []string) {
	add := func(present bool, format string, args ...any) {
		if present {
			list = append(list, fmt.Sprintf(format, args...))
		}
	}
	add(c.ConnectTimeoutMillis != 0 && c.ConnectTimeoutMillis != defaultConnectMillis, "connect timeout %d ms", c.ConnectTimeoutMillis)
	if idle := c.IdleTimeoutMillis; idle != nil {
		add(*idle == 0, "no idle timeout")
		add(*idle != 0, "idle timeout %d ms", *idle)
	}
	add(c.Keepalive != nil, "TCP keepalive")
	add(c.SlowStartMillis != 0, "slow start %d ms", c.SlowStartMillis)
	add(c.ProxyProtocol != 0, "PROXY protocol v%d", c.ProxyProtocol)
	add(c.HTTP2, "HTTP/2")
	add(!c.HTTP2 && c.HTTPVersion != "", "%s HTTP version", c.HTTPVersion)
	add(c.TLS != nil && c.TLS.Validation == "", "TLS without verification")
	for _, h := range c.HealthChecks {
		list = append(list, h.Protocol()+" health check")
	}
	return list
}
