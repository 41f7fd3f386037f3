package routetest

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/xdswrites"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/destination"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// Predictor predicts requests on one compiled result.
type Predictor struct {
	// AddressHelp explains how to give the client's address. The default is for the command line.
	AddressHelp string

	result  *translators.Result
	program *ir.Program
	index   *simulator.Index
	gaps    []input.Gap
	// patches are the changes of translators to Envoy's resources that can change a result. ignored names the translators whose
	// changes are left out on purpose.
	patches *xdswrites.Index
	ignored []string
	// patched is the result if it has any patch, and otherwise nil.
	patched *translators.Result
	// ignoresResponseFilters is set for a replay, which does not compare the responses of backends.
	ignoresResponseFilters bool
	// unknownLists has the RoutePolicies whose named lists may be in a Policy that the input lacks.
	unknownLists map[snapshot.Ref]bool
	// explainer is created on first use.
	explainer *serving.Explainer
}

// NewPredictor returns a predictor for a result whose input has the gaps.
func NewPredictor(r *translators.Result, gaps []input.Gap) *Predictor {
	p := &Predictor{result: r, program: r.Effective(), index: &simulator.Index{}, gaps: gaps}
	patches := xdswrites.NewIndex(r)
	p.patches = patches.Select((*xdswrites.Patch).Undecides)
	p.ignored = patches.Ignored()
	if patches != nil {
		p.patched = r
	}
	p.unknownLists = map[snapshot.Ref]bool{}
	for _, d := range r.Diagnostics {
		if problem.IsIgnoredLists(d.Code) && d.Related.Kind != "" {
			p.unknownLists[d.Object] = true
		}
	}
	return p
}

// Prediction is the result of a request.
type Prediction struct {
	Trace simulator.Trace
	// cases has one entry for each distinct result. There are several only if the result depends on a missing client address.
	cases [][]share
}

// share is the result for a percentage of equal requests.
type share struct {
	percent float64
	// route is the object whose route matches, and rule the field of that route.
	route snapshot.Ref
	rule  string
	// backend and path are set if the requests are forwarded.
	backend, path string
	cluster       *ir.Cluster
	authRequest   string
	response
}

// response is set if the requests are not forwarded, or if that is unknown.
type response struct {
	// status is 0 if the gateway closes the connection, or if an auth server chooses the status.
	status               uint32
	location, rejectedBy string
	// byAddress is set if an address list rejects the client. Those lists precede the other guards.
	byAddress bool
	// ipList is Verdict.IPList.
	ipList string
	// byRequestLine is set if Envoy rejects the method, the target or the protocol version, whatever the routes are.
	byRequestLine bool
	// bodyLimit is the size that the rejected body exceeds.
	bodyLimit int64
	// reason explains the response, or why it is unknown. It names no value of the client, so that equal results compare equal.
	reason string
	// by is the object that decides, and at its field.
	by snapshot.Ref
	at string
	// unknown is the part of the result that cannot be predicted. gap or lacksSecret can be its cause.
	unknown     uncertainty
	gap         *input.Gap
	lacksSecret bool
}

// uncertainty is a part of a result. Each includes the ones before it.
type uncertainty uint8

const (
	unknownLocation uncertainty = iota + 1
	unknownStatus
	unknownResponse
	unknownRoute
)

// Predict traces a request that Request.Parse has returned.
func (p *Predictor) Predict(r *Request, parsed simulator.Request) (*Prediction, error) {
	return p.predict(r, parsed, false)
}

// predict adds the call to an auth server only on demand. With skipAuthenticationFrom, that call depends on the client's address
// even if the response does not.
func (p *Predictor) predict(r *Request, parsed simulator.Request, withAuthRequest bool) (*Prediction, error) {
	var err error
	if parsed.Gateway, err = p.findGateway(r.Gateway); err != nil {
		return nil, err
	}
	return p.predictTraced(r, parsed, withAuthRequest), nil
}

// predictTraced is predict for a request whose Gateway is resolved.
func (p *Predictor) predictTraced(r *Request, parsed simulator.Request, withAuthRequest bool) *Prediction {
	out := &Prediction{Trace: p.index.Simulate(p.program, parsed)}
	chain := p.filterChain(&out.Trace)
	unseen := p.unseen(&out.Trace)
	for _, c := range clientsOf(r, &out.Trace, chain) {
		c.ignoresResponseFilters = p.ignoresResponseFilters
		c.unknownLists = p.unknownLists
		var shares []share
		for i := range out.Trace.Outcomes {
			outcome := &out.Trace.Outcomes[i]
			c.authRequest = ""
			decision := cmp.Or(unseen, p.patchedOnTheWay(&out.Trace, chain, outcome))
			if decision == nil {
				decision = c.passGuards(chain, outcome)
			}
			for _, s := range p.sharesOf(outcome, decision) {
				if withAuthRequest {
					s.authRequest = c.authRequest
				}
				shares = append(shares, s)
			}
		}
		if !slices.ContainsFunc(out.cases, func(other []share) bool { return slices.Equal(other, shares) }) {
			out.cases = append(out.cases, shares)
		}
	}
	return out
}

