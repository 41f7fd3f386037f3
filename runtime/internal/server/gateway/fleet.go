package gateway

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"reflect"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/proxy/fleet"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds"
)

// FleetFault is an error in a setting for remote Envoy proxies.
type FleetFault struct {
	Setting string
	Err     error
}

// Error names the setting.
func (f *FleetFault) Error() string { return fmt.Sprintf("--%s: %v", f.Setting, f.Err) }

// Unwrap returns the reason.
func (f *FleetFault) Unwrap() error { return f.Err }

// listenFleet checks the fleet settings and listens on --fleet-address. It returns nil if that is not set.
func (g *Gateway) listenFleet() (net.Listener, error) {
	s := g.settings
	switch {
	case s.FleetAddress == "" && s.ControlPlaneOnly:
		return nil, &FleetFault{"fleet-address", errors.New("must be set with --control-plane-only")}
	case s.FleetAddress == "":
		return nil, nil
	case g.options.FleetTLS == nil:
		if _, err := readFleetTLS(s); err != nil {
			return nil, err
		}
	}
	return listen("tcp", s.FleetAddress, "the fleet's xDS address", "fleet-address")
}

// readFleetTLS reads this process's key pair and the CAs of its peers.
func readFleetTLS(s *settings.Settings) (*tls.Config, error) {
	for _, f := range [][2]string{{"fleet-certificate", s.FleetCertificate}, {"fleet-key", s.FleetKey}, {"fleet-ca", s.FleetCA}} {
		if f[1] == "" {
			return nil, &FleetFault{f[0], errors.New("must be set; xDS carries private keys, so remote connections require mutual TLS")}
		}
	}
	pair, err := tls.LoadX509KeyPair(s.FleetCertificate, s.FleetKey)
	if err != nil {
		return nil, &FleetFault{"fleet-certificate", fmt.Errorf("%s and --fleet-key %s: %w", s.FleetCertificate, s.FleetKey, err)}
	}
	text, err := os.ReadFile(s.FleetCA)
	if err != nil {
		return nil, &FleetFault{"fleet-ca", err}
	}
	trusted := x509.NewCertPool()
	if !trusted.AppendCertsFromPEM(text) {
		return nil, &FleetFault{"fleet-ca", fmt.Errorf("%s contains no PEM certificate", s.FleetCA)}
	}
	return fleet.MutualTLS(pair, trusted), nil
}

// fleetTLS is called for each handshake, so that rotated certificates need no restart.
func (g *Gateway) fleetTLS(*tls.ClientHelloInfo) (config *tls.Config, err error) {
	if g.options.FleetTLS != nil {
		config, err = g.options.FleetTLS()
	} else {
		config, err = readFleetTLS(g.settings)
	}
	if err != nil {
		g.log.Error("remote Envoy proxies cannot connect", "error", err)
	}
	return config, err
}

// serveFleet serves remote Envoy proxies until ctx ends.
func (g *Gateway) serveFleet(ctx context.Context, l net.Listener) error {
	g.log.Info("serving xDS to remote Envoy proxies", "address", l.Addr())
	methods := fleet.BootstrapHandler(func(ctx context.Context) (*ir.Bootstrap, error) {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-g.firstPublished:
			return g.pipeline.Result().Program.Bootstrap, nil
		}
	})
	methods = fleet.PasswordsHandler(g.passwords.Current, g.isStaleReplica, methods)
	methods = fleet.StaleHandler(g.isStaleReplica, methods)
	o := xds.RemoteOptions{
		TLS: &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: g.fleetTLS}, Other: methods, Stale: g.isStaleReplica,
	}
	if g.settings.ControlPlaneOnly && g.fence != nil {
		o.Cluster = g.fence.Mark // RunProxy protects the same ports in its own pod.
	}
	return g.server.ServeRemote(ctx, l, o)
}

// isStaleReplica reports whether another replica may have a newer configuration. A stale replica stays ready, because new proxies
// need a configuration even if all replicas are stale.
func (g *Gateway) isStaleReplica() bool {
	isBehind := g.options.ClusterBehind != nil && g.options.ClusterBehind()
	return isBehind || g.stale.Load()
}

// awaitShutdown takes the place of supervise in a process without a serving Envoy.
func (g *Gateway) awaitShutdown(ctx context.Context) {
	<-ctx.Done()
	if g.settings.ControlPlaneOnly && !errors.Is(context.Cause(ctx), supervisor.ErrHurry) {
		time.Sleep(g.settings.ShutdownDelay) // Services still send webhook requests to this pod.
	}
}

// checkRemoteBootstrap warns while the bootstrap settings differ from those with which the validator started.
func (g *Gateway) checkRemoteBootstrap(r *translators.Result) {
	wanted := envoy.Runtime(r.Program.Bootstrap)
	if g.startupRuntime == nil {
		g.startupRuntime = wanted
	}
	if outdated := !reflect.DeepEqual(wanted, g.startupRuntime); outdated != g.runtimeOutdated {
		var found []snapshot.Diagnostic
		if g.runtimeOutdated = outdated; outdated {
			found = outdatedBootstrap(r, "remote proxies read it only at startup", "Restart the Envoy pods, and then the control plane.")
		}
		g.pipeline.Add("bootstrap", found)
	}
}
