package gateway

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"

	"google.golang.org/grpc"

	"github.com/chancery-gateway/chancery/runtime/internal/proxy/counter"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/passwords"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/xds"
)

const passwordSocketName = "passwords"

// serveGuards verifies passwords and counts rate limits for one Envoy until ctx ends.
func serveGuards(ctx context.Context, l net.Listener, verifier *passwords.Verifier) error {
	server := grpc.NewServer()
	verifier.Register(server)
	counter.Register(ctx, server)
	defer context.AfterFunc(ctx, server.Stop)()
	if err := server.Serve(l); ctx.Err() == nil {
		return err
	}
	return nil
}

// listenPasswords opens the socket on which the supervised Envoy reaches the password verifier. Unlike a port, a socket file cannot
// be the backend of a route. Without the socket, only the guards that need it fail. They also fail while Chancery restarts
// under an Envoy that outlives it.
func (g *Gateway) listenPasswords() (stop func()) {
	if g.options.Envoy == "" {
		return func() {}
	}
	var err error
	if g.settings.EnvoyOutlives && g.options.StateDir != "" { // The next run must find the socket of this run's Envoy.
		if g.passwordSocket, err = replaceSocket(g.options.StateDir); err == nil {
			return func() { g.passwordSocket.Close() }
		}
		g.log.Warn("an Envoy that outlives this run will not reach the password verifier", "error", err)
	}
	dir, err := os.MkdirTemp("", "chancery-")
	if err == nil {
		g.passwordSocket, err = replaceSocket(dir)
	}
	if err != nil {
		g.log.Error("cannot start the password verifier and the rate limit counter; set TMPDIR to a writable directory with a short path", "error", err)
	}
	return func() {
		if g.passwordSocket != nil {
			g.passwordSocket.Close()
		}
		os.RemoveAll(dir)
	}
}

// replaceSocket listens on the verifier's socket in a private directory.
func replaceSocket(dir string) (net.Listener, error) {
	path, err := filepath.Abs(filepath.Join(dir, passwordSocketName))
	if err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	if err != nil {
		return nil, err
	}
	os.Remove(path) // left by a run that was killed
	return net.Listen("unix", path)
}

// withoutVerifier reports the guards that do not work on the connected Envoys that have no password verifier.
func withoutVerifier(nodes []xds.NodeStatus, r *translators.Result) []snapshot.Diagnostic {
	var names []string
	for _, n := range nodes {
		if n.ID != "" && !slices.Contains(n.Features, envoy.PasswordVerifierFeature) {
			names = append(names, n.ID)
		}
	}
	if len(names) == 0 || r == nil {
		return nil
	}
	return passwords.Unverified(r, "Envoy "+formatNodes(names))
}

// followPasswords gives the verifier the control plane's files until ctx ends.
func (p *proxy) followPasswords(ctx context.Context) {
	p.client.WatchPasswords(ctx, func(files map[string]string) {
		if files != nil {
			p.passwords.Update(files)
		} else if current, _ := p.passwords.Current(); current == nil { // During an upgrade, Envoy may use a newer replica.
			p.passwords.Update(map[string]string{})
		}
	})
}
