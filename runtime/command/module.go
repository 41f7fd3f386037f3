package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/modules"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/source"
)

func (a *app) moduleCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "module",
		Short: "Create, inspect, run, test and sign Wasm modules",
		Long: `A Wasm module translates custom kinds or changes the compiled configuration, within the scope that it was granted.
Put it in the --modules directory, or refer to it from a Translator object. Chancery loads it without a restart.`,
		Example: `  chancery module new pages && cd pages && make
  chancery module inspect module.wasm
  chancery module run module.wasm --from manifests/
  chancery serve --modules modules/ manifests/`,
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
		Args: noCommand,
	}
	c.AddCommand(a.moduleNewCommand(), a.moduleUpdateSDKCommand(), a.moduleInspectCommand(), a.moduleVerifyCommand(), a.moduleRunCommand(), a.moduleTestCommand(),
		a.moduleBenchCommand(), a.moduleSignCommand(), a.modulePackCommand(), a.modulePushCommand(), a.moduleCRDCommand())
	for _, action := range []struct{ name, short string }{
		{"rollback", "Activate the previous version of a Wasm module in a running Chancery"},
		{"reset", "Resume a suspended Wasm module and retry rejected versions in a running Chancery"},
		{"reload", "Reload a Wasm module from its source in a running Chancery"},
	} {
		c.AddCommand(a.moduleActionCommand(action.name, action.short))
	}
	return c
}

func (a *app) moduleCRDCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "crd",
		Short:   "Print the CustomResourceDefinition of Translator",
		Example: "  chancery module crd | kubectl apply -f -",
		Args:    argRange(0, 0, ""),
		RunE: func(*cobra.Command, []string) error {
			_, err := a.out.Write(modules.Definition)
			return err
		},
	}
}

// moduleError adds help text and exit code 1 to a Wasm module's error, because the Wasm module is part of the input.
func moduleError(err error) error {
	var f *fault.Error
	if !errors.As(err, &f) || f.Code == nil {
		return &status{exitErrors, err}
	}
	return &status{exitErrors, fmt.Errorf("%w\n  help: %s", err, f.Code.Cure)}
}

// oneModule validates the arguments of commands that take one Wasm module.
func oneModule(c *cobra.Command, args []string) error {
	if len(args) != 1 {
		return usage("%s takes one module, a .wasm file; see %q", c.CommandPath(), c.CommandPath()+" --help")
	}
	return nil
}

// readModule reads a Wasm module, and its signature file if that exists.
func readModule(path string) (*source.Artifact, error) {
	art, err := source.File{Path: path}.Fetch(context.Background())
	if err != nil {
		return nil, &status{exitUsage, err}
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
			return s, usage("--translator: %w", err)
		}
		if s, err = wasm.ParseSpec("", text, filepath.Dir(f.translator)); err != nil {
			return s, usage("--translator %s: %w", f.translator, err)
		}
	}
	if f.settings != "" {
		text := []byte(f.settings)
		if name, isFile := strings.CutPrefix(f.settings, "@"); isFile {
			var err error
			if text, err = os.ReadFile(name); err != nil {
				return s, usage("--settings: %w", err)
			}
		}
		if !json.Valid(text) {
			return s, usage("--settings %s is not valid JSON; use a value such as '{\"label\": \"team\"}', or @FILE", f.settings)
		}
		s.Settings = text
	}
	s.Source = source.File{Path: path}
	return s, nil
}

// withDefaultGrant grants everything that the manifest requests if the spec has no grant.
func withDefaultGrant(s wasm.Spec, m *abi.Manifest) wasm.Spec {
	s.Name = m.Name
	s.Grant = s.Grant.WithDefault(wasm.Grant{Phases: m.Phases, Reads: m.Reads, Writes: m.Writes, Namespaces: []string{"*"}})
	return s
}

func (a *app) moduleActionCommand(name, short string) *cobra.Command {
	return &cobra.Command{
		Use:     name + " NAME",
		Short:   short,
		Long:    short + " on this machine (see --health-port). \"chancery status\" lists the names.",
		Example: "  chancery module " + name + " team-header",
		Args: func(c *cobra.Command, args []string) error {
			if len(args) != 1 {
				return usage("%s takes the name of one module; \"chancery status\" lists them", c.CommandPath())
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			text, err := a.postAction(c.Context(), "modules/"+name, url.Values{"name": {args[0]}})
			if err != nil {
				return err
			}
			var report modules.Report
			if err := json.Unmarshal(text, &report); err != nil {
				return failure("the server on port %d is not Chancery", a.settings.HealthPort)
			}
			return writeModules(a.out, []modules.Report{report})
		},
	}
}
