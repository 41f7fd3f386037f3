package settings

import (
	"cmp"
	"slices"
	"strings"
)

// Group is the settings of one subject.
type Group struct {
	Title    string
	Settings []*Definition
}

// subjects assigns settings to groups. The longest matching name prefix decides, so a new setting joins its relatives.
var subjects = []struct{ title, prefixes string }{
	{"General", ""},
	{"Routing", "adopt- bind- default- gateway- ingress- ipv6- istio- jwks- knative- publish-diagnostics"},
	{"Policies and tenants", "polic tenan source- max-withdrawn-"},
	{"Wasm modules", "module"},
	{"Envoy", "envoy admin- ready- drain- incremental- shared-route- shutdown-"},
	{"Client limits", "max- request- tls- envoy-max- keep-stalled-"},
	{"Validation and xDS", "validator require-validator reconfig- fast- ads- fleet- control-plane-"},
	{"Kubernetes", "single- certs- cluster-domain label- field- update-status publish- webhook- config-dir"},
	{"Health, metrics and logs", "audit- health- log- statsd dogstatsd"},
	{"Only for Emissary's resources and tools", "accept-snapshots apiext- cluster-id disable-strict- emissary- snapshot-"},
}

// Groups returns every setting by subject, sorted by name within each group.
func Groups() []Group {
	groups := make([]Group, len(subjects))
	for i, s := range subjects {
		groups[i].Title = s.title
	}
	byName := func(a, b *Definition) int { return cmp.Compare(a.Name, b.Name) }
	for _, d := range slices.SortedFunc(slices.Values(definitions), byName) {
		best, length := 0, 0
		for i, s := range subjects {
			for prefix := range strings.FieldsSeq(s.prefixes) {
				if strings.HasPrefix(d.Name, prefix) && len(prefix) > length {
					best, length = i, len(prefix)
				}
			}
		}
		groups[best].Settings = append(groups[best].Settings, d)
	}
	return groups
}

// Type returns a short name for the setting's values, such as "duration". As in package flag, a backquoted word in Usage
// takes precedence.
func (d *Definition) Type() string {
	if d.Bool {
		return "bool"
	}
	if parts := strings.Split(d.Usage, "`"); len(parts) > 2 {
		return parts[1]
	}
	return cmp.Or(d.valueType, "string")
}
