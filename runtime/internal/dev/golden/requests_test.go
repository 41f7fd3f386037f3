package golden

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/simulator/simtest"
)

// checkRequests checks the lines of requests.txt, which have the form "METHOD URL OPTIONS => OUTCOME".
func checkRequests(t *testing.T, c goldenCase, r *translators.Result) {
	t.Helper()
	text := c.read(t, "requests.txt")
	if text == "" {
		t.Errorf("%s is missing or empty; write it by hand", c.path("requests.txt"))
	}
	predictor := routetest.NewPredictor(r, nil)
	for n, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		position := fmt.Sprintf("%s/requests.txt:%d", c, n+1)
		request, want, ok := strings.Cut(line, " => ")
		if !ok {
			t.Fatalf("%s: the line has no =>", position)
		}
		prediction, err := predict(predictor, request)
		if err != nil {
			t.Fatalf("%s: %v", position, err)
		}
		verdict := predictor.Verdict(prediction)
		got := afterGuards(verdict, simtest.Outcomes(prediction.Trace, strings.Contains(want, " path ")))
		if got != want {
			t.Errorf("%s: %s\n got  %s\n want %s\n%s\n%s", position, request, got, want, verdict, prediction.Trace.Text())
		}
	}
}

func predict(p *routetest.Predictor, text string) (*routetest.Prediction, error) {
	request, headers, err := ParseRequest(text)
	if err != nil {
		return nil, err
	}
	parsed, err := request.Parse(headers...)
	if err != nil {
		return nil, err
	}
	return p.Predict(request, parsed)
}

// afterGuards replaces the outcome of the route with the decision of a guard, such as "401 by jwt".
func afterGuards(v *routetest.Verdict, routed string) string {
	switch {
	case slices.Contains(tracedRejections, v.RejectedBy):
		return routed
	case v.RejectedBy != "" && v.Status == 0: // The connection is closed, or an auth server chooses the status.
		return "rejected by " + v.RejectedBy
	case v.RejectedBy != "":
		return fmt.Sprintf("%d by %s", v.Status, v.RejectedBy)
	case v.Undecided:
		return "undecided: " + routed
	}
	return routed
}

// tracedRejections are part of the route's outcome, as a status or as "asked" for the call to an AuthService.
var tracedRejections = []string{"closed", "pathTraversal", "authService"}
