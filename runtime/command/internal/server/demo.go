package server

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/server/demo"
	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
)

// demoCommand is what `make run` starts: backends, a certificate, and serve.
func (srv *process) demoCommand() *cobra.Command {
	var dir string
	var tour bool
	c := &cobra.Command{
		Use:   "demo [PATH...]",
		Short: "Serve a demo with two tenants, a guardrail and a Wasm module",
		RunE: func(c *cobra.Command, paths []string) error {
			guide := ""
			if tour || len(paths) == 0 {
				temp, err := os.MkdirTemp("", "chancery-demo-")
				if err != nil {
					return cli.Failure("create a directory for the demo: %w", err)
				}
				defer os.RemoveAll(temp)
				if len(paths) == 0 {
					paths = []string{filepath.Join(temp, "quickstart")}
					if err := demo.WriteQuickstart(paths[0]); err != nil {
						return cli.Failure("write the quickstart: %w", err)
					}
				}
				if err := demo.WriteTour(temp); err != nil {
					return cli.Failure("write the tour: %w", err)
				}
				paths, guide = append(paths, filepath.Join(temp, "manifests")), demo.TourGuide(temp)
				if !c.Flags().Changed("certificate-dir") {
					dir = filepath.Join(temp, "certificate")
				}
				srv.applyDemoDefaults(temp)
			}
			if err := demo.WriteCertificate(dir, "default", "quickstart-certificate", []string{"account.localhost"}); err != nil {
				return cli.Failure("the quickstart's certificate: %w", err)
			}
			ctx, cancel := context.WithCancelCause(c.Context())
			defer cancel(nil)
			up, backends := make(chan struct{}), make(chan error, 1)
			// Stop the backends after Envoy, which still sends them requests while it drains.
			own, end := context.WithCancel(context.WithoutCancel(ctx))
			go func() { backends <- demo.Serve(own, demo.Backends, up) }()
			select {
			case <-up:
			case err := <-backends:
				end()
				return &cli.Status{Code: cli.ExitUsage, Err: err}
			}
			err := srv.serve(ctx, append(paths, dir), func(at gateway.Addresses) { srv.greet(strings.Join(paths, " and "), guide, at) })
			end()
			if failed := <-backends; err == nil && failed != nil {
				err = cli.Failure("%w", failed)
			}
			return err
		},
	}
	c.Flags().StringVar(&dir, "certificate-dir", filepath.Join(".cache", "quickstart"), "Output `directory` for the certificate.")
	c.Flags().BoolVar(&tour, "tour", false, "Add two tenants, a guardrail and a Wasm module, and print the README's steps. This is the default without PATH.")
	return c
}

// applyDemoDefaults keeps the demo on loopback, with its state, policies and Wasm modules in dir, unless the user set these.
// The tour's chancery.yaml gives the same namespace and directories to other commands.
func (srv *process) applyDemoDefaults(dir string) {
	for _, o := range srv.Settings.Origins() {
		switch {
		case o.Source != "default":
		case o.Name == "namespace":
			srv.Settings.Namespace = "chancery"
		case o.Name == "bind-address":
			srv.Settings.BindAddress = "127.0.0.1"
		case o.Name == "health-address":
			srv.Settings.HealthAddress = "127.0.0.1"
		case o.Name == "state-dir":
			srv.Settings.StateDir = filepath.Join(dir, ".state")
		case o.Name == "policies":
			srv.Settings.Policies = filepath.Join(dir, "policies")
		case o.Name == "modules":
			srv.Settings.Modules = filepath.Join(dir, "modules")
		}
	}
}

func (srv *process) greet(path, guide string, at gateway.Addresses) {
	fmt.Fprintf(srv.Out, `
Chancery and Envoy are up, serving %[1]s.

  http://shop.localhost:8080       clear text; one request in five goes to the canary
  https://account.localhost:8443   TLS with a self-signed certificate
  http://%-25[2]s diagnostics page: routes, tenants, policies, translators

%[3]sEdits of those files take effect while the demo runs. Press Ctrl-C to stop.

`, path, at.Health, guide)
}
