package session

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gitops"
	"github.com/chancery-gateway/chancery/runtime/internal/input/helm"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/runtime/internal/system/redact"
)

// followFlags are --follow and the flags that depend on it.
type followFlags struct {
	enabled, offline  bool
	helm, destination string
	localCopies       []string

	// options are shared by all reads of a command, so that helm does its work once.
	options gitops.Options
}

func (sess *Session) addFollowFlags(c *cobra.Command) {
	f, flags := &sess.Input.follow, c.Flags()
	flags.BoolVar(&f.enabled, "follow", false, "Treat the paths as the entries of one cluster, and render the Flux Kustomizations, Argo CD Applications and charts that they lead to.")
	flags.StringVar(&f.helm, "helm", "", "The `path` of the helm program for --follow, or \"none\". If unset, PATH is searched.")
	flags.BoolVar(&f.offline, "offline", false, "With --follow, download nothing. Charts come from the cache and from --local-copy.")
	flags.StringArrayVar(&f.localCopies, "local-copy", nil, "With --follow, read a repository or chart from a directory, as `URL=DIR`. URL=. names this repository. Can be repeated.")
	flags.StringVar(&f.destination, "destination", "", "With --follow, the `cluster` whose Argo CD Applications are checked, by name or server URL. Defaults to Argo CD's own.")
}

// rejectUnused returns an error for a flag that has no effect without --follow.
func (f *followFlags) rejectUnused(c *cobra.Command) error {
	for _, name := range []string{"helm", "offline", "local-copy", "destination"} {
		if !f.enabled && c.Flags().Changed(name) {
			return cli.Usage("--%s requires --follow", name)
		}
	}
	return nil
}

// prepareFollow validates the flags, and starts to redact the output.
func (sess *Session) prepareFollow(c *cobra.Command) error {
	f := &sess.Input.follow
	if at := settings.FileSource(c.Flag("with")); at != "" {
		if err := gitops.RequireLocal(sess.Input.With); err != nil {
			return cli.Usage("%s: with: %w", at, err)
		}
	}
	if !f.enabled || f.options.Helm != nil { // review can prepare twice
		return nil
	}
	program, err := helm.Find(f.helm)
	if err != nil {
		return cli.Usage("--helm: %w", err)
	}
	f.options = gitops.Options{Helm: &helm.Program{Path: program, Offline: f.offline}, Destination: f.destination, Secrets: new(redact.Secrets)}
	if cache, err := os.UserCacheDir(); err == nil {
		f.options.Helm.CacheDir = filepath.Join(cache, "chancery", "charts")
	}
	for _, assignment := range f.localCopies {
		i := strings.LastIndexByte(assignment, '=') // a URL can have a query
		if i <= 0 || i == len(assignment)-1 {
			return cli.Usage("--local-copy %q must be URL=DIR, such as https://github.com/example/platform=../platform", assignment)
		}
		local := gitops.LocalCopy{URL: assignment[:i], Dir: assignment[i+1:], InRepository: settings.FileSource(c.Flag("local-copy")) != ""}
		f.options.LocalCopies = append(f.options.LocalCopies, local)
	}
	f.options.Progress = func(done, total int) {
		sess.Progress.Rename(fmt.Sprintf("rendered %d of %d Kustomizations, Applications and releases", done, total))
	}
	sess.Redact(f.options.Secrets)
	sess.Input.FailOnGaps = true
	return nil
}

// follow makes the options render the revisions, if --follow is set.
func (f *followFlags) follow(o *input.Options, revisions [][]string) error {
	if !f.enabled || o.Render != nil {
		return nil
	}
	f.options.Input = *o
	follower, err := gitops.New(f.options, revisions...)
	if err != nil {
		return cli.Usage("--follow: %w", err)
	}
	o.Render = follower.Render
	return nil
}
