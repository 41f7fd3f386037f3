package status

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/translators"
	emissaryfrontend "github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

func TestUnroutedIngressKeepsItsAddressOnlyForAMissingSecret(t *testing.T) {
	t.Parallel()
	const address, missing = `[{"ip":"192.0.2.1"}]`, "{hosts: [a.test], secretName: absent}"
	const invalid = "{hosts: [a_b], secretName: absent}"
	for name, c := range map[string]struct{ tls, want string }{
		"missing Secret":   {missing, address},
		"an earlier error": {invalid + "," + missing, noAddresses},
		"a later error":    {missing + "," + invalid, noAddresses},
		"no error":         {"", noAddresses},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := files.Load([]string{"-"}, strings.NewReader("apiVersion: networking.k8s.io/v1\nkind: Ingress\n"+
				"metadata: {name: a, namespace: app, annotations: {kubernetes.io/ingress.class: ambassador}}\n"+
				"spec: {defaultBackend: {service: {name: web, port: {number: 80}}}, tls: ["+c.tls+"]}"))
			if err != nil {
				t.Fatal(err)
			}
			f := emissaryfrontend.New(emissaryfrontend.Options{})
			r := translators.New(translators.Options{FrontEnds: []translators.FrontEnd{f, ingress.New(f)}}).Compile(s)
			observed := selectAll(Observation{Snapshot: s, Findings: r.Diagnostics})
			outcomes := ingressOutcomes(observed, "default", address, func(snapshot.Ref) bool { return false })
			if got := outcomes[s.Get(ingress.Kind, "app", "a").Ref].Addresses; got != c.want {
				t.Errorf("got %s, want %s: %v", got, c.want, r.Diagnostics)
			}
		})
	}
}
