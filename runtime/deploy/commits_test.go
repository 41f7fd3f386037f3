package deploy_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
)

// commitPart is an object of a team's repository. HOST stands for the team's host name.
type commitPart struct {
	manifest string
	// responses are those that the object gives an anonymous outsider. A later part of a commit overrides an earlier one.
	responses map[probeRequest]string
}

type teamCommit []commitPart

// routePart returns an HTTPRoute or Ingress for some paths. policies is its annotation, or "".
func routePart(kind, name, policies, service string, paths ...string) commitPart {
	manifest := `{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: %s},
  spec: {parentRefs: [{name: edge}], hostnames: [HOST], rules: [%s]}}`
	rule := `{matches: [{path: {value: %s}}], backendRefs: [{name: %s, port: 80}]},`
	if kind == "Ingress" {
		manifest = `{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: %s},
  spec: {ingressClassName: chancery, rules: [{host: HOST, http: {paths: [%s]}}]}}`
		rule = `{path: %s, pathType: Prefix, backend: {service: {name: %s, port: {number: 80}}}},`
	}
	if policies != "" {
		name += ", annotations: {chancery.dev/route-policies: " + policies + "}"
	}
	rules, responses := "", map[probeRequest]string{}
	for _, path := range paths {
		rules += fmt.Sprintf(rule, path, service)
		for _, request := range probeRequests {
			if request.kind == kind && strings.HasPrefix(request.path, path) {
				responses[request] = map[string]string{"site": "site", "private": rejectedByGuard}[service]
			}
		}
	}
	return commitPart{fmt.Sprintf(manifest, name, rules), responses}
}

