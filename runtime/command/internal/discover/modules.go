package discover

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/podinput"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Module is a Wasm module of the distribution. If its binary is "", the parts that need it remain unknown guards.
type Module struct {
	Name, binary string
	Config       []byte
}

// bundledModules finds those modules of the distribution that the adopted classes need.
func (l *Loader) bundledModules(ctx context.Context, s *settings.Settings, others otherGateways) (needed []Module, err error) {
	mayUseOtherGateway := s.AdoptGatewayClasses != "" || !others.hasGateways
	if len(others.envoyGatewayObjects) > 0 && mayUseOtherGateway {
		binary := l.findBundled(ctx, "envoy-gateway/envoy-gateway.wasm")
		config, err := envoyGatewayConfig(l.findBundled(ctx, "envoy-gateway/envoy-gateway.json"), others.envoyGatewayObjects)
		if err != nil {
			return nil, err
		}
		needed = append(needed, Module{"envoy-gateway", binary, config})
	}
	if len(others.nginxClasses) == 0 || s.AdoptIngressClasses == "" {
		return needed, nil
	}
	// The defaults of ingress-nginx must not apply to the Ingresses of other controllers.
	config, err := json.Marshal(map[string]any{"settings": map[string]any{"classes": slices.Sorted(maps.Keys(others.nginxClasses))}})
	if err != nil {
		return nil, err
	}
	return append(needed, Module{"ingress-nginx", l.findBundled(ctx, "ingress-nginx.wasm"), config}), nil
}

// hasOwnSource reports whether either side loads another build of a bundled Wasm module.
func hasOwnSource(name string, s *settings.Settings, sides []*input.Revision) bool {
	return slices.ContainsFunc(sides, func(side *input.Revision) bool { return modules.HasOwnSource(name, s, side.Snapshot) })
}

// envoyGatewayConfig returns the grant of a file, which can be "", with placeholders for the client IDs that Envoy Gateway gets from
// Secrets. Without those, some logins would be gaps. Each placeholder changes if its source does.
func envoyGatewayConfig(file string, objects []*snapshot.Object) ([]byte, error) {
	config := map[string]any{}
	if text, err := os.ReadFile(file); err == nil { // without it, the default limits apply
		if err := json.Unmarshal(text, &config); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
	}
	clientIDs := map[string]string{}
	for _, o := range objects {
		for _, secret := range references.Names(o, "oidc.clientIDRef.name") {
			clientIDs[o.Namespace+"/"+secret] = "assumed-" + o.Namespace + "." + secret
		}
	}
	config["settings"] = map[string]any{"clientIds": clientIDs}
	return json.Marshal(config)
}

// mayBeChanged reports whether the reviewed change could supply the Wasm modules of a directory, or links to others. That is so if
// the executable is in the working tree.
func (l *Loader) mayBeChanged(ctx context.Context, dir string) bool {
	_, isVersioned := l.InRepository(ctx, dir)
	return isVersioned && l.BaseDir != ""
}

// findBundled returns the path of a file of the distribution's modules, or "".
func (l *Loader) findBundled(ctx context.Context, name string) string {
	return podinput.FindBundled(name, func(dir string) bool { return l.mayBeChanged(ctx, dir) })
}

// ModuleNames returns the names of the bundled Wasm modules that the user's directory, which can be "", does not replace.
func (i Installation) ModuleNames(own string) (found, missing []string) {
	for _, m := range i.Bundled {
		switch {
		case hasModule(own, m.Name):
		case m.binary == "":
			missing = append(missing, m.Name)
		default:
			found = append(found, m.Name)
		}
	}
	return found, missing
}

func hasModule(dir, name string) bool {
	binary := filepath.Join(dir, name+".wasm")
	return dir != "" && slices.ContainsFunc([]string{binary, binary + ".gz"}, find.Exists)
}

// Staging creates directories of Wasm modules below Dir.
type Staging struct {
	Dir string
	// Originals maps each of them to the directory that it stands for.
	Originals map[string]string
}

// WithBundled returns a directory with the user's Wasm modules, whose directory can be "", and the bundled ones of other names.
func (s Staging) WithBundled(own string, bundled []Module) (string, error) {
	bundled = slices.DeleteFunc(slices.Clone(bundled), func(m Module) bool { return m.binary == "" })
	if len(bundled) == 0 {
		return own, nil
	}
	dir, err := s.Link(own)
	for _, m := range bundled {
		if err != nil || hasModule(own, m.Name) {
			continue
		}
		err = os.Symlink(m.binary, filepath.Join(dir, m.Name+".wasm"))
		if settings := filepath.Join(dir, m.Name+".json"); err == nil && !find.Exists(settings) {
			err = os.WriteFile(settings, m.Config, 0o600)
		}
	}
	return dir, err
}

// Link returns a new directory with links to the files of another, which can be "".
func (s Staging) Link(original string) (string, error) {
	dir := filepath.Join(s.Dir, fmt.Sprint(len(s.Originals), "-modules"))
	s.Originals[dir] = cmp.Or(s.Originals[original], original, "modules")
	if err := os.Mkdir(dir, 0o700); err != nil || original == "" {
		return dir, err
	}
	absolute, err := filepath.Abs(original)
	if err != nil {
		return "", err
	}
	entries, err := os.ReadDir(original)
	for _, entry := range entries {
		err = cmp.Or(err, os.Symlink(filepath.Join(absolute, entry.Name()), filepath.Join(dir, entry.Name())))
	}
	return dir, err
}

// Original replaces the staged directories in the paths that a text quotes.
func (s Staging) Original(text string) string {
	for dir, original := range s.Originals {
		text = strings.ReplaceAll(text, dir, original)
	}
	return text
}
