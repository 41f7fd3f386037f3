package server

import (
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/installation"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
	"github.com/chancery-gateway/chancery/snapshot/source/consul"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
)

// sourceStage is one step of a snapshot's way from the files or the cluster to the compiler.
type sourceStage struct {
	name string
	// needsWatcher is set if the stage asks the cluster for custom kinds. Every earlier stage must then forward modules.Watcher.
	needsWatcher bool
	wrap         func(gateway.Source) (gateway.Source, error)
}

// sourceStages returns the stages in the order in which a snapshot passes them. Each comment gives the reason for the position, and
// the longest wait of the first snapshot. runtime/ARCHITECTURE.md has the same list.
func (srv *process) sourceStages(o *gateway.Options) []sourceStage {
	cluster, _ := o.Source.(*kube.Source) // nil for files
	readsCluster := o.Snapshots
	return []sourceStage{
		// First, so that the other stages treat the objects of all sources alike. Waits for each source, without limit.
		{name: "join", wrap: func(s gateway.Source) (gateway.Source, error) {
			return srv.joinSources(s, o)
		}},
		// Before any stage acts on an object of another installation. Does not wait.
		{name: "installation", wrap: func(s gateway.Source) (gateway.Source, error) {
			return installation.Of(srv.Settings).Filter(s), nil
		}},
		// Before the stages that hide the cluster's watcher. Waits 30 seconds for optional Wasm modules, and without limit for
		// required ones that the previous process did not serve without. Then waits for the kinds that they read, as long as the
		// cluster source does.
		{name: "wasm-modules", needsWatcher: readsCluster, wrap: func(s gateway.Source) (gateway.Source, error) {
			return srv.modules.Extend(s), nil
		}},
		// Before the brake evaluates a snapshot that lacks a Tenant or a platform Policy. Waits for their names, without limit.
		{name: "policy-names", wrap: func(s gateway.Source) (gateway.Source, error) {
			return startHold{s, policyHold{srv.Settings.PlatformNamespaces(), o.Log}}, nil
		}},
		// Before policy-sources, because a revision's review needs a snapshot. Waits 30 seconds for that review.
		{name: "brake", wrap: func(s gateway.Source) (gateway.Source, error) {
			return srv.withBrake(s, o.Log), nil
		}},
		// Before the stages that read Tenants, which --policies can supply. Starts the earlier stages after its first read. Waits
		// 3 seconds for a server that does not respond, and without limit if no revision is stored.
		{name: "policy-sources", wrap: func(s gateway.Source) (gateway.Source, error) {
			return srv.withPolicyUpdates(s, srv.watcher), nil
		}},
		// Needs all Tenants. If they are enforced, waits for the list of Pods, without limit.
		{name: "tenant-pods", wrap: func(s gateway.Source) (gateway.Source, error) {
			return srv.withPods(s, cluster, o.Log), nil
		}},
		// Last, because Tenants from --policies affect its watches. Waits 5 seconds for the endpoints.
		{name: "consul", wrap: func(s gateway.Source) (gateway.Source, error) {
			return consul.New(s, srv.config().ConsulOptions(o.Log)), nil
		}},
	}
}

// chainSources returns a source whose snapshots have passed all stages.
func chainSources(source gateway.Source, stages []sourceStage) (gateway.Source, error) {
	for _, stage := range stages {
		// modules.Extend assumes that any other source has every kind, as files do.
		_, isWatcher := source.(modules.Watcher)
		if stage.needsWatcher && !isWatcher {
			return nil, cli.Failure("internal error: stage %s cannot watch custom kinds, because an earlier stage does not forward modules.Watcher", stage.name)
		}
		wrapped, err := stage.wrap(source)
		if err != nil {
			return nil, err
		}
		source = wrapped
	}
	return source, nil
}
