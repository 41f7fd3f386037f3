package admission

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/itchyny/gojq"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/recent"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/gatewaytest"
	"github.com/chancery-gateway/chancery/runtime/internal/server/auditlog"
	"github.com/chancery-gateway/chancery/snapshot"
)

// auditedCluster has an audit record. It needs the fake clock of synctest.
type auditedCluster struct {
	*cluster
	history *recent.History
	output  gatewaytest.Log
}

func newAuditedCluster(t *testing.T, documents ...string) *auditedCluster {
	c := &auditedCluster{cluster: newCluster(t, documents...)}
	log := slog.New(slog.NewTextHandler(&c.output, nil))
	c.reviewer.Audit = auditlog.New(&c.output, "chancery-0")
	t.Cleanup(c.reviewer.Audit.Start(nil, log))
	c.history = recent.New(recent.Options{PlatformNamespaces: []string{"edge"}, Recorder: c.reviewer.Audit, Log: log})
	c.publish()
	return c
}

func (c *auditedCluster) publish() {
	r, err := c.gateway.Evaluate(c.t.Context(), c.objects)
	if err != nil {
		c.t.Fatal(err)
	}
	c.history.Add(c.objects, r)
	c.history.List()
}

// request returns the response to a user's request.
func (c *auditedCluster) request(user string, q admissionRequest, mutate bool) *admissionResponse {
	q.UserInfo.Username = user
	request, _ := json.Marshal(admissionReview{Kind: "AdmissionReview", Request: &q})
	response, _, err := c.reviewer.Review(c.t.Context(), mutate, request)
	var got admissionReview
	if err != nil || json.Unmarshal(response, &got) != nil {
		c.t.Fatal(err, string(response))
	}
	return got.Response
}

func exceptionFor(route string) string {
	return fmt.Sprintf(`{apiVersion: chancery.dev/v1alpha1, kind: PolicyException, metadata: {name: %s, namespace: edge}, spec: {policy: rule,
		target: {kind: HTTPRoute, namespace: shop, name: %[1]s}, owner: shop, reason: legacy, expires: "2027-06-01T00:00:00Z"}}`, route)
}

func TestAdmissionRecords(t *testing.T) {
	t.Parallel()
	const rule = `package chancery.admission.rule
deny contains input.object.metadata.annotations.token if input.object.metadata.annotations.token`
	plain := httpRoutes.route("name: a, namespace: shop", "/a")
	withToken := func(name string) string {
		return httpRoutes.route("name: "+name+", namespace: shop, annotations: {token: s3cr3t}", "/a")
	}
	const denial = `"verdict":"denied","findings":\[{"code":"CH-POLICY-\d+","policy":"rule","revision":"\w+"}`
	for name, x := range map[string]struct {
		document       string
		dryRun, mutate bool
		// verdict is that of the annotation, and record is a regular expression. Each is empty if there must be none.
		verdict, record string
	}{
		"allowed":         {document: plain, verdict: "allowed", record: `"user":"anna","operation":"CREATE","object":"HTTPRoute/shop/a","hash":"\w+","revision":"\w+","verdict":"allowed"`},
		"denied":          {document: withToken("a"), verdict: "denied", record: denial},
		"denied dry run":  {document: withToken("a"), dryRun: true, verdict: "denied", record: `"dry_run":true.*` + denial},
		"allowed dry run": {document: plain, dryRun: true, verdict: "allowed"},
		"waived":          {document: withToken("old"), verdict: "allowed", record: `"policy":"rule","revision":"\w+","exception":"PolicyException/edge/old"`},
		"mutation":        {document: plain, mutate: true},
		"rejected mutation": {document: mappings.route("name: a, namespace: shop", "[]"), mutate: true, verdict: "denied",
			record: `"verdict":"denied","findings":\[{"code":"CH-API-004"}`},
		"another controller's": {document: strings.Replace(ingresses.route("name: a, namespace: shop", "/a"), "ClassName: c", "ClassName: other", 1)},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newAuditedCluster(t, policyWith(fmt.Sprintf("rego: %q", rule)), exceptionFor("old"))
				r := c.request("anna", admissionRequest{Operation: "CREATE", DryRun: x.dryRun, Object: c.json(x.document)}, x.mutate)
				synctest.Wait()
				record := regexp.MustCompile(`(?m)^{"audit":"admission".*`).FindString(c.output.String())
				if (record == "") != (x.record == "") || !regexp.MustCompile(x.record).MatchString(record) {
					t.Errorf("the record is %s, want %s", record, x.record)
				}
				if r.AuditAnnotations["verdict"] != x.verdict || !strings.Contains(record, r.AuditAnnotations["findings"]) {
					t.Errorf("the annotations are %v, want the verdict %q and the findings of %s", r.AuditAnnotations, x.verdict, record)
				}
				if strings.Contains(fmt.Sprint(record, r.AuditAnnotations), "s3cr3t") {
					t.Errorf("a message is in %s or %v", record, r.AuditAnnotations)
				}
			})
		})
	}
}

