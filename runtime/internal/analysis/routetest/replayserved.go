package routetest

import (
	"fmt"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/accesslog"
)

// ServedLines counts the requests that reached a backend, or got a redirect or a successful response. It leaves out those that are
// undecided because of a gap that --allow-unchecked accepts.
type ServedLines struct {
	Predicted int `json:"predicted"`
	Undecided int `json:"undecided"`
}

// counterOf returns the count for a line with a decision, or nil.
func (s *ServedLines) counterOf(l accesslog.Line, d difference) *int {
	// nginx forwards a request without a route to its default backend.
	hadNoRule := hidesUpstream(&l) && !isSuccess(l.Status)
	switch {
	case hadNoRule, l.Handling == accesslog.Aborted, loggedOutcome(&l).isRefusal():
		return nil
	case d.unknown == nil:
		return &s.Predicted
	case isAcceptedMove(d.unknown.gap):
		return nil
	}
	return &s.Undecided
}

// IsIncomplete reports whether most served lines are not predicted.
func (s ServedLines) IsIncomplete() bool { return s.Undecided > s.Predicted }

// incomplete returns the line that ends such a report, or "".
func (s ServedLines) incomplete() string {
	if !s.IsIncomplete() {
		return ""
	}
	return fmt.Sprintf("INCOMPLETE: %d of %d served lines are not predicted\n", s.Undecided, s.Undecided+s.Predicted)
}
