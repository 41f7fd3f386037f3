package podinput

import (
	"os"
	"path/filepath"

	"github.com/chancery-gateway/chancery/wasm/source"
)

// ImageModules is the directory of the Wasm modules in the container image.
const ImageModules = "/usr/share/chancery/modules"

// bundledFiles are relative to that directory.
var bundledFiles = []string{"ingress-nginx.wasm", "envoy-gateway/envoy-gateway.wasm"}

// FindBundled returns the path of a file of the distribution's modules, or "". skips, which may be nil, excludes directories.
func FindBundled(name string, skips func(dir string) bool) string {
	dirs := []string{ImageModules}
	if self, err := os.Executable(); err == nil {
		if self, err = filepath.EvalSymlinks(self); err == nil {
			dirs = []string{filepath.Join(filepath.Dir(self), "modules"), ImageModules}
		}
	}
	for _, dir := range dirs {
		file := filepath.Join(dir, name)
		if _, err := os.Stat(file); err != nil {
			continue
		}
		if skips == nil || !skips(dir) {
			return file
		}
	}
	return ""
}

// LocalCopies returns this machine's bundled Wasm modules by their paths in the image. skips is that of FindBundled.
func LocalCopies(skips func(dir string) bool) map[string]string {
	copies := map[string]string{}
	for _, name := range bundledFiles {
		if file := FindBundled(name, skips); file != "" {
			copies[ImageModules+"/"+name] = file
		}
	}
	return copies
}

// imagePathOf returns the path that a bundled Wasm module has in the image, or "" for any other source.
func imagePathOf(s source.Source) string {
	file, isFile := s.(source.File)
	if !isFile {
		return ""
	}
	used, _ := os.Stat(file.Path) // SameFile is false for a missing file.
	for inImage, local := range LocalCopies(nil) {
		bundled, _ := os.Stat(local)
		if os.SameFile(used, bundled) {
			return inImage
		}
	}
	return ""
}
