package load

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/trust"
)

// Modules returns the Wasm modules that the settings configure. Their persistent state is stored in dir, unless that is "".
func Modules(s *settings.Settings, dir string, o modules.Options) (*modules.Modules, error) {
	o.Namespaces, o.Poll = s.PlatformNamespaces(), time.Minute
	reach := emissary.Options{Namespace: s.Namespace, SingleNamespace: s.SingleNamespace, CertsSingleNamespace: s.CertsSingleNamespace}
	o.CheckSecret = emissary.New(reach).CheckSecretReach
	if len(o.Specs) == 0 {
		o.Folder = s.Modules
	}
	if o.Folder != "" && o.Once {
		if info, err := os.Stat(s.Modules); err != nil || !info.IsDir() {
			return nil, fmt.Errorf("--modules %s is not a directory", s.Modules)
		}
	}
	if s.ModuleKeys != "" {
		root, err := trust.LoadRoot(s.ModuleKeys, 1)
		if err != nil {
			return nil, fmt.Errorf("--module-keys: %w", err)
		}
		o.Trust = root
	}
	remote, err := Remote(s)
	if err != nil {
		return nil, err
	}
	o.CA, o.Durable = remote.CA, !o.Once
	if dir != "" {
		o.CacheDir = filepath.Join(dir, "modules")
	}
	m, err := modules.New(o)
	if fault.Is(err, fault.Cache) {
		o.Log.Warn("Wasm modules will not survive a restart", "error", err)
		o.CacheDir = ""
		m, err = modules.New(o)
	}
	if err != nil {
		return nil, fmt.Errorf("modules: %w", err)
	}
	return m, nil
}

// ModulesOnce is Modules for a single compile.
func ModulesOnce(s *settings.Settings, o modules.Options) (*modules.Modules, error) {
	o.Once, o.Log = true, slog.New(slog.DiscardHandler)
	return Modules(s, s.StateDir, o)
}

// HasModules reports whether the settings or the objects configure a Wasm module.
func HasModules(s *settings.Settings, objects *snapshot.Snapshot) bool {
	return s.Modules != "" || modules.Configures(objects)
}

// settleTime is how long a single compile waits for Wasm modules to be fetched, compiled and validated.
const settleTime = 10 * time.Minute

// AwaitModules waits until each Wasm module is live or rejected.
func AwaitModules(ctx context.Context, m *modules.Modules) error {
	ctx, cancel := context.WithTimeout(ctx, settleTime)
	defer cancel()
	return m.Settle(ctx)
}
