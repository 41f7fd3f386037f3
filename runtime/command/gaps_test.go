package command

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/report"
)

const (
	chanceryV1alpha1 = "chancery.dev/v1alpha1"
	outsideLAN       = "from: Selector, selector: {matchExpressions: [{key: zone, operator: NotIn, values: [lan]}]}"
	fluxV1           = "kustomize.toolkit.fluxcd.io/v1"
)

var (
	edgeGateway = yamlObject(gatewayV1, "Gateway", "name: edge, namespace: edge",
		"spec: {gatewayClassName: chancery, listeners: [{name: http, port: 8080, protocol: HTTP, hostname: '*.example.com', allowedRoutes: {namespaces: {from: All}}}]}")
	wikiRoute = yamlObject(gatewayV1, "HTTPRoute", "name: wiki, namespace: wiki",
		"spec: {parentRefs: [{name: edge, namespace: edge}], hostnames: ['wiki.example.com'], rules: [{backendRefs: [{name: wiki, port: 80}]}]}")
	wikiService = yamlObject("v1", "Service", "name: wiki, namespace: wiki", "spec: {selector: {app: wiki}, ports: [{port: 80}]}")
	wikiSite    = edgeGateway + wikiRoute + wikiService
	wikiSet     = strings.Replace(edgeGateway, "listeners:", "allowedListeners: {namespaces: {from: All}}, listeners:", 1) +
		yamlObject(gatewayV1, "ListenerSet", "name: set, namespace: wiki",
			"spec: {parentRef: {name: edge, namespace: edge}, listeners: [{name: set, port: 8081, protocol: HTTP, allowedRoutes: {namespaces: {from: Same}}}]}")
	allowedSet   = strings.Replace(wikiSet, "from: All", outsideLAN, 1)
	selectingSet = strings.Replace(wikiSet, "from: Same", outsideLAN, 1)
	setRoute     = strings.Replace(wikiRoute, "name: edge, namespace: edge", "kind: ListenerSet, name: set", 1) + wikiService
	requireAuth  = yamlObject(chanceryV1alpha1, "Policy", "name: login", "spec: {library: require_auth}")
)

func wikiPolicy(fields string) string {
	return yamlObject(chanceryV1alpha1, "RoutePolicy", "name: guard, namespace: wiki",
		"spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: wiki}], "+fields+"}")
}

func selectingPolicy(selector string) string {
	return yamlObject(chanceryV1alpha1, "RoutePolicy", "name: office, namespace: edge", "spec: {targetSelectors: [{"+selector+"}], ipAllow: [192.0.2.1]}")
}

func helmRelease(values string) string {
	return yamlObject("helm.toolkit.fluxcd.io/v2", "HelmRelease", "name: blog, namespace: blog", "spec: {values: {"+values+"}}")
}

func argoApplication(source, namespace string) string {
	return yamlObject("argoproj.io/v1alpha1", "Application", "name: "+namespace, "spec: {source: {"+source+"}, destination: {namespace: "+namespace+"}}")
}

