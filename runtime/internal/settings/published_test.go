package settings

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestInherit(t *testing.T) {
	t.Setenv("CHANCERY_NAMESPACE", "local")
	s, err := Load(pflag.NewFlagSet("", pflag.ContinueOnError))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range publishedNames {
		if _, known := s.origins[name]; !known {
			t.Errorf("%s is not a setting", name)
		}
	}
	err = s.Inherit(map[string]string{"namespace": "remote", "default-listeners": "true", "envoy": "remote"}, "replica")
	if err != nil || s.Namespace != "local" || !s.DefaultListeners || s.Envoy == "remote" {
		t.Errorf("got %+v and %v, want only default-listeners to be inherited", s, err)
	}
	if s.Inherit(map[string]string{"gateway-shared-ports": "x"}, "replica") == nil {
		t.Error("an invalid value was accepted")
	}
}

// localNames are the settings that --cluster does not inherit, by reason.
var localNames = map[string]string{
	"selects the installation": `ambassador-id`,
	"names a file, a program, a URL or an environment variable": `envoy fleet-certificate fleet-key fleet-ca state-dir config-dir
		istio-secret-dir policies policy-key policy-log modules module-keys source-ca policy-token-file policy-pull-secret-file
		jwks-proxy dashboard-url envoy-environment tenant-environment`,
	"belongs to such a setting": `policy-key-id policy-key-scope policy-log-mask`,
	"changes only Envoy's process or bootstrap": `envoy-concurrency envoy-base-id envoy-log-level envoy-outlives drain-time admin-port
		ready-port defer-backend-stats incremental-listeners max-connections envoy-max-heap-mib keep-stalled-streams pool zone node-name
		statsd dogstatsd statsd-host statsd-port statsd-flush-interval statsd-entity-id all-envoy-stats`,
	"changes only the control plane's process": `webhook-address webhook-configuration apiext-address apiext-service validator
		require-validator shutdown-delay shutdown-grace ads-address fleet-address fleet-service control-plane-only reconfig-max-delay
		fast-reconfigure snapshot-address snapshot-external-address accept-snapshots cluster-id log-level log-format max-withdrawn-percent
		audit-record`,
	"changes only the objects that the control plane writes":                          `publish-service publish-addresses gateway-service-annotations`,
	"changes only the backend of the probe routes, and can be the address of one pod": `health-address health-family`,
}

func TestEverySettingIsPublishedOrLocal(t *testing.T) {
	t.Parallel()
	choices := map[string]int{}
	for _, name := range publishedNames {
		choices[name]++
	}
	for _, names := range localNames {
		for _, name := range strings.Fields(names) {
			choices[name]++
		}
	}
	for _, d := range definitions {
		if choices[d.Name] != 1 {
			t.Errorf("list %s once: in publishedNames if it changes how objects are compiled, and otherwise in localNames", d.Name)
		}
		delete(choices, d.Name)
	}
	for name := range choices {
		t.Errorf("%s is not a setting", name)
	}
}

func TestNoPublishedSettingNamesAFileOrAURL(t *testing.T) {
	t.Parallel()
	local := regexp.MustCompile("(?i)`(file|directory|path|url)`|environment variables?")
	for _, d := range definitions {
		if slices.Contains(publishedNames, d.Name) && local.MatchString(d.Usage) {
			t.Errorf("%s is published, but its usage is %q", d.Name, d.Usage)
		}
	}
}

func TestPublishedHasTheSettingsThatChangeListenersAndRoutes(t *testing.T) {
	want := map[string]string{
		"traffic-attribution": "true", "bind-address": "::", "request-headers-timeout": "5s", "tls-handshake-timeout": "7s", "health-port": "9000",
		"route-metrics": "true",
	}
	for name, value := range want {
		t.Setenv((&Definition{Name: name}).Variable(), value)
	}
	s, err := Load(pflag.NewFlagSet("", pflag.ContinueOnError))
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range want {
		if got := s.Published()[name]; got != value {
			t.Errorf("%s is published as %q, want %q", name, got, value)
		}
	}
}
