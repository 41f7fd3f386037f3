package admission

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

// deletion returns the warnings for a deletion that is not a dry run.
func (c *cluster) deletion(document string) string {
	c.t.Helper()
	request, _ := json.Marshal(admissionReview{Kind: "AdmissionReview", Request: &admissionRequest{UID: "u", Operation: "DELETE", OldObject: c.json(document)}})
	response, _, err := c.reviewer.Review(c.t.Context(), false, request)
	var got admissionReview
	if err != nil || json.Unmarshal(response, &got) != nil || !got.Response.Allowed {
		c.t.Fatal(err, string(response))
	}
	return strings.Join(got.Response.Warnings, "\n")
}

func (c *cluster) expectDeletion(document, part string) {
	c.t.Helper()
	if got := c.deletion(document); !strings.Contains(got, part) || part == "" && got != "" {
		c.t.Errorf("deleting %s: got %q, want %q", document, got, part)
	}
}

func TestWarningsAboutLostGuards(t *testing.T) {
	for _, api := range routeAPIs {
		t.Run(api.kind, func(t *testing.T) {
			site, admin, guard := api.route("name: site, namespace: shop", "/"), api.route("name: admin, namespace: shop", "/admin/"), api.guard("admin")
			c := newCluster(t, site, admin, guard)
			c.serves(api.port, "/admin/", "admin")
			c.expectDeletion(guard, "access weakened: ")
			c.expect(strings.Replace(guard, "name: admin}]", "name: amdin}]", 1), guard, true, "CH-PROOF-017")
			c.expect(strings.Replace(guard, "name: admin}]", "name: site}]", 1), guard, true, "access weakened: ")
			c.expect(strings.Replace(guard, "basicAuth: {secretRef: {name: users}}", "retry: {}", 1), guard, true, "access weakened: ")
			c.expectDeletion(admin, "CH-PROOF-017")
			c.expectDeletion(site, "")
			if _, text := c.review(strings.Replace(guard, "basicAuth:", "ipAllow: [192.0.2.0/24], basicAuth:", 1), guard); strings.Contains(text, "access") {
				t.Errorf("a stricter policy: %q", text)
			}
			added := api.route("name: new, namespace: shop", "/new/")
			if api.kind == "Mapping" { // its default rewrite reaches the guarded path
				c.expect(added, "", true, "access weakened: GET http://shop.test/new/admin/ ")
				added = strings.Replace(added, "service: web", `service: web, rewrite: ""`, 1)
			}
			if _, text := c.review(added, ""); text != "" {
				t.Errorf("a new route: %q", text)
			}
			o, _ := decodeRequest(c.json(admin))
			c.objects = c.objects.Derive(nil, []snapshot.Ref{o.Ref}, nil)
			c.store()
			c.serves(api.port, "/admin/", "503")
			c.expectDeletion(guard, "access exposed: ")
		})
	}
}

func TestWarningsAboutDeletions(t *testing.T) {
	const (
		auth       = `{apiVersion: getambassador.io/v3alpha1, kind: AuthService, metadata: {name: auth, namespace: edge}, spec: {auth_service: auth}}`
		tenant     = `{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {owner: o, namespaces: [shop], hosts: [kept.test]}}`
		translator = `{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: t, namespace: edge}, spec: {}}`
	)
	admin := mappings.route("name: admin, namespace: shop", "/admin/")
	redirect := strings.Replace(httpRoutes.route("name: admin, namespace: shop", "/"), "backendRefs: [{name: web, port: 80}]",
		"filters: [{type: RequestRedirect, requestRedirect: {hostname: inside.test}}]", 1)
	bypass := strings.Replace(mappings.route("name: site, namespace: shop", "/"), "service: web", "service: web, bypass_auth: true", 1)
	for i, x := range []struct {
		deleted, want string
		others        []string
	}{
		{auth, "authentication is no longer required", []string{admin}},
		{admin, "authentication is bypassed", []string{auth, bypass}},
		{denyAdmin, "access exposed: ", []string{admin}},
		{denyAdmin, "", nil},
		{tenant, "access exposed: ", []string{admin}},
		{tenant, "widens: 1 rejected route would be served", []string{redirect}},
		{tenant, "no longer limited to its hosts", nil},
		{httpRoutes.guard("admin"), "no longer guards the redirects or direct responses of HTTPRoute/shop/admin", []string{redirect}},
		{translator, "the guards that the translator generates", nil},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) { newCluster(t, append(x.others, x.deleted)...).expectDeletion(x.deleted, x.want) })
	}
}

func TestOnlyAWiderTenantWarnsOfRejectedRoutes(t *testing.T) {
	tenant := func(host string) string {
		return `{apiVersion: chancery.dev/v1alpha1, kind: Tenant, metadata: {name: shop}, spec: {owner: o, namespaces: [shop], hosts: ["` + host + `"]}}`
	}
	for _, api := range routeAPIs {
		t.Run(api.kind, func(t *testing.T) {
			route := api.route("name: site, namespace: shop", "/")
			for from, to := range map[string]string{"*.test": "shop.test", "shop.test": "*.test"} {
				if _, text := newCluster(t, tenant(from), route).review(tenant(to), tenant(from)); strings.Contains(text, "access") {
					t.Errorf("from %s to %s: %s", from, to, text)
				}
			}
			newCluster(t, tenant("other.test"), route).expect(tenant("shop.test"), tenant("other.test"), true, "1 rejected route would be served")
		})
	}
}

func TestWarningAboutAnEditedTranslator(t *testing.T) {
	const stored = `{apiVersion: chancery.dev/v1alpha1, kind: Translator, metadata: {name: t, namespace: edge}, spec: {grant: {namespaces: [a, b]}}}`
	c := newCluster(t, stored)
	c.expect(strings.Replace(stored, "a, b", "a", 1), stored, true, "may widen: a review cannot run the changed translator; "+
		"compare its guards with `chancery diff --access`")
	if _, text := c.review(strings.Replace(stored, "name: t", "name: t, labels: {a: b}", 1), stored); strings.Contains(text, "may widen") {
		t.Errorf("a label edit warns: %s", text)
	}
}
