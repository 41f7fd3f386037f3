package simulator

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestOutcomeText(t *testing.T) {
	t.Parallel()
	const forwarded = "0 % forwarded\n  upstream sees a/\n"
	const unlimited = forwarded + "  timeout       none\n"
	forward := func(o Outcome) Outcome {
		o.Kind = Forwarded
		o.Host = "a"
		o.Path = "/"
		return o
	}
	retry := &ir.RetryPolicy{On: "5xx,reset", NumRetries: new(uint32(3)), Idempotent: true, PerTryTimeoutMillis: new(int64(7)), BackoffMillis: new(int64(8))}
	secret := ir.HeaderChanges{Add: []ir.HeaderValue{{Name: "x-key", SecretRef: ir.SecretRef{Namespace: "n", Name: "s"}}}}
	for name, c := range map[string]struct {
		outcome Outcome
		want    string
	}{
		"TCP":              {Outcome{Kind: Proxied, Clusters: []ClusterShare{{Name: "db"}}}, "0 % proxied as TCP\n  cluster       0 % db\n"},
		"named response":   {Outcome{Kind: Answered, Status: 200, Route: "r"}, "0 % response: 200 \"\"\n  route         r\n"},
		"unnamed response": {Outcome{Kind: Answered, Status: 302, Location: "/b", Match: "m"}, "0 % response: 302 \"\", location /b\n  route          (m)\n"},
		"timeout":          {forward(Outcome{TimeoutMillis: new(int64(5))}), forwarded + "  timeout       5 ms\n"},
		"default timeout":  {forward(Outcome{HeadersTimeoutMillis: new(int64(5))}), forwarded + "  timeout       5 ms until the response begins\n"},
		"retries": {forward(Outcome{Retry: retry}),
			unlimited + "  retries       at most 3, on 5xx, reset; also on reset, except for POST, PATCH and LOCK; 7 ms for each try; backoff 8 ms\n"},
		"default retry":    {forward(Outcome{DefaultRetry: &ir.RetryPolicy{On: "5xx"}}), unlimited + "  default retry at most 1, on 5xx\n"},
		"unlimited tries":  {forward(Outcome{Retry: &ir.RetryPolicy{On: "5xx", PerTryTimeoutMillis: new(int64(0))}}), unlimited + "  retries       at most 1, on 5xx\n"},
		"default priority": {forward(Outcome{Priority: "default"}), unlimited},
		"policy":           {forward(Outcome{RoutePolicies: origin("RoutePolicy", "p")}), "0 % forwarded\n  policy        RoutePolicy/default/p\n  upstream sees a/\n  timeout       none\n"},
		"upgrades of a policy": {forward(Outcome{RoutePolicies: origin("RoutePolicy", "p"), Upgrades: []string{"websocket"}}),
			"0 % forwarded\n  policy        RoutePolicy/default/p\n  upstream sees a/\n  timeout       none\n  upgrades      websocket\n"},
		"header from a Secret": {forward(Outcome{RequestHeaders: secret}), unlimited + "  request       set x-key from Secret n/s\n"},
	} {
		var w textWriter
		w.outcome(&c.outcome)
		testenv.Equal(t, name, w.String(), c.want)
	}
}

func TestTraceTextHasOnlyTheStepsThatRan(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		trace Trace
		want  string
	}{
		"no listener":     {Trace{}, ""},
		"same target":     {Trace{Host: "a:80", Path: "/"}, ""},
		"normalized host": {Trace{Host: "a", Path: "/"}, "  seen as       a/ (as Envoy normalizes it)\n"},
		"candidates":      {Trace{Candidates: []Candidate{{Kind: "route", Name: "r", Reason: "why"}}, MoreCandidates: 2}, "not chosen:\n  route r\n    why\n  and 2 more\n"},
	} {
		c.trace.Request = Request{Method: "GET", Scheme: "http", Host: "a:80", Path: "/"}
		testenv.Equal(t, name, c.trace.Text(), "GET http://a:80/\n"+c.want)
	}
}
