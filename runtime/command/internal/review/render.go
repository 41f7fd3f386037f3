package review

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/environment"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gitops"
	"github.com/chancery-gateway/chancery/runtime/internal/input/helm"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// This file implements --render.

// renderedName is the file name of the command's output in positions.
const renderedName = "<output of --render>"

// renderSides runs the command in each side's version of the path.
func (r *reviewer) renderSides(ctx context.Context) (*environment.Layout, error) {
	if len(r.Paths) > 1 || !isDirectory(r.Paths[0]) {
		return nil, errors.New("--render takes one PATH, which is the directory that the command runs in")
	}
	e := environment.Environment{Name: "default"}
	for side, dir := range []string{cmp.Or(r.basePaths()...), r.Paths[0]} {
		if dir == "" {
			continue
		}
		output, err := r.runRenderer(ctx, dir)
		if err != nil {
			return nil, fmt.Errorf("--render failed in %s: %w", []string{"the base", "the working tree"}[side], err)
		}
		e.Sources[side] = []gitops.Source{{Path: renderedName, Output: output}}
	}
	return &environment.Layout{Environments: []environment.Environment{e}}, nil
}

func (r *reviewer) runRenderer(ctx context.Context, dir string) ([]byte, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, r.RenderTimeout, fmt.Errorf("it did not finish within %s; see --render-timeout", r.RenderTimeout))
	defer cancel()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	out, errs := helm.NewOutput("the command", manifest.MaxFile, stop), helm.NewOutput("the command", manifest.MaxFile, stop)
	cmd := exec.CommandContext(ctx, "sh", "-ec", r.Render)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = dir, out, errs, time.Second
	// A time-out must end the children of the shell too.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	err := cmd.Run()
	isObject := func(doc manifest.Document) bool { return document.HeaderOf(doc).Metadata.Name != "" }
	switch message := errs.Bytes(); {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case err != nil:
		const shown = 1000
		return nil, fmt.Errorf("%w: %s", err, printable(string(message[max(0, len(message)-shown):])))
	case !slices.ContainsFunc(manifest.Documents(renderedName, out.Bytes()), isObject):
		return nil, errors.New("it printed no Kubernetes object; the command must write manifests to standard output")
	}
	return out.Bytes(), nil
}

// helmfileHelp returns the step that renders a file with the nearest helmfile, or "" if there is none.
func (r *reviewer) helmfileHelp(file string) string {
	for dir := r.shownPath(file); filepath.IsLocal(dir) && dir != "."; {
		dir = filepath.Dir(dir)
		for _, name := range []string{"helmfile.yaml", "helmfile.yaml.gotmpl", "helmfile.d"} {
			if exists(filepath.Join(r.repository.Root, dir, name)) {
				return "run: chancery review --base " + r.Base + " --render 'helmfile template' " + r.fromWorkingDirectory(dir) + "; or "
			}
		}
	}
	return ""
}
