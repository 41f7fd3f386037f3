package auditlog

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/accesslog"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/coverage"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/inventory"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/recent"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

// pod publishes edits. It needs the fake clock of synctest.
type pod struct {
	t         *testing.T
	log       *Log
	history   *recent.History
	evaluator evaluate.Evaluator
	objects   *snapshot.Snapshot
	modules   map[string]string
	isLeader  atomic.Bool
	output    gatewaytest.Log
	// read is the length of the output that the test has seen.
	read int
}

func (p *pod) Leading() bool { return p.isLeader.Load() }

func (p *pod) CompiledRevisions() map[string]string { return p.modules }

func route(name, match string) string {
	return objecttest.Manifest("HTTPRoute", "shop/"+name,
		"parentRefs: [{name: g, namespace: edge}], hostnames: ["+name+".test], rules: [{matches: ["+match+"], backendRefs: [{name: web, port: 80}]}]")
}

func startPod(t *testing.T) *pod {
	s, err := settings.FromValues(map[string]string{"namespace": "edge"}, "test")
	if err != nil {
		t.Fatal(err)
	}
	config, fallback := evaluate.Config{Settings: s, Point: "compile", Shared: &evaluate.Shared{}}.Fork(nil)
	p := &pod{t: t, objects: snapshot.Empty(), evaluator: evaluate.Evaluator{Compiler: config.NewCompiler(), Fallback: fallback}}
	p.isLeader.Store(true)
	p.log = New(&p.output, "pod")
	t.Cleanup(p.log.Start(p, slog.New(slog.NewTextHandler(&p.output, nil))))
	p.history = recent.New(recent.Options{PlatformNamespaces: []string{"edge"}, Modules: p, Recorder: p.log, Log: slog.New(slog.DiscardHandler)})
	p.publish(objecttest.Manifest("GatewayClass", "/c", "controllerName: chancery.dev/gateway-controller"),
		objecttest.Manifest("Gateway", "edge/g", "gatewayClassName: c, listeners: [{name: http, port: 8080, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]"),
		objecttest.Manifest("Service", "shop/web", "ports: [{port: 80}]"), route("a", "{}"), route("b", "{}"))
	p.expect("routes HTTPRoute/shop/a, routes HTTPRoute/shop/b, inventory")
	return p
}

// publish applies manifests in one step, and deletes those that start with "!".
func (p *pod) publish(manifests ...string) {
	var put []*snapshot.Object
	var remove []snapshot.Ref
	for _, text := range manifests {
		if text, isDeleted := strings.CutPrefix(text, "!"); isDeleted {
			remove = append(remove, objecttest.Decode(p.t, text).Ref)
		} else {
			put = append(put, objecttest.Decode(p.t, text))
		}
	}
	p.objects = p.objects.Derive(put, remove, nil)
	r, err := p.evaluator.Evaluate(p.t.Context(), p.objects)
	if err != nil {
		p.t.Fatal(err)
	}
	p.history.Add(p.objects, r)
	p.history.List()
}

// expect compares a summary of the records of the next ten seconds, and returns their text.
func (p *pod) expect(want string) string {
	p.t.Helper()
	time.Sleep(10 * time.Second)
	synctest.Wait()
	text := p.output.String()[p.read:]
	p.read += len(text)
	var got []string
	for _, r := range parse(p.t, text) {
		words := []string{r.Audit, r.Operation, r.Object}
		if r.Ended {
			words = append(words, "ended")
		}
		got = append(got, strings.Join(strings.Fields(strings.Join(words, " ")), " "))
	}
	testenv.Equal(p.t, "records", strings.Join(got, ", "), want)
	return text
}

func parse(t *testing.T, text string) (all []record) {
	t.Helper()
	for line := range strings.Lines(text) {
		var r record
		if err := json.Unmarshal([]byte(line), &r); err != nil || len(line) > 16<<10 {
			t.Fatalf("a line of %d bytes, with error %v: %.500s", len(line), err, line)
		}
		testenv.Equal(t, "severity", r.Severity, "INFO")
		all = append(all, r)
	}
	return all
}

func TestOnlyChangedRoutesAreWrittenBetweenInventories(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := startPod(t)
		p.publish(route("a", "{headers: [{name: x-token, value: s3cr3t}]}"))
		if text := p.expect("change UPDATE HTTPRoute/shop/a, routes HTTPRoute/shop/a"); strings.Contains(text, "s3cr3t") {
			t.Errorf("a header's value is in %s", text)
		}
		p.publish(objecttest.Manifest("Service", "shop/unused", "ports: [{port: 80}]"))
		p.expect("")
		p.publish("!" + route("b", "{}"))
		p.expect("change DELETE HTTPRoute/shop/b, routes HTTPRoute/shop/b ended")
		time.Sleep(24 * time.Hour)
		p.expect("routes HTTPRoute/shop/a, inventory")
	})
}

