package command

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/chancery-gateway/chancery/runtime/gateway"
	"github.com/chancery-gateway/chancery/runtime/settings"
	state "github.com/chancery-gateway/chancery/runtime/status"
	"github.com/chancery-gateway/chancery/snapshot/kube"
)

func (a *app) entrypointCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "entrypoint",
		Short: "Watch a Kubernetes cluster, serve xDS, and run an Envoy",
		Long: `Works like serve, but reads objects from a Kubernetes cluster, using KUBECONFIG or the in-cluster configuration.
It replaces Emissary-ingress's entrypoint and uses the same environment variables, ports and probes.
One replica writes the status of objects.`,
		Example: `  chancery entrypoint
  KUBECONFIG=~/.kube/config chancery entrypoint --envoy none
  AMBASSADOR_ID=internal AMBASSADOR_SINGLE_NAMESPACE=yes AMBASSADOR_NAMESPACE=gateways chancery entrypoint`,
		Args:        argRange(0, 0, ""),
		Annotations: map[string]string{settingsHelp: "all"},
		RunE: func(c *cobra.Command, _ []string) error {
			return a.entrypoint(c.Context(), func(at gateway.Addresses) {
				fmt.Fprintf(a.err, "ready: health on %s, xDS on %s\n", at.Health, at.ADS)
			})
		},
	}
}

// entrypoint runs the gateway over a cluster until ctx ends.
func (a *app) entrypoint(ctx context.Context, ready func(gateway.Addresses)) error {
	s := a.settings
	log := newLogger(a.err, s.LogLevel, s.LogFormat)
	config, err := clusterConfig()
	if err != nil {
		return usage("entrypoint needs a Kubernetes cluster: %w; set KUBECONFIG, or use \"chancery serve PATH...\" with manifests in files", err)
	}
	o := a.kubeOptions(config, log)
	sum := sha256.Sum256([]byte(config.Host + "\x00" + s.AmbassadorID + "\x00" + o.Namespace))
	o.StateDir = filepath.Join(s.StateDir, "cluster-"+hex.EncodeToString(sum[:6]))
	source, err := kube.New(o)
	if err != nil {
		return &status{exitUsage, err}
	}
	g := gateway.Options{
		Source: source, ClusterStale: source.Stale, Snapshots: true, StateDir: o.StateDir, Log: log, Ready: ready,
	}
	if s.UpdateStatus {
		options := state.Options{Config: config, ID: s.AmbassadorID, Namespace: ownNamespace(s), Log: log,
			PublishService: s.PublishService, PublishAddresses: list(s.PublishAddresses), Knative: s.Knative, ClusterDomain: s.ClusterDomain,
			PlatformNamespaces: s.PlatformNamespaces(), SingleNamespace: s.SingleNamespace, Settings: s.Published()}
		options.WatchesServices = func(namespace string) bool {
			return s.LabelSelector == "" && s.FieldSelector == "" && (!s.SingleNamespace || namespace == s.Namespace)
		}
		if s.ProvisionsServices() {
			if options.Namespace != s.Namespace {
				return usage("--gateway-service-template requires --namespace=%s, the namespace of this pod", options.Namespace)
			}
			options.ServiceTemplate, options.LabelSelector = s.GatewayServiceTemplate, s.LabelSelector
			options.ServiceAnnotations = list(s.GatewayServiceAnnotations)
		}
		writer, err := state.New(options)
		if err != nil {
			return failure("statuses: %w", err)
		}
		g.Observe = func(o gateway.Observation) {
			writer.Observe(state.Observation{Snapshot: o.Result.Snapshot, Findings: o.Findings, Statuses: o.Result.Statuses, Answered: o.Answered, Program: o.Result.Program,
				Result: o.Result, Outdated: a.modules.Outdated(), LiveDigests: a.modules.LiveDigests()})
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
	if err := a.joinReplicas(ctx, config, &g); err != nil {
		return err
	}
	g.Replica.Kinds = source.KindsInUse
	source.RequireKinds(g.Replica.PeerServes)
	if s.FleetService != "" {
		stop, err := a.issueFleetCertificates(ctx, config, &g)
		if err != nil {
			return err
		}
		defer stop()
	}
	if s.ApiextAddress != "" {
		end, err := a.startConversionWebhook(ctx, config, log)
		if err != nil {
			return err
		}
		defer end()
	}
	if s.WebhookAddress != "" {
		end, err := a.startAdmissionWebhook(ctx, config, &g)
		if err != nil {
			return err
		}
		defer end()
	}
	return a.gateway(ctx, g)
}

// kubeOptions returns the part of the cluster that the settings select.
func (a *app) kubeOptions(config *rest.Config, log *slog.Logger) kube.Options {
	s := a.settings
	o := kube.Options{Config: config, OwnNamespace: ownNamespace(s), Knative: s.Knative, LabelSelector: s.LabelSelector, FieldSelector: s.FieldSelector, Logger: log}
	// Policies, Wasm modules, settings and local manifests can also refer to Secrets.
	o.AllSecrets = s.Policies != "" || s.Modules != "" || s.DefaultCertificate != "" || s.AcceptSnapshots || len(a.configDirs()) > 0
	if s.SingleNamespace {
		o.Namespace = s.Namespace
	}
	if s.CertsSingleNamespace {
		o.SecretNamespace = s.Namespace
	}
	return o
}

// ownNamespace returns the namespace that Chancery runs in. It is the pod's namespace unless --namespace is set.
func ownNamespace(s *settings.Settings) string { return cmp.Or(knownNamespace(s), s.Namespace) }

// knownNamespace returns --namespace if it is set, or else the pod's namespace, or "".
func knownNamespace(s *settings.Settings) string {
	for _, o := range s.Origins() {
		if o.Name == "namespace" && o.Source == "default" {
			return serviceAccountNamespace()
		}
	}
	return s.Namespace
}

// serviceAccountNamespace returns the pod's namespace, "" outside of pods. Source: Kubernetes documentation, "Accessing the
// Kubernetes API from a Pod".
func serviceAccountNamespace() string {
	text, err := os.ReadFile("/var/run/secrets/kubernetes.io/serviceaccount/namespace")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(text))
}

// clusterConfig returns the client configuration from the kubeconfig file, or else the in-cluster configuration.
func clusterConfig() (*rest.Config, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	return restConfig(clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, nil))
}

func restConfig(loader clientcmd.ClientConfig) (*rest.Config, error) {
	config, err := loader.ClientConfig()
	if clientcmd.IsEmptyConfig(err) || errors.Is(err, rest.ErrNotInCluster) {
		return nil, errors.New("no kubeconfig file found, and not running in a pod")
	}
	if err != nil {
		return nil, err
	}
	config.UserAgent = "chancery/" + Version
	return config, nil
}
