// Package settings reads settings from flags, environment variables and chancery.yaml, in that order of precedence. It accepts
// Emissary's AMBASSADOR_* variables, and records the source of each value.
package settings

import (
	"net/netip"
	"strings"
	"time"
)

// Definition describes one setting: its name as flag and as key of chancery.yaml, and how a text becomes its value.
type Definition struct {
	// Name is the flag and the key; CHANCERY_<NAME> (upper case, "_" for "-") is its environment variable.
	Name string
	// Default is the text of the value that holds when nobody sets one.
	Default string
	// Usage is one line for --help; Want says what a right value looks like, for error messages.
	Usage, Want string
	// Bool settings are flags that need no value.
	Bool bool
	// Environment lists further variables in order of precedence, after CHANCERY_<NAME>.
	Environment []Variable

	valueType string
	read      func(s *Settings, text string) error
	// detect, if set, returns a default that depends on the machine.
	detect func() string
}

// Variable is an environment variable of another program that sets one of ours.
type Variable struct {
	Name string
	// Translate turns its text into ours; keep is false when this text means "as if not set" there. nil takes it as it is.
	Translate func(text string) (value string, keep bool)
}

// definitions in the order in which `settings` prints them.
var definitions = []*Definition{
	text("ambassador-id", "default", "ID of this installation, if a cluster has several. It ignores the routes and classes of other IDs.", func(s *Settings) *string { return &s.AmbassadorID }, "AMBASSADOR_ID"),
	text("namespace", "default", "Namespace that Chancery runs in. With --cluster, a tenant passes its own namespace instead.", func(s *Settings) *string { return &s.Namespace }, "AMBASSADOR_NAMESPACE"),
	flag("single-namespace", "Read objects only from Chancery's namespace.", func(s *Settings) *bool { return &s.SingleNamespace }, Variable{"AMBASSADOR_SINGLE_NAMESPACE", anyText}),
	flag("certs-single-namespace", "Read Secrets only from Chancery's namespace, and from those that have the RoleBinding of --secrets-role-binding.", func(s *Settings) *bool { return &s.CertsSingleNamespace }, Variable{"AMBASSADOR_CERTS_SINGLE_NAMESPACE", anyText}),
	text("secrets-role-binding", "chancery-secrets", "Name of the RoleBinding with which a namespace lets Chancery read its Secrets, if --certs-single-namespace is set.", func(s *Settings) *string { return &s.SecretsRoleBinding }),
	text("label-selector", "", "Label `selector` for the Kubernetes objects to read.", func(s *Settings) *string { return &s.LabelSelector }, "AMBASSADOR_LABEL_SELECTOR"),
	text("field-selector", "", "Field `selector` for the Kubernetes objects to read.", func(s *Settings) *string { return &s.FieldSelector }, "AMBASSADOR_FIELD_SELECTOR"),
	onByDefault("update-status", "Write the status of Kubernetes objects.", func(s *Settings) *bool { return &s.UpdateStatus }, Variable{Name: "AMBASSADOR_UPDATE_MAPPING_STATUS"}),
	text("publish-service", "", "Service (`namespace/name`) whose addresses are published in Ingress status. Its cluster IPs are used if a ClusterIP or NodePort Service has no other address. Defaults to the Service labeled app.kubernetes.io/component=ambassador-service.", func(s *Settings) *string { return &s.PublishService }),
	text("publish-addresses", "", "Comma-separated `list` of IP addresses and hostnames to publish in Ingress status. Overrides --publish-service.", func(s *Settings) *string { return &s.PublishAddresses }),
	prefix("gateway-addresses", "Range of local addresses, such as 10.246.0.0/16, from which each Gateway gets its own. If unset, Gateways share --bind-address.", func(s *Settings) *netip.Prefix { return &s.GatewayAddresses }, "CLUSTER_ANY_RANGE"),
	optionalHostPort("webhook-address", "Listen address of the admission webhook, such as 0.0.0.0:9443. Disabled if unset.", func(s *Settings) *string { return &s.WebhookAddress }),
	flag("webhook-services", "Declare that the API server sends Services to the admission webhook. Otherwise, a policy that denies Services gets a warning in a cluster.",
		func(s *Settings) *bool { return &s.WebhookServices }),
	optionalHostPort("apiext-address", "Listen address of the conversion webhook, such as 0.0.0.0:9444. Disabled if unset. Requires the RBAC rules and Service in beside.yaml.", func(s *Settings) *string { return &s.ApiextAddress }),
	text("apiext-service", "chancery-apiext", "Service in Chancery's namespace that routes to --apiext-address.", func(s *Settings) *string { return &s.ApiextService }),
	address("bind-address", "0.0.0.0", "Address that every listener binds to. :: accepts IPv6 and IPv4.", func(s *Settings) *string { return &s.BindAddress }, "AMBASSADOR_ENVOY_BIND_ADDRESS"),
	flag("disable-strict-label-selectors", "Attach a Mapping to a Host if the hostname or any label matches.", func(s *Settings) *bool { return &s.LooseLabelSelectors }, Variable{Name: "DISABLE_STRICT_LABEL_SELECTORS"}),

	text("envoy", "", "Envoy binary `path`, or \"none\". If unset, PATH is searched, and then the source tree of a bin/chancery that make has built.", func(s *Settings) *string { return &s.Envoy }),
	number("envoy-concurrency", "0", "Number of Envoy worker threads. 0 starts one per core.", 0, 1024, func(s *Settings) *int { return &s.EnvoyConcurrency }, Variable{Name: "ENVOY_CONCURRENCY"}),
	number("envoy-base-id", "0", "Envoy's --base-id. 0 disables hot restart.", 0, 1<<30, func(s *Settings) *int { return &s.EnvoyBaseID }, Variable{Name: "AMBASSADOR_ENVOY_BASE_ID"}),
	choice("envoy-log-level", "error", "Envoy's log level. Its debug and trace lines appear only if --log-level is debug too.", []string{"trace", "debug", "info", "warning", "error", "critical", "off"}, func(s *Settings) *string { return &s.EnvoyLogLevel }, Variable{"AMBASSADOR_DEBUG", debugEnvoy}),
	flag("envoy-outlives", "Keep Envoy running if Chancery crashes, and adopt it on the next start.", func(s *Settings) *bool { return &s.EnvoyOutlives }),
	onByDefault("validator", "Validate changes on a second Envoy, which serves no traffic.", func(s *Settings) *bool { return &s.Validator }),
	flag("require-validator", "Block configuration updates while the validator is unavailable.", func(s *Settings) *bool { return &s.RequireValidator }),
	duration("drain-time", "10m", "Time to drain the connections of a removed listener and to keep unreferenced clusters.", time.Second, 24*time.Hour, func(s *Settings) *time.Duration { return &s.DrainTime }, Variable{"AMBASSADOR_DRAIN_TIME", seconds}),
	duration("shutdown-delay", "0s", "Time to keep accepting connections after SIGTERM fails the readiness check.", 0, time.Hour, func(s *Settings) *time.Duration { return &s.ShutdownDelay }),
	duration("shutdown-grace", "10s", "Time to wait for in-flight requests during shutdown. Limited to --drain-time.", 0, 24*time.Hour, func(s *Settings) *time.Duration { return &s.ShutdownGrace }),

	loopback("ads-address", "127.0.0.1:8003", "Loopback address of the xDS server.", func(s *Settings) *string { return &s.ADSAddress }),
	optionalHostPort("fleet-address", "Listen address for xDS over mutual TLS, for remote Envoy proxies. Disabled if unset.", func(s *Settings) *string { return &s.FleetAddress }),
	text("fleet-certificate", "", "PEM `file` with the server certificate for --fleet-address, or with the client certificate of the proxy command.", func(s *Settings) *string { return &s.FleetCertificate }),
	text("fleet-key", "", "PEM `file` with the private key for --fleet-certificate.", func(s *Settings) *string { return &s.FleetKey }),
	text("fleet-ca", "", "PEM `file` with the CAs that sign the client certificates of remote Envoy proxies, or for the proxy command the control plane's certificate.", func(s *Settings) *string { return &s.FleetCA }),
	number("admin-port", "8001", "Loopback `port` of Envoy's admin interface.", 1, 65535, func(s *Settings) *int { return &s.AdminPort }),
	number("ready-port", "8006", "Loopback `port` of Envoy's ready listener.", 1, 65535, func(s *Settings) *int { return &s.ReadyPort }, Variable{"AMBASSADOR_READY_PORT", readyPort}),
	address("health-address", "0.0.0.0", "Listen address for health checks, diagnostics and metrics.", func(s *Settings) *string { return &s.HealthAddress }, "AMBASSADOR_HEALTHCHECK_BIND_ADDRESS"),
	number("health-port", "8877", "Listen `port` for health checks, diagnostics and metrics. 0 selects a free port.", 0, 65535, func(s *Settings) *int { return &s.HealthPort }, Variable{Name: "AMBASSADOR_HEALTHCHECK_BIND_PORT"}),
	choice("health-family", "any", "IP family of the health server.", []string{"any", "ipv4_only", "ipv6_only"}, func(s *Settings) *string { return &s.HealthFamily }, Variable{"AMBASSADOR_HEALTHCHECK_IP_FAMILY", lower}),

	duration("reconfig-max-delay", "1s", "Maximum time that a change waits to be batched with other changes.", 0, time.Hour, func(s *Settings) *time.Duration { return &s.ReconfigMaxDelay }, Variable{"AMBASSADOR_RECONFIG_MAX_DELAY", seconds}),
	onByDefault("fast-reconfigure", "Compile incrementally, and let the two sides of a comparison share equal work.", func(s *Settings) *bool { return &s.FastReconfigure }, Variable{Name: "AMBASSADOR_FAST_RECONFIGURE"}),
	text("state-dir", defaultStateDir(), "State `directory`, which keeps the last known good configuration across restarts.", func(s *Settings) *string { return &s.StateDir }),

	path("config-dir", "/ambassador/ambassador-config", "Manifest `directory` that entrypoint reads in addition to the cluster. Ignored unless it exists at startup.", func(s *Settings) *string { return &s.ConfigDir },
		Variable{Name: "AMBASSADOR_CONFIG_DIR"}, Variable{"AMBASSADOR_CONFIG_BASE_DIR", inBaseDir}, Variable{"ambassador_root", inBaseDir}),
	path("istio-secret-dir", "", "Istio certificate `directory`. Its cert-chain.pem and key.pem become the Secret istio-certs.", func(s *Settings) *string { return &s.IstioDir }, Variable{Name: "AMBASSADOR_ISTIO_SECRET_DIR"}),
	flag("knative-support", "Serve Knative Ingresses.", func(s *Settings) *bool { return &s.Knative }, Variable{"AMBASSADOR_KNATIVE_SUPPORT", onlyTrue}),
	optionalHostPort("snapshot-address", "Loopback address where entrypoint serves /snapshot, with secrets redacted.", func(s *Settings) *string { return &s.SnapshotAddress }).or("127.0.0.1:9696"),
	optionalHostPort("snapshot-external-address", "Address where entrypoint serves every tenant's objects at /snapshot-external, without authentication or Secret values, such as 0.0.0.0:8005. Disabled if unset.", func(s *Settings) *string { return &s.SnapshotExternalAddress }, Variable{"AMBASSADOR_DISABLE_SNAPSHOT_SERVER", nowhere}),
	flag("accept-snapshots", "Accept Emissary snapshots from local clients at /_internal/v0/watt on the health port.", func(s *Settings) *bool { return &s.AcceptSnapshots }),
	text("cluster-id", "", "Cluster ID in snapshots. If unset, it is derived from a namespace's UID.", func(s *Settings) *string { return &s.ClusterID }, "AMBASSADOR_CLUSTER_ID"),

	text("policies", "", "Comma-separated `list` of policy sources: .rego files, directories, archives, OPA bundles, OCI layouts or URLs.", func(s *Settings) *string { return &s.Policies }),
	text("policy-key", "", "PEM `file` with the public keys that verify policy signatures. Any of them is accepted, and a running gateway follows changes of the file.", func(s *Settings) *string { return &s.PolicyKey }),
	text("policy-key-id", "chancery", "ID of the key that signs the policies.", func(s *Settings) *string { return &s.PolicyKeyID }),
	text("policy-namespaces", "", "Comma-separated `list` of platform namespaces, in addition to Chancery's own. Their Policy and PolicyException objects apply to all tenants. Its names are platform-namespaces and policy-namespaces.", func(s *Settings) *string { return &s.PolicyNamespaces }, "CHANCERY_PLATFORM_NAMESPACES"),
	text("policy-log", "", "Decision log `file`. Each change of a policy decision is appended as a JSON line.", func(s *Settings) *string { return &s.PolicyLog }),
	text("policy-log-mask", "", "Comma-separated `list` of decision log fields to redact: object, tenant, message, path.", func(s *Settings) *string { return &s.PolicyLogMask }),

	text("modules", "", "Watched `directory` of Wasm modules. NAME.json holds the settings and grant of NAME.wasm.", func(s *Settings) *string { return &s.Modules }),
	text("module-keys", "", "Public key `directory` (PEM). Each Wasm module must be signed with one of the keys, and every Rego translator is rejected.", func(s *Settings) *string { return &s.ModuleKeys }),

	choice("log-level", "info", "Chancery's log level.", []string{"debug", "info", "warn", "error"}, func(s *Settings) *string { return &s.LogLevel }, Variable{"AES_LOG_LEVEL", aesLevel}),
	choice("log-format", "text", "Log format.", []string{"text", "json"}, func(s *Settings) *string { return &s.LogFormat }, Variable{"AMBASSADOR_JSON_LOGGING", jsonLogging}),
}

// register adds settings to the table. A feature calls it from the init function of its own file.
func register(more ...*Definition) { definitions = append(definitions, more...) }

// Definitions returns every setting, in the order in which they are documented.
func Definitions() []*Definition { return definitions }

// Variable returns the setting's own environment variable.
func (d *Definition) Variable() string {
	return "CHANCERY_" + strings.ToUpper(strings.ReplaceAll(d.Name, "-", "_"))
}