func policyPart(name, spec string) commitPart {
	return commitPart{manifest: fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy,
  metadata: {name: %s, annotations: {argocd.argoproj.io/sync-options: PruneLast=true}}, spec: {%s}}`, name, spec)}
}

// teamChange is a series of commits, which the test applies and then reverts one by one.
type teamChange struct {
	name    string
	commits []teamCommit
	// isShadowedBetween means that the commits between the first and the last are not healthy.
	isShadowedBetween bool
	opens             bool
}

// teamChanges has routes whose names sort before and after their policies, because Argo CD orders custom objects by name.
func teamChanges() []teamChange {
	const allow = "ipAllow: [192.0.2.0/24]"
	target := func(kind, name string) string {
		return "targetRefs: [{group: gateway.networking.k8s.io, kind: " + kind + ", name: " + name + "}], "
	}
	route := func(name, policies string, more ...string) commitPart {
		return routePart("HTTPRoute", name, policies, "private", append(more, "/admin")...)
	}
	onGateway := func(name string) commitPart {
		part := policyPart(name, target("Gateway", "edge")+"restrictedPaths: {prefixes: [/admin], "+allow+"}")
		part.responses = map[probeRequest]string{{"HTTPRoute", "/admin"}: rejectedByGuard}
		return part
	}
	onRoute := func(name string) commitPart { return policyPart("office", target("HTTPRoute", name)+allow) }
	timeouts := func(name string) commitPart {
		return policyPart(name, target("HTTPRoute", "site")+"timeouts: {request: 60s}")
	}
	var (
		site, siteIngress = routePart("HTTPRoute", "site", "", "site", "/"), routePart("Ingress", "site", "", "site", "/")
		office, staff     = policyPart("office", allow), policyPart("staff", allow)
		admin, ingress    = route("admin", "office"), routePart("Ingress", "admin", "office", "private", "/admin")
		whole, reports    = route("admin", "office", "/reports"), routePart("HTTPRoute", "reports", "office", "private", "/reports")

		jwt  = policyPart("tokens", `jwt: {providers: [{issuer: test, audiences: [shop], jwksSecretRef: {name: keys}}]}`)
		keys = commitPart{manifest: `{apiVersion: v1, kind: Secret, metadata: {name: keys},
  stringData: {jwks: '{"keys": [{"kty": "oct", "alg": "HS256", "k": "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY"}]}'}}`}
		login = policyPart("login", `oidc: {authorizationUrl: "https://HOST/authorize", token: {url: "http://site/token"},
  clientSecretRef: {name: login}}`)
		secret = commitPart{manifest: `{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {client-id: a, client-secret: b}}`}
	)
	return []teamChange{
		{name: "first application", commits: []teamCommit{{site}, {site, admin, office}}},
		{name: "removal", commits: []teamCommit{{site, route("web", "office"), office}, {site}}},
		{name: "renamed route", commits: []teamCommit{{site, admin, office}, {site, route("web", "office"), office}}},
		{name: "renamed policy", commits: []teamCommit{{site, admin, office}, {site, route("admin", "staff"), staff}}},
		{name: "renamed route and policy", commits: []teamCommit{{site, admin, office}, {site, route("web", "staff"), staff}}},
		{name: "renamed policies of a Gateway and of settings",
			commits: []teamCommit{{site, onGateway("a"), timeouts("b")}, {site, onGateway("c"), timeouts("d")}}},
		{name: "JWT replaced by a login",
			commits: []teamCommit{{site, route("admin", "tokens"), jwt, keys}, {site, route("admin", "login"), login, secret}}},
		{name: "split route", isShadowedBetween: true,
			commits: []teamCommit{{site, whole, office}, {site, whole, reports, office}, {site, admin, reports, office}}},
		{name: "Ingress replaced by an HTTPRoute", commits: []teamCommit{
			{siteIngress, ingress, office}, {siteIngress, ingress, admin, office}, {site, ingress, admin, office}, {site, admin, office}}},
		{name: "targetRefs replaced by the annotation",
			commits: []teamCommit{{site, route("admin", ""), onRoute("admin")}, {site, admin, onRoute("admin")}, {site, admin, office}}},
		{name: "control with targetRefs", opens: true,
			commits: []teamCommit{{site}, {site, route("admin", ""), onRoute("admin")}, {site, route("web", ""), onRoute("web")}}},
	}
}

// TestAppliersOpenNoRoute sends requests after each single write of each tool. No request may reach a backend that it reaches
// neither before nor after the commit.
func TestAppliersOpenNoRoute(t *testing.T) {
	t.Parallel()
	c := startTeamCluster(t)
	tools := map[string]func(a *applier, before, after objectList){
		"Helm":    func(a *applier, _, after objectList) { a.syncWithHelm(after) },
		"Flux":    func(a *applier, before, after objectList) { a.syncWithFlux(before, after) },
		"Argo CD": func(a *applier, before, after objectList) { a.syncLikeArgo(before, after, "ApplyOutOfSyncOnly=true") },
		"Argo CD pruning everything last": func(a *applier, before, after objectList) {
			a.syncLikeArgo(before, after, "PruneLast=true")
		},
	}
	// The tools mostly wait, so they run at once, whatever the limit of parallel tests is.
	var running sync.WaitGroup
	for tool, apply := range tools {
		running.Go(func() {
			for _, change := range teamChanges() {
				t.Run(tool+"/"+change.name, func(t *testing.T) { change.applyAndRevert(c.addTeam(t), apply) })
			}
		})
	}
	running.Wait()
}

func (c teamChange) applyAndRevert(team *probedTeam, apply func(a *applier, before, after objectList)) {
	reverts := slices.Clone(c.commits[:len(c.commits)-1])
	slices.Reverse(reverts)
	var before teamCommit
	var openings []string
	for i, after := range slices.Concat(c.commits, reverts) {
		apply(team.applier, team.objectsOf(before), team.objectsOf(after))
		probes := team.takeProbes()
		if len(probes) == 0 {
			team.t.Fatalf("commit %d has no write", i)
		}
		for _, p := range probes {
			isAllowed := slices.Contains([]string{rejectedByGuard, "404", "503", before.response(p.request), after.response(p.request)}, p.response)
			if i > 0 && !isAllowed { // The first commit only sets the scene.
				openings = append(openings, fmt.Sprintf("commit %d: after %s, %v gets %s", i, p.write, p.request, p.response))
			}
		}
		team.awaitResponses(after)
		if isEnd := i%len(reverts) == 0; isEnd || !c.isShadowedBetween {
			team.awaitHealth(team.objectsOf(after), team.fluxHealth)
			team.awaitHealth(team.objectsOf(after), team.argoHealth)
		}
		before = after
	}
	if opened := len(openings) > 0; opened != c.opens {
		team.t.Errorf("the commits open %d requests:\n%s", len(openings), strings.Join(openings, "\n"))
	}
}

func (c teamCommit) response(request probeRequest) string {
	for _, part := range slices.Backward(c) {
		if response := part.responses[request]; response != "" {
			return response
		}
	}
	return "404"
}
