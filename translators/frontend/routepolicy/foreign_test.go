package routepolicy

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/internal/annotations"
	"github.com/chancery-gateway/chancery/translators/internal/targets"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	securityPolicy  = "gateway.envoyproxy.io/v1alpha1, kind: SecurityPolicy"
	extensionPolicy = "gateway.envoyproxy.io/v1alpha1, kind: EnvoyExtensionPolicy"
	trafficPolicy   = "gateway.kgateway.dev/v1alpha1, kind: TrafficPolicy"
	istioPolicy     = "security.istio.io/v1, kind: AuthorizationPolicy"
)

func foreignManifest(kind, metadata, spec string) string {
	return fmt.Sprintf("{apiVersion: %s, metadata: {name: p, %s}, spec: {%s}}", kind, metadata, spec)
}

// lowerWith translates an object in an installation with these options.
func lowerWith(t *testing.T, options emissary.Options, o *snapshot.Object, others ...string) *ir.Fragments {
	t.Helper()
	objects := []*snapshot.Object{o}
	for _, text := range others {
		objects = append(objects, decode(t, text))
	}
	return New(emissary.New(options)).Lower(o, snapshot.NewView(snapshot.Empty().Derive(objects, nil, nil)))
}

func TestFieldsOfForeignPoliciesThatRejectRequests(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, kind, metadata, spec, want string }{
		{"null", securityPolicy, "", "jwt: null", ""},
		{"empty list", securityPolicy, "", "jwt: []", "jwt (login)"},
		{"only Allow", securityPolicy, "", "authorization: {defaultAction: Allow, rules: [{action: Allow}]}", ""},
		{"no default action", securityPolicy, "", "authorization: {rules: [{action: Allow}]}", "authorization"},
		{"a rule denies", securityPolicy, "", "authorization: {defaultAction: Allow, rules: [{action: Deny}]}", "authorization"},
		{"rules are not a list", securityPolicy, "", "authorization: {defaultAction: Allow, rules: {action: Deny}}", "authorization"},
		{"misspelled rules", securityPolicy, "", "authorization: {defaultAction: Allow, rule: [{action: Deny}]}", "authorization"},
		{"extension", extensionPolicy, "", "extProc: [{}], wasm: []", "extProc (login)"},
		{"acl that only allows", trafficPolicy, "", "acl: {defaultAction: allow, denyResponse: {}}", ""},
		{"disabled", trafficPolicy, "", "extAuth: {disable: {}}, basicAuth: {}", "basicAuth (login)"},
		{"traffic setting", trafficPolicy, "", "timeouts: {request: 1s}", ""},
		{"dry run", istioPolicy, "annotations: {istio.io/dry-run: 'true'}", "", ""},
		{"allows all", istioPolicy, "", "rules: [{}]", ""},
		{"allows some", istioPolicy, "", "rules: [{from: [{source: {ipBlocks: [10.0.0.0/8]}}]}]", "rules"},
		{"rule is not an object", istioPolicy, "", "rules: [all]", "rules"},
		{"denies nothing", istioPolicy, "", "action: DENY", ""},
		{"denies all", istioPolicy, "", "action: DENY, rules: [{}]", "rules"},
		{"unreadable denial", istioPolicy, "", "action: DENY, rules: {}", "rules"},
		{"auth server", istioPolicy, "", "action: CUSTOM, rules: [{}]", "rules (login)"},
		{"claims", istioPolicy, "", "rules: [{when: [{key: 'request.auth.claims[iss]'}]}]", "rules (login)"},
		{"principal", istioPolicy, "", "rules: [{from: [{source: {principals: [a]}}]}]", "rules (login)"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var got []string
			for _, g := range foreignGuards(decode(t, foreignManifest(c.kind, c.metadata, c.spec))) {
				if g.ForeignLogin {
					g.Name += " (login)"
				}
				got = append(got, g.Name)
			}
			if strings.Join(got, ", ") != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestTargetsThatAForeignPolicyCloses(t *testing.T) {
	t.Parallel()
	const gatewayAPI = "{apiVersion: gateway.networking.k8s.io/v1, "
	route := func(namespace, name, labels string) string {
		return fmt.Sprintf(gatewayAPI+"kind: HTTPRoute, metadata: {name: %s, namespace: %s, labels: {%s}}, spec: {}}", name, namespace, labels)
	}
	objects := []string{
		route("app", "admin", "private: 'yes'"), route("app", "shop", ""),
		route("blog", "admin", "private: 'yes'"), route("wiki", "admin", "private: 'yes'"),
		"{apiVersion: v1, kind: Namespace, metadata: {name: app, labels: {zone: a}}}",
		"{apiVersion: v1, kind: Namespace, metadata: {name: blog, labels: {zone: b}}}",
		gatewayAPI + "kind: ReferenceGrant, metadata: {name: g, namespace: blog}, spec: {" +
			"from: [{group: gateway.envoyproxy.io, kind: SecurityPolicy, namespace: app}], to: [{group: gateway.networking.k8s.io, kind: HTTPRoute}]}}",
	}
	selecting := func(namespaces string) string {
		return "targetSelectors: [{kind: HTTPRoute, matchLabels: {private: 'yes'}, namespaces: {" + namespaces + "}}]"
	}
	const closesNothing = ", so Chancery blocks no route for it"
	for _, c := range []struct{ name, namespace, targets, want, warning string }{
		{"own namespace", "app", "targetRefs: [{kind: HTTPRoute, namespace: app, name: shop}]", "app/shop", ""},
		{"another group", "app", "targetRefs: [{group: example.com, kind: HTTPRoute, name: missing}]", "", ""},
		{"missing", "app", "targetRefs: [{kind: HTTPRoute, name: typo}]", "app/typo", "the target HTTPRoute/app/typo does not exist" + closesNothing},
		{"no target", "app", "", "", "the policy has a guard but names no target" + closesNothing},
		{"labels", "app", selecting(""), "app/admin", ""},
		{"all namespaces with a grant", "app", selecting("from: All"), "app/admin blog/admin", ""},
		{"all namespaces for the platform", "security", selecting("from: All"), "app/admin blog/admin wiki/admin", ""},
		// The input lacks the Namespace wiki, so its labels could match.
		{"selected namespaces", "security", selecting("from: Selector, selector: {matchLabels: {zone: b}}"), "blog/admin wiki/admin", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			policy := decode(t, foreignManifest(securityPolicy, "namespace: "+c.namespace, "jwt: {}, "+c.targets))
			f := lowerWith(t, emissary.Options{PlatformNamespaces: []string{"security"}}, policy, objects...)
			var closed []string
			for _, a := range f.Attachments {
				closed = append(closed, a.Target.Namespace+"/"+a.Target.Name)
			}
			if got := strings.Join(closed, " "); got != c.want || messages(f) != c.warning {
				t.Errorf("got %q with %q, want %q with %q", got, messages(f), c.want, c.warning)
			}
		})
	}
}

func TestForeignPolicyInAnAnnotationCannotCloseAnotherNamespace(t *testing.T) {
	t.Parallel()
	policy := decode(t, foreignManifest(securityPolicy, "namespace: blog", "jwt: {}, targetRefs: [{kind: Gateway, name: edge}]"))
	policy.Parent = decode(t, "{apiVersion: v1, kind: Service, metadata: {name: web, namespace: app}, spec: {}}")
	if f := lowerWith(t, emissary.Options{}, policy); f != nil {
		t.Errorf("got the attachments %v", f.Attachments)
	}
}

func messages(f *ir.Fragments) string {
	var all []string
	for _, d := range f.Diagnostics {
		all = append(all, d.Message)
	}
	return strings.Join(all, "\n")
}

func TestStandInIgnoresTheGroupOnlyForASecurityPolicy(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string]int{securityPolicy: 1, trafficPolicy: 0} {
		source := decode(t, foreignManifest(kind, "namespace: app", "targetRefs: [{group: example.com, kind: Gateway, name: edge}]"))
		if f := lowerWith(t, emissary.Options{}, targets.StandIn(source, source, 0)); len(f.Attachments) != want {
			t.Errorf("%s: got %d attachments, want %d", source.Kind, len(f.Attachments), want)
		}
	}
}