func TestCheckListsGaps(t *testing.T) {
	const route = "HTTPRoute/wiki/wiki"
	edit := func(from, to string) string { return strings.Replace(wikiSite, from, to, 1) }
	ingress := func(class string) string {
		return yamlObject("networking.k8s.io/v1", "Ingress", "name: i", "spec: {"+class+"defaultBackend: {service: {name: web, port: {name: http}}}}")
	}
	tenant := func(host string) string {
		return yamlObject(chanceryV1alpha1, "Tenant", "name: wiki", "spec: {owner: anna, namespaces: [wiki], hosts: ['"+host+"']}")
	}
	mapping := yamlObject(emissaryV3, "Mapping", "name: m", "spec: {hostname: a.test, prefix: /, service: web}")
	foreignClass := yamlObject(gatewayV1, "GatewayClass", "name: chancery", "spec: {controllerName: example.com/other}")
	for name, c := range map[string]struct {
		input, flags string
		exit         int
		gaps         []string
	}{
		"complete":                   {input: wikiSite},
		"no Service":                 {input: edgeGateway + wikiRoute},
		"no Gateway":                 {input: wikiRoute + wikiPolicy("ipAllow: [192.0.2.1]"), gaps: []string{route}},
		"no class":                   {input: edit("chancery", "other"), gaps: []string{route}},
		"adopted class":              {input: edit("chancery", "other"), flags: "--adopt-gateway-classes other"},
		"another controller":         {input: wikiSite + foreignClass},
		"no target":                  {input: wikiPolicy("ipAllow: [192.0.2.1]"), gaps: []string{"RoutePolicy/wiki/guard"}},
		"no RoutePolicy":             {input: edit("name: wiki,", "annotations: {chancery.dev/route-policies: p}, name: wiki,"), exit: 1, gaps: []string{route}},
		"no ReferenceGrant":          {input: edit("name: wiki, port", "name: db, namespace: db, port"), exit: 1, gaps: []string{route}},
		"no Namespace":               {input: edit("from: All", "from: Selector, selector: {matchLabels: {a: b}}"), exit: 1, gaps: []string{route}},
		"no Namespace for a policy":  {input: wikiSite + selectingPolicy("namespaceSelector: {matchLabels: {env: prod}}"), flags: "--namespace edge", gaps: []string{route}},
		"ListenerSet":                {input: wikiSet + setRoute},
		"selector of a ListenerSet":  {input: selectingSet + setRoute, gaps: []string{route}},
		"selector for ListenerSets":  {input: allowedSet + setRoute, gaps: []string{route}},
		"unselected ListenerSet":     {input: strings.Replace(allowedSet, "NotIn", "In", 1) + setRoute, exit: 1, gaps: []string{route}},
		"selector by name":           {input: wikiSite + selectingPolicy("namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: wiki}}"), flags: "--namespace edge"},
		"no Tenant":                  {input: wikiSite + selectingPolicy("tenants: [wiki]"), flags: "--namespace edge", gaps: []string{"RoutePolicy/edge/office"}},
		"variable in a named guard":  {input: edit("name: wiki,", "annotations: {chancery.dev/route-policies: guard}, name: wiki,") + wikiPolicy("ipAllow: ['${OFFICE}']"), gaps: []string{route, "RoutePolicy/wiki/guard"}},
		"Ingress next to a Gateway":  {input: wikiSite + ingress("")},
		"no Secret":                  {input: wikiSite + wikiPolicy("apiKey: {secretRef: {name: keys}}"), exit: 1},
		"Ingress":                    {input: ingress("ingressClassName: chancery, ")},
		"Ingress without a class":    {input: ingress("")},
		"no IngressClass":            {input: ingress("ingressClassName: nginx, "), gaps: []string{"Ingress/default/i"}},
		"no default listeners":       {input: ingress(""), flags: "--default-listeners=false", gaps: []string{"Ingress/default/i"}},
		"no Listener":                {input: mapping, gaps: []string{"Mapping/default/m"}},
		"same variable":              {input: strings.ReplaceAll(wikiSite, "example.com", "${DOMAIN}")},
		"variable in a route":        {input: edit("wiki.example.com", "wiki...PLACEHOLDER_DOMAIN.."), gaps: []string{route}},
		"variable in a listener":     {input: edit("example.com", "${DOMAIN}"), gaps: []string{route}},
		"variable in a grant":        {input: wikiSite + tenant("*.${DOMAIN}"), flags: "--namespace edge", gaps: []string{route}},
		"variable in a guard":        {input: wikiSite + wikiPolicy("ipAllow: ['${OFFICE}']"), gaps: []string{route, "RoutePolicy/wiki/guard"}},
		"variable in an ID":          {input: strings.Replace(working, "prefix:", "ambassador_id: ['${ID}']\n  prefix:", 1), gaps: []string{"Mapping/default/shop"}},
		"variable in a number":       {input: edit("port: 80}]}]", "port: '${PORT}'}]}]"), gaps: []string{route}},
		"variable in a Secret":       {input: wikiSite + wikiPolicy("apiKey: {secretRef: {name: keys}}") + yamlObject("v1", "Secret", "name: keys, namespace: wiki", "data: {api-keys: '${KEYS}'}")},
		"values":                     {input: strings.Replace(edit("port: 80}]}]", "port: '${PORT}'}]}]"), "wiki.example.com", "${A/-/.}", 1), flags: "--var PORT=80 --var A=wiki-example.com"},
		"wrong value":                {input: edit("wiki.example.com", "wiki.${DOMAIN}"), flags: "--var DOMAIN=other.test", exit: 1},
		"error next to a variable":   {input: strings.ReplaceAll(edit("name: edge, namespace: edge}]", "name: edge, namespace: edge, sectionName: x}]"), "example.com", "${DOMAIN}"), exit: 1},
		"release with a route":       {input: helmRelease("app: {route: {main: {hostnames: [a.test]}}}"), gaps: []string{"HelmRelease/blog/blog"}},
		"release with a switch":      {input: helmRelease("ingress: {enabled: true}"), gaps: []string{"HelmRelease/blog/blog"}},
		"release with a list":        {input: helmRelease("httpRoutes: [{name: a}]"), gaps: []string{"HelmRelease/blog/blog"}},
		"release without a route":    {input: helmRelease("ingress: {enabled: false, hosts: [a]}, route: {main: {enabled: false}}, routes: [], networkPolicy: {ingress: [{a: b}]}")},
		"Application with a route":   {input: argoApplication("chart: c, helm: {parameters: [{name: ingress.enabled, value: 'true'}]}", "blog"), gaps: []string{"Application/blog"}},
		"Kustomization":              {input: yamlObject(fluxV1, "Kustomization", "name: k", "spec: {path: ./a}")},
		"Kustomization with a patch": {input: yamlObject(fluxV1, "Kustomization", "name: k", "spec: {patches: [{patch: x}]}"), gaps: []string{"Kustomization/k"}},
	} {
		t.Run(name, func(t *testing.T) {
			quiet(t)
			var doc report.Document
			out := expectCommand(t, c.input, "check --format json - "+c.flags, c.exit)
			if err := json.Unmarshal([]byte(out), &doc); err != nil {
				t.Fatal(err)
			}
			var gaps []string
			for _, g := range doc.Summary.Gaps {
				gaps = append(gaps, g.Object)
				if g.Help == "" || g.Reason == "" || g.Position == "" {
					t.Errorf("incomplete gap: %+v", g)
				}
			}
			slices.Sort(gaps)
			if !slices.Equal(gaps, c.gaps) || doc.Summary.Complete != (gaps == nil) {
				t.Errorf("got the gaps %q, want %q\n%s", gaps, c.gaps, out)
			}
		})
	}
}

