package policies_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
)

const (
	timeoutCeiling = `{"fields": {"spec.timeout_ms": "parent-ceiling"}} if input.kind == "Defaults"`
	retryCeiling   = `{"fields": {"spec.retry_policy.num_retries": "parent-ceiling"}} if input.kind == "Defaults"`
	newestWins     = `{"winner": c.id} if { some c in input.claims; c.age == 1 }`
	onlyOldest     = `{"reject": [{"id": c.id, "msg": "duplicate"} | some c in input.claims; c.age > 0]}`
	older          = ", creationTimestamp: '2020-01-01T00:00:00Z'"
	newer          = ", creationTimestamp: '2021-01-01T00:00:00Z'"
	ownV1          = "chancery.dev/v1alpha1"
	moduleLimits   = "cluster_request_timeout_ms: 30000, retry_policy: {retry_on: 5xx, num_retries: 2}"
	aboveLimits    = ", timeout_ms: 90000, retry_policy: {retry_on: 5xx, num_retries: 9}"
)

var gatewayLimits = doc(ownV1, "RoutePolicy", "platform/limits",
	"targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: gw}], timeouts: {request: 30s}, retry: {attempts: 2}")

func mergePolicy(name, result, options string) string {
	return doc(ownV1, "Policy", "platform/"+name, fmt.Sprintf("rego: %q, %s", "package chancery.merge."+name+"\nresolve := "+result, options))
}

func waiver(policy, kind, namespace string) string {
	return doc(ownV1, "PolicyException", "platform/e", fmt.Sprintf(
		"policy: %s, target: {kind: %s, namespace: %s, name: '*'}, owner: o, reason: r, expires: '2027-01-01T00:00:00Z'", policy, kind, namespace))
}

func slowRoute(id string) string {
	return gatewayRoute("HTTPRoute", id, "http", "rules: [{backendRefs: [{name: web, port: 80}], timeouts: {request: 90s}, retry: {attempts: 9}}]")
}

func rootMapping(id, fields string) string {
	return doc(emissaryV3, "Mapping", id, "hostname: shop.test, prefix: /, service: web"+fields)
}

// forwarded lists the teams' routes with their timeout in seconds, retries, CORS origins and exemption from the AuthService.
func forwarded(r *translators.Result) string {
	var out []string
	for _, config := range r.Program.RouteConfigs {
		for _, host := range config.VirtualHosts {
			for _, route := range host.Routes {
				if route.Forward == nil || route.Origins[0].Kind == "Module" {
					continue
				}
				from := route.Origins[0]
				text := fmt.Sprint(from.Namespace, " ", route.Forward.TimeoutMillis/1000, "s")
				if retry := route.Forward.Retry; retry != nil {
					text += fmt.Sprint(" ", *retry.NumRetries)
				}
				if route.CORS != nil {
					text += fmt.Sprint(" ", route.CORS.Origins)
				}
				if strings.Contains(string(r.Admitted.Get(from.GroupKind(), from.Namespace, from.Name).Raw), `"bypass_auth":true`) {
					text += " open"
				}
				out = append(out, text)
			}
		}
	}
	slices.Sort(out)
	return strings.Join(slices.Compact(out), "; ")
}

