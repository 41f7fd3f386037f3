// Command module checks that `go install` and `go get` would work for a release of the working tree. It packs the files that git
// tracks into a module archive, and builds the program, an outside Wasm module and a program that embeds the compiler from that
// archive. `make module-test` runs it.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	"golang.org/x/mod/zip"
)

// outsideSource is a Wasm module that needs no other package than the SDK.
const outsideSource = "wasm/sdk/examples/header/main.go"

func main() {
	log.SetFlags(0)
	work, err := os.MkdirTemp("", "chancery-module-")
	if err != nil {
		log.Fatal(err)
	}
	if err := errors.Join(check(work), os.RemoveAll(work)); err != nil {
		log.Fatal(err)
	}
	fmt.Println("The program, an outside Wasm module and a program that embeds the compiler build from the module archive.")
}

// release is the working tree as a version of its module.
type release struct {
	module.Version
	goMod []byte
	// work is a temporary directory.
	work string
}

func check(work string) error {
	text, err := os.ReadFile("go.mod")
	if err != nil {
		return err
	}
	parsed, err := modfile.Parse("go.mod", text, nil)
	if err != nil {
		return err
	}
	if len(parsed.Replace)+len(parsed.Exclude) > 0 {
		return errors.New("go install rejects a module whose go.mod has replace or exclude directives")
	}
	program, err := os.ReadFile("main.go")
	if err != nil {
		return err
	}
	for _, setting := range parsed.Godebug {
		if directive := "//go:debug " + setting.Key + "=" + setting.Value; !bytes.Contains(program, []byte(directive)) {
			return fmt.Errorf("go install ignores the godebug directives of go.mod; add %q to main.go", directive)
		}
	}
	r := release{Version: module.Version{Path: parsed.Module.Mod.Path, Version: "v0.0.0"}, goMod: text, work: work}
	if err := r.publish(); err != nil {
		return err
	}
	if err := r.buildOutsideModule(); err != nil {
		return err
	}
	if err := r.buildProgram(); err != nil {
		return err
	}
	return r.compareEmbeddingProgram()
}

// trackedFile is a path relative to the module's root.
type trackedFile string

func (f trackedFile) Path() string                 { return string(f) }
func (f trackedFile) Lstat() (fs.FileInfo, error)  { return os.Lstat(string(f)) }
func (f trackedFile) Open() (io.ReadCloser, error) { return os.Open(string(f)) }

// publish writes the release in the layout of a module proxy.
func (r release) publish() error {
	paths, err := gitFiles("--cached")
	if err != nil {
		return err
	}
	var files []zip.File
	for _, path := range paths {
		files = append(files, trackedFile(path))
	}
	var archive bytes.Buffer
	if err := zip.Create(&archive, r.Version, files); err != nil {
		return err
	}
	return writeFiles(filepath.Join(r.work, "proxy", r.Path, "@v"), map[string][]byte{
		r.Version.Version + ".zip":  archive.Bytes(),
		r.Version.Version + ".mod":  r.goMod,
		r.Version.Version + ".info": fmt.Appendf(nil, `{"Version": %q}`, r.Version.Version),
	})
}

// buildOutsideModule makes the go command download the release. It uses a module cache of its own, because the version is not unique.
func (r release) buildOutsideModule() error {
	source, err := os.ReadFile(outsideSource)
	if err != nil {
		return err
	}
	dir := filepath.Join(r.work, "outside")
	goMod := fmt.Appendf(nil, "module example.com/outside\n\ngo 1.27.0\n\nrequire %s %s\n", r.Path, r.Version.Version)
	if err := writeFiles(dir, map[string][]byte{"main.go": source, "go.mod": goMod}); err != nil {
		return err
	}
	env := []string{"GOPROXY=file://" + filepath.Join(r.work, "proxy"), "GOMODCACHE=" + filepath.Join(r.work, "modules"),
		"GOSUMDB=off", "GOPRIVATE=", "GONOPROXY=none", "GOWORK=off", "GOOS=wasip1", "GOARCH=wasm"}
	return goBuild(env, "-C", dir, "-mod=mod", "-modcacherw", "-buildmode=c-shared", "-trimpath", "-o", "module.wasm", ".")
}

// buildProgram builds the downloaded files as an overlay on the working tree, in which all other files are deleted. In another
// directory, the build cache would not apply, and every package would be compiled again.
func (r release) buildProgram() error {
	paths, err := gitFiles("--cached", "--others", "--directory")
	if err != nil {
		return err
	}
	replace := map[string]string{}
	for _, path := range paths {
		downloaded := filepath.Join(r.work, "modules", r.String(), path)
		if _, err := os.Stat(downloaded); err != nil {
			downloaded = ""
		}
		absolute, err := filepath.Abs(path)
		if err != nil {
			return err
		}
		replace[absolute] = downloaded
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	if err := writeFiles(r.work, map[string][]byte{"overlay.json": overlay}); err != nil {
		return err
	}
	return goBuild(nil, "-overlay", filepath.Join(r.work, "overlay.json"), "-buildvcs=false", "-ldflags=-s -w", "-o", filepath.Join(r.work, "chancery"), ".")
}

func gitFiles(flags ...string) ([]string, error) {
	out, err := exec.Command("git", append([]string{"ls-files", "-z"}, flags...)...).Output()
	if err != nil {
		return nil, fmt.Errorf("git ls-files: %w", err)
	}
	return strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00"), nil
}

func goBuild(env []string, args ...string) error {
	build := exec.Command("go", append([]string{"build"}, args...)...)
	build.Env = slices.Concat(os.Environ(), env)
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", build, err, out)
	}
	return nil
}

func writeFiles(dir string, files map[string][]byte) error {
	err := os.MkdirAll(dir, 0o755)
	for name, content := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), content, 0o644))
	}
	return err
}
