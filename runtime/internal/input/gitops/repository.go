package gitops

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

var (
	errMissing = errors.New("does not exist")
	errOutside = errors.New("leaves the repository")
	// errNotLocal keeps a repository's own settings file from reading other files of the machine.
	errNotLocal = errors.New("a settings file can name only paths in the repository; pass others as a flag")
)

// RequireLocal returns an error if one of the paths leaves the repository of the working directory.
func RequireLocal(paths []string) error {
	for _, path := range paths {
		if !isWithin(find.Root("."), absolute(path)) {
			return fmt.Errorf("%s: %w", path, errNotLocal)
		}
	}
	return nil
}

// LocalCopy is a directory that replaces another repository or a chart.
type LocalCopy struct {
	URL, Dir string
	// InRepository is set if Dir is relative to the root of each revision, and must not leave it.
	InRepository bool
}

// repository is the checkout of one revision. Its methods are the only access to files.
type repository struct {
	// root is the absolute path without links, and shown the path that diagnostics use.
	root, shown string
	// remotes and the keys of copies are normalized URLs.
	remotes []string
	copies  map[string]string
	// allowed has the root and the local copies outside it. others has the other revisions' roots, if they are below the root.
	allowed, others []string
	// staging is the temporary directory for ExternalArtifacts, which is created when the first is assembled.
	staging string
	// emptySubmodules has the section of .gitmodules and the commit for each directory that is not checked out.
	emptySubmodules map[string]string
}

func openRepositories(revisions [][]string, copies []LocalCopy) ([]*repository, error) {
	roots := make([]string, len(revisions))
	for i, entries := range revisions {
		roots[i] = find.Root(entries[0])
	}
	if len(revisions) == 2 && roots[0] == roots[1] {
		roots[0], roots[1] = separateRoots(roots[0], lexical(revisions[0][0]), lexical(revisions[1][0]))
	}
	var all []*repository
	var remotes []string
	for i, entries := range revisions {
		for _, entry := range entries {
			if entry != "-" && !isWithin(roots[i], lexical(entry)) {
				return nil, fmt.Errorf("%s is outside the repository %s; the root is the nearest directory with .git, or else the working directory", entry, roots[i])
			}
		}
		r := &repository{root: absolute(roots[i]), shown: roots[i], copies: map[string]string{}}
		if relative, err := filepath.Rel(lexical("."), roots[i]); err == nil && !filepath.IsAbs(entries[0]) {
			r.shown = relative
		}
		all, remotes = append(all, r), append(remotes, remotesOf(r.root)...)
	}
	for _, r := range all {
		r.staging = filepath.Join(absolute(os.TempDir()), "chancery-artifacts-"+rand.Text())
		r.remotes, r.allowed = remotes, []string{r.root, r.staging} // a clone of the base has only a local remote
		r.findEmptySubmodules()
		for _, other := range all {
			if other.root != r.root && isWithin(r.root, other.root) {
				r.others = append(r.others, other.root)
			}
		}
		for _, c := range copies {
			if err := r.addCopy(c, all[len(all)-1].root); err != nil {
				return nil, fmt.Errorf("--local-copy %s=%s: %w", c.URL, c.Dir, err)
			}
		}
	}
	return all, nil
}

// separateRoots returns the roots of two entries that have no .git between them, such as base/clusters/a and clusters/a. With one root,
// both would lead to the same files, and a diff would find no change.
func separateRoots(root, a, b string) (string, string) {
	first, second := a, b
	for first != second && first != root && second != root && filepath.Base(first) == filepath.Base(second) {
		first, second = filepath.Dir(first), filepath.Dir(second)
	}
	if noCommonPath := first == a; noCommonPath || first == second {
		return root, root
	}
	if first == root || second == root || !exists(filepath.Join(root, ".git")) {
		return first, second
	}
	return root, root
}

// addCopy registers a local copy. One that is part of the newest revision is taken from each revision that has it.
func (r *repository) addCopy(c LocalCopy, newest string) error {
	dir := lexical(c.Dir)
	switch own := filepath.Join(r.root, relative(newest, dir)); {
	case c.InRepository && !filepath.IsLocal(c.Dir):
		return errNotLocal
	case c.InRepository, filepath.Clean(c.Dir) == ".":
		dir = filepath.Join(r.root, c.Dir)
	case !exists(dir):
		return errMissing
	case isWithin(newest, dir) && exists(own):
		dir = own
	case isWithin(newest, dir) && !isWithin(newest, absolute(dir)):
		return errOutside
	default:
		dir = absolute(dir)
		r.allowed = append(r.allowed, dir)
	}
	r.copies[normalizeURL(c.URL)] = dir
	if _, err := r.existing(dir); errors.Is(err, errOutside) {
		return errOutside
	}
	return nil
}

