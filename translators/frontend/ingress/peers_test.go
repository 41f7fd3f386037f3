package ingress_test

import (
	"maps"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// In ingress-nginx, such a rule serves only the hosts in tls over HTTPS.
func TestRuleWithoutHostDoesNotAskForTheDefaultCertificate(t *testing.T) {
	t.Parallel()
	const paths = "http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}"
	in := objecttest.Decode(t, "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: shop, namespace: app}, spec: {"+
		"ingressClassName: nginx, tls: [{hosts: [a.example.com], secretName: none}], rules: [{"+paths+"}, {host: b.example.com, "+paths+"}]}}")
	objects := snapshot.Empty().Derive([]*snapshot.Object{in, objecttest.Decode(t, secret())}, nil, nil)
	f := ingress.New(emissary.New(emissary.Options{AdoptIngressClasses: []string{"nginx"}, DefaultCertificate: "app/none"}))

	hasTLS := map[string]bool{}
	for _, h := range f.Outline(in, snapshot.NewView(objects), &ingress.HostCache{}).Hosts {
		hasTLS[h.Name] = h.TLS
	}
	if want := map[string]bool{"a.example.com": true, "b.example.com": true, "*": false}; !maps.Equal(hasTLS, want) {
		t.Errorf("got %v, want %v", hasTLS, want)
	}
}
