package serving

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/hostnames"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// Explainer describes the problems of one result to a reader who has its input. Unlike a status, it also reports missing endpoints.
type Explainer struct {
	t Tracker
	// inactive is nil until indexInactive sets it, together with the message for each of its objects.
	inactive         *RouteIndex
	inactiveMessages map[*snapshot.Object]string
}

// NewExplainer evaluates a result.
func NewExplainer(r *translators.Result) *Explainer {
	e := &Explainer{t: Tracker{Unredacted: true}}
	e.t.Update(r, r.Diagnostics)
	return e
}

// Hiding keeps the explainer from reporting Services and endpoints as missing where the reader could not see them.
func (e *Explainer) Hiding(hides func(snapshot.Ref) bool) *Explainer {
	e.t.hides = hides
	return e
}

// Object returns the problems of a route object, and nil for other kinds.
func (e *Explainer) Object(o *snapshot.Object) []string {
	t := &e.t
	if o.Spec == nil {
		return e.customObject(o)
	}
	if !o.IsRoute() {
		return nil
	}
	var found findings
	p := t.Problem(o)
	// An object that left no trace may be meant for another installation.
	if p.Reason == NotAttached && !t.Routed(o.Ref) && t.explanations(o.Ref) == nil {
		p.Message += "; or it belongs to another class or installation"
	}
	found.add("", p.Message)
	for _, note := range t.uselessRules(o) {
		found.add("", Sentence(&note))
	}
	t.addBackendProblems(&found, o)
	return found.sentences
}

func (t *Tracker) addBackendProblems(found *findings, o *snapshot.Object) {
	clusters := t.clustersOf(t.usage(o))
	hints := t.clusterIPHints(o.Ref, clusters...)
	for _, c := range clusters {
		found.add("", t.backendProblem(o.Ref, c, hints[c.Name]))
	}
}

// Request returns the reasons why a simulated request fails.
func (e *Explainer) Request(trace *simulator.Trace) []string {
	t, host := &e.t, hostname.WithoutPort(strings.ToLower(trace.Request.Host))
	var found findings
	found.add("", e.Certificate(trace))
	for _, o := range trace.Outcomes {
		route := cmp.Or(o.Origins...)
		switch {
		case o.Kind == simulator.Intercepted && len(o.Filters) > 0:
			found.add("", t.describe(route, failure{cause: cause{by: cmp.Or(o.Filters[len(o.Filters)-1].Origins...), status: o.Status}}))
		case o.Kind == simulator.NotFound || o.Kind == simulator.Refused || lacksHost(o.Matched):
			found.add("", e.otherListener(trace))
			path, _, _ := strings.Cut(cmp.Or(trace.Path, trace.Request.Path), "?")
			e.addInactive(&found, host, path)
		case o.Matched != nil && closesHost(o.Matched):
			c := cause{by: route, status: o.Status}
			if domains := t.listeners.closedDomains.Covering(host); len(domains) > 0 {
				c = t.listeners.closedHosts[slices.MaxFunc(domains, func(a, b string) int { return len(a) - len(b) })]
			}
			found.add("", t.describe(route, failure{cause: c}))
		case o.Matched != nil && failsClosed(o.Matched) && !o.Matched.RejectsSpellings():
			found.add("", t.describe(route, failure{cause: closedCause(o.Matched)}))
		}
		for _, share := range o.Clusters {
			if c := ir.Find(t.program.Clusters, share.Name); c != nil {
				found.add("", t.backendProblem(route, c, t.clusterIPHints(route, c)[c.Name]))
			}
		}
	}
	return found.sentences
}