// findGateway returns "namespace/name" for NAME, NAMESPACE/NAME or Gateway/NAMESPACE/NAME.
func (p *Predictor) findGateway(name string) (string, error) {
	if name == "" {
		return "", nil
	}
	var all, found []string
	for o := range p.result.Snapshot.List(api.KindGateway) {
		id := o.Namespace + "/" + o.Name
		all = append(all, id)
		if name == id || name == o.Name || name == o.Ref.String() {
			found = append(found, id)
		}
	}
	slices.Sort(all)
	known := cmp.Or(strings.Join(all, ", "), "none")
	switch {
	case len(found) == 0:
		return "", fmt.Errorf("there is no Gateway %q in the input, which has %s", name, known)
	case len(found) > 1:
		return "", fmt.Errorf("several Gateways have the name %q; write NAMESPACE/NAME", name)
	}
	return found[0], nil
}

// filterChain returns the chain that a trace has selected, or an empty one.
func (p *Predictor) filterChain(t *simulator.Trace) *ir.FilterChain {
	if t.Chain != nil {
		chains := ir.Find(p.program.Listeners, t.Listener.Name).Chains
		if chain := ir.Find(chains, t.Chain.Name); chain != nil {
			return chain
		}
	}
	return &ir.FilterChain{}
}

// unseen returns an unknown result if the program may lack something that decides the request, and otherwise nil.
func (p *Predictor) unseen(t *simulator.Trace) *response {
	host := t.Request.Host
	for i, g := range p.gaps {
		if !g.Accepted && g.MayServe(host) && !p.isConfinedElsewhere(g, t) {
			return &response{unknown: unknownRoute, gap: &p.gaps[i], reason: describeGap(g, host), by: g.Object, at: g.Path}
		}
	}
	if t.ComparesClient && t.Request.Client == "" {
		return &response{unknown: unknownRoute, reason: "a route matches the client's address, " + p.missingAddress()}
	}
	return nil
}

func describeGap(g input.Gap, host string) string {
	name := snapshot.Position{File: g.Position.File}.String()
	if g.Object.Name != "" {
		name = g.Object.String()
	}
	if name == "" { // such as a broken policy
		return fmt.Sprintf("input that was not checked could affect %s: %s (%s)", host, g.Message, g.Help)
	}
	return fmt.Sprintf("%s was not checked, and could serve %s: %s (%s; or accept that with --allow-unchecked %[1]s)", name, host, g.Message, g.Help)
}

func (p *Predictor) missingAddress() string {
	return "which is not given; " + cmp.Or(p.AddressHelp, "set clientAddress in a test, or pass --client-address to explain")
}

// sharesOf returns the results of an outcome. decision is nil if the request passes all guards.
func (p *Predictor) sharesOf(o *simulator.Outcome, decision *response) (shares []share) {
	s := share{percent: o.Share}
	s.route, s.rule = sourceOf(o)
	if decision == nil && len(o.Clusters) == 0 {
		decision = ownResponse(o)
	}
	if decision != nil {
		s.response = *decision
		if s.rejectedBy != "basicAuth" { // No page replaces the request for a password.
			s.status = statusOfErrorPage(cmp.Or(o.Matched, o.Preempted), s.status)
		}
		return []share{s}
	}
	for _, c := range o.Clusters {
		one := s
		one.percent = c.Share
		one.cluster = ir.Find(p.program.Clusters, c.Name)
		one.backend = backendName(one.cluster)
		unseen := p.patchedAtClusters(c.Name)
		switch {
		case c.Share == 0:
			continue
		case unseen != nil:
			one = share{percent: c.Share, route: s.route, rule: s.rule, response: *unseen}
		case one.backend != "":
			one.path = o.Path
		case o.Kind == simulator.Proxied:
			one.rejectedBy, one.reason = "closed", "the route has no usable backend, so Envoy closes the connection"
		default:
			one.status, one.reason = statusOfErrorPage(o.Matched, http.StatusServiceUnavailable), "the backend is invalid"
		}
		shares = append(shares, one)
	}
	return shares
}

// statusOfErrorPage returns the status that the client receives for an error of the gateway. route may be nil.
func statusOfErrorPage(route *ir.Route, status uint32) uint32 {
	if route == nil {
		return status
	}
	pages, _ := route.Filters[ir.FilterCustomResponse].(*ir.ErrorResponses)
	for _, page := range cmp.Or(pages, &ir.ErrorResponses{}).Rules {
		if page.Status == status && page.From != "Backend" {
			return cmp.Or(page.NewStatus, status)
		}
	}
	return status
}

