package server

import (
	"context"
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
	"github.com/chancery-gateway/chancery/runtime/internal/server/issuer"
)

func proxyCommand(env *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "proxy HOST:PORT",
		Short: "Run an Envoy for a remote control plane",
		Long: `Runs an Envoy that gets its configuration from the --fleet-address of another Chancery process, over mutual TLS.
It serves the health checks and /metrics, drains on SIGTERM, and needs no access to Kubernetes. Envoy keeps serving
while the control plane is unavailable.

--fleet-certificate and --fleet-key name the client certificate, and --fleet-ca names the CAs of the control plane.
The files are read again for each connection.`,
		Example:     `  chancery proxy xds.example.com:8004 --fleet-certificate proxy.crt --fleet-key proxy.key --fleet-ca ca.crt`,
		Args:        cli.ArgRange(1, 1, "the control plane's HOST:PORT"),
		Annotations: map[string]string{cli.SettingsHelp: "all"},
		RunE: func(c *cobra.Command, args []string) error {
			s := env.Settings
			if host, port, err := net.SplitHostPort(args[0]); err != nil || host == "" || port == "" {
				return cli.Usage("%q is not a valid control plane address; it must be HOST:PORT", args[0])
			}
			envoy, err := supervisor.Find(s.Envoy)
			if err != nil {
				return &cli.Status{Code: cli.ExitUsage, Err: err}
			}
			if envoy == "" {
				return cli.Usage("proxy needs an Envoy binary; remove --envoy none")
			}
			return gatewayStatus(gateway.RunProxy(c.Context(), gateway.ProxyOptions{
				Settings: s, ControlPlane: args[0], Envoy: envoy, EnvoyOutput: env.Out, Log: startLog(env), LogQueue: env.LogQueue,
			}))
		},
	}
}

// issueFleetCertificates maintains the certificates of --fleet-service until stop is called.
func (srv *process) issueFleetCertificates(ctx context.Context, config *rest.Config, g *gateway.Options) (stop func(), err error) {
	s := srv.Settings
	namespace, name, _ := strings.Cut(s.FleetService, "/")
	switch {
	case namespace == "" || name == "":
		return nil, cli.Usage("--fleet-service %q must be NAMESPACE/NAME", s.FleetService)
	case s.FleetAddress == "":
		return nil, cli.Usage("--fleet-service requires --fleet-address")
	case s.FleetCertificate+s.FleetKey+s.FleetCA != "":
		return nil, cli.Usage("--fleet-service issues its own certificates; remove --fleet-certificate, --fleet-key and --fleet-ca")
	}
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, cli.Failure("create the Kubernetes client: %w", err)
	}
	certificates := issuer.New(client, namespace, name, time.Now, g.Log)
	g.FleetTLS = certificates.ServerTLS
	return cli.RunUntilStopped(ctx, certificates.Run), nil
}