func TestMergePoliciesTogether(t *testing.T) {
	t.Parallel()
	const inBank, inShop, byLabel = "match: {namespaces: [bank]}", "match: {namespaces: [shop]}", "match: {labels: {a: b}}"
	const withCORS = `{"fields": {"spec.timeout_ms": "parent-ceiling", "spec.cors": "first-wins"}}`
	const fails = `{"fields": {"spec.retry_policy.num_retries": "parent-ceiling"}} if to_number(input.kind)`
	timeouts, retries := mergePolicy("t", timeoutCeiling, ""), mergePolicy("u", retryCeiling, "")
	module := twoTenants + platformModule(moduleLimits)
	cors := twoTenants + platformModule(moduleLimits+", cors: {origins: [p]}") + rootMapping("shop/x", aboveLimits+", cors: {origins: [own]}")
	rivals := rootMapping("bank/x"+older+", labels: {a: b}", ", bypass_auth: true") + rootMapping("shop/x"+newer, "")
	byRoutePolicy := func(labels string) string {
		return module + ingressTo("shop/x"+labels, "shop.test", "web") +
			doc(ownV1, "RoutePolicy", "shop/p", "targetRefs: [{group: networking.k8s.io, kind: Ingress, name: x}], timeouts: {request: 90s}")
	}
	type example struct{ manifest, served, reported string }
	examples := map[string]example{
		"a labeled route's RoutePolicy":   {byRoutePolicy(", labels: {a: b}") + mergePolicy("t", timeoutCeiling, byLabel), "shop 30s 2", "RoutePolicy/shop/p"},
		"a waived route's RoutePolicy":    {byRoutePolicy("") + timeouts + waiver("t", "Ingress", "shop"), "shop 90s 2", "043 Ingress/shop/x"},
		"a waived RoutePolicy":            {byRoutePolicy("") + timeouts + waiver("t", "RoutePolicy", "shop"), "shop 30s 2", "name the route"},
		"CORS outside the match":          {cors + mergePolicy("t", withCORS, inBank), "shop 90s 9 [p]", "decides a security field"},
		"CORS with an exception":          {cors + mergePolicy("t", withCORS, "") + waiver("t", "Mapping", "shop"), "shop 90s 9 [p]", "decides a security field"},
		"CORS with onDeny":                {cors + mergePolicy("t", withCORS, "onDeny: report"), "shop 90s 9 [p]", "decides a security field"},
		"CORS before a ceiling":           {cors + mergePolicy("a", `{"fields": {"spec.cors.origins": "union"}}`, "") + timeouts, "shop 30s 9 [own p]", "073"},
		"CORS after an empty reject":      {cors + mergePolicy("a", `{"reject": []}`, "") + timeouts, "shop 30s 9 [own]", "073"},
		"a later policy opens no CORS":    {cors + mergePolicy("t", timeoutCeiling, inBank) + mergePolicy("z", newestWins, ""), "", "must be equal"},
		"a merge that matches one side":   {rivals + mergePolicy("a", `{"default": "first-wins"}`, inShop), "bank 3s", "merged into"},
		"a merge with onDeny":             {rivals + mergePolicy("a", `{"default": "first-wins"}`, "onDeny: report"), "bank 3s open; shop 3s", "if enforced: merged"},
		"a merge of tenants with onDeny":  {twoTenants + rivals + mergePolicy("a", `{"default": "first-wins"}`, "onDeny: report"), "bank 3s", "otherwise conflict"},
		"a winner that matches alone":     {rivals + mergePolicy("a", newestWins, inShop), "shop 3s", "takes precedence"},
		"an unlabeled newcomer":           {rivals + mergePolicy("a", onlyOldest, byLabel), "bank 3s open", "duplicate"},
		"an empty reject alone":           {rivals + mergePolicy("a", `{"reject": []}`, ""), "bank 3s open", "takes precedence"},
		"an empty reject first":           {rivals + mergePolicy("a", `{"reject": []}`, "") + mergePolicy("b", newestWins, ""), "shop 3s", "takes precedence"},
		"an overruled winner":             {rivals + mergePolicy("a", onlyOldest, "") + mergePolicy("b", newestWins, ""), "bank 3s open", "074 Policy/platform/b"},
		"a waived tenant shares no claim": {twoTenants + rivals + mergePolicy("a", onlyOldest, "") + waiver("a", "Mapping", "shop"), "bank 3s open", "is older"},
		"a newcomer's own label": {twoTenants + rootMapping("bank/x"+older, "") + rootMapping("shop/x"+newer+", labels: {a: b}", "") +
			mergePolicy("a", newestWins, byLabel), "bank 3s", "is older"},
		"a field of the RoutePolicy":                      {mergePolicy("t", strings.Replace(timeoutCeiling, "timeout_ms", "timeouts.request", 1), ""), "", "use spec.timeout_ms"},
		"a misspelled kind":                               {mergePolicy("t", strings.Replace(timeoutCeiling, "Defaults", "Default", 1), ""), "", "another spelling"},
		"a misspelled strategy":                           {mergePolicy("t", strings.Replace(timeoutCeiling, "ceiling", "cieling", 1), ""), "", "Policy/platform/t: the policy fails"},
		"two rules in one policy":                         {gatewayLimits + slowRoute("shop/x") + mergePolicy("t", timeoutCeiling+"\nresolve := "+retryCeiling, ""), "shop 30s 2", "Policy/platform/t: the policy fails"},
		"a syntax error":                                  {mergePolicy("t", "{", ""), "", "the merge policy fails on each claim"},
		"a broken ceiling":                                {gatewayLimits + slowRoute("shop/x") + mergePolicy("t", timeoutCeiling+" {", ""), "shop 30s 2", "CH-POLICY-020"},
		"a broken ceiling that fails open":                {gatewayLimits + slowRoute("shop/x") + mergePolicy("t", timeoutCeiling+" {", "onFailure: open"), "shop 90s 9", "is off"},
		"a broken rule for conflicts spares other routes": {gatewayLimits + slowRoute("shop/x") + mergePolicy("t", "{", ""), "shop 90s 9", ""},
		"a broken rule for conflicts":                     {rivals + mergePolicy("t", "{", "") + mergePolicy("u", newestWins, ""), "bank 3s open", "merge policy t failed"},
	}
	for parent, objects := range map[string]string{
		"Gateway": gatewayLimits + slowRoute("shop/x"), "Module": module + slowRoute("shop/x"), "Mapping": module + rootMapping("shop/x", aboveLimits),
	} {
		kind := "HTTPRoute"
		if parent == "Mapping" {
			kind = parent
		}
		byKind := "match: {kinds: [" + kind + "]}"
		for name, c := range map[string]example{
			"two ceilings":                       {timeouts + retries, "shop 30s 2", "by u"},
			"an earlier exemption":               {mergePolicy("a", newestWins, "") + timeouts, "shop 90s 9", "074 Policy/platform/t"},
			"an exemption on trial":              {mergePolicy("a", newestWins, "enforcement: warn") + timeouts, "shop 30s 9", "no longer applies"},
			"one of two is waived":               {timeouts + retries + waiver("t", kind, "shop"), "shop 90s 2", "043"},
			"the route's kind":                   {mergePolicy("t", timeoutCeiling, byKind), "shop 30s 9", "073"},
			"a rejection for the route's kind":   {mergePolicy("a", onlyOldest, byKind), "shop 90s 9", ""},
			"a rejection after a ceiling":        {timeouts + mergePolicy("z", onlyOldest, ""), "shop 30s 9", "074"},
			"a rejection after a waived ceiling": {timeouts + mergePolicy("z", onlyOldest, "") + waiver("t", kind, "shop"), "shop 90s 9", "043"},
			"a later ceiling fails":              {timeouts + mergePolicy("z", fails, ""), "shop 30s 2", "z failed"},
			"the parent's namespace":             {mergePolicy("t", timeoutCeiling, "match: {namespaces: [platform]}"), "shop 90s 9", "but no route"},
		} {
			examples[parent+", "+name] = example{objects + c.manifest, c.served, c.reported}
		}
	}
	for name, c := range examples {
		t.Run(name, func(t *testing.T) {
			r := compiler(admitter(nil)).Compile(snapshotOf(t, platform()+c.manifest))
			if got := forwarded(r); got != c.served || !strings.Contains(lines(r.Diagnostics), c.reported) {
				t.Errorf("served %q, want %q and %q in\n%s", got, c.served, c.reported, lines(r.Diagnostics))
			}
		})
	}
}