func TestResourceBackendIsNotAServiceTarget(t *testing.T) {
	t.Parallel()
	o := decode(t, "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}, spec: {defaultBackend: {resource: {kind: Bucket, name: b}}}}")
	if got := New(emissary.New(emissary.Options{})).serviceTargets(o); len(got) > 0 {
		t.Errorf("got %v", got)
	}
}

func TestListOfOpenRoutesReplacesOnlyTheWarningOfItsAnnotation(t *testing.T) {
	t.Parallel()
	service := decode(t, "{apiVersion: v1, kind: Service, metadata: {name: web, namespace: app, annotations: {konghq.com/plugins: keys}}, spec: {}}")
	route := decode(t, "{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: app}, spec: {rules: [{backendRefs: [{name: web, port: 80}]}]}}")
	host := &ir.VirtualHost{Routes: []*ir.Route{{Origins: []ir.Origin{route.Ref}, Forward: &ir.Forward{}}}}
	program := &ir.Program{RouteConfigs: []*ir.RouteConfig{{VirtualHosts: []*ir.VirtualHost{host}}}}
	const path = "metadata.annotations.konghq.com/plugins"
	compiled := []snapshot.Diagnostic{
		{Code: annotations.CodeUnapplied, Object: service.Ref, Path: path, Message: "replaced"},
		{Code: annotations.CodeUnapplied, Object: service.Ref, Path: "metadata.annotations.other", Message: "another annotation"},
		{Code: annotations.CodeUnapplied, Object: route.Ref, Path: path, Message: "another object"},
	}
	objects := snapshot.Empty().Derive([]*snapshot.Object{service, route}, nil, nil)
	var got []string
	for _, d := range New(emissary.New(emissary.Options{})).WithOpenRoutes(compiled, objects, program, nil) {
		got = append(got, d.Message)
	}
	want := []string{"Chancery does not apply annotation konghq.com/plugins, so these routes stay open: HTTPRoute/app/web", "another annotation", "another object"}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
