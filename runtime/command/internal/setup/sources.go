// Package setup turns settings into the options of files and clusters. It has no state.
// The server and the one-shot commands both use it, so that a setting has one meaning.
package setup

import (
	"errors"
	"io/fs"
	"os"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/load"
)

// InputOptions completes a command's input options from the settings.
func InputOptions(env *cli.Env, o input.Options) input.Options {
	o.Stdin = env.In
	return load.InputOptions(env.Settings, o)
}

// initConfigDir is where a container image can include manifests (Emissary's fixed path).
const initConfigDir = "/ambassador/init-config"

// ConfigDirs returns the manifest directories that exist.
func ConfigDirs(env *cli.Env) (dirs []string) {
	for _, dir := range []string{env.Settings.ConfigDir, initConfigDir} {
		if _, err := os.Stat(dir); dir != "" && !errors.Is(err, fs.ErrNotExist) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}
