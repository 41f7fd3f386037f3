// Package assume adds the objects that a cluster will have although the input lacks them, or that RBAC hides: Services, Secrets,
// classes and listeners. The result must never be served.
package assume

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/installation"
	"github.com/chancery-gateway/chancery/runtime/internal/input/objects"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// installedClass is the name of the GatewayClass and of the IngressClass that the installation creates.
const installedClass = "chancery"

// Options are the fields of input.Options that select the assumptions.
type Options struct {
	ID                                            string
	Assume, KeepDeletions, HasModules, HasCluster bool
}

// Revision is one version of the objects, including the assumed ones. Its methods need a call of Join.
type Revision struct {
	*snapshot.Snapshot

	options Options
	// all are the joined revisions, and read is the snapshot of this one before any assumption.
	all        []*Revision
	read       *snapshot.Snapshot
	visibility visibility
	// written has the results of AsWritten. The revisions share it.
	written map[*snapshot.Object]*snapshot.Object
}

// Join records the objects that were read for the revisions of one command, the oldest first.
func Join(o Options, all ...*Revision) {
	written := map[*snapshot.Object]*snapshot.Object{}
	for _, r := range all {
		r.written = written
		r.options, r.all, r.read, r.visibility = o, all, r.Snapshot, visibilityOf(r.Findings())
	}
}

// Complete adds the objects that the cluster will have although the input lacks them.
func (r *Revision) Complete() error {
	s, err := r.withPlaceholders()
	if err != nil {
		return err
	}
	if r.options.Assume {
		s = objects.Derive(s, slices.Concat(r.assumedClasses(), r.assumedServices(s, s)), nil, slices.Clone(s.Findings()))
	}
	r.Snapshot = s
	return nil
}

// Completed returns the snapshot with the Services that the compiled objects lack, or nil if they lack nothing. Wasm modules
// may have generated some of those objects. With secrets, each missing or unusable Secret gets a placeholder too, so that the routes
// behind it are evaluated.
func (r *Revision) Completed(compiled *snapshot.Snapshot, secrets bool, unusable []snapshot.Ref) (_ *snapshot.Snapshot, err error) {
	var put []*snapshot.Object
	if r.hasModules() {
		put = r.assumedServices(r.Snapshot, compiled)
	}
	if secrets {
		placeholders, err := r.assumedSecrets(compiled, unusable)
		if err != nil {
			return nil, err
		}
		put = append(put, placeholders...)
	}
	if len(put) == 0 {
		return nil, nil
	}
	return objects.Derive(r.Snapshot, put, nil, slices.Clone(r.Findings())), nil
}

func (r *Revision) hasModules() bool {
	return r.options.HasModules || r.read.Len(snapshot.GroupKind{Group: "chancery.dev", Kind: "Translator"}) > 0
}

// MayExist reports whether the cluster may have an object that the input lacks. That is not so if --cluster could list it.
func (r *Revision) MayExist(ref snapshot.Ref) bool {
	return !r.options.HasCluster || r.visibility.hides(ref)
}

// WasRead reports whether any revision of the command has an object of the kind that matches.
func (r *Revision) WasRead(kind snapshot.GroupKind, matches func(*snapshot.Object) bool) bool {
	return slices.ContainsFunc(r.all, func(other *Revision) bool {
		return slices.ContainsFunc(slices.Collect(other.read.List(kind)), matches)
	})
}

// inherited returns the earlier revision's version of an object that this revision lacks, and whether the object may be assumed.
// If an edit moves a Service into a chart, the Service stays. If an edit adds a Service, the routes to it are new.
func (r *Revision) inherited(ref snapshot.Ref) (o *snapshot.Object, mayAssume bool) {
	if !r.MayExist(ref) {
		return nil, false
	}
	for i, other := range r.all {
		o = objects.Get(other.read, ref)
		if o == nil {
			continue
		}
		if i >= slices.Index(r.all, r) || r.options.KeepDeletions {
			return nil, false
		}
		o = new(*o)
		o.Assumed = true
		return o, true
	}
	return nil, true
}

// assumedClasses returns the classes of the installation that a revision needs and this one lacks.
func (r *Revision) assumedClasses() (put []*snapshot.Object) {
	add := func(class, user snapshot.GroupKind, annotations, spec plain.Object) {
		ref := snapshot.Ref{Group: class.Group, Kind: class.Kind, Name: installedClass}
		isNeeded := slices.ContainsFunc(r.all, func(other *Revision) bool { return other.read.Len(user) > 0 })
		if isNeeded && objects.Get(r.read, ref) == nil && r.MayExist(ref) {
			annotations[installation.Annotation] = r.options.ID
			metadata := plain.Object{"name": ref.Name, "annotations": annotations}
			put = appendAssumed(put, plain.Object{"apiVersion": ref.Group + "/v1", "kind": ref.Kind, "metadata": metadata, "spec": spec})
		}
	}
	add(api.KindGatewayClass, api.KindGateway, plain.Object{}, plain.Object{"controllerName": "chancery.dev/gateway-controller"})
	// The cluster may have a default class, so an Ingress without a class is checked too.
	add(ingress.KindClass, ingress.Kind, plain.Object{classlessAnnotation: "true"}, plain.Object{"controller": "chancery.dev/ingress-controller"})
	return put
}

