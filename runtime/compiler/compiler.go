// Package compiler embeds Chancery in a Go program, such as a portal, an operator or a test. [Compile] does the work of
// `chancery compile`: it turns manifests, Rego policies and Wasm modules into Envoy configuration and diagnostics.
//
// # Invalid input
//
// An invalid or denied object is a diagnostic, and not an error of Compile. The result then has the valid routes, and the requests
// that the object would have guarded return 503. A call has no history, so no object falls back to a previous version.
// Check [Result.HasErrors] before you use the configuration.
//
// # Isolation
//
// Compile takes no setting from the environment or from chancery.yaml, changes no global state, and is safe for concurrent calls.
//
// Objects in the platform's namespace have the platform team's authority: a Translator there loads code from a file or a registry.
// That namespace is "default" unless you change the setting "namespace". Keep other people's manifests out of it.
//
// # Building
//
// The build tag kustomize_disable_go_plugin_support makes your program smaller. To accept certificates with a negative serial
// number, as Envoy does, add "godebug x509negativeserial=1" to your go.mod.
package compiler

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies"
	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/installation"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gatewayschema"
	"github.com/chancery-gateway/chancery/runtime/internal/load"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Options are the input of [Compile]. Only Paths or Manifests is required.
type Options struct {
	// Paths are files or directories with manifests.
	Paths []string
	// Manifests are further YAML or JSON documents. Diagnostics give their positions as <stdin>:LINE.
	Manifests []byte
	// Policies are files, directories or bundles with Rego policies, as in --policies. The manifests can also hold Policy objects.
	Policies []string
	// Modules is a directory with Wasm modules, as in --modules.
	Modules string
	// Envoy is the path of an Envoy binary that validates the result. Without it, the result is for the newest supported version.
	Envoy string
	// Settings are other settings by the names of their flags, such as "namespace". `chancery settings` lists them.
	// "state-dir" has no default here. Set it to cache the compiled code of Wasm modules, which saves seconds in each call.
	Settings map[string]string
	// Variables are the values of ${NAME} in Emissary's objects, which the command takes from its environment.
	Variables map[string]string
}

// Compile returns the configuration that a new gateway would serve. It returns an error if an option is invalid, a source cannot
// be read, Envoy cannot run, or the context ends.
func Compile(ctx context.Context, o Options) (*Result, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	config, err := o.config(ctx)
	if err != nil {
		return nil, err
	}
	objects, err := o.read(ctx, config.Settings)
	if err != nil {
		return nil, err
	}
	if load.HasModules(config.Settings, objects) {
		m, err := load.ModulesOnce(config.Settings, modules.Options{})
		if err != nil {
			return nil, err
		}
		defer m.Close()
		m.Take(objects)
		if err := load.AwaitModules(ctx, m); err != nil {
			return nil, fmt.Errorf("cannot load translators: %w", err)
		}
		config.Extender = m
	}
	evaluator, err := load.Evaluator(ctx, config)
	if err != nil {
		return nil, err
	}
	const static = true // Chancery's control plane will not serve this result.
	r, err := evaluator.Evaluate(ctx, objects, static)
	if err != nil {
		return nil, err
	}
	r.Diagnostics = load.Diagnostics(objects, r, static)
	return newResult(r, config.Settings)
}

func (o Options) settings() (*settings.Settings, error) {
	values := map[string]string{"policies": strings.Join(o.Policies, ","), "modules": o.Modules, "envoy": cmp.Or(o.Envoy, supervisor.None)}
	for name := range values {
		if _, isSet := o.Settings[name]; isSet {
			return nil, fmt.Errorf("the setting %q has its own field in Options", name)
		}
	}
	maps.DeleteFunc(values, func(_, value string) bool { return value == "" })
	maps.Copy(values, o.Settings)
	return settings.FromValues(values, "Options")
}

func (o Options) config(ctx context.Context) (evaluate.Config, error) {
	s, err := o.settings()
	if err != nil {
		return evaluate.Config{}, err
	}
	c := evaluate.Config{Settings: s, Point: policy.PointCLI, Stored: gatewayschema.WithDefaults}
	// With a nil map, a manifest could read the secrets in the program's environment.
	c.Environment = map[string]string{}
	maps.Copy(c.Environment, o.Variables)
	if len(o.Policies) == 0 {
		return c, nil
	}
	active, err := load.Policies(ctx, s, o.Policies)
	c.Policies = func() *policies.Supply { return active }
	return c, err
}

func (o Options) read(ctx context.Context, s *settings.Settings) (*snapshot.Snapshot, error) {
	paths := slices.Clone(o.Paths)
	if len(o.Manifests) > 0 {
		paths = append(paths, "-")
	}
	if len(paths) == 0 || slices.Contains(paths, "") {
		return nil, errors.New("there is no input, or a path is empty; set Options.Paths or Options.Manifests")
	}
	options := input.Options{Stdin: bytes.NewReader(o.Manifests), PolicySources: o.Policies}
	revisions, err := input.Load(ctx, load.InputOptions(s, options), paths)
	if err != nil {
		return nil, err
	}
	return installation.Of(s).Select(revisions[0].Snapshot), nil
}
