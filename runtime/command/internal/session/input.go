package session

import (
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/heap"
	"github.com/chancery-gateway/chancery/runtime/command/internal/setup"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/installation"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/podinput"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
)

// clusterTimeout bounds each request of --cluster.
const clusterTimeout = time.Minute

// InputFlags are the flags that select a command's input.
type InputFlags struct {
	input.Options
	// FromCluster is --cluster.
	FromCluster         bool
	kubeconfig, context string
	// SeparateAdopted is set if the user adopts GatewayClasses for a preview. Each of their Gateways then has its own address, as
	// with the chart. It is not set for classes that the installation of --cluster adopts, whose real settings apply.
	SeparateAdopted bool
	// Checking is set for the check command, in which Wasm modules also validate objects before they are compiled.
	Checking bool
	// AddsTenants is set if the command evaluates Tenants that the input lacks, so that --cluster must list the Pods.
	AddsTenants bool
	// mayLackModules is set if the installation of --cluster can have Wasm modules that the command has not loaded.
	mayLackModules bool
	// DistrustsModules, if set, reports whether a directory must not supply the bundled Wasm modules.
	DistrustsModules func(dir string) bool
	// readPolicies has the names of the policies in PolicySources.
	readPolicies []podinput.Name
	// AssumeSecrets is preview.Options.AssumeSecrets.
	AssumeSecrets bool
	// Replaced are the objects that Read leaves out, because a policy source has a newer version.
	Replaced []snapshot.Ref
	// FailOnGaps makes check exit with 2 for a gap that is neither accepted nor in the baseline.
	FailOnGaps bool
	follow     followFlags
	// assignments are the values of --var.
	assignments []string
	// paths are those that were read.
	paths []string
}

func (sess *Session) withFileFlags(c *cobra.Command) *cobra.Command {
	c.Flags().BoolVarP(&sess.Input.Kustomize, "kustomize", "k", false, "Render the kustomization in each path, or else the top-level kustomizations below it.")
	cli.AddExcludeFlag(c, &sess.Input.Exclude)
	return c
}

// AddPreviewFlags adds the input flags of a command whose result never carries traffic.
func (sess *Session) AddPreviewFlags(c *cobra.Command) *cobra.Command {
	c.Flags().BoolVar(&sess.Input.FromCluster, "cluster", false, "Read the objects of a live cluster. Files override them.")
	c.Flags().StringVar(&sess.Input.kubeconfig, "kubeconfig", "", "Kubeconfig `file` for --cluster.")
	c.Flags().StringVar(&sess.Input.context, "context", "", "Kubeconfig context for --cluster.")
	c.Flags().StringArrayVar(&sess.Input.With, "with", nil, "Manifest `path` with objects that are kept elsewhere, such as the platform's Gateway. Both sides of a diff get them. Can be repeated.")
	c.Flags().StringVar(&sess.Input.DefaultNamespace, "default-namespace", "", "The `namespace` of objects that have none, as in the output of helm template.")
	c.Flags().StringArrayVar(&sess.Input.AllowUnchecked, "allow-unchecked", nil,
		"Accept input that could not be checked, if it matches a `pattern`: KIND/NAMESPACE/NAME or a file's path, with * as a wildcard, or - for empty input. Can be repeated.")
	c.Flags().StringArrayVar(&sess.Input.assignments, "var", nil, "The value of a variable such as ${NAME}, as `NAME=VALUE`. Can be repeated.")
	sess.addFollowFlags(c)
	return sess.withFileFlags(c)
}

// PreparePreview validates the flags of AddPreviewFlags. The settings must be loaded.
func (sess *Session) PreparePreview(c *cobra.Command) (err error) {
	sess.Input.Preview, sess.Input.Assume, sess.Input.SeparateAdopted = true, true, sess.Settings.AdoptGatewayClasses != ""
	if namespace := sess.Input.DefaultNamespace; namespace != "" && len(validation.IsDNS1123Label(namespace)) > 0 {
		return cli.Usage("--default-namespace %q is not a valid name of a namespace", namespace)
	}
	if sess.Input.Vars, err = parseVars(sess.Input.assignments); err != nil {
		return err
	}
	return sess.prepareFollow(c)
}

var variableName = regexp.MustCompile(`^[A-Za-z_][\w-]*$`)

func parseVars(assignments []string) (map[string]string, error) {
	vars := map[string]string{}
	for _, assignment := range assignments {
		name, value, hasValue := strings.Cut(assignment, "=")
		if !hasValue || !variableName.MatchString(name) {
			return nil, cli.Usage("--var %q must be NAME=VALUE, such as DOMAIN=example.com", name)
		}
		vars[name] = value
	}
	return vars, nil
}

