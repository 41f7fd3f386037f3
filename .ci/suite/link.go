package main

import (
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// link is a call of the linker. Go's build cache keeps no test binary, and linking them all is a third of the quick suite's work.
type link struct {
	importPath string
	// buildID is the go command's hash of the linker, its flags and all linked packages.
	buildID string
	output  string
}

// parseLink reads a command that the go command passes to -toolexec. It reports whether that links a binary with a known build ID.
func parseLink(importPath string, command []string) (link, bool) {
	l := link{importPath: importPath}
	var buildIDs []string
	for i, arg := range command {
		if id, found := strings.CutPrefix(arg, "-buildid="); found {
			buildIDs = append(buildIDs, id)
		}
		if arg == "-o" && i+1 < len(command) {
			l.output = command[i+1]
		}
	}
	if filepath.Base(command[0]) != "link" || len(buildIDs) == 0 {
		return link{}, false
	}
	l.buildID = buildIDs[0] // A second one is from -ldflags, and is no hash.
	return l, !slices.Contains([]string{l.importPath, l.buildID, l.output}, "")
}

// reuseOrRun writes the output from the binary in cacheDir, if that has the same build ID. Otherwise it runs the linker, and keeps
// the output instead of the package's earlier binary.
func (l link) reuseOrRun(cacheDir string, runLinker func() error) error {
	dir := filepath.Join(cacheDir, url.PathEscape(l.importPath))
	kept := filepath.Join(dir, url.PathEscape(l.buildID))
	if copyProgram(kept, l.output) == nil {
		return nil
	}
	if err := runLinker(); err != nil {
		return err
	}
	// A failure only means that the next run links again.
	_ = os.RemoveAll(dir)
	_ = os.MkdirAll(dir, 0o755)
	_ = copyProgram(l.output, kept)
	return nil
}

// copyProgram makes the copy visible only when it is complete. A hard link would not do, because the go command edits the output.
func copyProgram(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = source.Close() }()
	partial, err := os.OpenFile(fmt.Sprintf("%s.%d", to, os.Getpid()), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o755)
	if err != nil {
		return err
	}
	_, err = io.Copy(partial, source)
	if err := errors.Join(err, partial.Close()); err != nil {
		return errors.Join(err, os.Remove(partial.Name()))
	}
	return os.Rename(partial.Name(), to)
}