var (
	remoteURL = regexp.MustCompile(`(?m)^\s*url\s*=\s*"?([^\s"]+)`)
	// remoteSection matches the settings of one remote. Submodules have a url too.
	remoteSection = regexp.MustCompile(`\[remote [^\[]*`)
	// urlParts matches the scheme, user, host, port and path of a URL, also in the form git@host:path.
	urlParts = regexp.MustCompile(`^(?:git::)?(?:[\w+]+://)?(?:[^@/]*@)?([^:/]*)(?::\d+\b)?[:/]*([^?#]*)`)
)

// followPointer returns the directory that one of git's files names, as the .git of a worktree does, or else the fallback.
func followPointer(file, fallback string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		return fallback
	}
	target := strings.TrimSpace(strings.TrimPrefix(string(text), "gitdir:"))
	if filepath.IsAbs(target) {
		return target
	}
	return filepath.Join(filepath.Dir(file), target)
}

func gitDir(root string) string {
	dir := filepath.Join(root, ".git")
	return followPointer(dir, dir)
}

// remotesOf returns the URLs of the git remotes of a checkout or worktree, without running git.
func remotesOf(root string) (urls []string) {
	dir := gitDir(root)
	dir = followPointer(filepath.Join(dir, "commondir"), dir)
	config, _ := os.ReadFile(filepath.Join(dir, "config")) // without it, there are no remotes
	for _, section := range remoteSection.FindAllString(string(config), -1) {
		for _, match := range remoteURL.FindAllStringSubmatch(section, -1) {
			if url := normalizeURL(match[1]); !strings.HasPrefix(url, "/") && !strings.HasPrefix(url, ".") {
				urls = append(urls, url)
			}
		}
	}
	return urls
}

var submodulePath = regexp.MustCompile(`(?m)^\s*path\s*=\s*"?([^"\r\n]*[^"\s])`)

func (r *repository) findEmptySubmodules() {
	text, _ := r.readFile(filepath.Join(r.root, ".gitmodules")) // most repositories have none
	r.emptySubmodules = map[string]string{}
	for section := range strings.SplitSeq(string(text), "[submodule") {
		match := submodulePath.FindStringSubmatch(section)
		if match == nil || !filepath.IsLocal(match[1]) {
			continue
		}
		dir := filepath.Join(r.root, match[1])
		if entries, _ := os.ReadDir(dir); len(entries) == 0 { // a copy of the checkout can lack the directory
			r.emptySubmodules[dir] = strings.TrimSpace(section) + r.submoduleCommit(match[1])
		}
	}
}

// submoduleCommit identifies the commit of a submodule in git's index, where an entry ends with the object ID, the path's length
// and the path. Of a compressed or split index, all bytes count, so that no new commit is missed.
func (r *repository) submoduleCommit(path string) string {
	const idLength = 20
	index, _ := os.ReadFile(filepath.Join(gitDir(r.root), "index")) // an exported tree has none
	length := binary.BigEndian.AppendUint16(nil, uint16(len(path)))
	if end := bytes.Index(index, append(length, path+"\x00"...)); end >= idLength {
		index = index[end-idLength : end]
	}
	return fmt.Sprintf("%x", sha256.Sum256(index))
}

// checkSubmodules returns a gap if a path is in an empty submodule.
func (r *repository) checkSubmodules(path string) error {
	for dir, settings := range r.emptySubmodules {
		if isWithin(dir, path) {
			gap := unchecked("run git submodule update --init --recursive", "the submodule %s is not checked out", relative(r.root, dir))
			return gap.withInput(settings, relative(r.root, path))
		}
	}
	return nil
}

// normalizeURL returns the host and path of a URL, which are the same for the HTTPS and SSH addresses of a repository.
func normalizeURL(url string) string {
	parts := urlParts.FindStringSubmatch(url)
	path := strings.NewReplacer(".git//", "/", ".git/", "/", "//", "/").Replace(parts[2] + "/")
	return strings.TrimRight(strings.ToLower(parts[1])+"/"+path, "/")
}

func sameURL(a, b string) bool { return strings.EqualFold(normalizeURL(a), normalizeURL(b)) }

// copyOf returns the local path for a URL that has a local copy, or that is below one.
func (r *repository) copyOf(url string) (path string, found bool) {
	dir, below := r.splitAtCopy(url)
	return filepath.Join(dir, below), dir != ""
}

// splitAtCopy returns the directory of the local copy that has a URL, or "", and the path in that directory.
func (r *repository) splitAtCopy(url string) (dir, below string) {
	url = normalizeURL(url)
	longest := ""
	for prefix := range r.copies {
		if strings.HasPrefix(strings.ToLower(url)+"/", strings.ToLower(prefix)+"/") && len(prefix) > len(longest) {
			longest = prefix
		}
	}
	return r.copies[longest], url[min(len(longest), len(url)):]
}

