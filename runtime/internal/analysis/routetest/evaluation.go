package routetest

import (
	"cmp"
	"strconv"

	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
	"github.com/chancery-gateway/chancery/translators/strength"
)

// This file predicts the requests that could have written a line of an access log.

// candidate is a guess with its prediction.
type candidate struct {
	guess
	*Prediction
	// shares has those of all cases.
	shares []*share
}

func (s *Side) evaluate(g guess) *candidate { return s.evaluateWith(s.Predictor, g) }

func (s *Side) evaluateWith(p *Predictor, g guess) *candidate {
	request := g.request
	if g.podPort != 0 {
		request.Listener = cmp.Or(s.connections.listeners[g.podPort], ":"+strconv.Itoa(int(g.podPort)))
	}
	c := &candidate{guess: g, Prediction: p.predictTraced(&Request{As: g.identity}, request, false)}
	for _, shares := range c.cases {
		for i := range shares {
			c.shares = append(c.shares, &shares[i])
		}
	}
	if g.line.IsNginx && g.line.Client == "" && len(c.cases) > 1 {
		const reason = "the result depends on the client's address; add $remote_addr to log-format-upstream"
		c.shares = []*share{{response: response{unknown: unknownResponse, reason: reason}}}
	}
	// A gap can hide the settings.
	if rejection := checkRequestLine(g.line, s.filterChain(&c.Trace).HTTP); rejection != nil && c.shares[0].gap == nil {
		c.shares = []*share{{response: *rejection}}
	}
	if first := c.Trace.Outcomes[0]; request.TLS && s.missingSecret.Name != "" && lacksCertificate(&first) {
		reason := "the input lacks " + s.missingSecret.String() + "; pass one with test values in --with PATH, or use --cluster or --discover"
		c.shares[0].response = response{unknown: unknownResponse, lacksSecret: true, reason: reason}
	}
	return c
}

// evaluateAfter predicts a request that the base has decided. The base lacked no input for it, so the edit is the cause of a missing
// certificate, a closed route or a missing class.
func (s *Side) evaluateAfter(base *Side, old *candidate) *candidate {
	c := s.evaluate(old.guess)
	withoutGaps := c
	if c.shares[0].gap != nil {
		predictor := *s.Predictor
		predictor.gaps = nil
		withoutGaps = s.evaluateWith(&predictor, old.guess)
	}
	route, now := old.shares[0].route, withoutGaps.shares[0]
	cause := c.shares[0].gap // The edit can rename the route too.
	if move := s.withoutClass[route]; move != nil && base.withoutClass[route] == nil {
		cause = move
	}
	leavesClass := now.route != route && cause != nil && cause.LacksClass
	// Whoever still reaches this gateway then gets a wider route, without the guards of the one that has moved.
	opens := old.shares[0].outcome().isRefusal() && !now.outcome().isRefusal()
	switch {
	case leavesClass && isAcceptedMove(cause) && !opens:
		reason := cause.Object.String() + " moves to a class that the input lacks, which --allow-unchecked accepts"
		c.shares = []*share{{response: response{unknown: unknownRoute, gap: cause, reason: reason}}}
	case leavesClass, now.rejectedBy == "closed", now.lacksSecret:
		c = withoutGaps
	}
	if c.shares[0].lacksSecret {
		c.shares[0].unknown = 0
	}
	if old.identity != nil {
		c.rejectByNewLogin(old)
	}
	return c
}

// isAcceptedMove reports whether --allow-unchecked names a route whose class the input lacks, or that class. g can be nil.
func isAcceptedMove(g *input.Gap) bool {
	if g == nil || !g.LacksClass {
		return false
	}
	return g.Accepted || g.IsClassAccepted
}

// rejectByNewLogin limits the assumed credentials to the kinds of logins that the base had. A password is not an API key.
func (c *candidate) rejectByNewLogin(old *candidate) {
	hadKind := map[string]bool{}
	for _, f := range old.features() {
		kind, _ := f.Config()
		hadKind[kind] = true
	}
	for _, f := range c.features() {
		kind, _ := f.Config()
		if hadKind[kind] || !strength.AsksEveryClient(f) {
			continue
		}
		for _, s := range c.shares {
			if s.backend != "" {
				s.backend, s.response = "", response{rejectedBy: kind, reason: "the client has credentials only for the old authentication", by: cmp.Or(f.Origins...), at: f.At}
			}
		}
	}
}

// features returns those of the matching routes.
func (c *candidate) features() (features []*ir.Feature) {
	for _, o := range c.Trace.Outcomes {
		if o.Matched != nil {
			features = append(features, o.Matched.Features...)
		}
	}
	return features
}

// lacksCertificate reports whether an outcome can be due to a listener that has no certificate.
func lacksCertificate(o *simulator.Outcome) bool {
	if o.Matched == nil || o.Matched.Direct == nil {
		return o.Kind == simulator.Refused
	}
	return o.Matched.Direct.Reason == ir.ReasonMisdirected || o.Matched.Direct.Reason == ir.ReasonInvalidHost
}
