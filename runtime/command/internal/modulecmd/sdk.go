package modulecmd

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/wasm"
)

// A project has its copy of the SDK in sdkDir: a Go module with a wasm directory, and a file with the release and the digest
// of that directory. Releases up to 0.2.0 wrote no such file.
const (
	sdkDir         = "chancery"
	sdkVersionFile = "VERSION"
	sdkGoModule    = "module github.com/chancery-gateway/chancery\n"
)

// sdkSources returns the files of an SDK by path, without tests, and their digest.
func sdkSources(sdk fs.FS) (files map[string]string, digest string, err error) {
	files, hash := map[string]string{}, sha256.New()
	err = fs.WalkDir(sdk, ".", func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := fs.ReadFile(sdk, path)
		files[path] = strings.ReplaceAll(string(text), "\r\n", "\n") // Git may convert line endings
		fmt.Fprintf(hash, "%q %q\n", path, files[path])
		return err
	})
	return files, fmt.Sprintf("%x", hash.Sum(nil)[:6]), err
}

// writeSDK replaces the copy of the SDK in a directory with this program's.
func writeSDK(dir, version string) error {
	files, digest, err := sdkSources(wasm.SDK)
	if err == nil {
		err = os.RemoveAll(filepath.Join(dir, "wasm"))
	}
	if err == nil {
		err = writeFiles(filepath.Join(dir, "wasm"), files)
	}
	if err != nil {
		return err
	}
	return writeFiles(dir, map[string]string{"go.mod": sdkGoModule + "\ngo 1.27\n", sdkVersionFile: version + " " + digest + "\n"})
}

// sdkCopy describes the copy of the SDK in a project.
type sdkCopy struct {
	version string
	// current is set if the copy equals this program's SDK. edited is set if it matches neither that SDK nor its recorded
	// digest.
	current, edited bool
}

const unversioned = "0.2.0 or earlier"

// inspectSDK fails unless dir has only what writeSDK writes. A checkout of Chancery, for example, must not be overwritten.
func inspectSDK(dir string) (sdkCopy, error) {
	entries, _ := os.ReadDir(dir) // a directory that cannot be read has no go.mod either
	isForeign := func(e fs.DirEntry) bool {
		return !slices.Contains([]string{"go.mod", "wasm", sdkVersionFile, ".DS_Store"}, e.Name())
	}
	module, _ := os.ReadFile(filepath.Join(dir, "go.mod"))
	if !strings.HasPrefix(string(module), strings.TrimSpace(sdkGoModule)) || slices.ContainsFunc(entries, isForeign) {
		return sdkCopy{}, fmt.Errorf(`%s is not a copy of the SDK; pass a directory that "chancery module new" created`, dir)
	}
	_, want, err := sdkSources(wasm.SDK)
	if err != nil {
		return sdkCopy{}, err
	}
	_, have, _ := sdkSources(os.DirFS(filepath.Join(dir, "wasm"))) // missing files count as an edit
	text, _ := os.ReadFile(filepath.Join(dir, sdkVersionFile))
	release, recorded, versioned := strings.Cut(strings.TrimSpace(string(text)), " ")
	if !versioned {
		return sdkCopy{version: unversioned}, nil
	}
	return sdkCopy{version: release + " (" + recorded + ")", current: have == want, edited: have != recorded && have != want}, nil
}

func updateSDKCommand(env *cli.Env) *cobra.Command {
	var force bool
	c := &cobra.Command{
		Use:   "update-sdk [DIR]",
		Short: "Update a Wasm module project's copy of the SDK",
		Long: `Replaces the SDK in DIR/chancery with that of this program. DIR defaults to the current directory. Nothing is
downloaded.
DIR/chancery/VERSION names the release that the copy is from.`,
		Example: `  chancery module update-sdk && make clean test`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 1 {
				return cli.Usage("module update-sdk takes at most one DIR; see %q", c.CommandPath()+" --help")
			}
			return nil
		},
		RunE: func(_ *cobra.Command, args []string) error {
			dir := filepath.Join(append(args, sdkDir)...)
			before, err := inspectSDK(dir)
			switch {
			case err != nil:
				return cli.Usage("%w", err)
			case before.current:
				fmt.Fprintf(env.Out, "the SDK is up to date: %s\n", before.version)
				return nil
			case before.edited && !force:
				return cli.Usage("%s was edited after it was copied; use --force to discard the edits", dir)
			}
			if err := writeSDK(dir, env.Version); err != nil {
				return cli.Failure("%w", err)
			}
			fmt.Fprintf(env.Out, "updated the SDK from %s to %s; run: make clean test\n", before.version, env.Version)
			return nil
		},
	}
	c.Flags().BoolVar(&force, "force", false, "Discard edits to the copy.")
	return c
}