// existing returns an absolute path without its links. It fails if the path is missing or leaves the repository.
func (r *repository) existing(path string) (string, error) {
	if err := r.checkSubmodules(path); err != nil {
		return "", err
	}
	resolved, err := filepath.EvalSymlinks(path)
	switch {
	case err == nil && r.contains(resolved):
		return resolved, nil
	case err == nil, !r.contains(path), isWithin(r.root, path) && find.Escapes(r.root, relative(r.root, path)):
		return "", fmt.Errorf("the path %s %w", relative(r.root, path), errOutside)
	case strings.Contains(err.Error(), "too many links"):
		return "", fmt.Errorf("the links of the path %s form a cycle", relative(r.root, path))
	}
	return "", fmt.Errorf("the path %s %w", relative(r.root, path), errMissing)
}

func (r *repository) contains(path string) bool {
	return slices.ContainsFunc(r.allowed, func(dir string) bool {
		isInOther := slices.ContainsFunc(r.others, func(other string) bool { return dir == r.root && isWithin(other, path) })
		// .git can hold the token of a CI job.
		isInGit := slices.Contains(strings.Split(strings.ToLower(relative(dir, path)), string(filepath.Separator)), ".git")
		return isWithin(dir, path) && !isInOther && !isInGit
	})
}

func (r *repository) readFile(path string) ([]byte, error) {
	resolved, err := r.existing(path)
	if err != nil {
		return nil, err
	}
	return r.readResolved(path, resolved)
}

// readResolved reads a file of the repository, given its path with and without links.
func (r *repository) readResolved(path, resolved string) ([]byte, error) {
	if info, err := os.Stat(resolved); err != nil || !info.Mode().IsRegular() || info.Size() > manifest.MaxFile {
		return nil, fmt.Errorf("%s is not a regular file of at most %d MiB", relative(r.root, path), manifest.MaxFile>>20)
	}
	return os.ReadFile(resolved)
}

// walkDir calls visit for everything below a directory, as filepath.WalkDir does. It skips .git and other checkouts.
func (r *repository) walkDir(dir string, visit func(path string, entry fs.DirEntry) error) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || path == dir:
			return err
		case entry.IsDir() && (!r.contains(path) || isCheckout(path)):
			return filepath.SkipDir
		case entry.Name() == ".git":
			return nil
		}
		return visit(path, entry)
	})
}

// isCheckout reports whether a directory is a clone or a worktree. A submodule is part of its parent.
func isCheckout(dir string) bool {
	pointer, _ := os.ReadFile(filepath.Join(dir, ".git")) // a clone has a directory instead
	return exists(filepath.Join(dir, ".git")) && !strings.Contains(string(pointer), "/modules/")
}

// digestOf identifies a file, or the files below a directory. It returns "" for a path that is not in the repository.
func (r *repository) digestOf(dir string) string {
	return r.digestWithout(dir, func([]byte) bool { return false })
}

// routingDigestOf is digestOf without the files that have only workloads.
func (r *repository) routingDigestOf(dir string) string {
	return r.digestWithout(dir, classify.HasOnlyWorkloads)
}

func (r *repository) digestWithout(dir string, isIgnored func(content []byte) bool) string {
	if dir == "" || !r.contains(absolute(dir)) {
		return ""
	}
	hash := sha256.New()
	content, _ := r.readFile(dir) // a directory has none
	if !isIgnored(content) {
		hash.Write(content)
	}
	_ = r.walkDir(dir, func(path string, entry fs.DirEntry) error {
		data, err := r.readFile(path) // the name is enough for an unreadable file
		counts := err != nil || !isIgnored(data)
		if counts && !entry.IsDir() {
			fmt.Fprintf(hash, "%q %x\n", relative(dir, path), sha256.Sum256(data))
		}
		return nil
	})
	return fmt.Sprintf("%x", hash.Sum(nil))
}

// shownPath returns the name of a file of the repository in diagnostics.
func (r *repository) shownPath(file string) string {
	return filepath.Join(r.shown, relative(r.root, file))
}

// withoutRoot makes the paths in a message relative to the repository, so that it is the same in each checkout.
func (r *repository) withoutRoot(message string) string {
	return strings.NewReplacer(r.root+string(filepath.Separator), "", r.root, ".", r.staging, "@artifact").Replace(message)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func isWithin(dir, path string) bool { return filepath.IsLocal(relative(dir, path)) }

// relative returns a path relative to a directory, or the path itself if that is impossible.
func relative(dir, path string) string {
	if relative, err := filepath.Rel(dir, path); err == nil {
		return relative
	}
	return path
}

// lexical returns the absolute form of a path that the user named. It resolves only the links of the working directory.
func lexical(path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	dir, _ := os.Getwd() // without it, no relative path can be read
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		dir = resolved
	}
	return filepath.Join(dir, path)
}

// absolute returns the absolute form of a path, without links if it exists.
func absolute(path string) string {
	if resolved, err := filepath.EvalSymlinks(lexical(path)); err == nil {
		return resolved
	}
	return lexical(path)
}