func TestRecordsOfEditsAddUpToTheListOfRoutes(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(values ...string) string { return values[random.IntN(len(values))] }
	edit := func() string {
		name := pick("a", "b", "c", "d")
		httpRoute := objecttest.Manifest("HTTPRoute", "shop/"+name, fmt.Sprintf(
			"parentRefs: [{name: g, namespace: edge}], hostnames: [%s], rules: [{matches: [{path: {value: %s}}], backendRefs: [{name: %s, port: 80}]}]",
			pick("a.test", "a.test, b.test", `"*.test"`, "c.test", ""), pick("/", "/x", "/x/y"), pick("web", "other")))
		return pick(httpRoute, httpRoute, httpRoute,
			objecttest.Manifest("RoutePolicy", "shop/"+name, "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: "+name+"}], "+
				pick("ipAllow: [10.0.0.0/8]", "ipAllow: [10.1.0.0/16]", "basicAuth: {secretRef: {name: absent}}")),
			objecttest.Manifest("Service", "shop/other", "ports: [{port: 80}]"+pick("", ", type: ExternalName, externalName: "+name+".example.com")),
			objecttest.Manifest("Tenant", "/shop", `namespaces: [shop], hosts: ["*.test"], owner: `+name),
			objecttest.Manifest("Gateway", "edge/g", "gatewayClassName: c, listeners: [{name: http, port: "+pick("8080", "8081")+
				", protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]"))
	}
	synctest.Test(t, func(t *testing.T) {
		p := startPod(t)
		got := map[string]string{}
		for step := range 300 {
			manifest := edit()
			if !strings.Contains(manifest, "kind: Gateway,") {
				manifest = pick("", "", "", "!") + manifest
			}
			p.publish(manifest)
			time.Sleep(10 * time.Second)
			synctest.Wait()
			text := p.output.String()
			if step > 0 {
				text = text[p.read:]
			}
			p.read = len(p.output.String())
			for _, r := range parse(t, text) {
				if r.Audit == routesRecord {
					got[r.Object] = string(encode(r.Routes))
				}
				if r.Ended {
					delete(got, r.Object)
				}
			}
			result := p.log.newest.Load().result
			want := map[string]string{}
			in := inventory.Input{Result: new(*result), Admitter: coverage.AdmitterOf(result)}
			in.Admitted = cmp.Or(in.Admitted, in.Snapshot)
			for ref, rows := range inventory.ByObject(in) {
				rows = slices.DeleteFunc(rows, inventory.Route.IsProbe)
				for i := range rows {
					rows[i].Position = ""
				}
				rows = withoutWildcardCopies(rows)
				if len(rows) > 0 {
					want[ref.String()] = string(encode(rows))
				}
			}
			if !maps.Equal(got, want) {
				t.Fatalf("after step %d, %s\ngot  %v\nwant %v", step, manifest, got, want)
			}
		}
	})
}

func TestOnlyTheLeaderWritesTheState(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := startPod(t)
		p.isLeader.Store(false)
		p.publish(route("a", "{path: {value: /new}}"))
		p.expect("change UPDATE HTTPRoute/shop/a")
		p.isLeader.Store(true)
		p.expect("routes HTTPRoute/shop/a, routes HTTPRoute/shop/b, inventory")
	})
}

func TestRulesHaveNoRegoOrParameters(t *testing.T) {
	t.Parallel()
	const rego = `# METADATA
# custom:
#   parameters: {type: object, properties: {key: {type: string}}}
package chancery.route.p

warn contains "s3cr3t" if input.parameters.key == "none"`
	policy := func(key string) string {
		return objecttest.Manifest("Policy", "edge/p", fmt.Sprintf("parameters: {key: %s}, rego: %q", key, rego))
	}
	synctest.Test(t, func(t *testing.T) {
		p := startPod(t)
		expiry := time.Now().Add(time.Hour).Format(time.RFC3339)
		p.publish(policy("s3cr3t"), `{apiVersion: chancery.dev/v1alpha1, kind: PolicyException, metadata: {name: x, namespace: edge}, spec: {`+
			`policy: p, target: {kind: HTTPRoute, namespace: shop, name: a}, owner: o, reason: r, expires: "`+expiry+`"}}`)
		text := p.expect("change CREATE Policy/edge/p, change CREATE PolicyException/edge/x, rule Policy/edge/p, rule PolicyException/edge/x")
		if strings.Contains(text, "s3cr3t") {
			t.Errorf("Rego or a parameter is in %s", text)
		}
		p.publish(policy("other"))
		p.expect("change UPDATE Policy/edge/p, rule Policy/edge/p")
		time.Sleep(time.Hour)
		p.publish()
		p.expect("rule PolicyException/edge/x ended")
	})
}

