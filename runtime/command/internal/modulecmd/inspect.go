package modulecmd

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/source"
	"github.com/chancery-gateway/chancery/wasm/trust"
)

func inspectCommand(env *cli.Env) *cobra.Command {
	var format string
	c := &cobra.Command{
		Use:   "inspect MODULE",
		Short: "Show a translator's manifest and permissions without running it",
		Long: `Prints name, version, digest, ABI, what the module reads and writes, its limits, imports and exports, and whether it
can be metered.
MODULE can also be a file with a Translator that has source.rego, which is then compiled.`,
		Example: `  chancery module inspect module.wasm
  chancery module inspect module.wasm --format json`,
		Args: oneModule,
		RunE: func(_ *cobra.Command, args []string) error {
			_, info, _, err := new(specFlags).open(args[0])
			if err != nil {
				return err
			}
			if format == "json" {
				unmetered := ""
				if info.Unmetered != nil {
					unmetered = info.Unmetered.Error()
				}
				return reportformat.JSON(env.Out, map[string]any{"digest": info.Digest, "manifestDigest": info.ManifestDigest, "size": info.Size, "manifest": info.Manifest,
					"imports": info.Interface.Imports, "exports": info.Interface.Exports, "metered": info.Unmetered == nil, "unmetered": unmetered})
			}
			return writeInfo(env.Out, info, true)
		},
	}
	cli.TextOrJSON(c, &format)
	return c
}

func writeInfo(out io.Writer, i *wasm.Info, withImports bool) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	m := i.Manifest
	fmt.Fprintf(w, "%s %s\n", m.Name, m.Version)
	if m.Description != "" {
		fmt.Fprintf(w, "%s\n", m.Description)
	}
	phases := make([]string, len(m.Phases))
	for k, p := range m.Phases {
		phases[k] = string(p)
	}
	fmt.Fprintf(w, "\ndigest\t%s\nsize\t%d bytes\nABI\t%s\nphases\t%s\nreads\t%s\n", i.Digest, i.Size, m.ABI, strings.Join(phases, ", "), strings.Join(m.Reads, ", "))
	for _, s := range m.Writes {
		fmt.Fprintf(w, "writes\t%s\n", scopeText(s))
	}
	if m.Attach != nil {
		claims, _ := json.Marshal(m.Attach) // it was decoded from JSON
		fmt.Fprintf(w, "attach\t%s\n", claims)
	}
	l := m.Limits
	fmt.Fprintf(w, "limits\t%s\n", strings.Join([]string{limit(l.Pages, wasm.DefaultPages, "pages"), limit(l.Fuel, wasm.DefaultFuel, "fuel"),
		limit(l.Milliseconds, wasm.DefaultMilliseconds, "ms"), limit(l.InputBytes, wasm.DefaultInputBytes, "bytes in"), limit(l.OutputBytes, wasm.DefaultOutputBytes, "bytes out")}, ", "))
	if len(m.Settings) > 0 {
		fmt.Fprintf(w, "settings\t%s\n", m.Settings)
	}
	if withImports {
		for _, im := range i.Interface.Imports {
			fmt.Fprintf(w, "import\t%s.%s\n", im.Module, im.Name)
		}
	}
	if i.Unmetered != nil {
		fmt.Fprintf(w, "guard\tnone: %s; only \"interpreter\": true runs it\n", i.Unmetered)
	} else {
		fmt.Fprintf(w, "guard\tfuel\n")
	}
	return w.Flush()
}

func limit[T int | int64 | uint32](v, def T, unit string) string {
	if v == 0 {
		return fmt.Sprintf("%d %s (default)", def, unit)
	}
	return fmt.Sprintf("%d %s", v, unit)
}

func scopeText(s abi.Scope) string {
	text := s.Kind
	if s.NamePrefix != "" {
		text += " named " + s.NamePrefix + "*"
	}
	if len(s.Fields) > 0 {
		text += ", fields " + strings.Join(s.Fields, " ")
	}
	ops := make([]string, len(s.Operations))
	for i, o := range s.Operations {
		ops[i] = string(o)
	}
	if len(ops) == 0 {
		ops = []string{"all operations"}
	}
	return text + ": " + strings.Join(ops, ", ")
}

