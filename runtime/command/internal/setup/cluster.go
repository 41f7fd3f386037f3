package setup

import (
	"cmp"
	"errors"
	"log/slog"
	"os"
	"slices"
	"strings"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/chancery-gateway/chancery/policies"
	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
)

// KubeOptions returns the part of the cluster that the settings select.
func KubeOptions(env *cli.Env, config *rest.Config, log *slog.Logger) kube.Options {
	s := env.Settings
	o := kube.Options{Config: config, OwnNamespace: OwnNamespace(s), Knative: s.Knative, LabelSelector: s.LabelSelector, FieldSelector: s.FieldSelector, Logger: log}
	// Policies, Wasm modules, settings and local manifests can also refer to Secrets.
	o.AllSecrets = s.Policies != "" || s.Modules != "" || s.DefaultCertificate != "" || s.AcceptSnapshots || len(ConfigDirs(env)) > 0
	if s.SingleNamespace {
		o.Namespace = s.Namespace
	}
	if s.CertsSingleNamespace {
		o.SecretNamespace = s.Namespace
		o.SecretBinding = s.SecretsRoleBinding
	}
	return o
}

// OwnNamespace returns the namespace that Chancery runs in. It is the pod's namespace unless --namespace is set.
func OwnNamespace(s *settings.Settings) string { return cmp.Or(KnownNamespace(s), s.Namespace) }

// KnownNamespace returns --namespace if it is set, or else the pod's namespace, or "".
func KnownNamespace(s *settings.Settings) string {
	for _, o := range s.Origins() {
		if o.Name == "namespace" && o.Source == "default" {
			return ServiceAccountNamespace()
		}
	}
	return s.Namespace
}

// ServiceAccountNamespace returns the pod's namespace, "" outside of pods. Source: Kubernetes documentation, "Accessing the
// Kubernetes API from a Pod".
func ServiceAccountNamespace() string {
	text, err := os.ReadFile("/var/run/secrets/kubernetes.io/serviceaccount/namespace")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(text))
}

// ClusterConfig returns the client configuration from the kubeconfig file, or else the in-cluster configuration.
func ClusterConfig(env *cli.Env) (*rest.Config, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	return RESTConfig(env, clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules, nil))
}

// RESTConfig returns the client configuration of a kubeconfig loader.
func RESTConfig(env *cli.Env, loader clientcmd.ClientConfig) (*rest.Config, error) {
	config, err := loader.ClientConfig()
	if clientcmd.IsEmptyConfig(err) || errors.Is(err, rest.ErrNotInCluster) {
		return nil, errors.New("no kubeconfig file found, and not running in a pod")
	}
	if err != nil {
		return nil, err
	}
	config.UserAgent = "chancery/" + env.Version
	return config, nil
}

// HasTenants reports whether the snapshot or --policies has a Tenant, readable or not. The strict mode isolates namespaces even without one.
func HasTenants(env *cli.Env, active func() *policies.Supply, s *snapshot.Snapshot) bool {
	if tenancy.Mode(env.Settings.Tenancy) == tenancy.Strict {
		return true
	}
	if active != nil {
		if supply := active(); supply != nil && slices.ContainsFunc(supply.Objects, func(o *snapshot.Object) bool { return o.GroupKind() == policy.KindTenant }) {
			return true
		}
	}
	return s.Len(policy.KindTenant) > 0 || slices.ContainsFunc(policy.Undecoded(s), func(d snapshot.Diagnostic) bool {
		kind, _ := policy.Intended(d.Object.GroupKind())
		return kind == policy.KindTenant
	})
}
