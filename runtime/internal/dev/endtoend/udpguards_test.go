package endtoend

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// datagramClient sends from one address and port, so Envoy keeps one session for it.
type datagramClient struct {
	conn *net.UDPConn
	sent int
}

func newDatagramClient(t *testing.T, from, to string, port int) *datagramClient {
	t.Helper()
	conn, err := net.DialUDP("udp", &net.UDPAddr{IP: net.ParseIP(from)}, &net.UDPAddr{IP: net.ParseIP(to), Port: port})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return &datagramClient{conn: conn}
}

// getsReply numbers its datagram, so that a late reply to an earlier one does not count.
func (c *datagramClient) getsReply(wait time.Duration) bool {
	c.sent++
	payload := fmt.Sprint("#", c.sent)
	if c.conn.SetDeadline(time.Now().Add(wait)) != nil {
		return false
	}
	if _, err := c.conn.Write([]byte(payload)); err != nil {
		return false
	}
	reply := make([]byte, 64)
	for {
		n, err := c.conn.Read(reply)
		if err != nil {
			return false
		}
		if strings.HasSuffix(string(reply[:n]), payload) {
			return true
		}
	}
}

func TestAddressListsOfAUDPRouteOnEnvoy(t *testing.T) {
	t.Parallel()
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		port := porttest.Free(t, 1)[0]
		// On "::", Envoy receives an IPv4 client's address in its IPv6 form, which must still match the IPv4 ranges.
		g := start(t, map[string]string{
			"site.yaml": join(publicGateway(fmt.Sprintf("{name: udp, port: %d, protocol: UDP}", port)), udpService(t, "a"), udpService(t, "b"),
				publicRoute("UDPRoute", "r", "backendRefs: [{name: a, port: 80}, {name: b, port: 80}]")),
			"policy.yaml": policyOn("p", "UDPRoute/r", "ipAllow: [127.0.0.2]"),
		}, append(args, "--bind-address", "::")...)
		first, second := newDatagramClient(t, "127.0.0.2", "127.0.0.1", port), newDatagramClient(t, "127.0.0.3", "127.0.0.1", port)
		overIPv6 := newDatagramClient(t, "::1", "::1", port)
		// Each step permits a client that the previous one rejected, whose reply shows that Envoy has the edit.
		expect := func(step string, permitted *datagramClient, rejected ...*datagramClient) {
			t.Helper()
			testenv.Eventually(t, step, func() bool { return permitted.getsReply(time.Second) })
			for i, c := range rejected {
				if c.getsReply(300 * time.Millisecond) {
					t.Errorf("%s: the unlisted client %d gets a reply", step, i)
				}
			}
		}
		expect("the route's list", first, second, overIPv6)

		g.write("policy.yaml", policyOn("p", "UDPRoute/r", "ipAllow: [127.0.0.3]"))
		expect("an edit, which also ends the session of the removed client", second, first, overIPv6)

		g.write("policy.yaml", policyOn("p", "Gateway/public/udp", "ipDeny: [127.0.0.3]"))
		expect("the listener's ipDeny", first, second)

		g.write("policy.yaml", join(policyOn("p", "Gateway/public", "ipAllow: [127.0.0.0/24]"), policyOn("q", "UDPRoute/r", "ipDeny: [127.0.0.2]")))
		expect("the Gateway's ipAllow and the route's ipDeny", second, first, overIPv6)

		g.write("policy.yaml", policyOn("p", "UDPRoute/r", "ipAllow: ['::1']"))
		expect("an IPv6 list", overIPv6, first, second)
	})
}
