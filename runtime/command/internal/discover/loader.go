// Package discover reads a repository without flags that describe it. It finds the environments, assumes the chart's installation,
// adopts the classes of other gateways and loads their Wasm modules. review and --discover share it, so that they agree.
package discover

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/checkout"
	"github.com/chancery-gateway/chancery/runtime/internal/input/environment"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gitops"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// Options select the input.
type Options struct {
	Paths []string
	// Values replaces the values files of each chart.
	Values []string
	// Render is a shell command that prints the manifests, or "".
	Render        string
	RenderTimeout time.Duration
}

// Loader reads the working tree, and for a review also the base.
type Loader struct {
	Options
	Session    *session.Session
	Command    *cobra.Command
	Repository *checkout.Repository
	// HasNamedPaths is set unless Paths is the default.
	HasNamedPaths bool
	// BaseDir has the files of the base, or is "".
	BaseDir string
	// InRepository returns a path relative to the repository's root, and whether each side has its own version.
	InRepository func(ctx context.Context, path string) (string, bool)

	follower *gitops.Follower
	// unrendered is Layout.Unrendered.
	unrendered []string
	// skippedLinks has paths from the repository's root as its keys.
	skippedLinks sync.Map
}

// Environments returns nil if the paths are read as they are. It then prepares the session for that, and returns the flags
// that it has assumed.
func (l *Loader) Environments(ctx context.Context) (layout *environment.Layout, defaults []string, err error) {
	in := &l.Session.Input
	in.Checking, in.AssumeSecrets = true, true
	in.SkipsLink = l.skipsLink
	in.DistrustsModules = func(dir string) bool { return l.mayBeChanged(ctx, dir) }
	in.HasModules = true // the input decides later whether a bundled one is loaded
	if layout, err = l.findEnvironments(ctx); layout != nil || err != nil {
		return layout, nil, err
	}
	if l.followsByDefault() {
		defaults, err = []string{"--follow"}, l.Command.Flag("follow").Value.Set("true")
	}
	return nil, defaults, cmp.Or(err, l.Session.PreparePreview(l.Command))
}

func (l *Loader) findEnvironments(ctx context.Context) (layout *environment.Layout, err error) {
	if l.Render == "" && len(l.Values) == 0 && l.namesItsInput() {
		return nil, nil
	}
	for _, path := range slices.Concat(l.Paths, l.Values) {
		if !find.Exists(path) {
			return nil, cli.Usage("%s: no such file or directory", path)
		}
	}
	follow := l.Command.Flag("follow").Value
	configured := follow.String()
	if err := cmp.Or(follow.Set("true"), l.Session.PreparePreview(l.Command)); err != nil {
		return nil, err
	}
	defer l.Session.Progress.Begin("finding the environments")()
	layoutOf := l.search
	if l.Render != "" {
		layoutOf = l.renderSides
	}
	trees := [][]string{{l.BaseDir}, {"."}}
	if l.BaseDir == "" {
		trees = [][]string{l.Paths, l.Paths} // The first only keeps the index of the Head.
	}
	err = l.Session.WithFollower(trees, func(f *gitops.Follower) (err error) {
		l.follower = f
		layout, err = layoutOf(ctx)
		return err
	})
	if err != nil {
		return nil, cli.Usage("%w", err)
	}
	l.unrendered = layout.Unrendered
	l.Session.Input.Texts = layout.Texts
	if layout.Environments == nil {
		return nil, follow.Set(configured)
	}
	return layout, nil
}

// namesItsInput reports whether the arguments select one cluster or overlay, or a way to read the paths.
func (l *Loader) namesItsInput() bool {
	isSet := func(name string) bool {
		flag := l.Command.Flag(name)
		return flag.Changed || settings.FileSource(flag) != ""
	}
	isOverlay := func(path string) bool { return files.KustomizationFile(path) != "" }
	// "follow: true" in the settings file does not make the whole repository one cluster.
	follow := l.Command.Flag("follow")
	followsRoot := !follow.Changed && follow.Value.String() == "true" && l.fromRoot(l.Paths[0]) == "."
	if isSet("follow") && !followsRoot {
		return true
	}
	// Without -k, a kustomization in --with can only be read as written.
	if slices.ContainsFunc([]string{"kustomize", "cluster", "destination"}, isSet) || slices.ContainsFunc(l.Session.Input.With, isOverlay) {
		return true
	}
	if !l.HasNamedPaths {
		return false
	}
	return !slices.ContainsFunc(l.decidingPaths(), func(path string) bool { return find.IsDirectory(path) && !isOverlay(path) })
}

