package demo

import (
	"embed"
	"io/fs"
	"os"
)

// A package cannot embed files outside its directory, so these are a copy of testdata/quickstart.
//
//go:generate sh -c "rm -rf quickstart && cp -r ../../../../testdata/quickstart quickstart"
//go:embed quickstart
var quickstart embed.FS

// WriteQuickstart writes the quickstart manifests to dir. It fails instead of overwriting a file.
func WriteQuickstart(dir string) error {
	files, err := fs.Sub(quickstart, "quickstart")
	if err != nil {
		return err
	}
	return os.CopyFS(dir, files)
}
