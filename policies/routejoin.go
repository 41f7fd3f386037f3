package policies

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/policies/internal/patch"
	"github.com/chancery-gateway/chancery/policies/merge"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// routeMerge holds the HTTP fragments that compete for a claim, and the replacements of those whose fields were merged.
type routeMerge struct {
	fragments map[snapshot.Ref][]*ir.RouteFragment
	joined    map[*ir.RouteFragment]*ir.RouteFragment
}

// routeFields are the settings that can be merged across route kinds. They have a Mapping's names, so that one merge rule
// covers every kind.
type routeFields struct {
	Timeout     *int64            `json:"timeout_ms,omitempty"`
	IdleTimeout *int64            `json:"idle_timeout_ms,omitempty"`
	Retry       *retryFields      `json:"retry_policy,omitempty"`
	Upgrades    []string          `json:"allow_upgrade,omitempty"`
	BypassAuth  bool              `json:"bypass_auth"`
	AuthContext map[string]string `json:"auth_context_extensions,omitempty"`
	CORS        *ir.CORS          `json:"cors,omitempty"`
}

// retryFields is ir.RetryPolicy with a Mapping's field names.
type retryFields struct {
	On                  string   `json:"retry_on"`
	NumRetries          *uint32  `json:"num_retries,omitempty"`
	PerTryTimeoutMillis *int64   `json:"per_try_timeout,omitempty"`
	StatusCodes         []uint32 `json:"status_codes,omitempty"`
	BackoffMillis       *int64   `json:"backoff,omitempty"`
	Idempotent          bool     `json:"idempotent,omitempty"`
	MaxBodyBytes        uint32   `json:"max_body_bytes,omitempty"`
}

// routeClaim returns the settings of an object's route in the shape of a Mapping's spec.
func routeClaim(e *objectState, r *ir.Route, answer *resolution) merge.Claim {
	fields := routeFields{CORS: r.CORS}
	if f := r.Forward; f != nil {
		fields.Timeout, fields.IdleTimeout = &f.TimeoutMillis, f.IdleTimeoutMillis
		fields.Retry, fields.Upgrades = (*retryFields)(f.Retry), f.Upgrades
		// The other strategies compare numbers, so for them a route without a timeout is unlimited.
		strategy := cmp.Or(answer.Fields["spec.timeout_ms"], answer.Default, merge.FirstWins)
		picksByAge := strategy == merge.FirstWins || strategy == merge.LastWins
		if picksByAge && omitsTimeout(e.object, r) {
			fields.Timeout = nil
		}
	}
	if auth, ok := r.Filters[ir.FilterExtAuthz].(*ir.ExtAuthzRoute); ok {
		fields.BypassAuth, fields.AuthContext = auth.Disabled, auth.Context
	}
	text, _ := json.Marshal(fields) // plain data
	spec, _ := patch.Decode(text).(map[string]any)
	return merge.Claim{ID: e.object.Ref.String(), Parent: e.selection.owner == "", Spec: spec}
}

// omitsTimeout reports whether a forwarding route has no request timeout only because nothing sets one.
func omitsTimeout(o *snapshot.Object, r *ir.Route) bool {
	// A written timeout of 0 also sets the idle timeout, except in an HTTPRoute's rule that limits each try.
	if r.Forward.TimeoutMillis != 0 || r.Forward.IdleTimeoutMillis != nil {
		return false
	}
	spec, isHTTPRoute := o.Spec.(*gw.HTTPRouteSpec)
	if n := int(r.Rule); isHTTPRoute && n > 0 && n <= len(spec.Rules) {
		written := spec.Rules[n-1].Timeouts
		return written == nil || written.Request == nil
	}
	return true
}

// withFields returns a copy of the fragment with merged settings.
func withFields(f *ir.RouteFragment, spec map[string]any) (*ir.RouteFragment, error) {
	var fields routeFields
	text, err := json.Marshal(spec)
	if err == nil {
		err = json.Unmarshal(text, &fields)
	}
	if err != nil {
		return nil, fmt.Errorf("the merged route is invalid: %w", err)
	}
	out, r := *f, *f.Route
	out.Route = &r
	r.CORS = fields.CORS
	r.Filters = ir.RouteFilters{}
	maps.Copy(r.Filters, f.Route.Filters)
	delete(r.Filters, ir.FilterExtAuthz)
	if fields.BypassAuth || len(fields.AuthContext) > 0 {
		r.Filters[ir.FilterExtAuthz] = &ir.ExtAuthzRoute{Disabled: fields.BypassAuth, Context: fields.AuthContext}
	}
	if r.Forward != nil {
		forward := *r.Forward
		if fields.Timeout != nil {
			forward.TimeoutMillis = *fields.Timeout
		}
		forward.IdleTimeoutMillis = fields.IdleTimeout
		forward.Retry, forward.Upgrades = (*ir.RetryPolicy)(fields.Retry), fields.Upgrades
		r.Forward = &forward
	}
	return &out, nil
}

// joinRoutes merges the settings of the remaining claims into each of the winner's routes. TCP routes have none.
func (a *Admitter) joinRoutes(m *claimState, by *decidingRule, winner *objectState, remaining, entries []*objectState, answer *resolution) error {
	var claims []merge.Claim
	for _, e := range remaining {
		own := m.routes.fragments[e.object.Ref]
		if len(own) == 0 {
			return nil
		}
		claims = append(claims, routeClaim(e, own[0].Route, answer))
	}
	joined := map[*ir.RouteFragment]*ir.RouteFragment{}
	for _, e := range entries {
		if !m.sameSplit(winner, e) {
			continue
		}
		for _, f := range m.routes.fragments[e.object.Ref] {
			// Each route of the split is merged on its own, in the winner's position.
			claims[slices.Index(remaining, winner)] = routeClaim(winner, f.Route, answer)
			spec, fields, rejected, err := merge.Merge(slices.Clone(claims), answer.Fields, answer.Default)
			if err != nil {
				return err
			}
			for _, r := range rejected {
				loser := remaining[slices.IndexFunc(claims, func(c merge.Claim) bool { return c.ID == r.ID })]
				if loser == winner {
					return fmt.Errorf("%s cannot win: %s", e.object.Ref, r.Message)
				}
				name := fieldName(loser.object, strings.TrimPrefix(r.Path, "spec."))
				message := fmt.Sprintf("%s differs from that of %s, which takes precedence, and must be equal", name, claims[0].ID)
				a.rejectClaim(m, loser, winner, by, "", message)
			}
			joined[f], err = withFields(f, spec)
			if err != nil {
				return err
			}
			if e == winner {
				m.outcome.Fields = fields
			}
		}
	}
	m.routes.joined = joined
	m.reportJoined(by, winner, remaining)
	return nil
}

// reportJoined removes the claims whose fields were merged into the winner.
func (m *claimState) reportJoined(by *decidingRule, winner *objectState, claims []*objectState) {
	for _, e := range claims {
		if _, done := m.overrides[e.object.Ref]; !done && e != winner {
			m.overrides[e.object.Ref] = nil
			message := fmt.Sprintf("merged into %s by policy %s", winner.object.Ref, by.policy.ID)
			note := e.object.About(snapshot.Info, codeJoined, "", message, "")
			note.Related = winner.object.Ref
			m.diags = append(m.diags, by.attribute(note))
		}
	}
}
