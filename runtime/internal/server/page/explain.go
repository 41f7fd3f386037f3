package page

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// ask is the box in which an author asks about a request.
type ask struct {
	Method, URL, Headers, ClientAddress string
	// Problem says why the request cannot be read.
	Problem string
	// Text is the trace. Verdict, Problems and Notes are those of `chancery explain`. Good means that the request succeeds.
	Text     string
	Verdict  *routetest.Verdict
	Problems []string
	Notes    []string
	Good     bool
	Sources  []source
	// Paths has the hops of each outcome.
	Paths [][]hop
	// Suspects are findings about objects that ask for such requests.
	Suspects []finding
}

func read(q url.Values) ask {
	return ask{Method: strings.TrimSpace(q.Get("method")), URL: strings.TrimSpace(q.Get("url")), Headers: q.Get("headers"),
		ClientAddress: strings.TrimSpace(q.Get("client"))}
}

// answer has the simulator follow the request, where one is asked about.
func (v *view) answer() {
	a := &v.Ask
	if a.URL == "" {
		return
	}
	s := new(*v.Result)
	s.Admitted = cmp.Or(s.Admitted, s.Snapshot)
	s.Diagnostics = v.Findings // The compiler's own lack the denial of a removed route.
	at := a.URL
	if !strings.Contains(at, "://") {
		at = "http://" + at
	}
	var headers []string
	for _, line := range strings.Split(a.Headers, "\n") {
		if line = strings.TrimSpace(line); line != "" {
			headers = append(headers, line)
		}
	}
	request := &routetest.Request{Method: a.Method, URL: at, ClientAddress: a.ClientAddress}
	r, err := request.Parse(headers...)
	if err != nil {
		a.Problem = err.Error()
		return
	}
	r.HideValues = true
	explainer := serving.NewExplainer(s)
	predictor := routetest.NewPredictor(s, nil)
	predictor.AddressHelp = `fill in the field "Client address"`
	result, err := predictor.Explain(request, r, explainer)
	if err != nil {
		a.Problem = err.Error()
		return
	}
	t, program := &result.Trace, s.Effective()
	a.Text, a.Suspects = t.Text(), suspects(s.Snapshot, v.Findings, r)
	a.Verdict, a.Problems = result.Verdict, result.Problems
	a.Notes = result.Notes
	a.Good = a.Verdict.Succeeds() && len(a.Problems) == 0
	var involved []ir.Origin
	for _, o := range t.Outcomes {
		involved = append(involved, o.Origins...)
		a.Paths = append(a.Paths, requestPath(program, t, &o))
	}
	if len(a.Paths) == 1 { // The verdict does not name the branch of a split that fails.
		markFailures(a.Paths[0], a.Verdict.RejectedBy, explainer.Certificate(t), a.Problems)
	}
	for _, c := range t.Candidates {
		involved = append(involved, c.Origins...)
	}
	slices.SortFunc(involved, ir.Origin.Compare)
	a.Sources = sources(slices.Compact(involved))
}

// Summary returns the verdict as one line. `chancery explain` writes a split as a route test does, and the page in words.
func (a ask) Summary() string {
	verdict := *a.Verdict
	verdict.RejectedBy = cmp.Or(verdict.IPList, verdict.RejectedBy)
	var shares []string
	for _, backend := range slices.Sorted(maps.Keys(verdict.Backends)) {
		shares = append(shares, fmt.Sprintf("%s (%.4g%%)", backend, verdict.Backends[backend]))
	}
	if shares != nil {
		verdict.Backend = strings.Join(shares, " or ")
		verdict.Backends = nil
	}
	return verdict.String()
}

// mostSuspects bounds the findings beside an answer.
const mostSuspects = 10

// suspects returns the errors and warnings of objects that match the request. The simulator cannot find a rejected object, because
// it has no route.
func suspects(s *snapshot.Snapshot, found []snapshot.Diagnostic, r simulator.Request) []finding {
	var about []snapshot.Diagnostic
	for _, d := range found {
		o := s.Get(d.Object.GroupKind(), d.Object.Namespace, d.Object.Name)
		if o == nil || d.Severity == snapshot.Info {
			continue
		}
		switch spec := o.Spec.(type) {
		case *v3alpha1.MappingSpec:
			if takesHost(cmp.Or(spec.Hostname, spec.DeprecatedHost), spec.Hostname == "" && spec.DeprecatedHostRegex, r.Host) && takesPath(spec, r.Path) {
				about = append(about, d)
			}
		case *v3alpha1.HostSpec:
			if takesHost(spec.Hostname, false, r.Host) {
				about = append(about, d)
			}
		default:
			if slices.ContainsFunc(writtenHosts(o), func(host string) bool { return takesHost(host, false, r.Host) }) {
				about = append(about, d)
			}
		}
	}
	slices.SortStableFunc(about, func(a, b snapshot.Diagnostic) int { return cmp.Compare(a.Severity, b.Severity) })
	return rows(about[:min(len(about), mostSuspects)])
}

// writtenHosts returns the host patterns of an Ingress, HTTPRoute or GRPCRoute. An empty pattern matches every host.
func writtenHosts(o *snapshot.Object) []string {
	if o.Kind != "Ingress" && o.Kind != "HTTPRoute" && o.Kind != "GRPCRoute" {
		return nil
	}
	var object struct {
		Spec struct {
			Hostnames []string
			Rules     []struct{ Host string }
		}
	}
	_ = json.Unmarshal(o.Raw, &object) // An invalid object counts with its readable fields.
	hosts := object.Spec.Hostnames
	if len(hosts) == 0 {
		for _, rule := range object.Spec.Rules {
			hosts = append(hosts, rule.Host)
		}
	}
	return hosts
}

// takesHost reports whether a host as it is written in a Mapping or Host takes the request's, whose port does not matter here.
func takesHost(pattern string, regex bool, host string) bool {
	host, pattern = strings.ToLower(hostname.WithoutPort(host)), strings.ToLower(pattern)
	if regex {
		return matches(pattern, host)
	}
	pattern = hostname.WithoutPort(cmp.Or(pattern, "*"))
	return hostname.Covers(pattern, host) || host == strings.Trim(pattern, "*") // the "*" of a Mapping may be empty
}

// matches reports whether the expression matches all of the text. One that cannot be read, which is what the finding is about,
// matches what begins as it does.
func matches(expression, text string) bool {
	matched, err := regexp.MatchString("^(?:"+expression+")$", text)
	if err != nil {
		begin := expression
		if i := strings.IndexAny(begin, `\.+*?()|[]{}^$`); i >= 0 {
			begin = begin[:i]
		}
		return strings.HasPrefix(text, begin)
	}
	return matched
}

// takesPath reports whether the Mapping's prefix takes the path.
func takesPath(m *v3alpha1.MappingSpec, path string) bool {
	path, _, _ = strings.Cut(path, "?")
	prefix := m.Prefix
	if m.CaseSensitive != nil && !*m.CaseSensitive && !m.PrefixRegex {
		path, prefix = strings.ToLower(path), strings.ToLower(prefix)
	}
	switch {
	case m.PrefixRegex:
		return matches(prefix, path)
	case m.PrefixExact:
		return path == prefix
	}
	return strings.HasPrefix(path, prefix)
}