func TestOptionsEndNoJoinOfHosts(t *testing.T) {
	t.Parallel()
	host := func(id, action string) string {
		return doc(emissaryV3, "Host", id, "hostname: both.test, requestPolicy: {insecure: {action: "+action+"}}")
	}
	const strictest = `{"fields": {"spec.requestPolicy.insecure.action": "deny-overrides"}, "default": "first-wins"}`
	for name, c := range map[string]struct {
		policy string
		joins  bool
	}{
		"onDeny":                  {mergePolicy("a", strictest, "onDeny: report"), true},
		"an exception":            {mergePolicy("a", strictest, "") + waiver("a", "Host", "shop"), true},
		"a trial":                 {mergePolicy("a", strictest, "enforcement: warn"), false},
		"onDeny with a rejection": {mergePolicy("a", strings.Replace(strictest, "deny-overrides", "require-equal", 1), "onDeny: report"), false},
	} {
		t.Run(name, func(t *testing.T) {
			out, found := admitter(nil).Admit(snapshotOf(t, host("bank/h"+older, "Route")+host("shop/h"+newer, "Reject")+c.policy))
			kind := snapshot.GroupKind{Group: snapshot.EmissaryGroup, Kind: "Host"}
			isStrict := strings.Contains(string(out.Get(kind, "bank", "h").Raw), "Reject")
			isMerged := out.Get(kind, "shop", "h") == nil
			warns := strings.Contains(lines(found), "would otherwise conflict")
			if isStrict != c.joins || isMerged != c.joins || warns != c.joins {
				t.Errorf("strict: %v, merged: %v, want %v\n%s", isStrict, isMerged, c.joins, lines(found))
			}
		})
	}
}

