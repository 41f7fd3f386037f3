package status

import (
	"encoding/base64"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

// observer evaluates a changing cluster, as the gateway does.
type observer struct {
	t         *testing.T
	evaluator *evaluate.Evaluator
	snapshot  *snapshot.Snapshot
}

func newObserver(t *testing.T, lines ...string) *observer {
	flags := pflag.NewFlagSet("test", pflag.ContinueOnError)
	settings.AddFlags(flags)
	s, err := settings.Load(flags)
	if err != nil {
		t.Fatal(err)
	}
	fallback, err := evaluate.NewFallback(evaluate.FallbackOptions{})
	if err != nil {
		t.Fatal(err)
	}
	o := &observer{t, &evaluate.Evaluator{Compiler: evaluate.Config{Settings: s, Point: "compile"}.NewCompiler(), Fallback: fallback}, snapshot.Empty()}
	o.put(lines...)
	return o
}

// decode reads "KIND NAMESPACE/NAME SPEC". The third part of a Secret is its data.
func (o *observer) decode(line string) *snapshot.Object {
	parts := strings.SplitN(line, " ", 3)
	text := strings.Replace(objecttest.Manifest(parts[0], parts[1], parts[2]), "metadata: {", "metadata: {uid: u, ", 1)
	switch parts[0] {
	case "Secret":
		text = strings.NewReplacer("getambassador.io/v3alpha1", "v1", "spec:", "type: kubernetes.io/tls, data:").Replace(text)
	case "ListenerSet":
		text = strings.Replace(text, "getambassador.io/v3alpha1", gatewayGroup+"/v1", 1)
	}
	return objecttest.Decode(o.t, text)
}

func (o *observer) put(lines ...string) {
	var objects []*snapshot.Object
	for _, line := range lines {
		objects = append(objects, o.decode(line))
	}
	o.snapshot = o.snapshot.Derive(objects, nil, nil)
}

func (o *observer) observe() Observation {
	r, err := o.evaluator.Evaluate(o.t.Context(), o.snapshot)
	if err != nil {
		o.t.Fatal(err)
	}
	return Observation{Snapshot: r.Snapshot, Findings: snapshot.SortDiagnostics(r.Diagnostics), Statuses: r.Statuses, Answered: r.Statuses, Program: r.Program, Result: r}
}

func (w *Writer) refreshed(o Observation) *Writer {
	w.Observe(o)
	w.refreshWanted()
	return w
}

func newDeriver() *Writer {
	return &Writer{options: Options{ID: "default", Namespace: "default"}, addresses: `[{"ip":"192.0.2.1"}]`}
}

func certificateData() string {
	cert, key := testenv.Certificate{Names: []string{"a.test"}}.Issue()
	return fmt.Sprintf("tls.crt: %s, tls.key: %s", base64.StdEncoding.EncodeToString(cert), base64.StdEncoding.EncodeToString(key))
}

const (
	allNamespaces = "allowedRoutes: {namespaces: {from: All}}"
	clearText     = "requestPolicy: {insecure: {action: Route}}"
)

var platform = []string{
	"GatewayClass /c controllerName: chancery.dev/gateway-controller",
	"Gateway default/g gatewayClassName: c, listeners: [{name: http, port: 8081, protocol: HTTP, " + allNamespaces + "}]",
	"IngressClass /c controller: chancery.dev/ingress-controller",
	"Listener default/l port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}",
	"Host default/all hostname: '*', " + clearText,
}

// A new leader must derive the statuses that the previous one wrote.
//
//test:norace
func TestOutcomesEqualThoseOfANewLeader(t *testing.T) {
	t.Parallel()
	templates := strings.Split(strings.NewReplacer(
		"$ID", "<app|app|b>/<r0|r1|r2>", "$HOST", "<a.test|a.test|b.test|'*.test'>", "$PATH", "</|/a|/a/b>", "$SERVICE", "<web|api>",
		"$PARENT", "<{name: g, namespace: default}|{name: g, namespace: default}|{name: h, namespace: default}|{kind: ListenerSet, name: s, namespace: default}>",
		"$ALL", allNamespaces, "$CLEAR", clearText, "$CERTIFICATE", certificateData(),
	).Replace(`HTTPRoute $ID parentRefs: [$PARENT], hostnames: [$HOST], rules: [{matches: [{path: {value: $PATH}}], backendRefs: [{name: $SERVICE, port: 80}]}]
HTTPRoute $ID parentRefs: [$PARENT], rules: [{matches: [{path: {value: $PATH}}], backendRefs: [{name: $SERVICE, port: 80}]}]
GRPCRoute app/r0 parentRefs: [$PARENT], hostnames: [$HOST], rules: [{backendRefs: [{name: $SERVICE, port: 80}]}]
Ingress $ID ingressClassName: c, rules: [{host: $HOST, http: {paths: [{path: $PATH, pathType: Prefix, backend: {service: {name: $SERVICE, port: {number: 80}}}}]}}]
Mapping $ID hostname: $HOST, prefix: $PATH, service: <web|api|web.b|'web:99999'><||, precedence: 1|, weight: 30|, resolver: endpoint>
Mapping $ID hostname: '*', prefix: $PATH, service: $SERVICE
TCPMapping <app|b>/t port: 9000, service: '<web|api>:<80|81>'
Service <app|app|b>/$SERVICE selector: {a: b}, ports: [{port: <80|80|81>}]
RoutePolicy app/<p|q> targetRefs: [<{group: getambassador.io, kind: Mapping, name: r0}|{group: gateway.networking.k8s.io, kind: HTTPRoute, name: r1}|{group: getambassador.io, kind: Host, name: a}>], <ipAllow: [192.0.2.1]|basicAuth: {secretRef: {name: x}}|basicAuth: {secretRef: {name: z}}>
Host app/a hostname: $HOST, $CLEAR<|, tlsSecret: {name: tls}>
Secret app/tls <$CERTIFICATE|tls.crt: AA==, tls.key: AA==>
Gateway default/h gatewayClassName: <c|c|d>, allowedListeners: {namespaces: {from: All}}, listeners: [{name: http, port: <8082|8080>, protocol: HTTP<|, hostname: a.test>, $ALL}]
ListenerSet default/s parentRef: {name: <g|h>}, listeners: [{name: http, port: 8083, protocol: HTTP, $ALL}]
<GatewayClass /d controllerName: chancery.dev/gateway-controller|GatewayClass /d controllerName: example.com/other|Tenant /b owner: o, namespaces: [b], hosts: [b.test]|IngressClass /c controller: chancery.dev/ingress-controller>`), "\n")
	choice := regexp.MustCompile(`<[^<>]*>`)
	reasons, partial, steps := map[string]bool{}, 0, 0
	for seed := range testenv.Effort(2, 10, 200) {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		pick := func(choices string) string {
			all := strings.Split(strings.Trim(choices, "<>"), "|")
			return all[random.IntN(len(all))]
		}
		cluster, w, answered := newObserver(t, platform...), newDeriver(), Observation{}
		for step := range 250 {
			line := choice.ReplaceAllStringFunc(templates[random.IntN(len(templates))], pick)
			if random.IntN(4) == 0 {
				cluster.snapshot = cluster.snapshot.Derive(nil, []snapshot.Ref{cluster.decode(line).Ref}, nil)
			} else {
				cluster.put(line)
			}
			o := cluster.observe()
			if random.IntN(2) == 0 { // Envoy's ACK
				answered = o
			}
			o.Answered = answered.Statuses
			if random.IntN(5) == 0 { // the next observation replaces this one
				continue
			}
			before := w.derived
			w.refreshed(o)
			fresh := newDeriver().refreshed(o)
			for _, outcomes := range []map[snapshot.Ref]Outcome{w.wanted, fresh.wanted} {
				for ref := range outcomes {
					if got, want := w.wanted[ref], fresh.wanted[ref]; got != want {
						t.Fatalf("seed %d, step %d, after %s:\n%s has %+v\nwant %+v", seed, step, line, ref, got, want)
					}
					reasons[fresh.wanted[ref].problem.Reason] = true
				}
			}
			if !maps.Equal(w.waiting, fresh.waiting) || len(w.inputs.readers) != len(fresh.inputs.readers) {
				t.Fatalf("seed %d, step %d: the delays are %v, want %v; the inputs are %v", seed, step, w.waiting, fresh.waiting, w.inputs.readers)
			}
			steps++
			if w.derived-before < fresh.derived {
				partial++
			}
		}
	}
	if len(reasons) < 6 || partial < steps/2 {
		t.Errorf("the steps reached the reasons %v, and %d of %d derived only some outcomes", reasons, partial, steps)
	}
}

func TestEditDerivesOnlyTheOutcomesThatItAffects(t *testing.T) {
	t.Parallel()
	for kind, spec := range map[string]string{
		"HTTPRoute": "parentRefs: [{name: g, namespace: default}], hostnames: [%s], rules: [{matches: [{path: {value: %s}}], backendRefs: [{name: %s, port: 80}]}]",
		"Ingress":   "ingressClassName: c, rules: [{host: %s, http: {paths: [{path: %s, pathType: Prefix, backend: {service: {name: %s, port: {number: 80}}}}]}}]",
		"Mapping":   "hostname: %s, prefix: %s, service: %s",
	} {
		route := func(i int, host, path string) string {
			return fmt.Sprintf("%s app/r%d "+spec, kind, i, fmt.Sprint(host, i, ".test"), path, fmt.Sprint("s", i/40))
		}
		cluster := newObserver(t, platform...)
		for i := range 100 { // No Service exists, so every route has a problem.
			cluster.put(route(i, "h", "/"))
		}
		w := newDeriver().refreshed(cluster.observe())
		target := cluster.decode(route(9, "h", "/"))
		gateways := strings.Count(kind, "HTTPRoute") // the Gateway counts its routes
		for _, edit := range []struct {
			line string
			want int
		}{
			{route(7, "h", "/new"), 1},
			{route(8, "new", "/"), 1},
			{route(100, "h", "/"), 1 + gateways},
			{"Service app/s1 ports: [{port: 80}]", 40},
			{"Service app/unused ports: [{port: 80}]", 0},
			{"Secret app/unused " + certificateData(), 0},
			{fmt.Sprintf("RoutePolicy app/p targetRefs: [{group: %s, kind: %s, name: r9}], ipAllow: [192.0.2.1]", target.Group, kind), 2},
			{"Host app/other hostname: other.example, " + clearText, 1},
		} {
			before := w.derived
			cluster.put(edit.line)
			w.refreshed(cluster.observe())
			if got := w.derived - before; got != edit.want {
				t.Errorf("%s derives %d outcomes among %ss, want %d", edit.line, got, kind, edit.want)
			}
		}
	}
}