func verifyCommand(env *cli.Env) *cobra.Command {
	var digest string
	var flags specFlags
	c := &cobra.Command{
		Use:   "verify MODULE",
		Short: "Check digest, signature, ABI, imports, grant, and that the module can be metered",
		Long: `Validates a Wasm module as Chancery does before compiling it, without running it. With --module-keys, MODULE.sig must
contain a signature by one of the keys. With --translator, the grant must cover everything that the manifest requests.`,
		Example: `  chancery module verify module.wasm
  chancery module verify module.wasm --sha256 9f86d0... --module-keys keys/`,
		Args: oneModule,
		RunE: func(_ *cobra.Command, args []string) error {
			art, err := readModule(args[0])
			if err != nil {
				return err
			}
			spec, err := flags.spec(args[0])
			if err != nil {
				return err
			}
			if digest != "" {
				d, err := wasm.ParseDigest(digest)
				if err != nil {
					return cli.Usage("--sha256: %w", err)
				}
				spec.Digest = &d
			}
			var root *trust.Root
			if env.Settings.ModuleKeys != "" {
				if root, err = trust.LoadRoot(env.Settings.ModuleKeys, 1); err != nil {
					return cli.Usage("--module-keys: %w", err)
				}
			}
			info, err := wasm.Verify(art.Module, art.Signature, spec, root, time.Now())
			if err == nil && flags.translator != "" {
				err = wasm.Permit(info.Manifest, spec)
			}
			if err != nil {
				return moduleError(fmt.Errorf("%s: %w", args[0], err))
			}
			signed := "not required"
			if root != nil {
				signed = "good"
			}
			fmt.Fprintf(env.Out, "%s %s is valid\n  %s\n  signature %s\n  metering adds %d bytes\n", info.Manifest.Name, info.Manifest.Version, info.Digest, signed, info.Report.After-info.Report.Before)
			return nil
		},
	}
	c.Flags().StringVar(&digest, "sha256", "", "Expected `digest` of the Wasm module.")
	flags.add(c)
	return c
}

func signCommand(env *cli.Env) *cobra.Command {
	var key, generate string
	c := &cobra.Command{
		Use:   "sign MODULE",
		Short: "Sign a Wasm module with an Ed25519 key",
		Long: `Signs the Wasm module's digest, name, version and manifest digest, and writes MODULE.sig. Existing signatures are kept.
--generate creates a key pair: DIR/NAME.key, which is secret, and DIR/NAME.pub for --module-keys.`,
		Example: `  chancery module sign module.wasm --generate keys/me
  chancery module sign module.wasm --key keys/me.key`,
		Args: oneModule,
		RunE: func(_ *cobra.Command, args []string) error {
			if (key == "") == (generate == "") {
				return cli.Usage("module sign needs --key FILE, or --generate PREFIX for a new one")
			}
			if generate != "" {
				private, public, err := trust.GenerateKey()
				if err != nil {
					return cli.Failure("%w", err)
				}
				if err := os.MkdirAll(filepath.Dir(generate), 0o700); err != nil {
					return cli.Usage("--generate: %w", err)
				}
				key = generate + ".key"
				if err := writeNew(key, private, 0o600); err != nil {
					return err
				}
				if err := writeNew(generate+".pub", public, 0o644); err != nil {
					return err
				}
				fmt.Fprintf(env.Err, "wrote the private key to %s and the public key to %s.pub\n", key, generate)
			}
			text, err := os.ReadFile(key)
			if err != nil {
				return cli.Usage("--key: %w", err)
			}
			private, err := trust.ParsePrivateKey(text)
			if err != nil {
				return cli.Usage("--key %s: %w", key, err)
			}
			art, info, err := openModule(args[0])
			if err != nil {
				return err
			}
			statement := wasm.StatementOf(info)
			statement.NotBefore = time.Now().UTC().Truncate(time.Second)
			signature, err := trust.Sign(private, statement, art.Signature)
			if err != nil {
				return moduleError(err)
			}
			if err := os.WriteFile(args[0]+source.SignatureSuffix, signature, 0o644); err != nil {
				return cli.Failure("%w", err)
			}
			fmt.Fprintf(env.Out, "%s\n", args[0]+source.SignatureSuffix)
			return nil
		},
	}
	c.Flags().StringVar(&key, "key", "", "PEM `file` with the private key.")
	c.Flags().StringVar(&generate, "generate", "", "Create a key pair in `PREFIX`.key and PREFIX.pub.")
	return c
}

// writeNew writes a file that does not exist yet.
func writeNew(path string, content []byte, mode os.FileMode) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return cli.Usage("%w", err)
	}
	if _, err = f.Write(content); err == nil {
		err = f.Close()
	} else {
		f.Close()
	}
	if err != nil {
		return cli.Failure("%w", err)
	}
	return nil
}

func packCommand(env *cli.Env) *cobra.Command {
	var manifest string
	c := &cobra.Command{
		Use:     "pack MODULE",
		Short:   "Embed a manifest in a Wasm module",
		Long:    "Writes the manifest to the Wasm module's custom section, replacing any existing manifest, and prints a summary.",
		Example: `  chancery module pack module.wasm --manifest manifest.json`,
		Args:    oneModule,
		RunE: func(_ *cobra.Command, args []string) error {
			art, err := readModule(args[0])
			if err != nil {
				return err
			}
			text, err := os.ReadFile(manifest)
			if err != nil {
				return cli.Usage("--manifest: %w", err)
			}
			packed, err := wasm.SetManifest(art.Module, text)
			if err != nil {
				return moduleError(fmt.Errorf("%s: %w", manifest, err))
			}
			info, err := wasm.Inspect(packed)
			if err != nil {
				return moduleError(fmt.Errorf("%s: %w", args[0], err))
			}
			if err := os.WriteFile(args[0], packed, 0o644); err != nil {
				return cli.Failure("%w", err)
			}
			return writeInfo(env.Out, info, false)
		},
	}
	c.Flags().StringVar(&manifest, "manifest", "manifest.json", "Manifest `file`.")
	return c
}
