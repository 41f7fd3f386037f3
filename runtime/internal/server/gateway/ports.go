package gateway

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/delay"
	"github.com/chancery-gateway/chancery/translators"
)

var codePortShared = snapshot.Notice.Code("CH-RUN-003", "Another process listens on a listener's port",
	"To support hot restart, Envoy shares its ports with other processes of the same user. A second gateway on the machine silently receives some of the connections. So does a process that binds a specific address on a port that Envoy binds on all addresses.",
	"Stop the other process, or use another port.")

// portCheckInterval is the time between checks for other listeners on Envoy's ports. A result is reported only if two checks in a
// row agree, because two Envoy processes share the ports during a hot restart.
const portCheckInterval = 5 * time.Second

// watchPortConflicts reports other processes that receive connections meant for Envoy's listeners.
func (g *Gateway) watchPortConflicts(ctx context.Context) error {
	if g.options.Envoy == "" {
		return nil
	}
	var last, reported []snapshot.Diagnostic
	var sockets socketOwners
	for delay.Sleep(ctx, portCheckInterval) {
		var current []snapshot.Diagnostic
		if status, _, ok := g.envoyProcess(); ok && status.State == supervisor.Running && status.PID > 0 {
			if r := g.pipeline.Result(); r != nil {
				current = portConflicts(sockets.foreignTo(status.PID), r)
			}
		}
		if len(current) > 0 { // A new Envoy may still be taking over its sockets.
			sockets = socketOwners{}
		}
		if slices.Equal(current, last) && !slices.Equal(current, reported) {
			g.pipeline.Add("sockets", current)
			reported = current
		}
		last = current
	}
	return nil
}

// socket is a listening TCP socket.
type socket struct {
	address netip.AddrPort
	inode   string
}

// socketOwners saves reading a descriptor for each of Envoy's connections while the listening sockets stay the same.
type socketOwners struct {
	pid                int
	listening, foreign []socket
}

// foreignTo returns the listening sockets that a process does not have, or nil if /proc is unavailable.
func (o *socketOwners) foreignTo(pid int) []socket {
	listening := slices.Concat(listeningSockets(pid, "tcp"), listeningSockets(pid, "tcp6"))
	if pid == o.pid && slices.Equal(listening, o.listening) {
		return o.foreign
	}
	own := socketInodes(pid)
	if len(own) == 0 {
		return nil
	}
	foreign := slices.DeleteFunc(slices.Clone(listening), func(s socket) bool { return slices.Contains(own, s.inode) })
	*o = socketOwners{pid, listening, foreign}
	return foreign
}

// portConflicts returns a diagnostic for each other socket on a listener's port.
func portConflicts(foreign []socket, r *translators.Result) []snapshot.Diagnostic {
	var found []snapshot.Diagnostic
	for _, l := range r.Program.Listeners {
		host, port := l.Socket()
		address, err := netip.ParseAddr(host)
		if err != nil || l.UDP {
			continue
		}
		for _, s := range foreign {
			if uint32(s.address.Port()) != port || !address.IsUnspecified() && s.address.Addr() != address {
				continue // Envoy's specific address takes precedence over another process's wildcard
			}
			d := snapshot.Diagnostic{Severity: snapshot.Error, Code: codePortShared,
				Message: fmt.Sprintf("%s also listens on %s and receives connections meant for this Envoy", socketOwner(s.inode), s.address), Help: "stop it, or use another port"}
			if len(l.Origins) > 0 {
				o := l.Origins[0]
				if object := r.Snapshot.Get(o.GroupKind(), o.Namespace, o.Name); object != nil {
					d = object.About(d.Severity, d.Code, portField(object, l.Port), d.Message, d.Help)
				}
			}
			found = append(found, d)
		}
	}
	return snapshot.SortDiagnostics(found)
}

// portField returns the field that names the port: that of a Listener or TCPMapping, or of the first listener of a Gateway or
// ListenerSet that has it.
func portField(o *snapshot.Object, port uint32) string {
	if !api.HasListeners(o.GroupKind()) {
		return "spec.port"
	}
	if i := slices.IndexFunc(api.Listeners(o), func(l gw.Listener) bool { return l.Port == gw.PortNumber(port) }); i >= 0 {
		return fmt.Sprintf("spec.listeners[%d].port", i)
	}
	return "spec.listeners"
}

// socketInodes returns the inodes of a process's open sockets.
func socketInodes(pid int) []string {
	links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is valid
	var out []string
	for _, l := range links {
		if to, err := os.Readlink(l); err == nil {
			if inode, ok := strings.CutPrefix(to, "socket:["); ok {
				out = append(out, strings.TrimSuffix(inode, "]"))
			}
		}
	}
	return out
}

// listeningSockets returns the listening sockets of a protocol in the network namespace of a process.
func listeningSockets(pid int, protocol string) []socket {
	table, err := os.Open(fmt.Sprintf("/proc/%d/net/%s", pid, protocol))
	if err != nil {
		return nil
	}
	defer table.Close()
	return readListening(table)
}

// readListening stops at the first connection, because Linux lists all listening sockets before those.
func readListening(table io.Reader) (sockets []socket) {
	lines := bufio.NewScanner(table)
	lines.Scan() // the headings
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		if len(fields) < 10 || fields[3] != "0A" { // TCP_LISTEN
			break
		}
		if at, ok := socketAddress(fields[1]); ok {
			sockets = append(sockets, socket{at, fields[9]})
		}
	}
	return sockets
}

// socketAddress parses an address from /proc/net: hexadecimal 32-bit words in host byte order.
func socketAddress(text string) (netip.AddrPort, bool) {
	host, port, _ := strings.Cut(text, ":")
	words, err := hex.DecodeString(host)
	number, portErr := strconv.ParseUint(port, 16, 16)
	if err != nil || portErr != nil || len(words)%4 != 0 {
		return netip.AddrPort{}, false
	}
	for i := 0; i < len(words); i += 4 {
		binary.NativeEndian.PutUint32(words[i:], binary.BigEndian.Uint32(words[i:]))
	}
	address, ok := netip.AddrFromSlice(words)
	return netip.AddrPortFrom(address.Unmap(), uint16(number)), ok
}

// socketOwner names the process that has a socket open, if this process may inspect it.
func socketOwner(inode string) string {
	links, _ := filepath.Glob("/proc/[0-9]*/fd/*") // the pattern is valid
	for _, l := range links {
		if to, err := os.Readlink(l); err == nil && to == "socket:["+inode+"]" {
			pid := strings.Split(l, "/")[2]
			name, _ := os.ReadFile("/proc/" + pid + "/comm") // the process may have exited
			return fmt.Sprintf("process %s (%s)", pid, strings.TrimSpace(string(name)))
		}
	}
	return "another process"
}
