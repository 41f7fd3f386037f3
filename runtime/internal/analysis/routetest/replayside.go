package routetest

import (
	"cmp"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/accesslog"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file decides whether a prediction agrees with a logged outcome.

// Side is one revision of a replay's input.
type Side struct {
	*Predictor
	// missingSecret is a Secret that the input lacks, or the zero Ref.
	missingSecret snapshot.Ref
	// errors has the first error of each object, and routesWithErrors those of the objects that are routes.
	errors           map[snapshot.Ref]*snapshot.Diagnostic
	routesWithErrors *serving.RouteIndex
	// withoutClass has the gaps of the routes whose class the input lacks.
	withoutClass map[snapshot.Ref]*input.Gap
	// hasServices has the namespaces of the input's Services.
	hasServices map[string]bool
	connections connectionFacts
	// newPaths is set for the clusters to which Envoy sends another path without keeping the original. "" stands for redirects.
	newPaths map[string]bool
	// examples caches the values that meet the conditions of a route.
	examples map[*ir.Match]conditionValues
	// unpatched ignores the translators' patches. It is nil if there are none.
	unpatched *Side
}

// NewSide prepares a result for a replay. missingSecrets are the Secrets that its objects name, and that may be kept elsewhere.
func NewSide(r *translators.Result, gaps []input.Gap, missingSecrets []snapshot.Ref) *Side {
	// Chancery's result is known for an object that it cannot serve as written.
	unseen := slices.DeleteFunc(slices.Clone(gaps), func(g input.Gap) bool { return g.IsUnsupported })
	s := &Side{Predictor: NewPredictor(r, unseen), missingSecret: cmp.Or(missingSecrets...), errors: map[snapshot.Ref]*snapshot.Diagnostic{},
		hasServices: map[string]bool{}, newPaths: map[string]bool{}, examples: map[*ir.Match]conditionValues{}}
	s.ignoresResponseFilters = true
	var errors []*snapshot.Diagnostic
	for i, d := range r.Diagnostics {
		if d.Severity == snapshot.Error && !d.KeepServing {
			errors = append(errors, &r.Diagnostics[i])
		}
	}
	s.withoutClass = map[snapshot.Ref]*input.Gap{}
	for _, g := range gaps {
		if g.LacksClass {
			s.withoutClass[g.Object] = &g
		}
		if g.IsUnsupported || g.LacksClass {
			errors = append(errors, &g.Diagnostic)
		}
	}
	s.indexErrors(errors)
	for o := range r.Snapshot.List(snapshot.KindService) {
		s.hasServices[o.Namespace] = s.hasServices[o.Namespace] || !o.Assumed
	}
	s.connections = connectionFactsOf(s.program)
	if s.connections.omitsEnvoyHeaders {
		s.findNewPaths()
	}
	s.unpatched = s.withoutPatches()
	return s
}

func (s *Side) withoutPatches() *Side {
	if s.patches == nil {
		return nil
	}
	predictor := *s.Predictor
	predictor.patches = nil
	plain := *s
	plain.Predictor = &predictor
	return &plain
}

func (s *Side) indexErrors(errors []*snapshot.Diagnostic) {
	var routes []*snapshot.Object
	for _, d := range errors {
		o := s.object(d.Object)
		if o == nil || s.errors[d.Object] != nil {
			continue
		}
		s.errors[d.Object] = d
		if len(rulesOf(o)) > 0 {
			routes = append(routes, o)
		}
	}
	s.routesWithErrors = serving.NewRouteIndex(routes)
}

func (s *Side) findNewPaths() {
	for r := range ir.AllRoutes(s.program.RouteConfigs) {
		if to := r.Redirect; to != nil && (to.PrefixRewrite != nil || to.RegexRewrite != nil) {
			s.newPaths[""] = true
		}
		if to := r.Forward; to != nil && (to.PrefixRewrite != nil || to.RegexRewrite != nil) {
			for _, target := range to.Clusters {
				if c := ir.Find(s.program.Clusters, target.Cluster); c != nil {
					s.newPaths[c.ObservedName()] = true
				}
			}
		}
	}
}

// mayLogNewPath reports whether a line can have the path after a rewrite, in place of the client's.
func (s *Side) mayLogNewPath(l *accesslog.Line) bool {
	switch {
	case l.IsNginx:
		return false
	case l.Handling == accesslog.Answered:
		return l.Status/100 == 3 && s.newPaths[""]
	case l.Cluster == "":
		return len(s.newPaths) > 0
	}
	return s.newPaths[l.Cluster]
}

// explaining returns the shares of a candidate that can have written the line.
func (s *Side) explaining(l *accesslog.Line, c *candidate) (shares []*share) {
	for _, one := range c.shares {
		if one.unknown < unknownResponse && s.explains(l, one) {
			shares = append(shares, one)
		}
	}
	return shares
}

func (s *Side) explains(l *accesslog.Line, one *share) bool {
	switch {
	case hidesUpstream(l) && l.Status == http.StatusNotFound: // nginx also forwards a request without a route, to its default backend.
		return one.backend != "" || one.status == l.Status
	case l.Handling == accesslog.Forwarded:
		return s.isLoggedBackend(l, one)
	case l.Handling == accesslog.Limited: // The limit precedes the route's own response.
		return s.isLoggedBackend(l, one) || one.outcome() == answered || one.status == l.Status
	case one.backend != "":
		// An assumed Service may be missing in the cluster, and the default backend of an Ingress may respond with 404.
		isClosedCall := l.Guard == "closed" && mayBeGRPCError(l)
		isServerError := l.Status >= http.StatusInternalServerError || isClosedCall
		mayBeMissing := isServerError && s.service(one) == nil
		isDefaultBackend := l.HasDefaultBackend && one.rule == "spec.defaultBackend"
		return mayBeMissing || isDefaultBackend
	case l.Guard != "" && one.rejectedBy != "":
		return slices.Contains(strings.Split(l.Guard, ","), one.rejectedBy)
	case l.Guard != "" && mayBeGRPCError(l): // Only a guard explains it, although a 404 or a fixed response can be logged as 200 too.
		return false
	case one.unknown == unknownStatus:
		return l.Status >= http.StatusMultipleChoices && l.Status != http.StatusNotFound
	case one.rejectedBy == "oidc": // The status depends on the request's headers, and for the callback on its code.
		return l.Status == http.StatusFound || l.Status == http.StatusUnauthorized || mayBeGRPCError(l)
	case one.outcome().isRefusal() && mayBeGRPCError(l):
		return true
	case l.Status/100 == 2: // nginx responds to a preflight request with 204, and Envoy with 200.
		return one.status/100 == 2
	}
	return one.status == l.Status
}

// isLoggedBackend is true for every backend if the line names none.
func (s *Side) isLoggedBackend(l *accesslog.Line, one *share) bool {
	if one.backend == "" {
		return false
	}
	_, port, _ := net.SplitHostPort(one.backend) // A Consul service has no port.
	switch {
	case l.Upstream != "":
		written, isService := strings.CutPrefix(l.Upstream, one.cluster.Namespace+"-"+one.cluster.Service+"-")
		return isService && (written == port || s.mayNamePort(one, written, port))
	case l.Cluster != "":
		return l.Cluster == one.cluster.ObservedName() || spellsService(l.Cluster, one.cluster, port)
	}
	return true
}

// spellsService reports whether a statistics name is that of a Mapping for the cluster's Service, such as web or web_shop_svc_80.
// A move to another route API changes the name, but not the backend.
func spellsService(name string, c *ir.Cluster, port string) bool {
	rest, isService := strings.CutPrefix(name, strings.ReplaceAll(c.Service, "-", "_"))
	for _, label := range []string{strings.ReplaceAll(c.Namespace, "-", "_"), "svc", "cluster_local"} {
		rest = strings.TrimPrefix(rest, "_"+label)
	}
	return isService && c.Service != "" && cmp.Or(rest, "_80") == "_"+port
}

// mayNamePort reports whether a port of the backend's Service can have a name.
func (s *Side) mayNamePort(one *share, name, port string) bool {
	if service := s.service(one); service != nil {
		return slices.ContainsFunc(service.Ports, func(p snapshot.ServicePort) bool { return p.Name == name && strconv.Itoa(int(p.Port)) == port })
	}
	// The upstream shop-web-v2-80 is not a port of the Service web.
	_, err := strconv.Atoi(name[strings.LastIndexByte(name, '-')+1:])
	return err != nil
}

// service returns the Service of a share's backend if the input has it, and otherwise nil.
func (s *Side) service(one *share) *snapshot.Service {
	if one.cluster == nil {
		return nil
	}
	o := s.result.Snapshot.Get(snapshot.KindService, one.cluster.Namespace, one.cluster.Service)
	if o == nil || o.Assumed {
		return nil
	}
	service, _ := o.Spec.(*snapshot.Service)
	return service
}

// lacksService reports whether the input lacks the Service of a share's backend, although it has others of that namespace.
func (s *Side) lacksService(one *share) bool {
	isService := one.backend != "" && strings.HasPrefix(one.backend, one.cluster.Service+"."+one.cluster.Namespace+":")
	return isService && s.service(one) == nil && s.hasServices[one.cluster.Namespace]
}
