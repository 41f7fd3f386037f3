// Package supply loads Rego policies from files, directories, archives, OPA bundles, OCI images and URLs. It verifies their
// signatures, and keeps the last known good revision of each source.
package supply

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/bundle"
)

// The limits of one tree.
const (
	maxFile  = 4 << 20
	maxTotal = 64 << 20
	maxFiles = 5000
)

// tree is the content of a folder or archive: bytes by slash-separated name.
type tree map[string][]byte

func (t tree) names() []string { return slices.Sorted(maps.Keys(t)) }

// checkEmpty returns an error if the tree looks like a failed mount or an interrupted write. previous is its earlier content, or nil.
func (t tree) checkEmpty(previous tree) error {
	err := ErrEmpty
	for _, name := range t.names() {
		text := bytes.TrimSpace(t[name])
		switch {
		case path.Base(name) == "none.yaml":
			err = nil
		case len(text) == 0 && name != "" && len(bytes.TrimSpace(previous[name])) > 0:
			return fmt.Errorf("%s became empty; delete the file to remove its policies", name)
		case len(text) == 0, name != "" && strings.HasPrefix(path.Base(name), "."), isData(name) && string(text) == "{}":
		default:
			err = nil
		}
	}
	return err
}

// ErrEmpty is the cause of an Unusable error for a source without content.
var ErrEmpty = errors.New("the policy source is empty; to enforce no policies, add a file none.yaml")

func (t tree) add(name string, r io.Reader) error {
	if len(t) >= maxFiles {
		return fmt.Errorf("more than %d files", maxFiles)
	}
	data, err := io.ReadAll(io.LimitReader(r, maxFile+1))
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if len(data) > maxFile {
		return fmt.Errorf("%s has more than %d bytes", name, maxFile)
	}
	total := len(data)
	for _, b := range t {
		total += len(b)
	}
	if total > maxTotal {
		return fmt.Errorf("more than %d bytes in total", maxTotal)
	}
	t[name] = data
	return nil
}

// cleanName returns a path as the name of a file in a tree.
func cleanName(name string) string { return strings.TrimPrefix(path.Clean("/"+name), "/") }

// wanted reports whether a file is one that rules are made of.
func wanted(name string) bool {
	switch base := path.Base(name); {
	case isManifest(base), base == ".signatures.json", base == "patch.json":
		return true
	case strings.HasPrefix(base, "."):
		return false
	}
	switch path.Ext(name) {
	case ".rego", ".yaml", ".yml", ".json":
		return true
	}
	return false
}

// readArchive reads a tar archive, compressed with gzip or not.
func readArchive(data []byte) (tree, error) {
	var r io.Reader = bytes.NewReader(data)
	if bytes.HasPrefix(data, []byte{0x1f, 0x8b}) {
		z, err := gzip.NewReader(r)
		if err != nil {
			return nil, fmt.Errorf("the archive is not a gzip file: %w", err)
		}
		r = io.LimitReader(z, maxTotal+1<<20)
	}
	t := tree{}
	for a := tar.NewReader(r); ; {
		h, err := a.Next()
		if errors.Is(err, io.EOF) {
			return t, nil
		}
		if err != nil {
			return nil, fmt.Errorf("the archive is damaged or truncated: %w", err)
		}
		name := cleanName(h.Name)
		if h.Typeflag != tar.TypeReg && h.Typeflag != tar.TypeDir && wanted(name) {
			return nil, fmt.Errorf("%s is not a regular file; create the archive with `tar --dereference --hard-dereference`", name)
		}
		if h.Typeflag != tar.TypeReg || !wanted(name) && name != bundle.WasmFile {
			continue
		}
		if err := t.add(name, a); err != nil {
			return nil, fmt.Errorf("the archive is damaged or too large: %w", err)
		}
	}
}
