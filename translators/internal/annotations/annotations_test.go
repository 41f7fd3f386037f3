package annotations

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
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

func TestWarningsAreForActiveGuards(t *testing.T) {
	t.Parallel()
	const allowList = "haproxy.router.openshift.io/ip_whitelist"
	for _, c := range []struct {
		name        string
		annotations map[string]string
		want        int
	}{
		{"guard of a controller", map[string]string{"konghq.com/methods": "GET"}, 1},
		{"allow list", map[string]string{allowList: "10.0.0.0/8"}, 1},
		{"allow list for everyone", map[string]string{allowList: "10.0.0.0/8 0.0.0.0/0"}, 0},
		{"ignored allow list", map[string]string{allowList: "10.0.0.0/8", IgnoreKey: allowList}, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if got := Warnings(&snapshot.Object{Annotations: c.annotations}); len(got) != c.want {
				t.Errorf("got %v, want %d warnings", got, c.want)
			}
		})
	}
}