// appendAssumed appends the object of a document, unless it is invalid.
func appendAssumed(objects []*snapshot.Object, doc plain.Object) []*snapshot.Object {
	text, _ := json.Marshal(doc) // only plain values
	o, _ := api.Decode(text, snapshot.Source{}, nil)
	if o == nil {
		return objects
	}
	o.Assumed = true
	return append(objects, o)
}

// backendKinds are the kinds of routes that reach no backend without their Service.
var backendKinds = []snapshot.GroupKind{ingress.Kind, api.KindHTTPRoute, api.KindGRPCRoute, api.KindTLSRoute, api.KindTCPRoute, api.KindUDPRoute}

// assumedServices returns the Services that s lacks and that routes refer to, such as those of Helm charts. It includes the routes
// of all revisions, so that a named port gets the same number in each.
func (r *Revision) assumedServices(s, routes *snapshot.Snapshot) (put []*snapshot.Object) {
	sources := []*snapshot.Snapshot{routes}
	for _, other := range r.all {
		if other != r {
			sources = append(sources, other.read)
		}
	}
	ports, isUsed := map[snapshot.Ref][]string{}, map[snapshot.Ref]bool{}
	for _, source := range sources {
		for _, to := range backendReferences(source, routes) {
			if to.To.GroupKind() == snapshot.KindService && to.Port != "" && objects.Get(s, to.To) == nil {
				ports[to.To] = append(ports[to.To], to.Port)
				isUsed[to.To] = isUsed[to.To] || source == routes
			}
		}
	}
	for _, ref := range slices.SortedFunc(maps.Keys(ports), snapshot.Ref.Compare) {
		switch o, mayAssume := r.inherited(ref); {
		case o != nil && isUsed[ref]:
			put = append(put, o)
		case o == nil && mayAssume:
			put = appendAssumed(put, serviceWith(ref, slices.Compact(slices.Sorted(slices.Values(ports[ref])))))
		}
	}
	return put
}

// backendReferences returns the references of the routes in a source. If that is not own, it skips the routes that own has too.
func backendReferences(source, own *snapshot.Snapshot) (all []references.Reference) {
	isRepeated := func(o *snapshot.Object) bool {
		twin := objects.Get(own, o.Ref)
		return twin != nil && bytes.Equal(twin.Raw, o.Raw)
	}
	for _, kind := range backendKinds {
		for o := range source.List(kind) {
			if source == own || !isRepeated(o) {
				all = append(all, references.Of(o)...)
			}
		}
	}
	return all
}

// firstAssumedPort is the number of the first port that is known only by name.
const firstAssumedPort = 60001

// StandInPorts returns the ports of a Service, which may be nil, whose numbers are stand-ins because routes only name them.
func StandInPorts(o *snapshot.Object) []snapshot.ServicePort {
	// A Service that is inherited from an earlier revision has a position, and its real ports.
	if o == nil || !o.Assumed || o.Source.Position.File != "" {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(o.Spec.(*snapshot.Service).Ports), func(p snapshot.ServicePort) bool { return p.TargetPort != p.Name })
}

// Service returns a Service with one port, or nothing if its name is invalid.
func Service(ref snapshot.Ref, port int) []*snapshot.Object {
	return appendAssumed(nil, serviceWith(ref, []string{strconv.Itoa(port)}))
}

// MissingServices returns a Service for each backend of the routes that s lacks, or whose port it lacks. A route may be nil.
func MissingServices(s *snapshot.Snapshot, routes ...*snapshot.Object) (put []*snapshot.Object) {
	ports := map[snapshot.Ref][]string{}
	for _, o := range routes {
		if o == nil || !slices.Contains(backendKinds, o.GroupKind()) {
			continue
		}
		for _, to := range references.Of(o) {
			if to.To.GroupKind() == snapshot.KindService && to.Port != "" && !slices.Contains(ports[to.To], to.Port) {
				ports[to.To] = append(ports[to.To], to.Port)
			}
		}
	}
	for ref, wanted := range ports {
		if slices.ContainsFunc(wanted, func(port string) bool { return !hasPort(objects.Get(s, ref), port) }) {
			put = appendAssumed(put, serviceWith(ref, wanted))
		}
	}
	return put
}

func hasPort(service *snapshot.Object, port string) bool {
	if service == nil {
		return false
	}
	return service.Spec.(*snapshot.Service).ExternalName != "" || slices.Contains(references.PortsOf(service), port)
}

// serviceWith returns the document of a Service with the ports, which are numbers or names.
func serviceWith(ref snapshot.Ref, ports []string) plain.Object {
	var list []plain.Object
	unused := firstAssumedPort
	for _, port := range ports {
		if number, err := strconv.Atoi(port); err == nil {
			list = append(list, plain.Object{"name": "tcp-" + port, "port": number}, plain.Object{"name": "udp-" + port, "port": number, "protocol": "UDP"})
		} else {
			list = append(list, plain.Object{"name": port, "port": unused, "targetPort": port})
			unused++
		}
	}
	metadata := plain.Object{"namespace": ref.Namespace, "name": ref.Name}
	return plain.Object{"apiVersion": "v1", "kind": ref.Kind, "metadata": metadata, "spec": plain.Object{"ports": list}}
}
