package modules

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/source"
)

// The host knows a Translator's module as NAMESPACE/NAME, and a directory's as NAME. This file connects the two forms.

// fullName adds the namespace to the name of a Translator. It returns any other name unchanged.
func (m *Modules) fullName(name string) (string, error) {
	var matches []string
	for _, s := range m.host.Status() {
		if s.Name == name {
			return name, nil
		}
		if ref, ok := translatorOf(s.Name); ok && ref.Name == name {
			matches = append(matches, s.Name)
		}
	}
	switch len(matches) {
	case 0:
		return name, nil
	case 1:
		return matches[0], nil
	}
	return "", fmt.Errorf("several translators are named %q; use %s", name, strings.Join(matches, " or "))
}

// localCopy returns the file of the directory that replaces the source of a Translator, or nil. A server always uses the source.
// It requires Modules.mu.
func (m *Modules) localCopy(translator *snapshot.Object) source.Source {
	if !m.options.Once {
		return nil
	}
	for _, s := range m.specs.directory {
		if s.Name != translator.Name || s.Source == nil {
			continue
		}
		if _, err := os.Lstat(s.Source.String()); err == nil { // NAME.json may be alone
			return s.Source
		}
	}
	return nil
}

// relocate applies Options.LocalCopies. A pinned digest belongs to the original file.
func (m *Modules) relocate(spec *wasm.Spec) {
	file, _ := spec.Source.(source.File)
	if local := m.options.LocalCopies[file.Path]; local != "" {
		spec.Source = source.File{Path: local}
		spec.Digest = nil
	}
}

// FromFiles returns the specs of Options.Folder and of the Translators in files, which a cluster does not have.
func (m *Modules) FromFiles() []wasm.Spec {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := slices.Concat(m.specs.directory, m.specs.objects)
	return slices.DeleteFunc(all, func(s wasm.Spec) bool { return s.Origin == originObject })
}

// Replaced returns the Translators whose source is replaced by a file of Options.Folder. The caller must not modify the result.
func (m *Modules) Replaced() []snapshot.Ref {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.specs.replaced
}
