package policies_test

import (
	"encoding/base64"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/frontend/knative"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
)

// compiler has every front end. It has no built-in tenancy, so that only policies deny.
func compiler(a *policies.Admitter) *translators.Compiler {
	front := emissary.New(emissary.Options{Namespace: "platform"})
	return translators.New(translators.Options{Admitter: a, Guardrails: a, FrontEnds: []translators.FrontEnd{
		front, ingress.New(front), gatewayapi.New(front, gatewayapi.Options{}), knative.New(front, "default"), routepolicy.New(front),
	}})
}

const (
	emissaryV3 = "getambassador.io/v3alpha1"
	gatewayV1  = "gateway.networking.k8s.io/v1"
)

// doc returns a manifest. id is "namespace/name", optionally followed by more metadata.
func doc(apiVersion, kind, id, spec string) string {
	namespace, name, _ := strings.Cut(id, "/")
	return fmt.Sprintf("---\n{apiVersion: %s, kind: %s, metadata: {namespace: %q, name: %s}, spec: {%s}}\n", apiVersion, kind, namespace, name, spec)
}

func service(id, fields string) string {
	return doc("v1", "Service", id, "ports: [{name: tcp, port: 80}, {name: udp, port: 80, protocol: UDP}]"+fields)
}

func shopMapping(name, fields string) string {
	return doc(emissaryV3, "Mapping", "shop/"+name, "hostname: shop.test, prefix: /a/, "+fields)
}

func ingressTo(id, host, backend string) string {
	return doc("networking.k8s.io/v1", "Ingress", id, fmt.Sprintf(
		"ingressClassName: c, rules: [{host: %q, http: {paths: [{path: /a, pathType: Prefix, backend: {service: {name: %s, port: {number: 80}}}}]}}]", host, backend))
}

func gatewayRoute(kind, id, listener, fields string) string {
	return doc(gatewayV1, kind, id, "parentRefs: [{name: gw, namespace: platform, sectionName: "+listener+"}], "+fields)
}

// certificates holds one self-signed certificate as Secret "cert" in the namespaces platform and shop.
var certificates = sync.OnceValue(func() (out string) {
	cert, key := testenv.Certificate{Names: []string{"shop.test"}}.Issue()
	for _, namespace := range []string{"platform", "shop"} {
		out += fmt.Sprintf("---\n{apiVersion: v1, kind: Secret, type: kubernetes.io/tls, metadata: {name: cert, namespace: %s}, data: {tls.crt: %s, tls.key: %s}}\n",
			namespace, base64.StdEncoding.EncodeToString(cert), base64.StdEncoding.EncodeToString(key))
	}
	return out
})

// platform serves every route API on every host name.
func platform() string {
	text, err := os.ReadFile("../testdata/platform.yaml")
	if err != nil {
		panic(err)
	}
	return certificates() + string(text)
}

// decisions lists the diagnostics of policies as "name path severity".
func decisions(r *translators.Result) string {
	var out []string
	for _, d := range r.Diagnostics {
		if strings.HasPrefix(d.Code.ID, "CH-POLICY") {
			out = append(out, fmt.Sprint(d.Object.Name, " ", d.Path, " ", d.Severity))
		}
	}
	slices.Sort(out)
	return strings.Join(out, "; ")
}
