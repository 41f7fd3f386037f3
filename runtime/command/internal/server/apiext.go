package server

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/setup"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/fence"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/runtime/internal/server/apiext"
	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
)

// apiextFlags are the flags of apiext. The default addresses are the same as Emissary's.
type apiextFlags struct {
	selector, address, probes string
}

func apiextCommand(env *cli.Env) *cobra.Command {
	var f apiextFlags
	c := &cobra.Command{
		Use:   "apiext [SERVICE]",
		Short: "Run the conversion webhook for Emissary's CRDs",
		Long: `Converts getambassador.io objects between v1, v2 and v3alpha1 for the API server. It replaces Emissary-ingress's apiext
and uses the same ports, probes, Secret, environment variables and permissions. SERVICE is the webhook's Service
(default emissary-apiext).

The CA is stored in the Secret emissary-ingress-webhook-ca. The first replica creates it, and any replica renews it.
The CA certificate is written only to CRDs whose conversion strategy is Webhook.

Conversion is lossless. Values that a version cannot represent are kept in Emissary's compatibility fields
("v3StatsName", "v2ExplicitTLS") or in the annotations chancery.dev/kept-v2 and chancery.dev/kept-v3alpha1.

During shutdown, a replica keeps serving for 5s so that no request fails. If a replica is killed, its in-flight requests
fail, because the API server does not retry them. With two or more replicas, no other requests fail.

  POD_NAMESPACE           Namespace of the Service and Secret (default: the pod's namespace, or emissary-system).
  DISABLE_CA_MANAGEMENT   Do not manage the Secret. It must hold the CA's tls.crt and tls.key. During a rotation,
                          previous.crt may hold the previous CA certificate.
  DISABLE_CRD_MANAGEMENT  Do not update the CRDs.

To run the webhook in the gateway's process, use "entrypoint --apiext-address". This requires the ClusterRole and the
Service chancery-apiext from beside.yaml, in addition to install.yaml.`,
		Example: `  chancery apiext emissary-apiext
  chancery apiext emissary-apiext --crd-label-selector app.kubernetes.io/part-of=emissary-ingress
  chancery entrypoint --apiext-address 0.0.0.0:9444 --apiext-service chancery-apiext   # in the gateway's process`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 1 {
				return cli.Usage("apiext takes one SERVICE, found %d: %s", len(args), strings.Join(args, " "))
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			service := apiext.Service
			if len(args) > 0 {
				service = args[0]
			}
			return serveApiext(c.Context(), env, service, &f)
		},
	}
	c.Flags().StringVar(&f.selector, "crd-label-selector", "", "Label `selector` for the CRDs to manage, such as a=b,c=d.")
	c.Flags().StringVar(&f.address, "address", "0.0.0.0:8443", "Listen `address` of the conversion webhook.")
	c.Flags().StringVar(&f.probes, "probe-address", "0.0.0.0:8080", "Listen `address` for /probes/ready and /probes/live.")
	return c
}

// serveApiext serves the conversion webhook until ctx ends.
func serveApiext(ctx context.Context, env *cli.Env, service string, f *apiextFlags) error {
	if _, err := labels.Parse(f.selector); err != nil {
		return cli.Usage("--crd-label-selector %q: %w; expected a selector such as a=b,c=d", f.selector, err)
	}
	config, err := setup.ClusterConfig(env)
	if err != nil {
		return cli.Usage("apiext needs a Kubernetes cluster: %w; set KUBECONFIG", err)
	}
	var listeners []net.Listener
	for _, x := range []struct{ what, address, flag string }{{"webhook address", f.address, "address"}, {"probe address", f.probes, "probe-address"}} {
		l, err := net.Listen("tcp", x.address)
		if err != nil {
			return &cli.Status{Code: cli.ExitUsage, Err: &gateway.InUse{What: x.what, Address: x.address, Setting: x.flag, Err: err}}
		}
		defer l.Close()
		listeners = append(listeners, l)
	}
	log := startLog(env)
	server, err := newApiext(config, service, podNamespace(), f.selector, log)
	if err != nil {
		return cli.Failure("creating the Kubernetes client: %w", err)
	}
	fmt.Fprintf(env.Err, "serving conversion reviews on %s, probes on %s\n", listeners[0].Addr(), listeners[1].Addr())
	if err := server.Serve(ctx, listeners[0], listeners[1]); err != nil {
		return cli.Failure("%w", err)
	}
	return nil
}

// newApiext returns a server that is configured by Emissary's environment variables.
func newApiext(config *rest.Config, service, namespace, selector string, log *slog.Logger) (*apiext.Server, error) {
	server, err := apiext.New(config, service, namespace, log)
	if err != nil {
		return nil, err
	}
	server.Definitions.Selector = selector
	server.Definitions.ReadOnly = os.Getenv("DISABLE_CRD_MANAGEMENT") != ""
	server.Authority.ReadOnly = os.Getenv("DISABLE_CA_MANAGEMENT") != ""
	return server, nil
}

// startConversionWebhook serves the conversion webhook in the gateway's process until end is called.
func (srv *process) startConversionWebhook(ctx context.Context, config *rest.Config, log *slog.Logger) (end func(), err error) {
	s := srv.Settings
	l, err := fence.Listen("tcp", s.ApiextAddress)
	if err != nil {
		return nil, &cli.Status{Code: cli.ExitUsage, Err: &gateway.InUse{What: "apiext's address", Address: s.ApiextAddress, Setting: "apiext-address", Err: err}}
	}
	server, err := newApiext(config, s.ApiextService, setup.OwnNamespace(s), "", log)
	if err != nil {
		return nil, cli.Failure("creating the Kubernetes client: %w", err)
	}
	server.Authority.Name = webhook.Secret // all webhooks of this process share one CA
	serving, stop := context.WithCancelCause(ctx)
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(serving, l, nil) }()
	return func() {
		stop(supervisor.ErrHurry) // the gateway has already waited during its own shutdown
		if err := <-ended; err != nil {
			log.Error("conversion webhook failed", "error", err)
		}
	}, nil
}

// podNamespace returns apiext's namespace: POD_NAMESPACE, or else the pod's namespace, or else Emissary's default.
func podNamespace() string {
	if ns := os.Getenv("POD_NAMESPACE"); ns != "" {
		return ns
	}
	if ns := setup.ServiceAccountNamespace(); ns != "" {
		return ns
	}
	return apiext.Namespace
}
