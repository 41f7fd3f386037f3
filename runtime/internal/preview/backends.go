package preview

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/input/assume"
	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/runtime/internal/input/render"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file handles the backends whose Services are assumed, or whose names have stand-ins.

// servicesOf returns the references of an object, which may be nil, to Services.
func servicesOf(o *snapshot.Object) []references.Reference {
	if o == nil {
		return nil
	}
	return slices.DeleteFunc(references.Of(o), func(to references.Reference) bool { return to.To.GroupKind() != snapshot.KindService })
}

// switchesColor reports whether an edit only moves requests between the Services of one blue-green group.
func (c *Comparison) switchesColor(e *editedObject, edit classify.Edit) bool {
	const fields = `spec.rules.backendRefs.name spec.rules.backendRefs.weight spec.service
		spec.rules.http.paths.backend.service.name spec.defaultBackend.service.name`
	if !e.isModified() || !edit.Within(fields) {
		return false
	}
	// A weight concerns all backends of its rule.
	place, _, _ := strings.Cut(strings.TrimSuffix(edit.Path, ".name"), "backendRefs")
	var ports []access.ServicePort
	for _, to := range slices.Concat(servicesOf(e.Old), servicesOf(e.New)) {
		if strings.HasPrefix(to.Path, place) && !strings.Contains(to.Path, ".filters[") {
			ports = append(ports, access.ServicePort{Namespace: to.To.Namespace, Service: to.To.Name, Port: to.Port})
		}
	}
	return access.AreBlueAndGreen(c.old.Snapshot, c.now.Snapshot, ports...)
}

// losesServiceGuard implements access.Comparer.LosesServiceGuard.
func (c *Comparison) losesServiceGuard(from, to *ir.Cluster) bool {
	return !slices.Equal(c.old.foreignSettings(from), c.now.foreignSettings(to))
}

// foreignSettings lists the settings by which another gateway may guard the Service of a cluster, as GKE does with its login IAP.
func (s *side) foreignSettings(cluster *ir.Cluster) (settings []string) {
	service := s.get(refTo(snapshot.KindService, cluster.Namespace, cluster.Service))
	if service == nil {
		return nil
	}
	fields := slices.DeleteFunc(classify.Edits(nil, service), func(e classify.Edit) bool { return e.KeyIn("annotations") == "" })
	for _, policy := range s.written().policies[keyOf(service.Ref)] {
		if isCustom(policy.GroupKind()) {
			fields = append(fields, settingsOf(policy)...)
		}
	}
	for _, field := range slices.DeleteFunc(fields, classify.Edit.IsHarmless) {
		settings = append(settings, fmt.Sprint(field.Kind, field.Path, field.New))
	}
	slices.Sort(settings)
	return settings
}

// assumedServices returns a warning for each reference to a Service that is only assumed.
func (r *Result) assumedServices() (warnings []snapshot.Diagnostic) {
	if len(r.firstAssumedServices()) == 0 {
		return nil
	}
	// A misspelled name is an error already.
	reported := map[fieldOf]bool{}
	for _, d := range r.Diagnostics {
		reported[fieldOf{d.Object, d.Path}] = d.Code.Class == snapshot.Unresolved
	}
	for ref, checked := range r.coverage.checked {
		if !checked || ref.Group == snapshot.EmissaryGroup {
			continue
		}
		o := r.get(ref)
		for _, to := range servicesOf(o) {
			if isAssumed(r.get(to.To)) && !reported[fieldOf{ref, to.Path}] {
				d := o.About(snapshot.Warning, codeAssumedService, to.Path, "there is no Service "+to.To.Namespace+"/"+to.To.Name+" in the input, so it is assumed to exist",
					"if nothing else creates it, add it or correct the name")
				manifest.Resolve(o.Source, &d)
				warnings = append(warnings, d)
			}
		}
	}
	return warnings
}

// hasUnknownNumber reports whether a reference names a port of an assumed Service.
func (r *Result) hasUnknownNumber(to references.Reference) bool {
	return slices.ContainsFunc(assume.StandInPorts(r.get(to.To)), func(p snapshot.ServicePort) bool { return p.Name == to.Port })
}

func unknownPort(to references.Reference) unknownValue {
	return unknownValue{reason: "the number of port " + to.Port + " of " + to.To.String() + " is not in the input", help: "pass the Service with --with PATH, or use --cluster"}
}

// withNamedPorts gives the clusters of a program the names of their ports in place of stand-in numbers, so that no output shows those.
func (r *Result) withNamedPorts(original *ir.Program) *ir.Program {
	program := new(*original)
	program.Clusters = slices.Clone(program.Clusters)
	withName := func(c *ir.Cluster) *ir.Cluster {
		for _, port := range assume.StandInPorts(r.Snapshot.Get(snapshot.KindService, c.Namespace, c.Service)) {
			usesPort := c.Port == uint32(port.Port) || c.EndpointSet == ir.ServiceSet(c.Namespace, c.Service, strconv.Itoa(int(port.Port)))
			if !usesPort {
				continue
			}
			named := new(*c)
			named.Host, named.Port, named.EndpointSet = "", 0, ir.ServiceSet(c.Namespace, c.Service, port.Name)
			r.namedPorts[c.Name] = true
			return named
		}
		return c
	}
	for i, c := range program.Clusters {
		program.Clusters[i] = c.MapBackends(withName)
	}
	if len(r.namedPorts) == 0 {
		return original
	}
	return program
}

// sameBackend returns access.Comparer.MayBeSameBackend for the two sides, which is nil if all their backends are known.
func (c *Comparison) sameBackend() func(a, b *ir.Cluster) bool {
	hasStandIns := c.old.Input.HasStandIns() || c.now.Input.HasStandIns()
	if !hasStandIns && len(c.old.namedPorts)+len(c.now.namedPorts) == 0 {
		return nil
	}
	isNamed := func(x *ir.Cluster) bool { return c.old.namedPorts[x.Name] || c.now.namedPorts[x.Name] }
	return func(a, b *ir.Cluster) bool {
		if a.Service != "" && a.Service == b.Service && a.Namespace == b.Namespace {
			return isNamed(a) != isNamed(b) // two names, like two numbers, are two ports
		}
		return hasStandIns && c.mayBeSameService(serviceName(a), serviceName(b))
	}
}

func serviceName(c *ir.Cluster) string {
	if c.Service == "" {
		return c.Host
	}
	return c.Service + "." + c.Namespace
}

// mayBeSameService reports whether two names can be the same SERVICE.NAMESPACE with the real values of their stand-ins.
func (c *Comparison) mayBeSameService(a, b string) bool {
	if !strings.Contains(a, render.StandInSuffix) && !strings.Contains(b, render.StandInSuffix) {
		return false
	}
	labels := func(name string) []string {
		return strings.Split(c.now.Input.HostPattern(c.old.Input.HostPattern(name)), ".")
	}
	x, y := labels(a), labels(b)
	// Further labels are those of the cluster domain.
	for i := range min(len(x), len(y), 2) {
		if !plain.Matches(x[i], y[i]) && !plain.Matches(y[i], x[i]) {
			return false
		}
	}
	return true
}