// Read returns the objects of the paths.
func (sess *Session) Read(ctx context.Context, paths []string) (*input.Revision, error) {
	all, err := sess.ReadRevisions(ctx, paths)
	if err != nil {
		return nil, err
	}
	in := all[0]
	if len(sess.Input.Replaced) > 0 {
		in.Snapshot = in.Derive(nil, sess.Input.Replaced, in.Findings())
	}
	return in, nil
}

// ReadRevisions returns the objects of each list of paths.
func (sess *Session) ReadRevisions(ctx context.Context, revisions ...[]string) (all []*input.Revision, err error) {
	sess.Input.paths = slices.Concat(revisions...)
	o, what := setup.InputOptions(sess.Env, sess.Input.Options), describe(sess.Input.paths)
	if slices.Contains(o.With, "-") && slices.Contains(sess.Input.paths, "-") {
		return nil, cli.Usage("only one of PATH and --with can be standard input")
	}
	if o.Assume && !sess.Settings.IsSet("default-listeners") {
		sess.Settings.DefaultListeners = true // as in the chart and the install manifest
	}
	if sess.Input.FromCluster {
		if o.Cluster, err = sess.liveCluster(); err != nil {
			return nil, cli.Usage("--cluster: %w", err)
		}
		what = "the cluster"
	} else if sess.Input.kubeconfig != "" || sess.Input.context != "" {
		return nil, cli.Usage("--kubeconfig and --context require --cluster")
	}
	if err := sess.Input.follow.follow(&o, revisions); err != nil {
		return nil, err
	}
	defer sess.Progress.Begin("reading " + what)()
	defer sess.muteKustomize()()
	all, err = input.Load(ctx, o, revisions...)
	if ctx.Err() != nil {
		return nil, cli.Failure("interrupted")
	} else if err != nil {
		return nil, &cli.Status{Code: cli.ExitUsage, Err: err}
	}
	for _, r := range all {
		r.Snapshot, err = sess.withoutUnseenModules(ctx, installation.Of(sess.Settings).Select(r.Snapshot))
		if err != nil {
			return nil, err
		}
		if sess.ChecksClassless {
			r.NameInstalledClass()
		}
	}
	sess.noteUnusedRego(all[len(all)-1])
	var sides []*snapshot.Snapshot
	for _, r := range all {
		sides = append(sides, r.Snapshot)
	}
	heap.Expect(sess.Settings.Policies != "", sides...)
	return all, nil
}

// muteKustomize discards the deprecation warnings that kustomize writes to os.Stderr for each kustomization, without its name.
// With --cluster they stay, because a kubeconfig's login plugin prompts there.
func (sess *Session) muteKustomize() (restore func()) {
	if runsKustomize := sess.Input.Kustomize || sess.Input.follow.enabled; !runsKustomize || sess.Input.FromCluster || !sess.OwnsStderr {
		return func() {}
	}
	original := os.Stderr
	os.Stderr = nil // writing to a nil *os.File returns an error
	return func() { os.Stderr = original }
}

func (sess *Session) liveCluster() (*input.Cluster, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.ExplicitPath = sess.Input.kubeconfig
	loader := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, &clientcmd.ConfigOverrides{CurrentContext: sess.Input.context})
	config, err := setup.RESTConfig(sess.Env, loader)
	if err != nil {
		return nil, err
	}
	config.Timeout, config.WarningHandler = clusterTimeout, rest.NoWarnings{}
	namespace, _, err := loader.Namespace()
	adopts := sess.Settings.AdoptGatewayClasses != "" || sess.Settings.AdoptIngressClasses != ""
	return &input.Cluster{Options: kube.Options{Config: config}, DefaultNamespace: namespace, Configure: sess.configureCluster,
		ExtraKinds: sess.moduleKinds, HasTenants: sess.hasTenants, UnknownPolicies: sess.Input.Checking && adopts}, err
}

// moduleKinds returns the kinds that the Wasm modules of a snapshot read.
func (sess *Session) moduleKinds(ctx context.Context, s *snapshot.Snapshot) ([]snapshot.GroupKind, error) {
	end, err := sess.LoadModules(ctx, s)
	if err != nil {
		return nil, err
	}
	defer end()
	if sess.modules == nil {
		return nil, nil
	}
	return sess.modules.Kinds(), nil
}

func (sess *Session) hasTenants(s *snapshot.Snapshot) bool {
	return sess.Input.AddsTenants || setup.HasTenants(sess.Env, sess.activePolicies, s)
}