func TestEveryCommandShowsGaps(t *testing.T) {
	enterRepository(t, "in.yaml", wikiRoute, "platform.yaml", edgeGateway, "rules/slow.rego", slowRule)
	for _, c := range []struct {
		line string
		exit int
	}{
		{"check INPUT", 0},
		{"explain INPUT --object HTTPRoute/wiki/wiki", 0},
		{"diff in.yaml INPUT", 0},
		{"diff --access in.yaml INPUT", 0},
		{"policy check rules --from INPUT", 0},
		{"policy diff rules rules --from INPUT", 0},
		{"policy explain rules --from INPUT --object HTTPRoute/wiki/wiki", 0},
		{"policy audit rules --from INPUT", 2},
	} {
		line := strings.Replace(c.line, "INPUT", "in.yaml", 1)
		lines := strings.Split(strings.TrimSpace(expectCommand(t, "", line, c.exit)), "\n")
		if last := lines[len(lines)-1]; !strings.HasPrefix(last, "INCOMPLETE: not checked: ") {
			t.Errorf("%s: the last line is %q", line, last)
		}
		expectCommand(t, "", line+" --format json --allow-unchecked HTTPRoute/*/wiki", 0, `"complete": false`, `"accepted": true`)
		expectCommand(t, "", line+" --format json --with platform.yaml", 0, `"complete": true`, `"gaps": []`)

		line = strings.Replace(c.line, "INPUT", "-", 1) + " --with in.yaml --with platform.yaml --allow-unchecked */*/*"
		expectCommand(t, "# nothing\n", line, 2, "INCOMPLETE")
		expectCommand(t, "", line+" --allow-unchecked -", 0, "INCOMPLETE")
	}
	expectCommand(t, "", "check --fail-on-warning in.yaml", 4)
	expectCommand(t, "", "check --fail-on-warning --allow-unchecked in.yaml in.yaml", 0)
	expectCommand(t, "", "check --format sarif in.yaml", 0, `"complete": false`)
	expectCommand(t, "", "check --var DOMAIN in.yaml", 2, "NAME=VALUE")
	expectCommand(t, "", "compile --emit diagnostics in.yaml platform.yaml", 0, `GatewayClass \"chancery\" does not exist`)
}