// Certificate returns a message if the request's filter chain has a certificate that is outside its validity period, or else "".
func (e *Explainer) Certificate(trace *simulator.Trace) string {
	chain := e.tlsChainOf(trace)
	if chain == nil {
		return ""
	}
	var secrets []*ir.Secret
	for _, name := range chain.TLS.Certificates {
		if secret := ir.Find(e.t.program.Secrets, name); secret != nil {
			secrets = append(secrets, secret)
		}
	}
	invalid := invalidCertificates(secrets, time.Now())
	for _, secret := range chain.TLS.Certificates {
		if invalid[secret] != "" {
			return invalid[secret]
		}
	}
	return ""
}

// tlsChainOf returns the request's filter chain if that terminates TLS, or else nil.
func (e *Explainer) tlsChainOf(trace *simulator.Trace) *ir.FilterChain {
	if trace.Listener == nil || trace.Chain == nil {
		return nil
	}
	for _, l := range e.t.program.Listeners {
		for _, chain := range l.Chains {
			isSelected := l.Name == trace.Listener.Name && chain.Name == trace.Chain.Name
			if isSelected && chain.TLS != nil {
				return chain
			}
		}
	}
	return nil
}

// otherListener returns a message if the URL has its scheme's default port and a listener on another port has a route for the
// request, or else "". The Service in front of Envoy may map the default port to either listener.
func (e *Explainer) otherListener(trace *simulator.Trace) string {
	r := trace.Request
	defaultPort := 80
	if r.TLS {
		defaultPort = 443
	}
	if int(r.Port) != defaultPort || trace.Listener == nil {
		return ""
	}
	for _, l := range e.t.program.Listeners {
		if l.UDP || l.Name == trace.Listener.Name {
			continue
		}
		r.Listener = l.Name
		if o := simulator.Simulate(e.t.program, r).Outcomes[0]; o.Matched != nil && len(o.Matched.Origins) > 0 && !o.Matched.Own {
			return fmt.Sprintf("the URL has no port, so listener %s was chosen, but listener %s routes the request to %s; to trace that, use %s://%s:%d%s -H 'host: %s'",
				trace.Listener.Name, l.Name, cmp.Or(o.Origins...), r.Scheme, cmp.Or(r.SNI, hostname.WithoutPort(r.Host)), l.Port, r.Path, r.Host)
		}
	}
	return ""
}

// addInactive adds the route objects for a host and path that a diagnostic or a closed host keeps from serving.
func (e *Explainer) addInactive(found *findings, host, path string) {
	if e.inactive == nil {
		e.indexInactive()
	}
	for _, o := range e.inactive.Find(host, path) {
		found.add("", e.inactiveMessages[o])
	}
}

// indexInactive reads all route objects once, because each of many failed tests asks for them.
func (e *Explainer) indexInactive() {
	var objects []*snapshot.Object
	e.inactiveMessages = map[*snapshot.Object]string{}
	s := e.t.result.Snapshot
	for _, kind := range s.Kinds() {
		if !(snapshot.Ref{Kind: kind.Kind}).IsRoute() {
			continue
		}
		for o := range s.List(kind) {
			if hostnames.Of(o) == nil {
				continue
			}
			p := e.t.Problem(o)
			hasCause := p.Reason == Closed || e.t.explanations(o.Ref) != nil
			if p.Inactive && hasCause {
				objects = append(objects, o)
				e.inactiveMessages[o] = o.Ref.String() + ": " + p.Message
			}
		}
	}
	e.inactive = NewRouteIndex(objects)
}

// customObject returns the problems of the routes that Wasm modules generate from an object.
func (e *Explainer) customObject(source *snapshot.Object) (problems []string) {
	if e.t.Routed(source.Ref) { // It has route fragments, or is an Ingress.
		var found findings
		found.add("", e.t.Problem(source).Message)
		e.t.addBackendProblems(&found, source)
		problems = found.sentences
	}
	for _, o := range e.t.result.Intermediate.Generated {
		if o.Root().Ref != source.Ref || o.Withheld {
			continue
		}
		for _, problem := range e.Object(o) {
			problems = append(problems, o.String()+": "+problem)
		}
	}
	return problems
}