// TestAuditPage runs the commands of the manual on the log of the morning that it describes.
func TestAuditPage(t *testing.T) {
	t.Parallel()
	var log string
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2027, 3, 2, 9, 0, 0, 0, time.UTC)))
		route := func(name string) string { return httpRoutes.route("name: "+name+", namespace: shop", "/"+name) }
		login := httpRoutes.guard("admin")
		c := newAuditedCluster(t, tenant("shop", 2020, "shop.test"), policyWith("library: timeouts_bounded, onDeny: report"), exceptionFor("cart"),
			route("admin"), login, route("account"), httpRoutes.guard("account"),
			route("cart"), httpRoutes.routePolicy("office", "ipAllow: [10.0.0.0/8]", "cart"))

		time.Sleep(time.Hour)
		c.request("ben@example.com", admissionRequest{Operation: "DELETE", OldObject: c.json(login)}, false)
		stored, _ := decodeRequest(c.json(login))
		c.objects = c.objects.Derive(nil, []snapshot.Ref{stored.Ref}, nil)
		c.reviewer.Trial.Observe(c.objects)
		c.publish()

		time.Sleep(time.Hour)
		c.request("anna@example.com", admissionRequest{Operation: "CREATE", Object: c.json(login)}, false)
		c.store(login)
		c.publish()
		time.Sleep(time.Minute)
		log = c.output.String()
	})
	page, err := os.ReadFile("../../../../docs/reference/audit-record.md")
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{"chancery.log": log}
	for _, file := range regexp.MustCompile("(?s)```jq\n# (\\S+)\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
		files[file[1]] = file[2]
	}
	commands := 0
	for _, block := range regexp.MustCompile("(?s)```console(\n.*?)\n```").FindAllStringSubmatch(string(page), -1) {
		for _, step := range strings.Split(block[1], "\n$ ")[1:] {
			runPageCommand(t, step, files)
			commands++
		}
	}
	if commands < 5 {
		t.Errorf("found only %d commands", commands)
	}
}

var pageCommand = regexp.MustCompile(`(?s)^(grep|jq)(?: -([rs]+))?(?: --arg at (\S+))? (?:'(.*?)'|-f (\S+)) (\S+)(?: > (\S+))?(?:\n(.*))?$`)

// runPageCommand runs grep or jq without those programs. It compares the output with the lines after the command, or adds it to files.
func runPageCommand(t *testing.T, step string, files map[string]string) {
	m := pageCommand.FindStringSubmatch(step)
	if m == nil {
		t.Fatalf("cannot run %s", step)
	}
	command, flags, at, program, input, target, want := m[1], m[2], m[3], m[4]+files[m[5]], files[m[6]], m[7], m[8]
	var lines []string
	if command == "grep" {
		lines = regexp.MustCompile("(?m)"+program+".*").FindAllString(input, -1)
	} else {
		lines = runJQ(t, flags, program, at, input)
	}
	got := strings.Join(lines, "\n")
	if target != "" {
		files[target] = got
	} else if got != want {
		t.Errorf("$ %s\ngot:\n%s\nfrom:\n%s", step, got, input)
	}
}

func runJQ(t *testing.T, flags, program, at, input string) (lines []string) {
	check := func(err error) {
		if err != nil {
			t.Fatalf("%s: %v", program, err)
		}
	}
	query, err := gojq.Parse(program)
	check(err)
	code, err := gojq.Compile(query, gojq.WithVariables([]string{"$at"}))
	check(err)
	var values []any
	for line := range strings.Lines(input) {
		var value any
		check(json.Unmarshal([]byte(line), &value))
		values = append(values, value)
	}
	if strings.Contains(flags, "s") {
		values = []any{values}
	}
	for _, value := range values {
		results := code.Run(value, at)
		for result, hasMore := results.Next(); hasMore; result, hasMore = results.Next() {
			err, _ := result.(error)
			check(err)
			text, isText := result.(string)
			if !isText || !strings.Contains(flags, "r") {
				text = string(encode(result))
			}
			lines = append(lines, text)
		}
	}
	return lines
}