func TestAccessDiffFailsOnlyIfEditTouchesGap(t *testing.T) {
	release := helmRelease("image: v1, ingress: {hosts: [blog.example.com]}")
	kustomization := yamlObject(fluxV1, "Kustomization", "name: k", "spec: {path: ./a, interval: 1m, postBuild: {substitute: {A: b}, substituteFrom: [{kind: ConfigMap, name: vars}, {kind: Secret, name: sops}]}}") +
		yamlObject("v1", "ConfigMap", "name: vars", "data: {B: one}") + yamlObject("v1", "ConfigMap", "name: other", "data: {B: two}") +
		yamlObject("v1", "Secret", "name: sops", "stringData: {C: 'ENC[three]'}\nsops: {}")
	policyIn := func(namespace string) string {
		return yamlObject(chanceryV1alpha1, "RoutePolicy", "name: p, namespace: "+namespace, "spec: {ipAllow: [192.0.2.1]}")
	}
	gatewayPolicy := yamlObject(chanceryV1alpha1, "RoutePolicy", "name: office, namespace: edge",
		"spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge}], ipAllow: [192.0.2.1], timeouts: {request: 5s}}")
	listener := yamlObject(emissaryV3, "Listener", "name: l", "spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}")
	authService := yamlObject(emissaryV3, "AuthService", "name: login", "spec: {auth_service: 'login:80'}")
	releaseWith := func(field string) string { return strings.Replace(helmRelease(""), "values: {}", field, 1) }
	postRenderers := releaseWith("postRenderers: [{kustomize: {patches: [{target: {kind: Ingress}, patch: '[{op: remove, path: /metadata/labels}]'}, " +
		"{target: {kind: Deployment}, patch: '[{op: remove, path: /spec/replicas}]'}]}}]")
	extraObjects := helmRelease(`extraObjects: ["kind: HTTPRoute\nspec: {hostnames: [a.test]}", {kind: ConfigMap, data: {a: one}}]`)
	valuesFrom := releaseWith("valuesFrom: [{kind: ConfigMap, name: values}, {kind: Secret, name: db, targetPath: db.password}]")
	unknownHost := strings.NewReplacer("name: wiki,", "name: admin,", "'wiki.example.com'", "'${APP}.example.com'").Replace(wikiRoute)
	translator := yamlObject(chanceryV1alpha1, "Translator", "name: t, namespace: default", "spec: {source: {file: /only/in/pods.wasm}, grant: {phases: [ir], namespaces: ['*']}}")
	secret := wikiPolicy("apiKey: {secretRef: {name: keys}}") + yamlObject("v1", "Secret", "name: keys, namespace: wiki", "stringData: {api-keys: 'a:${KEY}'}")
	zone := yamlObject("v1", "Namespace", "name: wiki, labels: {zone: lan, team: red}", "")
	zonePolicy := strings.Replace(selectingPolicy("namespaceSelector: {matchLabels: {zone: lan}}"), "namespace: edge", "namespace: default", 1)
	allowedGateway := strings.Replace(edgeGateway, "listeners:", "allowedListeners: {namespaces: {"+outsideLAN+"}}, listeners:", 1)
	const ipModule = "{apiVersion: getambassador.io/v3alpha1, kind: Module, spec: {config: {ip_allow: [{peer: 192.0.2.1}]}}}"
	textValues := argoApplication("chart: c, helm: {values: '{tag: one, extraObjects: ["+ipModule+"]}'}", "blog")
	zoneGateway := strings.Replace(edgeGateway, "from: All", "from: Selector, selector: {matchLabels: {zone: public}}", 1)
	variables := wikiSite + wikiPolicy("ipAllow: ['${OFFICE}']") + yamlObject("v1", "ConfigMap", "name: vars", "data: {OFFICE: 192.0.2.0/24, TAG: one}")
	for name, c := range map[string]struct {
		input, from, to string
		exit            int
	}{
		"image of a release":              {release, "v1,", "v2,", 0},
		"host of a release":               {release, "blog.example", "www.example", 2},
		"new route of a release":          {helmRelease("ingress: {enabled: false}"), "false", "true", 2},
		"RoutePolicy near a release":      {release + policyIn("blog"), ".2.1", ".2.2", 2},
		"RoutePolicy of another team":     {release + wikiSite + wikiPolicy("ipAllow: [192.0.2.0/24]"), "/24", "/25", 0},
		"RoutePolicy without a namespace": {release + policyIn("''"), ".2.1", ".2.2", 2},
		"Tenant":                          {release + yamlObject(chanceryV1alpha1, "Tenant", "name: t", "spec: {owner: anna, namespaces: [blog], hosts: [a.test]}"), "a.test", "b.test", 2},
		"Namespace":                       {release + yamlObject("v1", "Namespace", "name: blog, labels: {zone: lan}", ""), "lan", "public", 2},
		"another route":                   {release + wikiSite, "port: 80}]}]", "port: 80}], timeouts: {request: 5s}}]", 0},
		"route on the release's host":     {strings.Replace(release, "blog.example", "wiki.example", 1) + wikiSite, wikiRoute, "", 2},
		"route on an unknown host":        {wikiSite + unknownHost, unknownHost, "", 2},
		"guard that routes name":          {wikiSite + policyIn("shop"), "192.0.2.1", "0.0.0.0/0", 2},
		"guard of a Gateway":              {edgeGateway + gatewayPolicy, gatewayPolicy, "", 2},
		"timeout of a Gateway":            {edgeGateway + gatewayPolicy, "5s", "6s", 0},
		"new guard of a Gateway":          {edgeGateway, edgeGateway, edgeGateway + gatewayPolicy, 0},
		"Gateway without routes":          {edgeGateway, "*.example.com", "*.com", 2},
		"removed Gateway":                 {edgeGateway + wikiService, edgeGateway, "", 0},
		"label that a guard selects":      {edgeGateway + zone + zonePolicy, "zone: lan, ", "", 2},
		"label that a Gateway selects":    {zoneGateway + zone, "lan", "public", 2},
		"label that a set selects":        {selectingSet + zone, "zone: lan", "zone: public", 2},
		"label that allows a set":         {allowedGateway + wikiRoute + wikiService + zone, "zone: lan", "zone: public", 2},
		"other label near a set":          {allowedGateway + zone, "red", "blue", 0},
		"Module in extraObjects":          {helmRelease("extraObjects: [" + ipModule + "]"), "ip_allow", "ip_deny", 2},
		"Module in a map":                 {helmRelease("extraObjects: {a: " + ipModule + "}"), "ip_allow", "ip_deny", 2},
		"Module in values as text":        {textValues, "ip_allow", "ip_deny", 2},
		"image next to a Module":          {textValues, "tag: one", "tag: two", 0},
		"other label":                     {edgeGateway + zone + zonePolicy, "red", "blue", 0},
		"label of a checked route":        {wikiSite + zone + zonePolicy, "zone: lan, ", "", 1},
		"variable without its deployer":   {variables, "192.0.2.0/24", "0.0.0.0/0", 2},
		"unused variable":                 {variables, "one", "two", 0},
		"AuthService without routes":      {listener + authService, authService, "", 2},
		"route in postRenderers":          {postRenderers, "/metadata/labels", "/metadata/annotations", 2},
		"workload in postRenderers":       {postRenderers, "/spec/replicas", "/spec/paused", 0},
		"route in extraObjects":           {extraObjects, "a.test", "b.test", 2},
		"ConfigMap in extraObjects":       {extraObjects, "one", "two", 0},
		"missing valuesFrom":              {valuesFrom, "name: values", "name: other", 2},
		"valuesFrom for another key":      {valuesFrom, "name: db", "name: other", 0},
		"Service of a gap":                {wikiRoute + wikiService, "app: wiki", "app: admin", 2},
		"path":                            {kustomization, "./a", "./b", 2},
		"variable":                        {kustomization, "A: b", "A: c", 2},
		"source of variables":             {kustomization, "one", "1", 2},
		"encrypted variables":             {kustomization, "three", "3", 2},
		"other ConfigMap":                 {kustomization, "two", "two2", 0},
		"interval":                        {kustomization, "1m", "5m", 0},
		"path of an Application":          {argoApplication("path: apps/a, targetRevision: v1", "a"), "apps/a", "apps/b", 2},
		"revision of an Application":      {argoApplication("path: apps/a, targetRevision: main", "a"), "main", "next", 0},
		"default of a variable":           {wikiSite + wikiPolicy("ipAllow: ['${OFFICE:=10.0.0.0/8}']"), "/8", "/1", 2},
		"key next to a variable":          {wikiSite + secret, "${KEY}", "${KEY} b:0123456789abcdef", 1},
		"unloaded Wasm module":            {wikiSite + translator + wikiPolicy("ipAllow: [192.0.2.1]"), "192.0.2.1", "0.0.0.0/0", 2},
		"Service moves into a chart":      {wikiSite, wikiService, "", 0},
		"selector":                        {wikiSite, "app: wiki", "app: admin", 1},
		"target port":                     {wikiSite, "ports: [{port: 80}]", "ports: [{port: 80, targetPort: 9090}]", 1},
		"explicit target port":            {wikiSite, "ports: [{port: 80}]", "ports: [{port: 80, targetPort: 80}]", 0},
		"selector behind a guard":         {wikiSite + wikiPolicy("ipAllow: [192.0.2.1]"), "app: wiki", "app: admin", 0},
		"external name":                   {strings.Replace(working, "127.0.0.1:9000", "web", 1) + yamlObject("v1", "Service", "name: web", "spec: {type: ExternalName, externalName: a.test}"), "a.test", "b.test", 1},
		"set header":                      {wikiSite + wikiPolicy("requestHeaders: {set: {x-role: guest}}"), "set:", "add:", 1},
		"value of a header":               {wikiSite + wikiPolicy("requestHeaders: {set: {x-role: guest}}"), "guest", "visitor", 0},
		"header is set, not removed":      {wikiSite + wikiPolicy("requestHeaders: {remove: [X-Role]}"), "remove: [X-Role]", "set: {x-role: guest}", 0},
	} {
		t.Run(name, func(t *testing.T) {
			if !strings.Contains(c.input, c.from) {
				t.Fatalf("the input lacks %q", c.from)
			}
			enterRepository(t, "old/a.yaml", c.input, "new/a.yaml", strings.Replace(c.input, c.from, c.to, 1))
			expectCommand(t, "", "diff --access old old", 0)
			out := expectCommand(t, "", "diff --access old new", c.exit)
			if c.exit != exitUsage {
				return
			}
			if !strings.HasPrefix(out, "Access may widen") || !strings.Contains(out, "\nINCOMPLETE") {
				t.Errorf("the output does not show the gap:\n%s", out)
			}
			expectCommand(t, "", "diff --access --allow-unchecked new/a.yaml old new", 0, "INCOMPLETE")
			if _, out, _ := call(t, "", "diff", "--envoy", "none", "old", "new"); !strings.HasPrefix(out, "Routing ") {
				t.Errorf("the headline hides the gap:\n%s", out)
			}
		})
	}
}

