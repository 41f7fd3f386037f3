package endtoend

import (
	"bytes"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// TestStatsd checks that Envoy sends its statistics to the sink that Emissary's variables name, as StatsD and as DogStatsD.
func TestStatsd(t *testing.T) {
	for _, c := range []struct {
		name string
		env  map[string]string
		want []string // lines that the sink receives
	}{
		{"statsd", map[string]string{"STATSD_HOST": "localhost"}, []string{
			`(?m)^envoy\.http\.ingress_http\.downstream_rq_2xx:[1-9][0-9]*\|c$`,
			`(?m)^envoy\.cluster\.shop\.upstream_rq_total:[1-9][0-9]*\|c$`,
			`(?m)^envoy\.cluster\.shop\.upstream_rq_200:[1-9][0-9]*\|c$`,
		}},
		{"datadog", map[string]string{"STATSD_HOST": "127.0.0.1", "DOGSTATSD": "true", "DD_ENTITY_ID": "pod-1"}, []string{
			`(?m)^envoy\.http\.downstream_rq_xx:[1-9][0-9]*\|c\|#.*dd\.internal\.entity_id:pod-1`,
			`(?m)^envoy\.cluster\.upstream_rq_total:[1-9][0-9]*\|c\|#.*envoy\.cluster_name:shop`,
			`(?m)^envoy\.cluster\.upstream_rq:[1-9][0-9]*\|c\|#.*envoy\.response_code:200`,
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			conn, err := net.ListenPacket("udp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			got := &buffer{}
			go func() {
				packet := make([]byte, 65536)
				for {
					n, _, err := conn.ReadFrom(packet)
					if err != nil {
						return // closed
					}
					fmt.Fprintf(got, "%s\n", bytes.TrimSpace(packet[:n]))
				}
			}()
			t.Cleanup(func() { conn.Close() })
			t.Setenv("STATSD_ENABLED", "true")
			t.Setenv("STATSD_PORT", fmt.Sprint(conn.LocalAddr().(*net.UDPAddr).Port))
			t.Setenv("STATSD_FLUSH_INTERVAL", "100ms")
			for name, value := range c.env {
				t.Setenv(name, value)
			}
			port := porttest.Free(t, 1)[0]
			start(t, map[string]string{"a.yaml": join(
				object("Listener", "clear", fmt.Sprintf("port: %d, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}", port)),
				object("Host", "web", "hostname: web.example.com, requestPolicy: {insecure: {action: Route}}"),
				object("Mapping", "web", fmt.Sprintf("hostname: web.example.com, prefix: /, stats_name: shop, service: \"127.0.0.1:%d\"", newBackend(t, "a", nil).port)),
			)})
			isMissing := func(line string) bool { return !regexp.MustCompile(line).MatchString(got.String()) }
			testenv.Eventually(t, "the StatsD sink receives a request's statistics", func() bool {
				if _, err := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d/", port), "web.example.com", nil); err != nil {
					return false
				}
				return !slices.ContainsFunc(c.want, isMissing)
			})
		})
	}
}

// TestStatsdSinkDoesNotResolve checks that a sink whose name does not resolve is reported, and affects only the statistics.
func TestStatsdSinkDoesNotResolve(t *testing.T) {
	t.Parallel()
	g := start(t, map[string]string{"a.yaml": object("Host", "web", "hostname: web.example.com")}, "--statsd", "--statsd-host", "nobody.invalid")
	testenv.Eventually(t, "the diagnostic", func() bool {
		return strings.Contains(g.diagnosticMessage("CH-RUN-002", "/"), `cannot resolve statsd-host "nobody.invalid"`)
	})
}
