package admission

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func ownObject(kind, metadata, spec string) string {
	return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: %s, metadata: {name: p, %s}, spec: {%s}}`, kind, metadata, spec)
}

func TestEmptyGuardOfClientSideApplyIsRejected(t *testing.T) {
	const exception = `policy: rule, owner: o, reason: r, expires: "2099-01-01T00:00:00Z", target: {kind: Mapping, namespace: shop, name: m, %s}`
	for name, x := range map[string]struct{ kind, spec, applied, sent, rejected string }{
		"guard":         {"RoutePolicy", "%s", "ipAllow: null", "", "spec.ipAllow: the field has no value"},
		"condition":     {"RoutePolicy", "authorization: {allow: [{addresses: [192.0.2.1], %s}]}", "claims: null", "", "allow[0].claims"},
		"scope":         {"PolicyException", exception, "paths: null", "", "spec.target.paths"},
		"setting":       {"RoutePolicy", "%s", "cors: null", "", ""},
		"rate limit":    {"RoutePolicy", "%s", "localRateLimit: null", "", ""},
		"patched since": {"RoutePolicy", "%s", "ipAllow: null", "ipAllow: [192.0.2.1]", ""},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, policyWith("library: require_auth"))
			manifest := c.json(ownObject(x.kind, "namespace: edge", fmt.Sprintf(x.spec, x.applied)))
			metadata := fmt.Sprintf("namespace: edge, annotations: {kubectl.kubernetes.io/last-applied-configuration: %q}", manifest)
			spec := fmt.Sprintf(x.spec, x.sent)
			sent := ownObject(x.kind, metadata, spec)
			c.expect(sent, "", x.rejected == "", x.rejected)
			c.expect(sent, ownObject(x.kind, "namespace: edge", spec), x.rejected == "", x.rejected)
			// A patch leaves the annotation as it is.
			c.expect(ownObject(x.kind, metadata+", labels: {a: b}", spec), sent, true, "")
		})
	}
}

func TestNewPolicyKeepsItsGuardsDespiteAnEmptyDenyList(t *testing.T) {
	t.Parallel()
	const (
		office, login = "ipAllow: [192.0.2.1], ", "basicAuth: {secretRef: {name: users}}, "
		warning       = "spec.ipDeny: the field has no value, so the policy is stored without it"
		noValue       = ": the field has no value"
	)
	for name, x := range map[string]struct {
		sent, dropped string
		allowed       bool
		want          string
	}{
		"allow list":            {office, "ipDeny: null", true, warning},
		"login":                 {login, "ipDeny: null", true, warning},
		"no other guard":        {"", "ipDeny: null", false, "spec.ipDeny" + noValue},
		"only a rate limit":     {"localRateLimit: {requests: 1, unit: Second}, ", "ipDeny: null", false, "spec.ipDeny" + noValue},
		"only restricted paths": {"restrictedPaths: {prefixes: [/a]}, ", "ipDeny: null", true, warning},
		"an invalid JWT":        {"jwt: {optional: true}, ", "ipDeny: null", true, "spec.jwt.providers"},
		"invalid allow list":    {"ipAllow: [x], ", "ipDeny: null", true, "spec.ipAllow"},
		"allow list of nothing": {"ipAllow: [], ", "ipDeny: null", true, "spec.ipAllow"},
		"null in the object":    {office + "ipDeny: null, ", "", true, "spec.ipDeny" + noValue},
		"empty allow list":      {"ipDeny: [192.0.2.1], ", "ipAllow: null", false, "spec.ipAllow" + noValue},
		"both lists empty":      {login, "ipAllow: null, ipDeny: null", false, "spec.ipAllow" + noValue},
		"empty login":           {office, "jwt: null, ipDeny: null", false, "spec.jwt" + noValue},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, mappings.route("name: m, namespace: shop", "/"))
			apply := func(labels string) string {
				spec := "targetRefs: [{group: getambassador.io, kind: Mapping, name: m}], " + x.sent
				manifest := c.json(ownObject("RoutePolicy", "namespace: shop, "+labels, spec+x.dropped))
				annotations := fmt.Sprintf("annotations: {kubectl.kubernetes.io/last-applied-configuration: %q}, ", manifest)
				return ownObject("RoutePolicy", "namespace: shop, "+annotations+labels, spec)
			}
			stored := apply("")
			c.expect(stored, "", x.allowed, x.want)
			if x.want != warning {
				return
			}
			c.store(stored)
			c.expect(stored, stored, true, "")
			c.expect(strings.Replace(stored, "name: p,", "name: p, labels: {a: b},", 1), stored, true, "")
			c.expect(apply("labels: {a: b}"), stored, false, "spec.ipDeny"+noValue)
		})
	}
}

func TestRejectionSaysHowToGoOn(t *testing.T) {
	const target = "targetRefs: [{group: getambassador.io, kind: Mapping, name: m}], "
	policy := func(spec string) string { return ownObject("RoutePolicy", "namespace: shop", spec) }
	droppedNull := `annotations: {kubectl.kubernetes.io/last-applied-configuration: '{"spec": {"ipAllow": null}}'}`
	denied, invalid := mappings.route("name: m, namespace: shop", "/"), policy(target+"ipAllow: [192.0.2.0/33]")
	for name, x := range map[string]struct {
		object, old string
		dryRun      bool
		want        string
	}{
		"dry run of a denied route":    {object: denied, dryRun: true, want: orderAdvice},
		"denied route":                 {object: denied},
		"dry run of an invalid guard":  {object: invalid, dryRun: true},
		"dry run of an invalid Tenant": {object: ownObject("Tenant", "", "owner: o, namespaces: [a], host: a"), dryRun: true},
		"dropped null in a guard":      {object: ownObject("RoutePolicy", "namespace: shop, "+droppedNull, target), want: unguardedAdvice},
		"invalid deny list":            {object: policy(target + "ipDeny: [x]"), want: unguardedAdvice},
		"update of a guard":            {object: invalid, old: policy(target + "ipAllow: [192.0.2.1]")},
		"guard without targets":        {object: policy("ipDeny: [x]")},
		"only settings":                {object: policy(target + "timeouts: {request: x}")},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, policyWith("library: ownership_labels, match: {kinds: [Mapping]}"))
			q := &admissionRequest{Operation: "CREATE", Object: c.json(x.object), DryRun: x.dryRun}
			if x.old != "" {
				q.Operation, q.OldObject = "UPDATE", c.json(x.old)
			}
			request, err := json.Marshal(admissionReview{Kind: "AdmissionReview", Request: q})
			if err != nil {
				t.Fatal(err)
			}
			response, _, err := c.reviewer.Review(t.Context(), false, request)
			if err != nil || !strings.Contains(string(response), `"allowed":false`) {
				t.Fatalf("got %s, %v; want a rejection", response, err)
			}
			if x.want == unguardedAdvice && strings.Contains(string(response), "CH-ATTACH-005") {
				t.Errorf("the targets stay open, but the response calls them closed: %s", response)
			}
			for _, advice := range []string{orderAdvice, unguardedAdvice} {
				if strings.Contains(string(response), advice) != (advice == x.want) {
					t.Errorf("got %s, want the advice %q", response, x.want)
				}
			}
		})
	}
}
