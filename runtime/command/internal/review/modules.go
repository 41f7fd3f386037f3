package review

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/command/internal/discover"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/compare"
	"github.com/chancery-gateway/chancery/wasm"
)

// confineProposedModules returns a directory with the working tree's Wasm modules and the base's limits, or "" if there are none.
func (r *reviewer) confineProposedModules() (string, error) {
	if r.proposedModules == "" {
		return "", nil
	}
	if err := r.requireInRepository(r.proposedModules); err != nil {
		return "", err
	}
	// git has no empty directories, so deleting the last Wasm module deletes this one.
	entries, err := os.ReadDir(r.proposedModules)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	dir, err := r.staging.Link(r.proposedModules)
	for _, entry := range entries {
		err = cmp.Or(err, r.requireInRepository(filepath.Join(r.proposedModules, entry.Name())))
		if err == nil && filepath.Ext(entry.Name()) == ".json" {
			err = r.applyTrustedLimits(filepath.Join(dir, entry.Name()))
		}
	}
	return dir, err
}

// requireInRepository keeps a change from making the review read the machine's files, or the token in .git.
func (r *reviewer) requireInRepository(path string) error {
	resolved, _ := filepath.EvalSymlinks(path) // A missing file is reported when it is loaded.
	relative, inside := r.repository.Locate(cmp.Or(resolved, path))
	if !inside || slices.Contains(strings.Split(relative, string(filepath.Separator)), ".git") {
		return fmt.Errorf("--modules: %s leads outside the repository's files; commit the Wasm module itself", path)
	}
	return nil
}

// applyTrustedLimits replaces the link to a Wasm module's settings with a copy that has the limits of the base branch.
func (r *reviewer) applyTrustedLimits(link string) error {
	text, _ := os.ReadFile(link) // An unreadable file is not valid below.
	var proposed, trusted wasm.Document
	if _, err := wasm.ParseSpec("", text, ""); err != nil || json.Unmarshal(text, &proposed) != nil {
		return nil // Loading the Wasm module reports the error.
	}
	name := filepath.Base(link)
	if text, err := os.ReadFile(filepath.Join(r.trustedModules, name)); err == nil && r.trustedModules != "" {
		_ = json.Unmarshal(text, &trusted) // Without valid settings, the default limits apply.
	} else if i := slices.IndexFunc(r.bundled, func(m discover.Module) bool { return m.Name+".json" == name }); i >= 0 {
		_ = json.Unmarshal(r.bundled[i].Config, &trusted) // as above
	}
	proposed.Grant = cmp.Or(proposed.Grant, &wasm.Grant{})
	proposed.Grant.Limits = cmp.Or(trusted.Grant, &wasm.Grant{}).Limits
	proposed.Interpreter = trusted.Interpreter // The interpreter enforces only the deadline.
	text, err := json.Marshal(proposed)
	if err := cmp.Or(err, os.Remove(link)); err != nil {
		return err
	}
	return os.WriteFile(link, text, 0o600)
}

// moduleChanges implements preview.Scope.ModuleChanges.
func (r *reviewer) moduleChanges(name string) []compare.Change {
	if r.proposedModules == "" {
		return nil
	}
	file := filepath.Join(r.proposedModules, name+".wasm")
	return r.changedFiles(r.command.Context(), file, file+".gz")
}