func TestAuditNeverPassesGapOrAssumption(t *testing.T) {
	variable := strings.ReplaceAll(wikiSite, "example.com", "${DOMAIN}")
	secure := strings.Replace(wikiSite, "protocol: HTTP", "protocol: HTTPS, tls: {certificateRefs: [{name: tls}]}", 1)
	enterRepository(t,
		"domain/r.rego", "package chancery.route.domain\ndeny contains \"wrong domain\" if not endswith(input.route.hosts[0], \".example.com\")\n",
		"internal/r.rego", "package chancery.route.internal\ndeny contains \"is internal\" if endswith(input.route.hosts[0], \".internal\")\n",
		"keys/r.rego", "package chancery.host.keys\ndeny contains \"RSA\" if input.host.tls.certificate_details[_].key_type == \"RSA\"\n",
		"labels/r.rego", "package chancery.admission.labels\ndeny contains \"no team\" if {\n\tinput.object.kind == \"Service\"\n\tnot input.object.metadata.labels.team\n}\n",
		"env/r.rego", "package chancery.route.env\ndeny contains \"is in production\" if input.namespace.labels.env == \"prod\"\n",
		"exists/r.rego", "package chancery.route.exists\ndeny contains \"unknown Service\" if not data.chancery.index.services[\"wiki/wiki\"]\n")
	expectCommand(t, variable+requireAuth, "policy audit --from -", 1, "1 fail, 0 skipped")
	expectCommand(t, variable, "policy audit domain --from -", 2, "0 fail, 1 skipped, 0 waived, 0 pass", "--var DOMAIN=")
	expectCommand(t, variable, "check --policies domain -", 0, "wrong domain", "INCOMPLETE")
	expectCommand(t, variable, "policy audit domain --from - --var DOMAIN=other.test", 1, "1 fail")
	expectCommand(t, variable, "policy audit internal --from -", 2, "0 pass")
	expectCommand(t, secure, "policy audit keys --from -", 2, "0 pass")
	expectCommand(t, edgeGateway+wikiRoute, "policy audit labels --from -", 0, "0 fail")
	expectCommand(t, edgeGateway+wikiRoute, "policy audit exists --from -", 1, "unknown Service")
	expectCommand(t, helmRelease("ingress: {enabled: true}")+requireAuth, "policy audit --format csv --from -", 2, ",HelmRelease/blog/blog,skipped,")
	expectCommand(t, wikiSite, "policy audit env --from -", 2, "0 pass", "Namespace/wiki")
	noExternal := yamlObject(chanceryV1alpha1, "Policy", "name: internal", "spec: {library: no_external_backend}")
	expectCommand(t, edgeGateway+wikiRoute+noExternal, "policy audit --from -", 0, "1 pass")
	expectCommand(t, edgeGateway+wikiRoute+noExternal, "policy audit --external-name-backends --from -", 2, "0 pass", "Service/wiki/wiki")
	foreign := wikiSite + requireAuth + yamlObject(gatewayV1, "GatewayClass", "name: chancery", "spec: {controllerName: example.com/other}")
	expectCommand(t, foreign, "policy audit --from -", 2, "CH-FILE-305")
}

