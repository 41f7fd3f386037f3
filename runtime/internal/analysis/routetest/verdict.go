package routetest

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

// Verdict is the result of a request after its guards, as `chancery explain` shows it.
type Verdict struct {
	Expectation
	// Undecided means that the result cannot be predicted. Reason then gives the cause.
	Undecided bool    `json:"undecided,omitempty"`
	Reason    string  `json:"reason,omitempty"`
	DecidedBy *Source `json:"decidedBy,omitempty"`
	// IPList is "ipAllow" or "ipDeny" if that list rejects the client. RejectedBy has "addresses" for both, as route tests do.
	IPList string `json:"-"`

	// lacksRoute is set for a 404 that no route decides. DecidedBy is then only the host or listener, which is rarely the cause.
	lacksRoute bool
}

// Verdict summarizes a prediction.
func (p *Predictor) Verdict(prediction *Prediction) *Verdict {
	shares := prediction.cases[0]
	if len(prediction.cases) > 1 {
		shares = []share{*p.addressDependence(prediction)}
	}
	deciding := slices.MaxFunc(shares, func(a, b share) int {
		return cmp.Or(cmp.Compare(a.unknown, b.unknown), cmp.Compare(a.percent, b.percent))
	})
	return &Verdict{
		Expectation: *summarize(shares), Undecided: deciding.unknown >= unknownResponse,
		Reason: deciding.reason, DecidedBy: p.decidingObject(&prediction.Trace, &deciding),
		IPList:     deciding.ipList,
		lacksRoute: deciding.status == http.StatusNotFound && deciding.route == snapshot.Ref{} && deciding.by == snapshot.Ref{},
	}
}

// String returns the verdict as one line.
func (v *Verdict) String() string {
	var parts []string
	add := func(present bool, format string, args ...any) {
		if present {
			parts = append(parts, fmt.Sprintf(format, args...))
		}
	}
	add(v.Undecided, "undecided")
	add(v.Backend != "", "reaches %s", v.Backend)
	add(v.Backends != nil, "reaches %s", flowYAML(v.Backends))
	add(v.Status != 0, "status %d", v.Status)
	add(v.Location != "", "location %s", v.Location)
	add(v.RejectedBy != "", "rejected by %s", v.RejectedBy)
	text := cmp.Or(strings.Join(parts, ", "), "no response")
	if v.Reason != "" {
		text += ": " + v.Reason
	}
	if v.DecidedBy != nil && !v.lacksRoute {
		text += " (" + v.DecidedBy.String() + ")"
	}
	return text
}

// Succeeds reports whether the request reaches a backend, or gets a response that is not an error.
func (v *Verdict) Succeeds() bool {
	isAnswered := v.Backend != "" || v.Backends != nil || v.Status != 0
	return isAnswered && !v.Undecided && v.RejectedBy == "" && v.Status < http.StatusBadRequest
}

// AsTest returns a test file that expects the verdict for the request. It starts with a separator, so that it can be appended to
// another.
func (v *Verdict) AsTest(r *Request) (string, error) {
	if v.Undecided {
		return "", errors.New("the result is undecided: " + v.Reason)
	}
	if v.isEmpty() {
		return "", errors.New("the request gets no response that a test can expect: " + v.Reason)
	}
	name := flowYAML(r.method() + " " + r.URL)
	return fmt.Sprintf("---\ntests:\n- name: %s\n  request: %s\n  expect: %s\n", name, flowYAML(r), flowYAML(v.Expectation)), nil
}
