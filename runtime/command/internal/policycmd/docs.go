package policycmd

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/library"
	"github.com/chancery-gateway/chancery/policies/supply"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
)

func docsCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "docs [PATH...]",
		Short: "Generate Markdown documentation for the policies in PATH, or for the library",
		Example: `  chancery policy docs
  chancery policy docs guardrails/ > GUARDRAILS.md`,
		RunE: func(c *cobra.Command, paths []string) error {
			title, modules := "Policy library", library.Modules()
			if len(paths) > 0 {
				s, err := sess.ReadPolicies(c.Context(), paths)
				if err != nil {
					return err
				}
				title, modules = "Policies", s.Modules
			}
			_, err := fmt.Fprint(sess.Out, library.Page(title, modules))
			return err
		},
	}
}

func crdsCommand(env *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "crds",
		Short:   "Print the CustomResourceDefinitions of Policy, PolicyException and Tenant",
		Example: "  chancery policy crds | kubectl apply -f -",
		Args:    cli.ArgRange(0, 0, ""),
		RunE: func(*cobra.Command, []string) error {
			text, err := policy.Definitions()
			if err != nil {
				return cli.Failure("%w", err)
			}
			_, err = env.Out.Write(text)
			return err
		},
	}
}

func signCommand(env *cli.Env) *cobra.Command {
	var key, id string
	c := &cobra.Command{
		Use:   "sign DIR --key FILE",
		Short: "Sign a policy directory",
		Long: `Signs the policy files in DIR with a private key (PEM, RSA or EC P-256) and writes .signatures.json in OPA's bundle
format.
With --policy-key, Chancery accepts only signed policies.`,
		Example: `  chancery policy sign guardrails/ --key private.pem
  tar -C guardrails -czf bundle.tar.gz .
  chancery check --policies bundle.tar.gz --policy-key public.pem manifests/`,
		Args: cli.NeedPaths,
		RunE: func(_ *cobra.Command, dirs []string) error {
			if key == "" {
				return cli.Usage("sign needs --key")
			}
			text, err := os.ReadFile(key)
			if err != nil {
				return cli.Usage("--key: %w", err)
			}
			for _, dir := range dirs {
				signature, err := supply.Sign(dir, string(text), id)
				if err != nil {
					return cli.Usage("%s: %w", dir, err)
				}
				at := filepath.Join(dir, ".signatures.json")
				if err := os.WriteFile(at, append(signature, '\n'), 0o644); err != nil {
					return cli.Failure("%w", err)
				}
				fmt.Fprintf(env.Out, "%s written (sha256 %x)\n", at, sha256.Sum256(signature))
			}
			return nil
		},
	}
	c.Flags().StringVar(&key, "key", "", "PEM `file` with the private key.")
	c.Flags().StringVar(&id, "key-id", "chancery", "Key ID. It must match --policy-key-id.")
	return c
}
