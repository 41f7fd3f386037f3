package annotations

import (
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestClassify(t *testing.T) {
	t.Parallel()
	const (
		cidrs = "alb.ingress.kubernetes.io/inbound-cidrs"
		mtls  = "alb.ingress.kubernetes.io/mutual-authentication"
		login = "nginx.org/basic-auth-secret"
	)
	for _, c := range []struct {
		name, controller, key, value string
		// otherKey is a further annotation of the object.
		otherKey, otherValue string
		want                 Scope
	}{
		{name: "guard", key: login, value: "users", want: Paths},
		{name: "empty guard", key: login, value: " ", want: Setting},
		{name: "ignored guard", key: login, value: "users", otherKey: IgnoreKey, otherValue: login, want: Unrelated},
		{name: "guard of a master", key: login, value: "users", otherKey: "nginx.org/mergeable-ingress-type", otherValue: "master", want: Host},
		{name: "F5's guard in a class of ingress-nginx", controller: "k8s.io/ingress-nginx", key: login, value: "users", want: Unrelated},
		{name: "every IPv4 address", key: cidrs, value: "0.0.0.0/0", want: Setting},
		{name: "only IPv6", key: cidrs, value: "::/0", want: LoadBalancer},
		{name: "one range", key: cidrs, value: "10.0.0.0/8", want: LoadBalancer},
		{name: "client certificates are off", key: mtls, value: `[{"mode": "off"}]`, want: Setting},
		{name: "client certificates pass through", key: mtls, value: `[{"mode": "off"}, {"mode": "passthrough"}]`, want: LoadBalancer},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			o := &snapshot.Object{Annotations: map[string]string{c.key: c.value, c.otherKey: c.otherValue}}
			if got := Classify(o, c.key, c.controller); got != c.want {
				t.Errorf("got scope %d, want %d", got, c.want)
			}
		})
	}
}

func TestGuardAnnotationClosesOrWarns(t *testing.T) {
	t.Parallel()
	const (
		allowList, nginx, alb = "haproxy.router.openshift.io/ip_whitelist", "nginx.ingress.kubernetes.io/", "alb.ingress.kubernetes.io/"
		closes, warns, passes = "1 0", "0 1", "0 0"
	)
	for _, c := range []struct {
		name, controller string
		annotations      map[string]string
		want             string
	}{
		{"guard of a controller", "", map[string]string{"konghq.com/methods": "GET"}, closes},
		{"allow list", "", map[string]string{allowList: "10.0.0.0/8"}, closes},
		{"snippet", "", map[string]string{nginx + "configuration-snippet": "deny all;"}, closes},
		{"allow list for everyone", "", map[string]string{allowList: "10.0.0.0/8 0.0.0.0/0"}, passes},
		{"ignored allow list", "", map[string]string{allowList: "10.0.0.0/8", IgnoreKey: allowList}, passes},
		{"rate limit", "", map[string]string{nginx + "limit-rps": "5"}, warns},
		{"setting of a login", "", map[string]string{nginx + "auth-response-headers": "x-user"}, warns},
		{"realm without a login", "", map[string]string{"haproxy.org/auth-realm": "staff"}, warns},
		{"action without a login", "", map[string]string{alb + "auth-on-unauthenticated-request": "authenticate"}, warns},
		{"login that is off", "", map[string]string{alb + "auth-type": "none", alb + "auth-idp-oidc": "{}"}, warns},
		{"certificates that are off", "", map[string]string{nginx + "auth-tls-verify-client": "off", nginx + "auth-tls-secret": "ca"}, warns},
		{"adopted from its product", "openshift.io/ingress-to-route", map[string]string{allowList: "10.0.0.0/8"}, closes},
		{"adopted from Kong", "konghq.com/kic-gateway-controller", map[string]string{"konghq.com/plugins": "a"}, closes},
		{"adopted from another product", "istio.io/gateway-controller", map[string]string{"konghq.com/plugins": "a"}, warns},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			site := Site{Target: &snapshot.Object{Annotations: c.annotations}, Out: &ir.Fragments{}, IsOwn: c.controller == "", Controllers: []string{c.controller}}
			site.CheckAll(site.Target, "")
			if got := fmt.Sprint(len(site.Out.Attachments), len(site.Out.Diagnostics)); got != c.want {
				t.Errorf("got %s closures and warnings, want %s", got, c.want)
			}
		})
	}
}
