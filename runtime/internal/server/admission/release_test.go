package admission

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/server/pipeline"
	"github.com/chancery-gateway/chancery/runtime/internal/server/webhook"
)

func TestBusyWebhookLeavesOutOnlyWarnings(t *testing.T) {
	t.Parallel()
	const timeout = 4 * time.Second
	const widens, removes, abridged, denied, skipped = "access exposed", "removes a route", "are incomplete", "no secrets", "cannot determine"
	for _, c := range []struct {
		name, path string
		delay      time.Duration
		waiting    int
		outcome    string
		want       string
	}{
		{"late and alone", "/new/", timeout / 2, 0, webhook.Allowed, widens + removes},
		{"early while others wait", "/new/", timeout / 8, 2, webhook.Allowed, widens + removes},
		{"late while others wait", "/new/", timeout / 2, 2, webhook.Allowed, abridged},
		{"late violation while others wait", "/secret/", timeout / 2, 2, webhook.Refused, denied},
		{"timed out", "/secret/", 2 * timeout, 2, webhook.Skipped, skipped},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				route := func(path string) string { return mappings.route("name: web, namespace: shop", path) }
				cluster := newCluster(t, route("/old/"), routeRule(`deny contains "no secrets" if contains(json.marshal(input.route.match), "/secret")`))
				q := &admissionRequest{Operation: "UPDATE", Object: cluster.json(route(c.path)), OldObject: cluster.json(route("/old/"))}
				request, _ := json.Marshal(admissionReview{Kind: "AdmissionReview", Request: q})
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				review := func() string {
					response, outcome, err := cluster.reviewer.Review(ctx, false, request)
					if err != nil || outcome != c.outcome {
						t.Errorf("got %s, %v and %s, want %s", outcome, err, response, c.outcome)
					}
					return string(response)
				}

				// The first review creates the compiler, and the others arrive meanwhile.
				var others sync.WaitGroup
				defer others.Wait()
				defer time.Sleep(c.delay) // The compile can outlast its review.
				newCompiler := cluster.reviewer.Trial.NewCompiler
				cluster.reviewer.Trial.NewCompiler = func() pipeline.Compiler {
					for range c.waiting {
						others.Go(func() { review() })
					}
					time.Sleep(c.delay)
					return newCompiler()
				}
				response := review()
				for _, part := range []string{widens, removes, abridged, denied, skipped} {
					if got, want := strings.Contains(response, part), strings.Contains(c.want, part); got != want {
						t.Errorf("the presence of %q is %t in %s", part, got, response)
					}
				}
			})
		})
	}
}
