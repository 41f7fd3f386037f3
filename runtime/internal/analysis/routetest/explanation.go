package routetest

import (
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/plan"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// Explanation is the result of one request, as explain and the diagnostics page show it.
type Explanation struct {
	simulator.Trace
	Verdict  *Verdict `json:"verdict"`
	Problems []string `json:"problems,omitempty"`
	// Notes are facts that fail the request only for some clients, such as a certificate for another name.
	Notes []string `json:"notes,omitempty"`
	// Patches describes the patches of translators on the request's way. They take precedence over the values in the trace.
	Patches []string `json:"patches,omitempty"`
	// Ignored are the translators whose patches the verdict assumes to be absent.
	Ignored []string `json:"ignoredTranslators,omitempty"`
}

// Explain predicts a request and finds the reasons why it fails. With parsed.HideValues, the result has no value that can be a
// credential, except behind the routes that its outcomes point to.
func (p *Predictor) Explain(r *Request, parsed simulator.Request, explainer *serving.Explainer) (*Explanation, error) {
	prediction, err := p.Predict(r, parsed)
	if err != nil {
		return nil, err
	}
	e := &Explanation{Trace: prediction.Trace, Verdict: p.Verdict(prediction), Problems: explainer.Request(&prediction.Trace), Ignored: p.ignored}
	if len(e.Problems) == 0 {
		e.Problems = slices.Concat(explainer.Exceptions(&e.Trace), explainer.Nearest(&e.Trace))
	}
	e.Notes = explainer.Notes(&e.Trace)
	e.Patches = p.patchesOn(&e.Trace)
	if parsed.HideValues {
		e.hideValues()
	}
	return e, nil
}

// hideValues copies each list that it changes, because the trace shares them with the program.
func (e *Explanation) hideValues() {
	e.Request.Path = hideQueries(e.Request.Path)
	e.Request.Headers = slices.Clone(e.Request.Headers)
	for i := range e.Request.Headers {
		e.Request.Headers[i].Value = plan.HiddenValue
	}
	e.Path = hideQueries(e.Path)
	e.Verdict.Path = hideQueries(e.Verdict.Path)
	e.Verdict.AuthRequest = hideQueries(e.Verdict.AuthRequest)
	e.Verdict.Location = hideQueries(e.Verdict.Location)
	e.Verdict.Reason = hideQueries(e.Verdict.Reason)
	for i, problem := range e.Problems {
		e.Problems[i] = snapshot.RedactURLs(problem)
	}
	for i := range e.Outcomes {
		o := &e.Outcomes[i]
		o.Path = hideQueries(o.Path)
		o.Location = hideQueries(o.Location)
		o.Reason = hideQueries(o.Reason)
		if o.Body != "" {
			o.Body = plan.HiddenValue
		}
		hideHeaders(&o.RequestHeaders, &o.ResponseHeaders)
		for k := range o.Clusters {
			hideHeaders(&o.Clusters[k].RequestHeaders, &o.Clusters[k].ResponseHeaders)
		}
		if o.Matched != nil {
			e.Verdict.Reason = withoutDeniedValues(e.Verdict.Reason, o.Matched.Features)
		}
	}
}

var queryPattern = regexp.MustCompile(`\?[^\s"]+`)

// hideQueries is snapshot.RedactURLs for text that can also have a URL without a scheme and host.
func hideQueries(text string) string {
	return queryPattern.ReplaceAllString(snapshot.RedactURLs(text), "?xxxxx")
}

func hideHeaders(request, response *ir.HeaderChanges) {
	request.Add = slices.Clone(request.Add)
	for i := range request.Add {
		request.Add[i].Value = plan.HiddenValue
	}
	response.Add = slices.Clone(response.Add)
	for i, h := range response.Add {
		response.Add[i].Value = hideQueries(h.Value)
		if plan.IsCredentialInResponse(h.Name) {
			response.Add[i].Value = plan.HiddenValue
		}
	}
}

// withoutDeniedValues hides the header values of the deny rule that a reason quotes.
func withoutDeniedValues(reason string, features []*ir.Feature) string {
	for _, f := range features {
		if f.Authorization == nil {
			continue
		}
		for _, rule := range f.Authorization.Deny {
			start, isQuoted := strings.CutSuffix(reason, rule.String())
			if !isQuoted {
				continue
			}
			rule.Headers = slices.Clone(rule.Headers)
			for i, h := range rule.Headers {
				rule.Headers[i] = ir.IdentityCondition{Name: h.Name, Values: []string{plan.HiddenValue}}
			}
			reason = start + rule.String()
		}
	}
	return reason
}
