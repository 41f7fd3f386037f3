package command

import (
	"context"
	"log/slog"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/installation"
	"github.com/chancery-gateway/chancery/runtime/report"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/files"
	"github.com/chancery-gateway/chancery/snapshot/kube"
	"github.com/chancery-gateway/chancery/translators"
)

// clusterTimeout bounds each request of --cluster.
const clusterTimeout = time.Minute

// inputFlags are the flags that select a command's input.
type inputFlags struct {
	input.Options
	cluster             bool
	kubeconfig, context string
	// separateAdopted is set if the user adopts GatewayClasses for a preview. Each of their Gateways then has its own address, as
	// with the chart. It is not set for classes that the installation of --cluster adopts, whose real settings apply.
	separateAdopted bool
	// checking is set for the check command.
	checking bool
	// mayLackModules is set if the installation of --cluster can have Wasm modules that the command has not loaded.
	mayLackModules bool
	// paths are those that were read.
	paths []string
}

func (a *app) withExcludeFlag(c *cobra.Command) *cobra.Command {
	c.Flags().StringArrayVar(&a.input.Exclude, "exclude", nil, "Glob `pattern` of files and directories to ignore. Can be repeated.")
	return c
}

func (a *app) withFileFlags(c *cobra.Command) *cobra.Command {
	c.Flags().BoolVarP(&a.input.Kustomize, "kustomize", "k", false, "Render the kustomization in each path, or else the top-level kustomizations below it.")
	return a.withExcludeFlag(c)
}

// withPreviewFlags adds the input flags of a command whose result never carries traffic.
func (a *app) withPreviewFlags(c *cobra.Command) *cobra.Command {
	c.Flags().BoolVar(&a.input.cluster, "cluster", false, "Read the objects of a live cluster. Files override them.")
	c.Flags().StringVar(&a.input.kubeconfig, "kubeconfig", "", "Kubeconfig `file` for --cluster.")
	c.Flags().StringVar(&a.input.context, "context", "", "Kubeconfig context for --cluster.")
	c.PreRun = func(*cobra.Command, []string) {
		a.input.Preview, a.input.separateAdopted = true, a.settings.AdoptGatewayClasses != ""
	}
	return a.withFileFlags(c)
}

func (a *app) inputOptions() input.Options {
	o := a.input.Options
	o.Stdin = a.in
	o.KeepUnused = o.KeepUnused || a.settings.Policies != "" || a.settings.Modules != ""
	return o
}

// watchFiles returns a source that watches the paths.
func (a *app) watchFiles(paths []string, log *slog.Logger) (*files.Source, error) {
	reader, err := a.inputOptions().Reader()
	if err != nil {
		return nil, err
	}
	return files.New(paths, files.Options{MaxDelay: a.settings.ReconfigMaxDelay, Logger: log, Reader: reader})
}

// read returns the snapshot of the paths.
func (a *app) read(ctx context.Context, paths []string) (*snapshot.Snapshot, error) {
	all, err := a.readRevisions(ctx, paths)
	if err != nil {
		return nil, err
	}
	return all[0], nil
}

func (a *app) readRevisions(ctx context.Context, revisions ...[]string) (all []*snapshot.Snapshot, err error) {
	a.input.paths = slices.Concat(revisions...)
	o, what := a.inputOptions(), describe(a.input.paths)
	if a.input.cluster {
		if o.Cluster, err = a.liveCluster(); err != nil {
			return nil, usage("--cluster: %w", err)
		}
		what = "the cluster"
	} else if a.input.kubeconfig != "" || a.input.context != "" {
		return nil, usage("--kubeconfig and --context require --cluster")
	}
	defer a.progress.begin("reading " + what)()
	defer a.muteKustomize()()
	all, err = input.Load(ctx, o, revisions...)
	if ctx.Err() != nil {
		return nil, failure("interrupted")
	} else if err != nil {
		return nil, &status{exitUsage, err}
	}
	for i, s := range all {
		all[i], err = a.withoutUnseenModules(ctx, installation.Of(a.settings).Select(s))
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// muteKustomize discards the deprecation warnings that kustomize writes to os.Stderr for each kustomization, without its name.
// With --cluster they stay, because a kubeconfig's login plugin prompts there.
func (a *app) muteKustomize() (restore func()) {
	if !a.input.Kustomize || a.input.cluster || !a.ownsStderr {
		return func() {}
	}
	original := os.Stderr
	os.Stderr = nil // writing to a nil *os.File returns an error
	return func() { os.Stderr = original }
}

func (a *app) liveCluster() (*input.Cluster, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = a.input.kubeconfig
	loader := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, &clientcmd.ConfigOverrides{CurrentContext: a.input.context})
	config, err := restConfig(loader)
	if err != nil {
		return nil, err
	}
	config.Timeout, config.WarningHandler = clusterTimeout, rest.NoWarnings{}
	namespace, _, err := loader.Namespace()
	adopts := a.settings.AdoptGatewayClasses != "" || a.settings.AdoptIngressClasses != ""
	return &input.Cluster{Options: kube.Options{Config: config}, DefaultNamespace: namespace, Configure: a.configureCluster,
		ExtraKinds: a.moduleKinds, HasTenants: a.hasTenants, UnknownPolicies: a.input.checking && adopts}, err
}

// moduleKinds returns the kinds that the Wasm modules of a snapshot read.
func (a *app) moduleKinds(ctx context.Context, s *snapshot.Snapshot) ([]snapshot.GroupKind, error) {
	end, err := a.loadModules(ctx, s)
	if err != nil {
		return nil, err
	}
	defer end()
	if a.modules == nil {
		return nil, nil
	}
	return a.modules.Kinds(), nil
}

// reportUnchecked prints the parts of the input that were left out, for commands that do not print all diagnostics.
func (a *app) reportUnchecked(s *snapshot.Snapshot) {
	_ = report.Write(a.err, "text", input.Unchecked(s), report.Options{Colour: terminal(a.err)}) // standard error
}

// compileRevisions compiles the two sides of a diff. With one path, the old side is the cluster alone.
func (a *app) compileRevisions(ctx context.Context, paths []string) (old, now *translators.Result, err error) {
	if err := a.loadPolicies(ctx); err != nil {
		return nil, nil, err
	}
	last := len(paths) - 1
	sides, err := a.readRevisions(ctx, paths[:last], paths[last:])
	if err != nil {
		return nil, nil, err
	}
	if old, _, err = a.evaluate(ctx, a.config(), sides[0], false); err == nil {
		now, _, err = a.evaluate(ctx, a.config(), sides[1], false)
	}
	return old, now, err
}

// reportOptions returns the options for diagnostics about the paths on standard output.
func (a *app) reportOptions(format string, paths []string) report.Options {
	o := report.Options{Colour: terminal(a.out), Version: Version}
	if format == "sarif" {
		o.DefaultFile = append(files.List(paths), "input")[0]
	}
	return o
}
