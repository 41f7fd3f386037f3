package gatewayapi

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	httpListener = "{name: http, port: 80, protocol: HTTP}"
	withClients  = `infrastructure: {parametersRef: {group: "", kind: ConfigMap, name: clients}}, `
)

func httpsListener(name string, port int) string {
	return fmt.Sprintf("{name: %s, hostname: %s.test, port: %d, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}", name, name, port)
}

// object decodes a Service or an object of Gateway API. The arguments are those of objecttest.Manifest.
func object(t *testing.T, kind, id, spec string) *snapshot.Object {
	t.Helper()
	return objecttest.Decode(t, strings.Replace(objecttest.Manifest(kind, id, spec), "getambassador.io/v3alpha1", "gateway.networking.k8s.io/v1", 1))
}

// ownGatewayWith returns a Gateway of the class that snapshotOf adds.
func ownGatewayWith(t *testing.T, id, spec string) *snapshot.Object {
	t.Helper()
	return object(t, "Gateway", id, "gatewayClassName: own, "+spec)
}

func configMap(id, key, text string) *snapshot.Object {
	return objecttest.WithSpec(snapshot.KindConfigMap, id, &snapshot.ConfigMap{Data: map[string]string{key: text}})
}

// certificateSecret returns the Secret app/cert, whose certificate is also in ca.crt.
func certificateSecret(t *testing.T) *snapshot.Object {
	t.Helper()
	cert, key := testenv.Certificate{Names: []string{"a.test"}}.Issue()
	const format = `{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "cert", "namespace": "app"}, "type": "kubernetes.io/tls",
		"stringData": {"tls.crt": %q, "tls.key": %q, "ca.crt": %[1]q}}`
	return objecttest.Decode(t, fmt.Sprintf(format, cert, key))
}

// snapshotOf adds the GatewayClass "own" to the objects.
func snapshotOf(t *testing.T, objects ...*snapshot.Object) *snapshot.Snapshot {
	t.Helper()
	class := object(t, "GatewayClass", "/own", "controllerName: "+Controllers[0])
	return snapshot.Empty().Derive(append(slices.Clone(objects), class), nil, nil)
}

func viewOf(t *testing.T, objects ...*snapshot.Object) *snapshot.View {
	t.Helper()
	return snapshot.NewView(snapshotOf(t, objects...))
}

func frontEndWith(o Options) *FrontEnd { return New(emissary.New(emissary.Options{}), o) }

// lowerFirst translates the first object in a snapshot of all.
func lowerFirst(t *testing.T, f *FrontEnd, objects ...*snapshot.Object) *ir.Fragments {
	t.Helper()
	return f.Lower(objects[0], viewOf(t, objects...))
}

// messagesOf returns a line "path: message" for each diagnostic.
func messagesOf(diagnostics []snapshot.Diagnostic) string {
	var lines []string
	for _, d := range diagnostics {
		lines = append(lines, d.Path+": "+d.Message)
	}
	return strings.Join(lines, "\n")
}

// conditionOf returns "reason: message" for the condition of a type, or "" if there is none.
func conditionOf(conditions []ir.Condition, kind string) string {
	for _, c := range conditions {
		if c.Type == kind {
			return c.Reason + ": " + c.Message
		}
	}
	return ""
}
