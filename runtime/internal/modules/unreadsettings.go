package modules

import (
	"os"
	"path/filepath"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/wasm"
)

var codeUnreadSettings = snapshot.Notice.Code("CH-EXTEND-098", "Settings of a Wasm module are not read",
	"The directory of --modules has a NAME.yaml or NAME.yml for a Wasm module. Only NAME.json is read.",
	"Convert the file to JSON, and name it NAME.json.")

// unreadSettings returns a warning for each YAML file that is named like a Wasm module of the directory.
func unreadSettings(dir string, specs []wasm.Spec) (warnings []snapshot.Diagnostic) {
	for _, s := range specs {
		for _, extension := range []string{".yaml", ".yml"} {
			file := filepath.Join(dir, s.Name+extension)
			if _, err := os.Stat(file); err == nil {
				warnings = append(warnings, snapshot.Diagnostic{Severity: snapshot.Warning, Code: codeUnreadSettings, Position: snapshot.Position{File: file},
					Message: "module " + s.Name + ": settings in " + s.Name + extension + " are not read", Help: "convert the file to " + s.Name + ".json"})
			}
		}
	}
	return warnings
}

// emptySettings returns a warning for each field without a value in the NAME.json of a valid Wasm module.
func emptySettings(dir string, specs []wasm.Spec) (warnings []snapshot.Diagnostic) {
	for _, s := range specs {
		if s.Invalid != nil {
			continue
		}
		file := filepath.Join(dir, s.Name+".json")
		if text, err := os.ReadFile(file); err == nil { // The file is optional.
			document := &snapshot.Object{Source: snapshot.Source{Position: snapshot.Position{File: file}}}
			warnings = append(warnings, api.NullWarnings(document, "", string(text), "settings")...)
		}
	}
	return warnings
}