// sourceOf returns the object of an outcome's route, and the field of its rule.
func sourceOf(o *simulator.Outcome) (snapshot.Ref, string) {
	r := o.Matched
	if r == nil {
		i := slices.IndexFunc(o.Origins, snapshot.Ref.IsRoute) // of a TCP filter chain
		if i < 0 {
			return snapshot.Ref{}, ""
		}
		return o.Origins[i], ""
	}
	return sourceOfRoute(r)
}

func sourceOfRoute(r *ir.Route) (snapshot.Ref, string) {
	if r.Direct != nil && r.Direct.Replaces != nil {
		r = r.Direct.Replaces
	}
	if len(r.Origins) == 0 {
		return snapshot.Ref{}, ""
	}
	return r.Origins[0], envoy.RulePath(r)
}

// ownResponse returns the response of an outcome without a backend.
func ownResponse(o *simulator.Outcome) *response {
	out := &response{status: o.Status, location: o.Location, reason: o.Reason}
	if o.Kind == simulator.Answered && o.Reason != "" { // A fixed response has a reason only in place of its location.
		out.unknown = unknownLocation
	}
	hasReason := o.Kind == simulator.Answered && o.Matched.Direct.Reason != ""
	if hasReason && o.Matched.Direct.Reason != ir.ReasonNoHost {
		out.rejectedBy, out.by = "closed", serving.ClosedBy(o.Matched)
		out.reason = "the route fails closed (" + string(o.Matched.Direct.Reason) + ")"
	}
	return out
}

// backendName returns SERVICE.NAMESPACE:PORT for a Service, however its route spells it, and otherwise HOST:PORT.
// It returns "" if the cluster is nil or leads nowhere.
func backendName(c *ir.Cluster) string {
	if c == nil {
		return ""
	}
	if c.Host == "" {
		if namespace, service, port, ok := ir.ParseServiceSet(c.EndpointSet); ok {
			return service + "." + namespace + ":" + port
		}
		if _, ok := ir.ParseConsulSet(c.EndpointSet); ok {
			return cmp.Or(c.Service, c.EndpointSet)
		}
		return ""
	}
	host := c.Host
	if d := destination.Parse(host, ""); c.Service != "" && c.Namespace != "" && d.Service == c.Service && d.Pod == "" {
		host = c.Service + "." + c.Namespace
	}
	return net.JoinHostPort(host, fmt.Sprint(c.Port))
}

// Source is an object and the place in its file.
type Source struct {
	Object   string `json:"object"`
	Position string `json:"position,omitempty"`
	// GeneratedFrom is the object that a Wasm module translated to Object. Position is then its position.
	GeneratedFrom string `json:"generatedFrom,omitempty"`

	position snapshot.Position
}

// String returns the object, followed by its position if that is known.
func (s *Source) String() string {
	text := s.Object
	if s.GeneratedFrom != "" {
		text += " from " + s.GeneratedFrom
	}
	if s.Position != "" {
		text += " at " + s.Position
	}
	return text
}

// locate returns nil if the input has no such object.
func (p *Predictor) locate(ref snapshot.Ref, field string) *Source {
	o := p.object(ref)
	if o == nil {
		return nil
	}
	d := snapshot.Diagnostic{Path: field, Position: o.Root().Source.Position}
	manifest.Resolve(o.Source, &d)
	source := &Source{Object: ref.String(), Position: d.Position.String(), position: d.Position}
	if o.Parent != nil && o.Parent.Spec == nil {
		source.GeneratedFrom = o.Parent.Ref.String()
	}
	return source
}

// object also finds the objects that Wasm modules generate.
func (p *Predictor) object(ref snapshot.Ref) *snapshot.Object {
	kind := ref.GroupKind()
	return cmp.Or(p.result.Snapshot.Get(kind, ref.Namespace, ref.Name), p.result.Admitted.Get(kind, ref.Namespace, ref.Name))
}

// decidingObject returns the guard's policy, or else the route, or else the host or listener that has no route. It may be nil.
func (p *Predictor) decidingObject(t *simulator.Trace, s *share) *Source {
	if source := cmp.Or(p.locate(s.by, s.at), p.locate(s.route, s.rule)); source != nil {
		return source
	}
	for _, step := range []*simulator.Step{t.VirtualHost, t.Chain, t.Listener} {
		if step == nil {
			continue
		}
		if source := p.locate(cmp.Or(step.Origins...), ""); source != nil {
			return source
		}
	}
	return nil
}