// followsByDefault reports whether the paths need rendering.
func (l *Loader) followsByDefault() bool {
	flag := l.Command.Flag("follow")
	if flag.Changed || settings.FileSource(flag) != "" {
		return false
	}
	paths := l.decidingPaths()
	// An overlay that only names ../base has no route as written. Unlike -k, --follow renders it without downloads.
	isPlain := func(path string) bool { return files.KustomizationFile(path) == "" }
	areOverlays := !l.Session.Input.Kustomize && !slices.ContainsFunc(paths, isPlain)
	return areOverlays || find.HasDeployer(paths, l.Session.Input.Texts)
}

// decidingPaths returns the paths that decide how all are read. The base decides, so that a change cannot turn rendering off.
func (l *Loader) decidingPaths() []string {
	if paths := l.BasePaths(); len(paths) > 0 {
		return paths
	}
	return l.Paths
}

func (l *Loader) search(ctx context.Context) (*environment.Layout, error) {
	exclude, err := find.Excluder(l.Session.Input.Exclude)
	if err != nil {
		return nil, err
	}
	o := environment.Options{Follower: l.follower, OnlyHead: l.BaseDir == ""}
	for _, path := range l.Paths {
		o.Paths = append(o.Paths, l.fromRoot(path))
	}
	for _, path := range l.Values {
		file, isVersioned := l.InRepository(ctx, path)
		if !isVersioned {
			file, _ = filepath.Abs(path) // git has found the working directory
		}
		o.Values = append(o.Values, file)
	}
	isPolicySource := map[string]bool{}
	for _, source := range l.Session.Input.PolicySources {
		isPolicySource[l.fromRoot(source)] = true
	}
	o.Excludes = func(root, path string) bool {
		matches := exclude != nil && exclude(l.Repository.FromWorkingDirectory(root), l.Repository.FromWorkingDirectory(path))
		return matches || isPolicySource[path] || l.belongsToTool(ctx, path)
	}
	return environment.Find(ctx, o)
}

// belongsToTool reports whether a directory is a clone, or a hidden one that git ignores, such as .terraform. In a review, the base
// shows that instead.
func (l *Loader) belongsToTool(ctx context.Context, path string) bool {
	dir := filepath.Join(l.Repository.Root, path)
	if l.BaseDir != "" || !find.IsDirectory(dir) {
		return false
	}
	isIgnored := strings.HasPrefix(filepath.Base(path), ".") && !l.Repository.MayCommit(ctx, path)
	return isIgnored || find.IsDirectory(filepath.Join(dir, ".git"))
}

// SessionFor returns a session that reads one environment. It has its own settings, because the defaults depend on the input.
func (l *Loader) SessionFor(e environment.Environment) *session.Session {
	sess, follower := l.Session.Fork(), l.follower.ForDestination(e.Destination, e.Destinations)
	sess.Input.IsPart = true
	sess.Input.Render = func(ctx context.Context, paths []string) (*input.Rendering, error) {
		return follower.RenderSources(ctx, l.sideOf(paths), e.Sources[l.sideOf(paths)])
	}
	return sess
}

// RootOf returns the real path of the tree that has Paths or BasePaths.
func (l *Loader) RootOf(paths []string) string { return l.follower.Root(l.sideOf(paths)) }

func (l *Loader) sideOf(paths []string) int {
	if slices.Equal(paths, l.Paths) {
		return environment.Head
	}
	return environment.Base
}

// BasePaths returns the merge base's versions of the paths, without those that it lacks.
func (l *Loader) BasePaths() (paths []string) {
	if l.BaseDir == "" {
		return nil
	}
	for _, path := range l.Paths {
		if version := filepath.Join(l.BaseDir, l.Repository.Prefix, path); find.Exists(version) {
			paths = append(paths, version)
		}
	}
	return paths
}

// fromRoot returns a path relative to the repository's root, unless it is outside.
func (l *Loader) fromRoot(path string) string {
	if relative, inside := l.Repository.Locate(path); inside {
		return relative
	}
	return path
}
