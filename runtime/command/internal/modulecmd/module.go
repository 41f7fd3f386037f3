// Package modulecmd implements `chancery module`.
package modulecmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/control"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/source"
)

// Command returns `chancery module`.
func Command(env *cli.Env) *cobra.Command {
	c := &cobra.Command{
		Use:   "module",
		Short: "Inspect, run and test translators; create and sign Wasm modules",
		Long: `A translator is a Wasm module or Rego rules. It changes the compiled configuration, within the scope that it was
granted.
A Wasm module can also translate custom kinds. Put it in the --modules directory, or refer to it from a Translator
object.
Write Rego in the Translator's source.rego. Chancery loads both without a restart.`,
		Example: `  chancery module new pages && cd pages && make
  chancery module inspect module.wasm
  chancery module run module.wasm --from manifests/
  chancery serve --modules modules/ manifests/`,
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
		Args: cli.NoCommand,
	}
	c.AddCommand(newCommand(env), updateSDKCommand(env), inspectCommand(env), verifyCommand(env), session.Previewing(env, runCommand), testCommand(session.New(env)),
		benchCommand(session.New(env)), signCommand(env), packCommand(env), pushCommand(env), crdCommand(env))
	for _, action := range []struct{ name, short string }{
		{"rollback", "Activate the previous version of a translator in a running Chancery"},
		{"reset", "Resume a suspended translator and retry rejected versions in a running Chancery"},
		{"reload", "Reload a Wasm module from its source in a running Chancery"},
	} {
		c.AddCommand(control.ModuleActionCommand(env, action.name, action.short))
	}
	return c
}

func crdCommand(env *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "crd",
		Short:   "Print the CustomResourceDefinition of Translator",
		Example: "  chancery module crd | kubectl apply -f -",
		Args:    cli.ArgRange(0, 0, ""),
		RunE: func(*cobra.Command, []string) error {
			_, err := env.Out.Write(modules.Definition)
			return err
		},
	}
}

// moduleError adds help text and exit code 1 to a Wasm module's error, because the Wasm module is part of the input.
func moduleError(err error) error {
	var f *fault.Error
	if !errors.As(err, &f) || f.Code == nil {
		return &cli.Status{Code: cli.ExitErrors, Err: err}
	}
	return &cli.Status{Code: cli.ExitErrors, Err: fmt.Errorf("%w\n  help: %s", err, f.Code.Cure)}
}

// oneModule validates the arguments of commands that take one Wasm module.
func oneModule(c *cobra.Command, args []string) error {
	if len(args) != 1 {
		return cli.Usage("%s takes one module, a .wasm file; see %q", c.CommandPath(), c.CommandPath()+" --help")
	}
	return nil
}

// readModule reads a Wasm module, and its signature file if that exists.
func readModule(path string) (*source.Artifact, error) {
	art, err := source.File{Path: path}.Fetch(context.Background())
	if err != nil {
		return nil, &cli.Status{Code: cli.ExitUsage, Err: err}
	}
	return art, nil
}

// openModule reads a Wasm module and inspects its manifest and interface.
func openModule(path string) (*source.Artifact, *wasm.Info, error) {
	art, err := readModule(path)
	if err != nil {
		return nil, nil, err
	}
	info, err := wasm.Inspect(art.Module)
	if err != nil {
		return nil, nil, moduleError(fmt.Errorf("%s: %w", path, err))
	}
	return art, info, nil
}

// specFlags are the flags that configure a Wasm module.
type specFlags struct {
	settings, translator string
}

func (f *specFlags) add(c *cobra.Command) {
	c.Flags().StringVar(&f.settings, "settings", "", "Settings of the Wasm module, as `JSON` or @FILE.")
	c.Flags().StringVar(&f.translator, "translator", "", "JSON `file` with the grant, settings and limits, like NAME.json in --modules.")
}

// spec returns the configuration of the Wasm module at the path. If it has no grant, withDefaultGrant can add one.
func (f *specFlags) spec(path string) (wasm.Spec, error) {
	s := wasm.Spec{}
	if f.translator != "" {
		text, err := os.ReadFile(f.translator)
		if err != nil {
			return s, cli.Usage("--translator: %w", err)
		}
		if s, err = wasm.ParseSpec("", text, filepath.Dir(f.translator)); err != nil {
			return s, cli.Usage("--translator %s: %w", f.translator, err)
		}
	}
	if f.settings != "" {
		text := []byte(f.settings)
		if name, isFile := strings.CutPrefix(f.settings, "@"); isFile {
			var err error
			if text, err = os.ReadFile(name); err != nil {
				return s, cli.Usage("--settings: %w", err)
			}
		}
		if !json.Valid(text) {
			return s, cli.Usage("--settings %s is not valid JSON; use a value such as '{\"label\": \"team\"}', or @FILE", f.settings)
		}
		s.Settings = text
	}
	s.Source = source.File{Path: path}
	return s, nil
}

// withDefaultGrant grants everything that the manifest requests if the spec has no grant.
func withDefaultGrant(s wasm.Spec, m *abi.Manifest) wasm.Spec {
	s.Name = cmp.Or(s.Name, m.Name)
	s.Grant = s.Grant.WithDefault(wasm.Grant{Phases: m.Phases, Reads: m.Reads, Writes: m.Writes, Namespaces: []string{"*"}})
	return s
}
