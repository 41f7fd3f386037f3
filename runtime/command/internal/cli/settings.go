package cli

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
)

// LoadSettings reads the settings before every command.
func (env *Env) LoadSettings(c *cobra.Command, _ []string) error {
	env.NoteUnreadSettings(c, ".", settings.File)
	load := settings.Load
	if env.RunsServer {
		load = settings.LoadForGateway
	}
	s, err := load(c.Flags())
	if err != nil {
		return &Status{Code: ExitUsage, Err: err}
	}
	env.Settings = s
	env.WarnAboutSettings(s)
	return nil
}

// WarnAboutSettings prints the warnings about the settings file.
func (env *Env) WarnAboutSettings(s *settings.Settings) {
	for _, d := range s.Warnings() {
		fmt.Fprintln(env.Err, d)
	}
}

// NoteUnreadSettings names the settings files other than read, in the working directory and in the root of a path's repository.
func (env *Env) NoteUnreadSettings(c *cobra.Command, path, read string) {
	if settings.NamedFile(c.Flags()) != "" {
		return
	}
	root, _ := find.Below(".", find.Root(path))
	for _, dir := range slices.Compact([]string{".", root}) {
		if file := filepath.Join(dir, "chancery.yml"); find.Exists(file) {
			fmt.Fprintf(env.Err, "note: %s is not read; rename it to %s\n", file, settings.File)
		}
	}
	if file := filepath.Join(root, settings.File); file != read && find.Exists(file) {
		fmt.Fprintf(env.Err, "note: %s is not read; to use its settings, run the command in that directory\n", file)
	}
}
