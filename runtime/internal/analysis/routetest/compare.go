package routetest

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
)

// The results of a test.
const (
	passed    = "pass"
	failed    = "fail"
	undecided = "undecided"
)

// compare returns the result of an expectation, and the share that decides it. A missing client address makes the result undecided
// only if it would pass for one address and fail for another.
func (p *Predictor) compare(e *Expectation, prediction *Prediction) (result string, shares []share, deciding *share) {
	for _, candidate := range prediction.cases {
		now, s := p.compareCase(e, candidate)
		if result != "" && now != result {
			return undecided, nil, p.addressDependence(prediction)
		}
		// If all cases fail, the one that passes the most guards shows the author's mistake.
		if result == "" || s.rejectedBy == "" || deciding.byAddress {
			result, shares, deciding = now, candidate, s
		}
	}
	return result, shares, deciding
}

// addressDependence returns an unknown result that names a guard which treats addresses differently.
func (p *Predictor) addressDependence(prediction *Prediction) *share {
	all := slices.Concat(prediction.cases...)
	s := all[max(0, slices.IndexFunc(all, func(s share) bool { return s.by.Name != "" }))]
	s.response = response{unknown: unknownResponse, by: s.by, at: s.at, reason: "the result depends on the client's address, " + p.missingAddress()}
	return &s
}

func (p *Predictor) compareCase(e *Expectation, shares []share) (result string, deciding *share) {
	var unknown *share
	for i := range shares {
		s := &shares[i]
		if e.contradicts(s) {
			return failed, s
		}
		if s.unknown >= e.needs() {
			unknown = cmp.Or(unknown, s)
		}
	}
	// With canary Mappings, the shares of a request have different routes.
	mayHaveRoute := func(s share) bool { return s.unknown == unknownRoute || p.isRoute(s.route, e.Route) }
	switch {
	case e.Route != "" && !slices.ContainsFunc(shares, mayHaveRoute):
		return failed, &shares[0]
	case unknown != nil:
		return undecided, unknown
	case e.Backends != nil && !samePercentages(e.Backends, percentages(shares)):
		return failed, &shares[0]
	}
	return passed, &shares[0]
}

// needs returns the least uncertainty that leaves the expectation undecided.
func (e *Expectation) needs() uncertainty {
	switch {
	case e.Location != "":
		return unknownLocation
	case e.Status != 0:
		return unknownStatus
	case e.Backend != "" || e.Backends != nil || e.Path != "" || e.RejectedBy != "" || e.AuthRequest != "":
		return unknownResponse
	}
	return unknownRoute
}

// contradicts reports whether the known part of a share differs from the keys that must hold for every request.
func (e *Expectation) contradicts(s *share) bool {
	if s.unknown >= unknownResponse {
		return false
	}
	differs := func(want, got string) bool { return want != "" && want != got }
	path := s.path
	if !strings.Contains(e.Path, "?") {
		path, _, _ = strings.Cut(path, "?")
	}
	// The percentages of backends account for the requests that reach none.
	pathApplies := s.backend != "" || e.Backends == nil
	if differs(e.Backend, s.backend) || differs(e.RejectedBy, s.rejectedBy) || differs(e.AuthRequest, s.authRequest) {
		return true
	}
	if pathApplies && differs(e.Path, path) {
		return true
	}
	statusDiffers := s.unknown < unknownStatus && e.Status != 0 && e.Status != s.status
	locationDiffers := s.unknown < unknownLocation && differs(e.Location, s.location)
	return statusDiffers || locationDiffers
}

// isRoute reports whether a name is that of a route's object, or of the object from which that was generated.
func (p *Predictor) isRoute(route snapshot.Ref, name string) bool {
	if route.String() == name {
		return true
	}
	o := p.object(route)
	return o != nil && o.Root().Ref.String() == name
}

func percentages(shares []share) map[string]float64 {
	byBackend := map[string]float64{}
	for _, s := range shares {
		if s.backend != "" {
			byBackend[s.backend] += s.percent
		}
	}
	return byBackend
}

// samePercentages compares each number to as many decimals as it is written with, so 33 and 33.3 both stand for a third.
func samePercentages(want, got map[string]float64) bool {
	for backend := range got {
		if want[backend] == 0 {
			return false
		}
	}
	for backend, percent := range want {
		_, decimals, _ := strings.Cut(strconv.FormatFloat(percent, 'f', -1, 64), ".")
		const precision = 0.0001 // Envoy divides requests into a million parts.
		if math.Abs(got[backend]-percent) > math.Pow10(-len(decimals))/2+precision {
			return false
		}
	}
	return len(got) > 0
}

// summarize returns the most complete expectation that the shares meet.
func summarize(shares []share) *Expectation {
	common := func(of []share, field func(share) string) string {
		if len(of) == 0 || slices.ContainsFunc(of, func(s share) bool { return field(s) != field(of[0]) }) {
			return ""
		}
		return field(of[0])
	}
	forwarded := slices.DeleteFunc(slices.Clone(shares), func(s share) bool { return s.backend == "" })
	e := &Expectation{
		Backend:     common(shares, func(s share) string { return s.backend }),
		Path:        common(forwarded, func(s share) string { return s.path }),
		Location:    common(shares, func(s share) string { return s.location }),
		RejectedBy:  common(shares, func(s share) string { return s.rejectedBy }),
		AuthRequest: common(shares, func(s share) string { return s.authRequest }),
	}
	if first := shares[0]; first.route.Name != "" && first.unknown != unknownRoute {
		e.Route = common(shares, func(s share) string { return s.route.String() })
	}
	if !slices.ContainsFunc(shares, func(s share) bool { return s.status != shares[0].status }) {
		e.Status = shares[0].status
	}
	if e.Backend == "" && len(forwarded) > 0 {
		e.Backends = percentages(shares)
		for backend, percent := range e.Backends {
			e.Backends[backend] = max(math.Round(percent*100)/100, min(percent, 0.01))
		}
	}
	return e
}
