package discover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/input/checkout"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/load"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Commit reads a command's input as it was at a commit. Unlike the base of a review, it has its own settings, policies and Wasm
// modules. A path that git does not track is the same on both sides.
type Commit struct {
	// Notes name the paths that are the same on both sides.
	Notes []string

	ref        string
	repository *checkout.Repository
	dir        string
	tree       *checkout.Tree
	// reader, input and settings are copies from before the working tree was read, which changes them.
	reader   Reader
	input    session.InputFlags
	settings settings.Settings
}

// CheckOut exports a commit. It must be called before Each.
func (in *Reader) CheckOut(ctx context.Context, ref string) (*Commit, error) {
	defer in.Progress.Begin("checking out " + ref)()
	c := &Commit{ref: ref, reader: *in, input: in.Input, settings: *in.Settings}
	if err := c.export(ctx); err != nil {
		c.Remove()
		return nil, cli.Usage("--base %s: %w", ref, err)
	}
	return c, nil
}

func (c *Commit) export(ctx context.Context) (err error) {
	if c.repository, err = checkout.Open(ctx); err != nil {
		return err
	}
	commit, err := c.repository.Commit(ctx, c.ref)
	if err != nil {
		return err
	}
	temp, err := os.MkdirTemp("", "chancery-base-")
	if err != nil {
		return err
	}
	c.dir = find.RealPath(temp) // kustomize quotes paths without their links.
	c.tree, err = c.repository.ExportSparse(ctx, commit, c.dir)
	return err
}

// Remove deletes the exported files.
func (c *Commit) Remove() {
	_ = os.RemoveAll(c.dir) // a leftover does not affect the result
}

// Labels turns the paths of the exported files into git's REF:PATH.
func (c *Commit) Labels() *strings.Replacer {
	return strings.NewReplacer(c.dir+string(filepath.Separator), c.ref+":", c.dir, c.ref+":.")
}

// Each is Reader.Each for the commit. The session cannot read the working tree afterwards.
func (c *Commit) Each(ctx context.Context, use func(Part) error) error {
	in := &c.reader
	// The notes about the input were printed for the working tree.
	stderr := in.Err
	in.Err = io.Discard
	defer func() { in.Err = stderr }()
	err := c.selectInput(ctx)
	if err == nil {
		err = in.Each(ctx, use)
	}
	if err != nil {
		return cli.Usage("--base %s: %s", c.ref, c.Labels().Replace(err.Error()))
	}
	return nil
}

func (c *Commit) selectInput(ctx context.Context) (err error) {
	in := &c.reader
	in.Input, in.Settings = c.input, &c.settings
	file := cmp.Or(in.settingsFile, settings.File)
	if relative, isTracked := c.repository.Versioned(ctx, file, c.tree); isTracked {
		version := filepath.Join(c.dir, relative)
		if !find.Exists(version) {
			version = ""
		}
		// These flags lack the input flags, which stay those of the working tree.
		if in.Settings, err = LoadFile(in.command.InheritedFlags(), version, cmp.Or(in.settingsDir, ".")); err != nil {
			return err
		}
	}
	in.Paths, in.Values, in.Input.With = c.versions(ctx, in.Paths), c.versions(ctx, in.Values), c.versions(ctx, in.Input.With)
	if !in.HasInput() {
		return errors.New("the commit has none of the paths; pass one that has the manifests, or leave out --base")
	}
	for _, paths := range []*string{&in.Settings.Policies, &in.Settings.Modules} {
		*paths = strings.Join(c.versions(ctx, load.List(*paths)), ",")
	}
	in.Input.Exclude = c.repository.ExtendPatterns(c.tree, in.Input.Exclude)
	in.Input.AllowUnchecked = c.repository.ExtendPatterns(c.tree, in.Input.AllowUnchecked)
	return c.loadPolicies(ctx)
}

// loadPolicies replaces those of the working tree.
func (c *Commit) loadPolicies(ctx context.Context) error {
	in := &c.reader
	supplied, err := in.ReadOldPolicies(ctx, load.List(in.Settings.Policies))
	in.UsePolicies(supplied)
	return err
}

// versions returns the commit's versions of the paths, without those that it lacks.
func (c *Commit) versions(ctx context.Context, paths []string) []string {
	versions, untracked := c.repository.Versions(ctx, paths, c.tree)
	for _, path := range untracked {
		c.Notes = append(c.Notes, fmt.Sprintf("git does not track %s, so the base uses it too. To find its changes, leave out --base.", snapshot.RedactURLs(path)))
	}
	return versions
}
