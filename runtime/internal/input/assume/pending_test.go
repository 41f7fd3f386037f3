package assume

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
)

func TestRoutePolicyWithPendingSecretAndMisspelledTarget(t *testing.T) {
	s, err := files.Load([]string{"-"}, strings.NewReader(`
{apiVersion: bitnami.com/v1alpha1, kind: SealedSecret, metadata: {name: sealed}, spec: {}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: l}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: admin}, spec: {hostname: "*", prefix: /, service: web}}
---
apiVersion: chancery.dev/v1alpha1
kind: RoutePolicy
metadata: {name: p}
spec:
  targetRefs: [{group: getambassador.io, kind: Mapping, name: admin}, {group: getambassador.io, kind: Mapping, name: admni}]
  apiKey: {secretRef: {name: sealed}}
  basicAuth: {secretRef: {name: sealed}}
  jwt: {providers: [{jwksSecretRef: {name: sealed}}, {audiences: [a], remoteJwks: {url: "https://id.test", caSecretRef: {name: sealed}}}]}
`))
	if err == nil {
		s, err = (&Revision{read: s}).withPlaceholders()
	}
	if err != nil {
		t.Fatal(err)
	}
	front := emissary.New(emissary.Options{})
	r := translators.New(translators.Options{FrontEnds: []translators.FrontEnd{front, routepolicy.New(front)}}).Compile(s)
	references.Typos(s, r.Diagnostics)
	var paths []string
	for _, d := range r.Diagnostics {
		if d.Severity == snapshot.Error {
			paths = append(paths, d.Path)
		}
	}
	if len(paths) != 1 || paths[0] != "spec.targetRefs[1].name" {
		t.Errorf("want one error for the target, got %v", r.Diagnostics)
	}
}
