// Package find locates the input in a checkout: files and their documents, the objects of Flux and Argo CD, and the directories
// that those deploy.
package find

import (
	"bytes"
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"syscall"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// Path returns the real path of a file or directory that a file names, or "". The path starts at the root of the repository,
// which is the nearest directory above the file for which it leads to a match.
func Path(file, path string, isMatch func(path string) bool) string {
	for root := RealPath(file); root != filepath.Dir(root); {
		root = filepath.Dir(root)
		if found := RealPath(filepath.Join(root, path)); isMatch(found) {
			return found
		}
		if _, err := os.Lstat(filepath.Join(root, ".git")); err == nil { // the directories above are not part of the repository
			break
		}
	}
	return ""
}

// Documents parses a file again. It returns nothing for a pipe or an unreadable file.
func Documents(name string) []manifest.Document { return DocumentsWith(name, "") }

// DocumentCache holds parsed files by name, because one file can have thousands of invalid documents.
type DocumentCache map[string][]manifest.Document

// At returns the JSON of the document that has a position. For a document that does not parse, it returns its text.
func (c DocumentCache) At(p snapshot.Position) string {
	docs, parsed := c[p.File]
	if !parsed {
		docs = Documents(p.File)
		c[p.File] = docs
	}
	next := sort.Search(len(docs), func(i int) bool { return docs[i].Position.Line > p.Line })
	if next == 0 {
		return ""
	}
	return cmp.Or(string(docs[next-1].JSON), string(docs[next-1].Text))
}

// DocumentsWith parses a file if it contains one of the texts. Load reports unreadable files.
func DocumentsWith(name string, texts ...string) []manifest.Document {
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() || info.Size() > manifest.MaxFile {
		return nil
	}
	data, _ := os.ReadFile(name)
	if containsAny(data, texts) {
		return manifest.Documents(name, data)
	}
	return nil
}

func containsAny(data []byte, texts []string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return bytes.Contains(data, []byte(text)) })
}

// RealPath returns the absolute path without symbolic links, or the path itself if it does not exist.
func RealPath(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		if resolved, err := filepath.EvalSymlinks(absolute); err == nil {
			return resolved
		}
	}
	return path
}

// Below returns a path relative to a directory, and whether it is that directory or lies in it.
func Below(dir, path string) (string, bool) {
	relative, err := filepath.Rel(RealPath(dir), RealPath(path))
	return relative, err == nil && filepath.IsLocal(relative)
}

// Escapes reports whether the links of a path, which is relative to a repository's root, lead out of the repository's files.
// The result is the same in every checkout, so it is true for an absolute link, and for a target outside that does not exist.
func Escapes(root, path string) bool {
	tree, err := os.OpenRoot(root)
	if err != nil {
		return true
	}
	defer tree.Close()
	_, err = tree.Stat(path)
	if _, isOfSystem := errors.AsType[syscall.Errno](err); err != nil && !isOfSystem { // os does not export the error for an escape.
		return true
	}
	// A Root gives up on a long chain of links. And .git can hold the token of a CI job.
	resolved, inside := Below(root, filepath.Join(root, path))
	return !inside || slices.Contains(strings.Split(strings.ToLower(resolved), string(filepath.Separator)), ".git")
}

// HasAnyPrefix reports whether a path is one of the directories or lies below one. It follows no link.
func HasAnyPrefix(path string, dirs []string) bool {
	const separator = string(filepath.Separator)
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(path+separator, dir+separator) })
}

// IsDirectory reports whether a path leads to a directory.
func IsDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// Exists reports whether there is a file, directory or link at a path.
func Exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// Root returns the absolute path of the nearest directory with .git at or above a path, or else of the working directory.
func Root(path string) string {
	current, start := RealPath("."), filepath.Clean(path)
	if !filepath.IsAbs(path) {
		start = filepath.Join(current, path)
	}
	for dir := start; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if Exists(filepath.Join(dir, ".git")) {
			return dir
		}
	}
	return current
}