func TestHelpOfMissingSecretNamesWith(t *testing.T) {
	const step = "if the Secret is kept elsewhere, pass one with test values in --with PATH"
	guarded := wikiSite + wikiPolicy("apiKey: {secretRef: {name: keys}}")
	expectCommand(t, guarded, "check -", 1, "in the Opaque Secret wiki/keys; "+step)
	wrongKey := yamlObject("v1", "Secret", "name: keys, namespace: wiki", "stringData: {other: x}")
	if out := expectCommand(t, guarded+wrongKey, "check -", 1, "CH-ATTACH-002"); strings.Contains(out, step) {
		t.Errorf("the Secret is in the input, but the output is:\n%s", out)
	}
}

func TestMisspelledGroupOfGuardFailsCheck(t *testing.T) {
	guard := strings.Replace(wikiPolicy("ipAllow: [192.0.2.1]"), "chancery.dev", "chancery.io", 1)
	expectCommand(t, wikiSite+guard, "check -", 1, "the object is rejected", "belongs to the group chancery.dev", "its targets respond with 503")
}

func TestObjectsWithoutNamespace(t *testing.T) {
	bare := strings.ReplaceAll(wikiRoute+wikiService, ", namespace: wiki", "")
	tenant := yamlObject(chanceryV1alpha1, "Tenant", "name: wiki", "spec: {owner: anna, namespaces: [wiki], hosts: [wiki.example.com]}")
	enterRepository(t, "platform/all.yaml", edgeGateway+tenant, "platform/kustomization.yaml", "resources: [all.yaml]",
		"apps/wiki/all.yaml", bare, "apps/wiki/kustomization.yaml", "resources: [all.yaml]", "apps/plain/all.yaml", strings.ReplaceAll(bare, "name: wiki", "name: plain"),
		"cluster/apps.yaml", argoApplication("path: apps/wiki", "wiki")+strings.Replace(argoApplication("path: apps/plain", "wiki"), "name: wiki", "name: plain", 1))
	const check = "check --namespace edge "
	expectCommand(t, bare, check+"--with platform -", 1, "the object has no namespace")
	expectCommand(t, bare, check+"--with platform --default-namespace wiki -", 0, "1 route checked")
	expectCommand(t, "", check+"-k .", 0, "2 routes checked")
}

func TestKustomizationThatNeedsHelmIsGap(t *testing.T) {
	kustomization := func(values string) string {
		return "resources: [a.yaml]\nhelmCharts: [{name: c, valuesInline: {" + values + "}}]\n"
	}
	enterRepository(t, "old/a.yaml", working, "old/kustomization.yaml", kustomization("tag: v1"), "tag/a.yaml", working, "tag/kustomization.yaml", kustomization("tag: v2"),
		"route/a.yaml", working, "route/kustomization.yaml", kustomization("ingress: {enabled: true}"))
	expectCommand(t, "", "check -k old", 0, "1 route checked", "INCOMPLETE")
	expectCommand(t, "", "diff --access -k old tag", 0)
	expectCommand(t, "", "diff --access -k old route", 2, "helmCharts")
	expectCommand(t, "", "compile -k old", 2)
}

func TestVariableOfGatewayGetsNoStandIn(t *testing.T) {
	quiet(t)
	t.Setenv("HOST_IP", "192.0.2.7")
	expectCommand(t, strings.Replace(working, "127.0.0.1", "${HOST_IP}", 1), "explain - -- GET http://shop.example.com/shop/", 0, "192.0.2.7")
}

func TestValuesFileOfApplicationIsCompared(t *testing.T) {
	application := argoApplication("chart: c, helm: {valueFiles: [$values/blog/values.yaml]}", "blog")
	enterRepository(t, "old/apps/a.yaml", application, "old/blog/values.yaml", "tag: v1\ningress: {enabled: false}",
		"tag/apps/a.yaml", application, "tag/blog/values.yaml", "tag: v2\ningress: {enabled: false}",
		"route/apps/a.yaml", application, "route/blog/values.yaml", "tag: v1\ningress: {enabled: true}")
	expectCommand(t, "", "diff --access old tag", 0)
	expectCommand(t, "", "diff --access old route", 2, "Application/blog")
}

