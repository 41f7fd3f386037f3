package translators

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestOpenRedirectIsReportedOnTheOwnerOfTheSettings(t *testing.T) {
	t.Parallel()
	gateway := objecttest.WithSpec(api.KindGateway, "edge", nil)
	defaults := objecttest.Decode(t, "{apiVersion: v1, kind: ConfigMap, metadata: {name: chancery-defaults, namespace: app}, data: {client.yaml: ''}}")
	chains := []*ir.FilterChain{{HTTP: &ir.HTTPChain{}}, {HTTP: &ir.HTTPChain{Settings: &ir.HTTPSettings{RedirectEscapedSlashes: true}}}}
	for want, origin := range map[snapshot.Ref]ir.Origin{gateway.Ref: gateway.Ref, defaults.Ref: objecttest.WithSpec(v3alpha1.KindListener, "http", nil).Ref} {
		p := &ir.Program{Listeners: []*ir.Listener{{Chains: chains, Origins: []ir.Origin{origin}}}}
		if got := openRedirects(snapshotWith(gateway, defaults), p); len(got) != 1 || got[0].Object != want {
			t.Errorf("%s: got %v, want a warning for %s", origin, got, want)
		}
	}
}
