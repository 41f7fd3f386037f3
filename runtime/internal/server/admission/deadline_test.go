package admission

import (
	"context"
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/server/brake"
	"github.com/chancery-gateway/chancery/runtime/internal/server/pipeline"
)

const (
	reviewTime  = 4 * time.Second
	compileTime = 20 * time.Second
	uncounted   = "has not counted them in time"
	undecided   = "cannot determine the effect"

	denyAll  = `rego: "package chancery.route.rule\ndeny contains \"no\" if input.origin.name == \"web\""`
	denyNone = `rego: "package chancery.route.rule\ndeny contains \"no\" if input.origin.name == \"other\""`
)

// newSlowCluster returns a cluster with a limit, whose dry runs and counts outlast a review. It needs the fake clock of synctest.
func newSlowCluster(t *testing.T) *cluster {
	c := newCluster(t, httpRoutes.route("name: web, namespace: shop", "/"))
	config := c.reviewer.config()
	config.Settings.MaxWithdrawnPercent = new(10)
	// Each compile asks for the policies, and so lasts until the next multiple of compileTime.
	config.Policies = func() *policies.Supply {
		time.Sleep(time.Until(time.Now().Add(compileTime - 1).Truncate(compileTime)))
		return nil
	}
	c.reviewer.Brake = brake.New(func() evaluate.Config { return config })
	time.Sleep(time.Second)
	newCompiler := c.reviewer.Trial.NewCompiler
	c.reviewer.Trial.NewCompiler = func() pipeline.Compiler {
		time.Sleep(time.Hour)
		return newCompiler()
	}
	t.Cleanup(func() { time.Sleep(2 * time.Hour) }) // The checks outlast their reviews.
	return c
}

// expectInTime checks the response to a request and its text, which it returns.
func (c *cluster) expectInTime(q *admissionRequest, allowed bool, part string) string {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), reviewTime)
	defer cancel()
	start := time.Now()
	request, _ := json.Marshal(admissionReview{Kind: "AdmissionReview", Request: q})
	response, _, err := c.reviewer.Review(ctx, false, request)
	var got admissionReview
	if err != nil || json.Unmarshal(response, &got) != nil {
		c.t.Fatal(err, string(response))
	}
	if took := time.Since(start); took > reviewTime || got.Response.Allowed != allowed || !strings.Contains(string(response), part) {
		c.t.Errorf("after %s: %s; want allowed %t with %q", took, response, allowed, part)
	}
	return string(response)
}

func (c *cluster) creation(document string) *admissionRequest {
	return &admissionRequest{Operation: "CREATE", Object: c.json(document)}
}

func withAnnotation(document, annotation string) string {
	return strings.Replace(document, "metadata: {", "metadata: {annotations: {"+annotation+"}, ", 1)
}

func TestSlowReviewRejectsOnlyPoliciesThatCanRemoveRoutes(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		operation, object, old string
		allowed                bool
		want                   string
	}{
		"new Policy":           {"CREATE", policyWith(denyAll), "", false, uncounted},
		"keepLastGood":         {"CREATE", policyWith(denyAll + ", onDeny: keepLastGood"), "", false, uncounted},
		"end of reporting":     {"UPDATE", policyWith(denyAll), policyWith(denyAll + ", onDeny: report"), false, uncounted},
		"deleted package":      {"DELETE", "", policyWith("package: chancery.route.rule, enforcement: warn"), false, uncounted},
		"deleted Rego":         {"DELETE", "", policyWith(denyAll), true, undecided},
		"start of reporting":   {"UPDATE", policyWith(denyAll + ", onDeny: report"), policyWith(denyAll), true, undecided},
		"warning":              {"CREATE", policyWith(denyAll + ", enforcement: warn"), "", true, undecided},
		"annotation":           {"UPDATE", withAnnotation(policyWith(denyAll), "a: b"), policyWith(denyAll), true, undecided},
		"another confirmation": {"CREATE", withAnnotation(policyWith(denyAll), "chancery.dev/confirm-withdrawal: change-0"), "", false, uncounted},
		"team's Policy":        {"CREATE", strings.Replace(policyWith(denyAll), "edge", "shop", 1), "", true, undecided},
		"Tenant":               {"CREATE", tenant("shop", 2020, "other.test"), "", true, undecided},
		"route":                {"CREATE", httpRoutes.route("name: a, namespace: shop", "/a"), "", true, undecided},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newSlowCluster(t)
				c.expectInTime(&admissionRequest{Operation: x.operation, Object: c.json(x.object), OldObject: c.json(x.old)}, x.allowed, x.want)
			})
		})
	}
}

func TestConfirmedPolicyNeedsNoCount(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newSlowCluster(t)
		id := regexp.MustCompile(`change-\w+`).FindString(c.expectInTime(c.creation(policyWith(denyAll)), false, uncounted))
		c.expectInTime(c.creation(withAnnotation(policyWith(denyAll), "chancery.dev/confirm-withdrawal: "+id)), true, undecided)
	})
}

func TestRetryGetsTheLateCount(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		spec    string
		allowed bool
		want    string
	}{
		"harmless": {denyNone, true, undecided},
		"harmful":  {denyAll, false, "would stop 1 of 1 served routes"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newSlowCluster(t)
				c.expectInTime(c.creation(policyWith(x.spec)), false, uncounted)
				time.Sleep(time.Minute)
				c.expectInTime(c.creation(policyWith(x.spec)), x.allowed, x.want)
				c.store(exceptionFor("web"))
				c.expectInTime(c.creation(policyWith(x.spec)), false, uncounted)
			})
		})
	}
}

func TestPolicyIsNotAdmittedWithoutTheAPIServer(t *testing.T) {
	t.Parallel()
	c := newCluster(t, httpRoutes.route("name: web, namespace: shop", "/"))
	c.reviewer.config().Settings.MaxWithdrawnPercent = new(10)
	c.reviewer.Brake = brake.New(c.reviewer.config)
	c.reviewer.Cluster = &unavailableCluster{}
	c.expect(policyWith(denyAll), "", false, "would stop 1 of 1 served routes")
	c.expect(policyWith(denyNone), "", true, "")
}

// stalledCluster ignores the deadline, like a process without CPU.
type stalledCluster struct{ unavailableCluster }

func (*stalledCluster) Behind() bool {
	time.Sleep(time.Hour)
	return false
}

func TestDenialOutlastsASlowConfirmation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, tenant("shop", 2020, "other.test"))
		c.reviewer.Cluster = &stalledCluster{}
		c.expectInTime(c.creation(httpRoutes.route("name: a, namespace: shop", "/a")), false, "shop.test")
		time.Sleep(2 * time.Hour)
	})
}