func TestNewRouteToBackendOfGapIsNotAllowed(t *testing.T) {
	elsewhere := strings.NewReplacer("name: wiki, namespace", "name: admin, namespace", "name: edge,", "name: lan,").Replace(wikiRoute)
	added := strings.NewReplacer("name: wiki, namespace", "name: new, namespace", "rules: [{", "rules: [{matches: [{path: {value: /new}}], ").Replace(wikiRoute)
	site := strings.Replace(wikiSite, "rules: [{", "rules: [{matches: [{path: {value: /old}}], ", 1)
	enterRepository(t, "old.yaml", site, "new.yaml", site+added, "elsewhere.yaml", elsewhere)
	expectCommand(t, "", "diff --access --allow-new-routes old.yaml new.yaml", 0)
	expectCommand(t, "", "diff --access --allow-new-routes old.yaml new.yaml --with elsewhere.yaml", 2, "may bypass its guards")
}

func TestServiceIsNotAssumedAfterItsRouteIsRemoved(t *testing.T) {
	enterRepository(t, "old.yaml", wikiSite, "new.yaml", edgeGateway)
	expectCommand(t, "", "diff --access --fail-on-warning old.yaml new.yaml", 0, "Access does not widen.")
}

func TestRuleThatLooksUpLeftOutObjectIsGap(t *testing.T) {
	const isPrivate = `data.chancery.index.services["wiki/wiki"].labels.private`
	tenant := yamlObject(chanceryV1alpha1, "Tenant", "name: wiki", "spec: {owner: anna, namespaces: [wiki], hosts: [wiki.example.com]}")
	for name, c := range map[string]struct{ condition, namespace, missing string }{
		"Service":                  {condition: isPrivate, missing: "Service/wiki/wiki"},
		"policy of a tenant":       {condition: isPrivate, namespace: "wiki", missing: "Service/wiki/wiki"},
		"unreferenced Service":     {condition: `data.chancery.index.services["db/db"].labels.private`, missing: "Service/db/db"},
		"all Services":             {condition: `data.chancery.index.services[_].labels.private`, missing: "Service/wiki/wiki"},
		"Namespace":                {condition: `data.chancery.index.namespaces.wiki.labels.private`, missing: "Namespace/wiki"},
		"Tenant":                   {condition: `data.chancery.index.tenants.db.owner == "bob"`, missing: "Tenant/db"},
		"ReferenceGrants":          {condition: `count(data.chancery.index.grants.db) > 1`, missing: "a ReferenceGrant of namespace db"},
		"Service in the inventory": {condition: `data.inventory.namespace.wiki.v1.Service[_].spec.type == "NodePort"`, missing: "Service/wiki/wiki"},
		"other kind":               {condition: `data.inventory.namespace[_][_].Ingress[_]`},
		"other table":              {condition: `data.chancery.index.hosts["a.test"]`},
		"Service in the input":     {condition: `data.chancery.index.services["wiki/other"].labels.private`},
		"rule that stops earlier":  {condition: `{ input.route.hosts[0] == "a.test"; ` + isPrivate + ` }`},
	} {
		t.Run(name, func(t *testing.T) {
			quiet(t)
			packageName := "chancery.route.r"
			if c.namespace != "" {
				packageName = "chancery.tenants.wiki.route.r"
			}
			rego, _ := json.Marshal("package " + packageName + "\ndeny contains \"no\" if " + c.condition)
			rule := yamlObject(chanceryV1alpha1, "Policy", "name: r, namespace: "+cmp.Or(c.namespace, "edge"), "spec: {rego: "+string(rego)+"}")
			manifests := edgeGateway + wikiRoute + strings.Replace(wikiService, "name: wiki", "name: other", 1) + tenant + rule
			if c.missing == "" {
				expectCommand(t, manifests, "policy audit --namespace edge --from -", 0, "1 pass")
			} else {
				expectCommand(t, manifests, "policy audit --namespace edge --from -", 2, "0 pass", "the policy reads "+c.missing)
			}
		})
	}
}

func TestAuditSkipsOnlyThePolicyThatLacksAnObject(t *testing.T) {
	quiet(t)
	rule := func(name, condition string) string {
		rego, _ := json.Marshal("package chancery.route." + name + "\ndeny contains \"no\" if " + condition)
		return yamlObject(chanceryV1alpha1, "Policy", "name: "+name+", namespace: edge", "spec: {rego: "+string(rego)+"}")
	}
	manifests := edgeGateway + wikiRoute + wikiService +
		rule("reader", "data.chancery.index.namespaces.db.labels.private") + rule("unrelated", `input.route.hosts[0] == "a.test"`)
	expectCommand(t, manifests, "policy audit --namespace edge --from -", 2, "1 pass", "1 skipped", "the policy reads Namespace/db")
}

