package preview

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// This file finds the routes that an edit cuts off from their backends. It reads the objects as written, because a route without
// its Gateway is in no program.

var codeBroken = snapshot.Notice.Code("CH-FILE-504", "An edit breaks a route",
	"The route reached its backend in the base of `chancery review`. It now names a port that its Service lacks, "+
		"because either of them changed. Or an unknown field replaces its backend or parent, such as services for "+
		"backendRefs. The port is checked only if the Service is in the input. An Ingress that ingress-nginx serves "+
		"may also name the targetPort.",
	"Use a port of the Service, not its targetPort, or correct the name of the field.")

// BrokenRoutes returns the errors for the routes that both sides have.
func (c *Comparison) BrokenRoutes() (errs []snapshot.Diagnostic) {
	for _, ref := range sortedRefs(c.now.coverage.checked) {
		if was, is := c.old.get(ref), c.now.get(ref); was != nil && is != nil {
			errs = append(errs, c.lostPorts(was, is)...)
		}
	}
	for _, d := range problem.NotIn(c.old.unknownRouteFields(), c.now.unknownRouteFields()) {
		if lost := c.lostNextTo(d); lost != "" {
			d.Severity, d.Code = snapshot.Error, codeBroken
			d.Message = "the route loses " + lost + ": " + d.Message
			errs = append(errs, d)
		}
	}
	return errs
}

func (c *Comparison) lostPorts(was, is *snapshot.Object) (errs []snapshot.Diagnostic) {
	missing := c.now.missingPorts(is)
	if len(missing) == 0 {
		return nil
	}
	known := c.old.missingPorts(was)
	if len(known) == len(servicesOf(was)) { // The route reached no backend.
		return nil
	}
	for _, to := range missing {
		if countOf(known, to) > 0 {
			continue
		}
		known = append(known, to)
		message := to.To.String() + " has no port " + to.Port + ", so the route no longer reaches it"
		help := "use one of the Service's ports: " + cmp.Or(strings.Join(references.PortsOf(c.now.get(to.To)), ", "), "it has none")
		d := is.About(snapshot.Error, codeBroken, to.Path, message, help)
		manifest.Resolve(is.Source, &d)
		errs = append(errs, d)
	}
	return errs
}

// missingPorts returns the references of a route to ports that the Services of the input lack.
func (r *Result) missingPorts(route *snapshot.Object) (missing []references.Reference) {
	for _, to := range servicesOf(route) {
		service := r.get(to.To)
		if service == nil || service.Assumed || strings.Contains(to.Path, "requestMirror") {
			continue
		}
		spec, ok := service.Spec.(*snapshot.Service)
		if !ok || spec.Type == "ExternalName" {
			continue
		}
		if route.Group == snapshot.EmissaryGroup {
			if spec.ClusterIP == "None" { // DNS returns the pods, which can listen on any port.
				continue
			}
			to.Port = mappingPort(route)
		}
		isTarget := func(p snapshot.ServicePort) bool { return p.TargetPort == to.Port }
		if slices.ContainsFunc(spec.Ports, isTarget) && r.acceptsTargetPort(route) {
			continue
		}
		isKnown := to.Port != "" && r.Input.VariableIn(to.Port) == ""
		if isKnown && !slices.Contains(references.PortsOf(service), to.Port) {
			missing = append(missing, to)
		}
	}
	return missing
}

// acceptsTargetPort reports whether ingress-nginx may serve a route. It also finds a Service's port by its targetPort.
func (r *Result) acceptsTargetPort(route *snapshot.Object) bool {
	return route.GroupKind() == ingress.Kind && r.isForOtherGateway(route) && bytes.Contains(route.Raw, []byte("nginx"))
}

func mappingPort(mapping *snapshot.Object) string {
	address := cmp.Or(references.Names(mapping, "service")...)
	if i := strings.LastIndexByte(address, ':'); i >= 0 && !strings.HasPrefix(address[i:], "://") {
		port, _, _ := strings.Cut(address[i+1:], "/")
		return port
	}
	if strings.HasPrefix(address, "https://") || cmp.Or(references.Names(mapping, "tls")...) != "" {
		return "443"
	}
	return "80"
}

func (r *Result) unknownRouteFields() []snapshot.Diagnostic {
	return slices.DeleteFunc(slices.Clone(r.Diagnostics), func(d snapshot.Diagnostic) bool {
		isUnknown := problem.IsUnknownField(d.Code) || problem.IsInvalidIngressField(d.Code)
		return !isUnknown || !d.Object.IsRoute()
	})
}

// lostNextTo returns a backend or parent that the route no longer names in the object with an unknown field, or "".
func (c *Comparison) lostNextTo(unknown snapshot.Diagnostic) string {
	was, is := c.old.get(unknown.Object), c.now.get(unknown.Object)
	if was == nil || is == nil {
		return ""
	}
	owner := unknown.Path[:max(0, strings.LastIndexByte(unknown.Path, '.'))]
	before, after := references.Of(was), references.Of(is)
	for _, to := range before {
		replacesIt := func(other references.Reference) bool {
			// A misspelled "namespace" leaves a reference, but to another object.
			return other.To.Kind == to.To.Kind && overlaps(other.Path, owner) && other.Path != owner
		}
		isNeeded := to.To.GroupKind() == snapshot.KindService || api.HasListeners(to.To.GroupKind())
		isLost := overlaps(to.Path, owner) && countOf(after, to) < countOf(before, to)
		if isNeeded && isLost && !slices.ContainsFunc(after, replacesIt) {
			return to.To.String()
		}
	}
	return ""
}

// countOf ignores the paths, which change when a rule is inserted.
func countOf(all []references.Reference, to references.Reference) (count int) {
	for _, other := range all {
		if other.To == to.To && other.Port == to.Port {
			count++
		}
	}
	return count
}