func TestSecretHasNoHash(t *testing.T) {
	t.Parallel()
	var output gatewaytest.Log
	log := New(&output, "pod")
	secret := objecttest.Decode(t, objecttest.GuardSecret("shop"))
	log.RecordEdit(recent.Edit{Operation: "UPDATE", Ref: secret.Ref, Object: secret})
	log.Start(nil, slog.Default())()
	if r := parse(t, output.String()); len(r) != 1 || r[0].Hash != "" || r[0].Revision != "" {
		t.Errorf("got %s", output.String())
	}
}

func TestLongRecordsAreSplitAndAbridged(t *testing.T) {
	t.Parallel()
	var output gatewaytest.Log
	log := New(&output, "pod")
	escaped := strings.Repeat("<", 20_000)
	var ranges []string
	var findings []Finding
	limits := map[string]int{}
	for i := range 2000 {
		ranges = append(ranges, fmt.Sprintf("10.%d.%d.0/24", i/256, i%256))
		findings = append(findings, Finding{Code: "CH-X-001", Policy: fmt.Sprint("p", i)})
		limits[fmt.Sprint("Kind", i)] = i
	}
	annotations := log.RecordAdmission(Admission{User: escaped, Operation: escaped, Ref: snapshot.Ref{Name: escaped}, Findings: findings,
		Object: &snapshot.Object{UID: escaped}, Removes: true})
	log.Start(nil, slog.Default())()
	parts, written := parse(t, output.String()), 0
	for i, part := range parts {
		testenv.Equal(t, "part", fmt.Sprint(part.Part, " of ", part.Parts), fmt.Sprint(i+1, " of ", len(parts)))
		written += len(part.Findings)
	}
	testenv.Equal(t, "findings", written, len(findings))
	testenv.Equal(t, "omitted findings", annotations["omitted-findings"], fmt.Sprint(len(findings)-len(parts[0].Findings)))

	for name, x := range map[string]struct {
		value any
		want  string
	}{
		"addresses": {"allow " + strings.Join(ranges, ", "), "/24 and 1"},
		"list":      {ranges, `/24","and 1744 more (sha256:`},
		"map":       {limits, "and 1744 more (sha256:"},
		"text":      {escaped, "... (sha256:"},
	} {
		text := string(encodeAbridged(map[string]any{"access": "public", "long": x.value}))
		if len(text) > maxContentBytes || !strings.Contains(text, x.want) || !strings.Contains(text, `"access":"public"`) {
			t.Errorf("%s: %d bytes: %s", name, len(text), text)
		}
	}
}

func TestBlockedOutputDropsEventsAndLeavesAGap(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reader, writer := io.Pipe()
		log := New(writer, "pod")
		stop := log.Start(nil, slog.Default())
		log.RecordEdit(recent.Edit{})
		synctest.Wait() // The first write blocks.
		const dropped = 5
		for range queueLength + dropped {
			log.RecordEdit(recent.Edit{})
		}
		go func() {
			stop()
			_ = writer.Close()
		}()
		text, _ := io.ReadAll(reader)
		records := parse(t, string(text))
		testenv.Equal(t, "records", len(records), 1+queueLength)
		testenv.Equal(t, "the last number", records[len(records)-1].Sequence, 1+queueLength+dropped)
	})
}

func TestReplaySkipsRecords(t *testing.T) {
	t.Parallel()
	var output gatewaytest.Log
	New(&output, "pod").write(record{Audit: "inventory"})
	line := output.String()
	log := line + "[pod/chancery-0/chancery] " + line + "2027-03-02T10:00:00Z stderr F " + line + `{"log":` + string(encode(line)) + "}\n"
	err := accesslog.Read(strings.NewReader(log), nil, func(l accesslog.Line, unreadable error) error {
		return fmt.Errorf("line %d is not skipped: %v", l.Number, unreadable)
	})
	if err != nil {
		t.Error(err)
	}
}