func TestMergesAndTakesFromWarmEqualCold(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	rng := rand.New(rand.NewPCG(142, 1))
	pick := func(values ...string) string { return values[rng.IntN(len(values))] }
	now := time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)
	start := func() (*translators.Compiler, *policies.Admitter) {
		a := policies.New(policies.Options{Point: "compile", Namespaces: []string{"platform"}, Now: func() time.Time { return now }})
		return compiler(a), a
	}
	s := snapshotOf(t, platform()+twoTenants+gatewayLimits+platformModule(moduleLimits)+printTakesFrom)
	render := func(c *translators.Compiler, a *policies.Admitter) string {
		r := c.Compile(s)
		text := lines(r.Diagnostics)
		for _, v := range a.Verdicts() {
			text += fmt.Sprintln(v.Asked, lines(v.Findings))
		}
		program, err := json.Marshal(r.Program)
		if err != nil {
			t.Fatal(err)
		}
		return text + string(program)
	}
	warm, warmAdmitter := start()
	for step := range testenv.Effort(150, 400, 1500) {
		now = now.Add(time.Hour)
		team := pick("shop", "bank")
		id := team + pick("/a", "/b") + pick("", ", labels: {a: b}", ", annotations: {a: b}")
		const bySelector = "match: {namespaceSelector: {matchLabels: {a: b}}}"
		options := pick("", bySelector, bySelector, "match: {labels: {a: b}}", "enforcement: warn", "onDeny: report")
		expiring := strings.Replace(waiver(pick("t", "c"), pick("Mapping", "HTTPRoute"), team), "2027-01-01T00:00:00Z", now.Add(time.Hour).Format(time.RFC3339), 1)
		put := parse(t, "step.yaml", pick(slowRoute(id), rootMapping(id, aboveLimits), randomRoute(rng, id), randomRoute(rng, id), expiring,
			doc("v1", "Namespace", "/"+team+pick("", ", labels: {a: b}"), ""),
			pick(printTakesFrom, doc(ownV1, "Tenant", "/shop", "owner: o, namespaces: [shop]")),
			pick(mergePolicy("t", timeoutCeiling, options), mergePolicy("u", retryCeiling, options), mergePolicy("c", onlyOldest+` if input.kind != "Defaults"`, options))))
		if rng.IntN(6) == 0 {
			s = s.Derive(nil, []snapshot.Ref{put[0].Ref}, nil)
		} else {
			s = s.Derive(put, nil, nil)
		}
		got, want := strings.Split(render(warm, warmAdmitter), "\n"), strings.Split(render(start()), "\n")
		for i := range got {
			if got[i] != want[i] {
				t.Fatalf("step %d, %s: incremental\n%.1000s\nfrom scratch\n%.1000s", step, put[0].Raw, got[i], want[i])
			}
		}
	}
}

func TestTeamsDefaultIsACeilingOnlyWithoutAnotherParent(t *testing.T) {
	t.Parallel()
	objects := mergePolicy("t", timeoutCeiling, "") + mergePolicy("u", retryCeiling, "") +
		doc(ownV1, "RoutePolicy", "shop/defaults", "targetSelectors: [{kinds: [HTTPRoute, Mapping]}], timeouts: {request: 2s}, retry: {attempts: 1}")
	module := twoTenants + platformModule(moduleLimits)
	below := strings.Replace(slowRoute("shop/x"), "90s", "20s", 1)
	for name, c := range map[string]struct{ manifest, served string }{
		"no other parent":             {below, "shop 2s 1"},
		"below the Gateway's number":  {gatewayLimits + below, "shop 20s 2"},
		"above the Gateway's number":  {gatewayLimits + slowRoute("shop/x"), "shop 30s 2"},
		"the Gateway has one number":  {strings.Replace(gatewayLimits, ", retry: {attempts: 2}", "", 1) + below, "shop 20s 1"},
		"below the Module's number":   {module + below, "shop 20s 2"},
		"above the Module's number":   {module + slowRoute("shop/x"), "shop 30s 2"},
		"a Mapping and the Module":    {module + rootMapping("shop/x", aboveLimits), "shop 30s 2"},
		"the Module without a Tenant": {platformModule(moduleLimits) + below, "shop 2s 1"},
		"the default still applies":   {gatewayLimits + gatewayRoute("HTTPRoute", "shop/x", "http", "rules: [{backendRefs: [{name: web, port: 80}]}]"), "shop 2s 1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := compiler(admitter(nil)).Compile(snapshotOf(t, platform()+objects+c.manifest))
			if got := forwarded(r); got != c.served {
				t.Errorf("served %q, want %q; diagnostics:\n%s", got, c.served, lines(r.Diagnostics))
			}
		})
	}
}
