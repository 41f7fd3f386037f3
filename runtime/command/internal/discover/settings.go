package discover

import (
	"cmp"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/load"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
)

// loadSettings falls back to the settings file of the repository's root with --discover, as review does.
func (in *Reader) loadSettings(c *cobra.Command, _ []string) (err error) {
	defer func() {
		if err == nil {
			in.WarnAboutSettings(in.Settings)
		}
	}()
	path := cmp.Or(cmp.Or(in.Paths...), ".")
	root, _ := find.Below(".", find.Root(path))
	file := filepath.Join(root, settings.File)
	hasOtherFile := settings.NamedFile(c.Flags()) != "" || find.Exists(settings.File)
	if !in.Discovers || hasOtherFile || !find.Exists(file) {
		in.settingsFile = settings.NamedFile(c.Flags())
		in.NoteUnreadSettings(c, path, settings.File)
		in.Settings, err = settings.Load(c.Flags())
		return err
	}
	in.settingsFile, in.settingsDir = file, root
	in.NoteUnreadSettings(c, path, file)
	return UseSettings(in.Session, c, file, root)
}

// UseSettings gives a session the result of LoadFile, with its input flags.
func UseSettings(sess *session.Session, c *cobra.Command, file, dir string) (err error) {
	if sess.Settings, err = LoadFile(c.Flags(), file, dir); err != nil {
		return cli.Usage("%w", err)
	}
	if settings.FileSource(c.Flag("with")) != "" {
		sess.Input.With = startingAt(dir, sess.Input.With)
	}
	return nil
}

// LoadFile returns the settings with a file, or with none for "". The paths of rules in that file start at dir.
func LoadFile(flags *pflag.FlagSet, file, dir string) (*settings.Settings, error) {
	withoutFile, err := settings.LoadFile(flags, "", dir)
	if err != nil || file == "" {
		return withoutFile, err
	}
	s, err := settings.LoadFile(flags, file, dir)
	if err != nil {
		return nil, err
	}
	paths := map[string]*string{"policies": &s.Policies, "policy-key": &s.PolicyKey, "modules": &s.Modules, "module-keys": &s.ModuleKeys, "source-ca": &s.SourceCA}
	for name, value := range paths {
		if !withoutFile.IsSet(name) {
			*value = strings.Join(startingAt(dir, load.List(*value)), ",")
		}
	}
	if !withoutFile.IsSet("state-dir") && s.IsSet("state-dir") && s.StateDir != "" {
		s.StateDir = startingAt(dir, []string{s.StateDir})[0]
	}
	return s, nil
}

func startingAt(dir string, paths []string) []string {
	for i, path := range paths {
		if !filepath.IsAbs(path) && !strings.Contains(path, "://") {
			paths[i] = filepath.Join(dir, path)
		}
	}
	return paths
}
