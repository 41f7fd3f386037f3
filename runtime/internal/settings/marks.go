package settings

import (
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// Mark is the subject that a setting decides. In a pull request, the edit of a setting needs an approval unless it is Harmless.
type Mark string

// The marks.
const (
	Harmless Mark = "harmless"
	// DecidesAccess marks the settings that select the objects to serve, and the clients that reach a port or a page.
	DecidesAccess Mark = "access"
	// DecidesRules marks the settings that select, verify, enforce or record policies and translators.
	DecidesRules Mark = "rules"
	// DecidesTenancy marks the settings that separate the platform from its teams, and one team from another.
	DecidesTenancy Mark = "tenancy"
)

// marks has the names of all settings.
var marks = map[Mark][]string{
	DecidesAccess: strings.Fields(`
		accept-snapshots adopt-gateway-classes adopt-ingress-classes ambassador-id bind-address config-dir default-certificate
		default-listeners disable-strict-label-selectors emissary-ingress-behavior field-selector fleet-address fleet-ca fleet-service
		gateway-addresses gateway-service-annotations gateway-service-template gateway-shared-ports health-address jwks-proxy
		knative-support label-selector publish-diagnostics serve-without-sni single-namespace snapshot-address
		snapshot-external-address update-status`),
	DecidesRules: strings.Fields(`
		audit-record ignore-other-installations max-withdrawn-percent module-keys modules policies policy-key policy-key-id
		policy-key-scope policy-log policy-log-mask source-ca webhook-address webhook-configuration webhook-services`),
	DecidesTenancy: strings.Fields(`
		certs-single-namespace cluster-domain envoy-environment external-name-backends ingress-secret-namespaces namespace
		policy-namespaces secrets-role-binding tenancy tenant-environment`),
	Harmless: strings.Fields(`
		admin-port ads-address all-envoy-stats apiext-address apiext-service cluster-id contact control-plane-only dashboard-url
		defer-backend-stats dogstatsd drain-time envoy envoy-base-id envoy-concurrency envoy-log-level envoy-max-heap-mib
		envoy-outlives fast-reconfigure
		fleet-certificate fleet-key health-family health-port incremental-listeners ipv6-only istio-secret-dir keep-stalled-streams
		log-format log-level max-connections node-name policy-pull-secret-file policy-token-file pool publish-addresses
		publish-service ready-port reconfig-max-delay request-headers-timeout require-validator route-metrics shared-route-configs
		shutdown-delay shutdown-grace state-dir statsd statsd-entity-id statsd-flush-interval statsd-host statsd-port
		tls-handshake-timeout traffic-attribution validator zone zone-routing`),
}

// Mark returns "" for a setting that the table lacks.
func (d *Definition) Mark() Mark {
	for mark, names := range marks {
		if slices.Contains(names, d.Name) {
			return mark
		}
	}
	return ""
}

// WithVariable returns the setting that a variable of Chancery or Emissary sets, or nil. It ignores the names that other programs use too.
func WithVariable(name string) *Definition {
	if !strings.HasPrefix(name, "CHANCERY_") && !strings.HasPrefix(name, "AMBASSADOR_") {
		return nil
	}
	isNamed := func(v Variable) bool { return v.Name == name }
	for _, d := range definitions {
		if d.Variable() == name || slices.ContainsFunc(d.Environment, isNamed) {
			return d
		}
	}
	return nil
}

// Decision is the text that a process has for a setting that is not Harmless.
type Decision struct {
	Mark Mark
	Text string
	// Variable has set the text. It is "" for a flag and for the default.
	Variable string
	IsFlag   bool
}

// DecisionsOf returns the decisions of another process, by the names of their flags. It validates no value.
func DecisionsOf(args []string, variables map[string]string) map[string]Decision {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	AddFlags(flags)
	_ = flags.Parse(args) // With an invalid flag, the process does not start.
	// The settings file can have any setting.
	decisions := map[string]Decision{"config": (&Definition{Name: "config"}).decide(DecidesRules, flags, variables)}
	for _, d := range definitions {
		if mark := d.Mark(); mark != Harmless {
			decisions[d.FlagName()] = d.decide(mark, flags, variables)
		}
	}
	return decisions
}

func (d *Definition) decide(mark Mark, flags *pflag.FlagSet, variables map[string]string) Decision {
	if flag := flags.Lookup(d.Name); flag.Changed {
		return Decision{Mark: mark, Text: flagText(flag), IsFlag: true}
	}
	for _, v := range append([]Variable{{Name: d.Variable()}}, d.Environment...) {
		text := variables[v.Name]
		isSet := text != ""
		if isSet && v.Translate != nil {
			text, isSet = v.Translate(text)
		}
		if isSet {
			return Decision{Mark: mark, Text: text, Variable: v.Name}
		}
	}
	return Decision{Mark: mark, Text: d.Default}
}
