package evaluate

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators"
)

// admittedRanges returns the status or the allowed ranges of the route a/web.
func admittedRanges(r *translators.Result) string {
	for _, config := range r.Program.RouteConfigs {
		for _, host := range config.VirtualHosts {
			for _, route := range host.Routes {
				switch {
				case route.Own || route.Match.Path != "/web":
				case route.Direct != nil:
					return fmt.Sprint(route.Direct.Status)
				case len(route.Features) == 0:
					return "all"
				default:
					var ranges []string
					for _, allowed := range route.Features[0].Addresses.Allow {
						ranges = append(ranges, allowed.CIDR().String())
					}
					return strings.Join(ranges, " ")
				}
			}
		}
	}
	return "no route"
}

func TestNamedListsDoNotOpenARouteSilently(t *testing.T) {
	t.Parallel()
	lists := func(office, fields string) string {
		return line("Policy", "default/lists", "library: address_lists, match: {kinds: [RoutePolicy]}, parameters: {lists: {office: "+office+"}}, "+fields)
	}
	with := func(metadata, fields string) string {
		return line("RoutePolicy", "a/guard, "+metadata, "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], "+fields)
	}
	guard := func(fields string) string { return with("annotations: {chancery.dev/allow-lists: office}", fields) }
	const nobody = "0.0.0.0/32"
	const unrelated = "labels: {chart: allow-lists, allow-lists: office}, annotations: {example.com/allow-lists: office, channel.dev/allow-lists: office, " +
		"chancery.dev/deny-lists: spam, chancery.dev/allow-lists-applied: extended, checksum/config: abc, note: chancery.dev/allow-lists}"
	const partner = "ipAllow: [203.0.113.0/24]"
	office := lists("[192.0.2.0/24]", "")
	denial := func(onDeny string) string {
		return policyLine("timeouts", "admission", "match: {kinds: [RoutePolicy]}, onDeny: "+onDeny, `deny contains "no" if input.object.spec.timeouts`)
	}
	denied := guard("timeouts: {request: 1s}")
	for name, c := range map[string]struct {
		edits         []string
		want, message string
	}{
		"joined":                 {[]string{office + guard(partner)}, "203.0.113.0/24 192.0.2.0/24", ""},
		"only a list":            {[]string{office + guard("")}, "192.0.2.0/24", ""},
		"empty list":             {[]string{office + guard(""), lists("null", "")}, "0.0.0.0/32", "unknown or empty"},
		"no Policy":              {[]string{guard("")}, nobody, "every client gets 403"},
		"no Policy, own ranges":  {[]string{guard(partner)}, "203.0.113.0/24", "only the ranges in spec.ipAllow"},
		"copied record":          {[]string{with("annotations: {chancery.dev/allow-lists: office, chancery.dev/allow-lists-applied: extended}", "")}, nobody, "every client gets 403"},
		"misspelled key":         {[]string{office + with("annotations: {chancery.dev/allow-list: office}", "")}, nobody, "not applied from this field"},
		"key without a slash":    {[]string{office + with("annotations: {chancery.dev.allow-lists: office}", "")}, nobody, "not applied from this field"},
		"name of the library":    {[]string{office + with("annotations: {chancery.dev/address-lists: office}", "")}, nobody, "not applied from this field"},
		"label":                  {[]string{office + with("labels: {chancery.dev/allow-lists: office}", "")}, nobody, "not applied from this field"},
		"label, own ranges":      {[]string{office + with("labels: {chancery.dev/allow-lists: office}", partner)}, "203.0.113.0/24", "only the ranges in spec.ipAllow"},
		"label and annotation":   {[]string{office + with("labels: {chancery.dev/allow-lists: vpn}, annotations: {chancery.dev/allow-lists: office}", "")}, "192.0.2.0/24", ""},
		"not indented":           {[]string{with("chancery.dev/allow-lists: office", "")}, nobody, "every client gets 403"},
		"not indented, supplied": {[]string{office + with("chancery.dev/allow-lists: office", "")}, "192.0.2.0/24", ""},
		"unrelated keys":         {[]string{office + with(unrelated, "")}, "all", ""},
		"denied with a label":    {[]string{denial("remove") + with("labels: {chancery.dev/allow-lists: office}", "timeouts: {request: 1s}")}, "503", "is rejected"},
		"dry run":                {[]string{office + guard(partner), lists("[192.0.2.0/24]", "enforcement: dryrun")}, "203.0.113.0/24", "only the ranges in spec.ipAllow"},
		"invalid Policy":         {[]string{lists("7", "") + guard("")}, "503", "cannot evaluate"},
		"denied":                 {[]string{office + denial("remove") + denied}, "503", "is rejected"},
		"previous version":       {[]string{office + denial("keepLastGood") + guard(""), denied, lists("[192.0.2.0/25]", "")}, "192.0.2.0/25", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := newSharedCluster(t, false)
			cluster.put(line("Service", "a/web", onePort) + teamRoute("HTTPRoute", "a/web", "a.test", "/web", "web"))
			var r *translators.Result
			for _, edit := range c.edits {
				cluster.put(edit)
				r = cluster.evaluate()
			}
			if got := admittedRanges(r); got != c.want || !strings.Contains(fmt.Sprint(r.Diagnostics), c.message) {
				t.Errorf("got %q, want %q and %q: %v", got, c.want, c.message, r.Diagnostics)
			}
			if c.message == "" && strings.Contains(fmt.Sprint(r.Diagnostics), "CH-ATTACH-071") {
				t.Errorf("the lists are reported as ignored: %v", r.Diagnostics)
			}
		})
	}
}
