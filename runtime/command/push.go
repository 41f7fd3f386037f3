package command

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/policies/supply"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/oci"
	"github.com/chancery-gateway/chancery/wasm/source"
)

const pushHelp = `
REFERENCE is REGISTRY/REPOSITORY:TAG. The command prints the reference by digest, which you can sign with cosign and deploy.
Credentials come from "docker login" or $DOCKER_CONFIG. Use --source-ca for a registry with a private CA.`

// remote returns the settings for registries and HTTP sources.
func (a *app) remote() (supply.Remote, error) {
	r := supply.Remote{TokenFile: a.settings.PolicyTokenFile}
	if a.settings.SourceCA != "" {
		text, err := os.ReadFile(a.settings.SourceCA)
		if err != nil {
			return r, usage("--source-ca: %w", err)
		}
		r.CA = string(text)
	}
	return r, nil
}

// push checks the reference, runs upload and prints its result.
func (a *app) push(reference string, upload func(supply.Remote) (string, error)) error {
	if err := oci.CheckReference(reference); err != nil {
		return usage("%w", err)
	}
	remote, err := a.remote()
	if err != nil {
		return err
	}
	pushed, err := upload(remote)
	if err != nil {
		return failure("push to %s: %s", reference, snapshot.RedactURLs(err.Error()))
	}
	_, err = fmt.Fprintln(a.out, pushed)
	return err
}

func (a *app) modulePushCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "push MODULE REFERENCE",
		Short:   "Upload a Wasm module to an OCI registry",
		Long:    "Uploads the module, and MODULE.sig if it exists." + pushHelp,
		Example: "  chancery module push module.wasm registry.example.com/gateway/jwt:1.0.0",
		Args:    argRange(2, 2, "a Wasm module and a registry reference"),
		RunE: func(c *cobra.Command, args []string) error {
			artifact, _, err := openModule(args[0])
			if err != nil {
				return err
			}
			return a.push(args[1], func(r supply.Remote) (string, error) {
				return (&source.Registry{Reference: args[1], Access: oci.Access{CA: r.CA}}).Push(c.Context(), artifact)
			})
		},
	}
}

func (a *app) policyPushCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "push PATH REFERENCE",
		Short:   "Upload policies to an OCI registry",
		Long:    "Checks that the policies load, and uploads them as an OPA bundle." + pushHelp,
		Example: "  chancery policy push policies/ registry.example.com/gateway/policies:stable",
		Args:    argRange(2, 2, "a policy directory or bundle and a registry reference"),
		RunE: func(c *cobra.Command, args []string) error {
			s, err := supply.Read(c.Context(), args[:1], nil)
			if err != nil {
				return usage("%w", err)
			}
			if found := s.Check(); len(found) > 0 {
				for _, d := range found {
					fmt.Fprint(a.err, report.Line(d, terminal(a.err)))
				}
				return &status{exitErrors, errors.New("the policies have errors and were not pushed")}
			}
			return a.push(args[1], func(r supply.Remote) (string, error) { return supply.Push(c.Context(), args[0], args[1], r) })
		},
	}
}