func ingressTo(name, service, port string) string {
	path := "{path: /" + name + ", pathType: Prefix, backend: {service: {name: '" + service + "', port: {" + port + "}}}}"
	return yamlObject("networking.k8s.io/v1", "Ingress", "name: "+name+", namespace: shop",
		"spec: {rules: [{host: "+strings.TrimSuffix(name, "-new")+".test, http: {paths: ["+path+"]}}]}")
}

func TestNewRouteToPossiblyGuardedBackendIsNotAllowed(t *testing.T) {
	guard := yamlObject(chanceryV1alpha1, "RoutePolicy", "name: office, namespace: shop",
		"spec: {targetRefs: [{group: networking.k8s.io, kind: Ingress, name: admin}], ipAllow: [192.0.2.1]}")
	for name, c := range map[string]struct {
		guardedPort, service, port string
		exit                       int
	}{
		"name and number": {"number: 80", "web", "name: http", 1},
		"number and name": {"name: http", "web", "number: 80", 1},
		"two names":       {"name: admin", "web", "name: http", 0},
		"two numbers":     {"number: 81", "web", "number: 80", 0},
		"another Service": {"name: http", "blog", "number: 80", 0},
	} {
		t.Run(name, func(t *testing.T) {
			old := guard + ingressTo("admin", "web", c.guardedPort) + ingressTo("public", "site", "number: 80")
			added := strings.Replace(ingressTo("public-new", c.service, c.port), "/public-new", "/admin", 1)
			enterRepository(t, "old.yaml", old, "new.yaml", old+added)
			out := expectCommand(t, "", "diff --access --allow-new-routes old.yaml new.yaml", c.exit)
			if strings.Contains(out, "is the same backend") != (c.exit == exitErrors) || strings.Contains(out, "60001") {
				t.Errorf("unexpected report:\n%s", out)
			}
		})
	}
}

func TestNewRouteToBackendWithVariableIsNotAllowed(t *testing.T) {
	route := func(name, host, path, service string) string {
		return yamlObject(gatewayV1, "HTTPRoute", "name: "+name+", namespace: wiki", "spec: {parentRefs: [{name: edge, namespace: edge}], hostnames: ["+host+
			".example.com], rules: [{matches: [{path: {value: "+path+"}}], backendRefs: [{name: '"+service+"', port: 80}]}]}")
	}
	for guarded, exit := range map[string]int{"${APP}": 1, "w${APP}": 1, "blog-${APP}": 0} {
		old := edgeGateway + route("wiki", "wiki", "/admin", guarded) + wikiPolicy("ipAllow: [192.0.2.1]") + route("site", "www", "/site", "site")
		enterRepository(t, "old.yaml", old, "new.yaml", old+route("new", "www", "/admin", "web"))
		expectCommand(t, "", "diff --access --allow-new-routes old.yaml new.yaml", exit)
	}
}

func TestNamedPortOfAssumedServiceHasNoNumber(t *testing.T) {
	enterRepository(t, "number.yaml", ingressTo("a", "web", "number: 80"), "name.yaml", ingressTo("a", "web", "name: http"),
		"ssh/r.rego", "package chancery.route.ssh\ndeny contains \"SSH\" if input.route.backends[_].port == 22\n")
	expectCommand(t, "", "explain name.yaml -- GET http://a.test:8080/a", 0, "reaches web.shop:http")
	expectCommand(t, "", "diff --access number.yaml name.yaml", 1, "reaches shop/web/http", "the number of port http of Service/shop/web is not in the input")
	expectCommand(t, "", "policy audit ssh --from name.yaml", 2, "0 pass", "the number of port http")
	expectCommand(t, "", "policy audit ssh --from number.yaml", 0, "1 pass")
}

func TestValuesOfReleaseAreReadFromGeneratorAndWith(t *testing.T) {
	release := strings.Replace(helmRelease(""), "values: {}", "valuesFrom: [{kind: ConfigMap, name: values}]", 1)
	var tree []string
	for dir, values := range map[string]string{"old": "tag: v1", "tag": "tag: v2", "route": "ingress: {enabled: true}"} {
		tree = append(tree, dir+"/release.yaml", release, dir+"/blog.yaml", values,
			dir+"/kustomization.yaml", "resources: [release.yaml]\nconfigMapGenerator: [{name: values, files: [values.yaml=blog.yaml]}]")
	}
	enterRepository(t, append(tree, "with.yaml", yamlObject("v1", "ConfigMap", "name: values, namespace: blog", "data: {values.yaml: 'ingress: {enabled: true}'}"))...)
	expectCommand(t, "", "diff --access old tag", 0)
	expectCommand(t, "", "diff --access old route", 2, "HelmRelease/blog/blog")
	expectCommand(t, release, "check --with with.yaml -", 0, "INCOMPLETE: not checked: ")
}

func TestMappingOnDefaultListenersIsNotReportedAsUnserved(t *testing.T) {
	quiet(t)
	mapping := yamlObject(emissaryV3, "Mapping", "name: m", "spec: {hostname: m.test, prefix: /, service: web}")
	expectCommand(t, mapping, "check -", 0, "Mappings are not served while there is no Ingress", "create a Listener and a Host")
	expectCommand(t, mapping+ingressTo("a", "web", "number: 80"), "check -", 0, "on the default listeners, every hostname is served")
}
