package find

import "path/filepath"

// Texts has the content of the files that a command has read already, by their real paths. A review needs each file four times: to
// find the environments, to find the deployers, to read the objects, and to compare the text.
type Texts map[string][]byte

// Lookup returns a function that gives the content for a clean path. It gives nil for an unknown file, and for a path with a link.
func (t Texts) Lookup() func(path string) []byte {
	workingDir := RealPath(".")
	return func(path string) []byte {
		if filepath.IsAbs(path) {
			return t[path]
		}
		return t[filepath.Join(workingDir, path)]
	}
}
