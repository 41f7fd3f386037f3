package server

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/setup"
	"github.com/chancery-gateway/chancery/runtime/internal/load"
	"github.com/chancery-gateway/chancery/runtime/internal/server/auditlog"
	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
	state "github.com/chancery-gateway/chancery/runtime/internal/server/status"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
)

func (srv *process) entrypointCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "entrypoint",
		Short: "Watch a Kubernetes cluster, serve xDS, and run an Envoy",
		Long: `Works like serve, but reads objects from a Kubernetes cluster, using KUBECONFIG or the in-cluster configuration.
One replica writes the status of objects.`,
		Example: `  chancery entrypoint
  KUBECONFIG=~/.kube/config chancery entrypoint --envoy none
  chancery entrypoint --namespace gateways --single-namespace`,
		Args:        cli.ArgRange(0, 0, ""),
		Annotations: map[string]string{cli.SettingsHelp: "all"},
		RunE: func(c *cobra.Command, _ []string) error {
			return srv.entrypoint(c.Context(), func(at gateway.Addresses) {
				fmt.Fprintf(srv.Err, "ready: health on %s, xDS on %s\n", at.Health, at.ADS)
			})
		},
	}
}

// entrypoint runs the gateway over a cluster until ctx ends.
func (srv *process) entrypoint(ctx context.Context, ready func(gateway.Addresses)) error {
	s := srv.Settings
	log := startLog(srv.Env)
	config, err := setup.ClusterConfig(srv.Env)
	if err != nil {
		return cli.Usage("entrypoint needs a Kubernetes cluster: %w; set KUBECONFIG, or use \"chancery serve PATH...\" with manifests in files", err)
	}
	o := setup.KubeOptions(srv.Env, config, log)
	sum := sha256.Sum256([]byte(config.Host + "\x00" + s.AmbassadorID + "\x00" + o.Namespace))
	dir, removeTemporary, err := writableStateDir(filepath.Join(s.StateDir, "cluster-"+hex.EncodeToString(sum[:6])), log)
	if err != nil {
		return err
	}
	defer removeTemporary()
	o.StateDir = dir
	// Unlike a single list, a running source can follow what files, policies and settings name.
	hasOtherSources := o.AllSecrets
	o.AllSecrets = s.Modules != "" || s.AcceptSnapshots
	source, err := kube.New(o)
	if err != nil {
		return &cli.Status{Code: cli.ExitUsage, Err: err}
	}
	if hasOtherSources {
		platform := s.PlatformNamespaces()
		source.ReadAllSecretsWhile(func(o *snapshot.Object) bool { return computesSecretNames(o, platform) })
	}
	g := gateway.Options{
		Source: source, ClusterStale: source.Stale, ClusterBehind: source.Behind, Snapshots: true, StateDir: o.StateDir, Log: log, Ready: ready,
	}
	var election auditlog.Election
	if s.UpdateStatus {
		options := state.Options{Config: config, ID: s.AmbassadorID, Namespace: setup.OwnNamespace(s), Log: log,
			PublishService: s.PublishService, PublishAddresses: load.List(s.PublishAddresses), Knative: s.Knative, ClusterDomain: s.ClusterDomain,
			PlatformNamespaces: s.PlatformNamespaces(), SingleNamespace: s.SingleNamespace, Settings: s.Published()}
		options.HasPolicySources, options.Statuses = s.Policies != "", source.Statuses
		options.Coverage = srv.coverage
		options.PodTranslators = srv.podTranslators
		options.WatchesServices = func(namespace string) bool {
			return s.LabelSelector == "" && s.FieldSelector == "" && (!s.SingleNamespace || namespace == s.Namespace)
		}
		if s.ProvisionsServices() {
			if options.Namespace != s.Namespace {
				return cli.Usage("--gateway-service-template requires --namespace=%s, the namespace of this pod", options.Namespace)
			}
			options.ServiceTemplate, options.LabelSelector = s.GatewayServiceTemplate, s.LabelSelector
			options.ServiceAnnotations = load.List(s.GatewayServiceAnnotations)
		}
		writer, err := state.New(options)
		if err != nil {
			return cli.Failure("statuses: %w", err)
		}
		election = writer
		source.OnStatusChange(writer.StatusChanged)
		g.Observe = func(o gateway.Observation) {
			writer.Observe(state.Observation{Snapshot: o.Result.Snapshot, Findings: o.Findings, Statuses: o.Result.Statuses, Answered: o.Answered, Program: o.Result.Program,
				ConnectedPools: o.ConnectedPools, Newest: o.Newest, LostHosts: o.LostHosts, LostGuards: o.LostGuards,
				Policies: srv.activeSet(), Exceptions: srv.exceptions(), Result: o.Result,
				Outdated: srv.modules.Outdated(), LiveDigests: srv.modules.LiveDigests(), CustomKinds: srv.customKinds(source)})
		}
		writing, end := context.WithCancel(context.WithoutCancel(ctx))
		ended := make(chan error, 1)
		go func() { ended <- writer.Run(writing) }()
		defer func() {
			end() // also releases the Lease, so that another replica need not wait for it to expire
			if err := <-ended; err != nil {
				log.Error("status writer failed", "error", err)
			}
		}()
	}
	if s.AuditRecord {
		pod, _ := os.Hostname() // "" if unknown
		out := srv.Err
		if srv.LogQueue != nil { // The record has its own queue, which drops no routes or rules.
			out = srv.LogQueue.Out
		}
		srv.audit = auditlog.New(out, pod)
		g.Recorder = srv.audit
		g.Collectors = append(g.Collectors, srv.audit.Dropped)
		stop := srv.audit.Start(election, log)
		defer stop()
	}
	if err := srv.joinReplicas(ctx, config, &g); err != nil {
		return err
	}
	srv.secrets = srv.mentionSecrets(source, g.Replica)
	g.Replica.Kinds = source.KindsInUse
	source.RequireKinds(g.Replica.PeerServes)
	if s.FleetService != "" {
		stop, err := srv.issueFleetCertificates(ctx, config, &g)
		if err != nil {
			return err
		}
		defer stop()
	}
	if s.ApiextAddress != "" {
		end, err := srv.startConversionWebhook(ctx, config, log)
		if err != nil {
			return err
		}
		defer end()
	}
	if s.WebhookAddress != "" {
		end, err := srv.startAdmissionWebhook(ctx, config, source, &g)
		if err != nil {
			return err
		}
		defer end()
	}
	return srv.gateway(ctx, g)
}
