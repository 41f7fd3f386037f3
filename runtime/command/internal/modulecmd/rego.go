package modulecmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/source"
)

// isManifest reports whether a MODULE argument names a file with a Rego translator.
func isManifest(path string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(path))
}

// openRego reads and compiles the one Translator with source.rego in a file.
func openRego(path string) (wasm.Spec, *wasm.Info, error) {
	s, err := files.Load([]string{path}, nil)
	if err != nil {
		return wasm.Spec{}, nil, &cli.Status{Code: cli.ExitUsage, Err: err}
	}
	var specs []wasm.Spec
	for o := range s.List(modules.KindTranslator) {
		spec, isRego, err := modules.RegoSpec(o)
		if err != nil {
			return spec, nil, moduleError(fmt.Errorf("%s: %w", path, err))
		}
		if isRego {
			specs = append(specs, spec)
		}
	}
	for _, d := range s.Findings() {
		if len(specs) == 0 && d.Severity == snapshot.Error {
			return wasm.Spec{}, nil, moduleError(fmt.Errorf("%s: %s", d.Position, d.Message))
		}
	}
	if len(specs) != 1 {
		return wasm.Spec{}, nil, cli.Usage("%s must have exactly one Translator with source.rego, found %d", path, len(specs))
	}
	trial, err := modules.TryRego(specs[0], false)
	if err != nil {
		return wasm.Spec{}, nil, moduleError(fmt.Errorf("%s: %w", path, err))
	}
	defer trial.Close()
	return specs[0], trial.Info, nil
}

// open returns the bytes, the manifest and the configuration of a Wasm module or a Rego translator.
func (f *specFlags) open(path string) (binary []byte, info *wasm.Info, spec wasm.Spec, err error) {
	var art *source.Artifact
	switch {
	case !isManifest(path):
		if art, info, err = openModule(path); err == nil {
			spec, err = f.spec(path)
		}
	case f.settings != "" || f.translator != "":
		err = cli.Usage("--settings and --translator apply only to a Wasm module; %s has its own grant", path)
	default:
		if spec, info, err = openRego(path); err == nil {
			art, err = spec.Source.Fetch(context.Background())
		}
	}
	if err != nil {
		return nil, nil, spec, err
	}
	return art.Module, info, spec, nil
}

// tryModule compiles a Wasm module or a Rego translator for single calls.
func tryModule(ctx context.Context, binary []byte, spec wasm.Spec) (*wasm.Trial, error) {
	if spec.IsRego() {
		return modules.TryRego(spec, false)
	}
	return wasm.Try(ctx, binary, spec)
}

// withoutTranslator returns the manifests without their own version of a Rego translator.
func withoutTranslator(s *snapshot.Snapshot, spec wasm.Spec) *snapshot.Snapshot {
	namespace, name, _ := strings.Cut(spec.Name, "/")
	own := snapshot.Ref{Group: modules.KindTranslator.Group, Kind: modules.KindTranslator.Kind, Namespace: namespace, Name: name}
	return s.Derive(nil, []snapshot.Ref{own}, s.Findings())
}

// onlyWritesOf returns the writes of one module.
func onlyWritesOf(module string, all [][]translators.Written) [][]translators.Written {
	isOthers := func(w translators.Written) bool { return w.Module != module }
	return [][]translators.Written{slices.DeleteFunc(slices.Concat(all...), isOthers)}
}

// regoInputs collects the input of a Rego translator for each item.
type regoInputs struct {
	mu     sync.Mutex
	byItem map[abi.Origin]json.RawMessage
}

// add is a wasm.Spec.OnInput. After a failure, later calls receive only parts of the item.
func (in *regoInputs) add(item abi.Origin, input []byte) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.byItem[item] == nil {
		in.byItem[item] = input
	}
}

// write prints one JSON document for each item.
func (in *regoInputs) write(out io.Writer) error {
	items := slices.SortedFunc(maps.Keys(in.byItem), func(a, b abi.Origin) int {
		return cmp.Or(strings.Compare(a.Kind, b.Kind), strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Name, b.Name))
	})
	for _, item := range items {
		if err := reportformat.JSON(out, in.byItem[item]); err != nil {
			return err
		}
	}
	return nil
}
