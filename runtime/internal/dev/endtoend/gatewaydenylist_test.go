package endtoend

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

func TestHeldConnectionsSurviveEditsOfAGatewaysDenyList(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := guardedSite{t, porttest.Free(t, 2)}
		lists := func(allowed, denied string) string {
			return policyOn("p", "Gateway/edge", "ipAllow: ["+allowed+"]", "ipDeny: ["+denied+"]")
		}
		g := start(t, map[string]string{"policy.yaml": lists("127.0.0.0/24", "127.0.0.2"), "site.yaml": join(
			strings.Replace(s.listeners(), "protocol: HTTP}]", "protocol: TCP}]", 1),
			service("web", newByteEcho(t)), gatewayRoute("TCPRoute", "db", "", "http", "rules: [{"+toWeb+"}]"))}, append(args, "--drain-time=1s")...)
		// await returns a new connection from the address, once that gets the reply.
		await := func(address, reply string) (c net.Conn) {
			testenv.Eventually(t, fmt.Sprintf("%s gets %q", address, reply), func() bool {
				dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}}
				next, err := dialer.Dial("tcp", fmt.Sprint("127.0.0.1:", s.ports[1]))
				if err != nil {
					return false
				}
				t.Cleanup(func() { next.Close() })
				c = next
				return echoOf(c) == reply
			})
			return c
		}
		const served, rejected = "ping!", ""
		first := await("127.0.0.3", served)
		await("127.0.0.2", rejected)

		// Another list still drains. Envoy has then also deleted the listener that subscribed to the ipDeny first.
		g.write("policy.yaml", lists("127.0.0.0/16", "127.0.0.2"))
		if _, err := first.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Fatalf("after an edit of ipAllow, a connection gets %v, want its end", err)
		}

		held := []net.Conn{await("127.0.0.3", served), await("127.0.0.4", served)}
		g.write("policy.yaml", lists("127.0.0.0/16", "127.0.0.4"))
		await("127.0.0.4", rejected)
		await("127.0.0.2", served)
		time.Sleep(3 * time.Second) // This outlasts --drain-time.
		for i, c := range held {
			if got := echoOf(c); got != served {
				t.Errorf("connection %d gets %q after the edit of ipDeny", i, got)
			}
		}
	})
}

func TestOnlyAnEditOfAGatewaysDenyListPredictsNoDrain(t *testing.T) {
	t.Parallel()
	base := markedRoutes(t, "").with("streams", markedStreams(""))
	for targets, want := range map[string]int{"Gateway/edge": 0, "Gateway/edge/tcp": 1, "TCPRoute/db": 1, "Gateway/edge TCPRoute/db": 1} {
		t.Run(targets, func(t *testing.T) {
			plane := newKnativePlane(t, "")
			before := plane.serve(base.with("p", policyOn("p", targets, "ipDeny: [192.0.2.7]")).load(t))
			after := plane.serve(base.with("p", policyOn("p", targets, "ipDeny: [192.0.2.8]")).load(t))
			if got := plan.Drains(before, after); len(got) != want {
				t.Errorf("got the drains %v, want %d", got, want)
			}
		})
	}
}
