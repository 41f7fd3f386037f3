// Package scope selects the part of a snapshot that the review of an edit needs.
//
// An object is local if it is a route for exact hosts, or a RoutePolicy that only names routes. Objects are related if they have a
// tie in common: a host, a Secret, a policy or a tenant's budget. A scope has every object that is not local, and the local ones
// that are related to those or to the edit, directly or not. It also has the other routes of the edit's backends.
package scope

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/hostnames"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// tie is the reference of an object, or a host name in that form.
type tie = snapshot.Ref

// localKinds are the kinds whose objects can be local.
var localKinds = []snapshot.GroupKind{api.KindHTTPRoute, api.KindGRPCRoute, ingress.Kind, v3alpha1.KindMapping, v1alpha1.KindRoutePolicy}

func mayBeLocal(ref snapshot.Ref) bool { return slices.Contains(localKinds, ref.GroupKind()) }

func isBackend(t tie) bool { return t.GroupKind() == snapshot.KindService }

func isPattern(host string) bool { return strings.Contains(host, "*") }

// hostTie ignores "www.", which an annotation can add or remove.
func hostTie(host string) tie {
	name := strings.TrimSuffix(strings.ToLower(hostname.WithoutPort(host)), ".")
	return tie{Name: strings.ReplaceAll(name, "www.", "")}
}

// reach describes the versions of one object.
type reach struct {
	ties []tie
	// hosts can have wildcards only if isShared is set.
	hosts []string
	// isShared is set if a version is not local.
	isShared bool
}

// reachOf ignores nil versions.
func reachOf(versions ...*snapshot.Object) (r reach) {
	for i, o := range versions {
		if o != nil && !slices.Contains(versions[:i], o) {
			r.add(o)
		}
	}
	for _, host := range r.hosts {
		r.ties = append(r.ties, hostTie(host))
	}
	r.isShared = r.isShared || slices.ContainsFunc(r.hosts, isPattern)
	slices.SortFunc(r.ties, snapshot.Ref.Compare)
	r.ties = slices.Compact(r.ties)
	return r
}

func (r *reach) add(o *snapshot.Object) {
	r.ties = append(r.ties, o.Ref)
	if !mayBeLocal(o.Ref) || o.Parent != nil || o.Annotations["getambassador.io/config"] != "" {
		r.isShared = true
	}
	for _, reference := range references.Of(o) {
		if to := reference.To; isBackend(to) || to.GroupKind() == snapshot.KindSecret {
			r.ties = append(r.ties, to)
		}
	}
	if spec, isPolicy := o.Spec.(*v1alpha1.RoutePolicySpec); isPolicy {
		r.addTargets(o, spec)
		return
	}
	r.hosts = append(r.hosts, hostsOf(o)...)
	for _, values := range []map[string]string{o.Annotations, o.Labels} {
		for key, value := range values {
			if api.MeansRoutePolicies(key) {
				r.addPolicies(o.Namespace, value)
			}
		}
	}
}

func (r *reach) addTargets(policy *snapshot.Object, spec *v1alpha1.RoutePolicySpec) {
	r.isShared = r.isShared || spec.TargetSelectors != nil
	for _, t := range spec.TargetRefs {
		target := tie{Group: t.Group, Kind: t.Kind, Namespace: policy.Namespace, Name: t.Name}
		r.ties = append(r.ties, target)
		r.isShared = r.isShared || !mayBeLocal(target)
	}
}

func (r *reach) addPolicies(namespace, names string) {
	kind := v1alpha1.KindRoutePolicy
	for _, name := range splitList(names) {
		r.ties = append(r.ties, tie{Group: kind.Group, Kind: kind.Kind, Namespace: namespace, Name: name})
	}
}

func splitList(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }

// destinationsOf returns the Services and addresses to which a cluster connects.
func destinationsOf(c *ir.Cluster) (destinations []tie) {
	if _, standby := c.SplitStandby(); standby != nil {
		destinations = destinationsOf(standby)
	}
	if c.Service != "" {
		destinations = append(destinations, tie{Namespace: c.Namespace, Name: c.Service})
	}
	names := []string{c.Host, c.DNSName, c.ClusterIP, c.EndpointSet}
	for _, target := range c.More {
		names = append(names, target.Host)
	}
	for _, name := range names {
		if name != "" {
			destinations = append(destinations, tie{Name: strings.ToLower(strings.TrimSuffix(name, "."))})
		}
	}
	return destinations
}

// hostsOf returns the hosts that a route can serve or secure. "*" stands for those that it does not name.
func hostsOf(o *snapshot.Object) []string {
	hosts := hostnames.Of(o)
	mapping, isMapping := o.Spec.(*v3alpha1.MappingSpec)
	hasRegex := isMapping && mapping.DeprecatedHostRegex
	if len(hosts) == 0 || hasRegex {
		hosts = append(hosts, "*")
	}
	if o.GroupKind() != ingress.Kind {
		return hosts
	}
	spec := ingress.Spec(o)
	if spec.DefaultBackend != nil {
		hosts = append(hosts, "*")
	}
	for _, entry := range spec.TLS {
		hosts = append(hosts, entry.Hosts...)
		if len(entry.Hosts) == 0 {
			hosts = append(hosts, "*")
		}
	}
	return append(hosts, splitList(o.Annotations["nginx.ingress.kubernetes.io/server-alias"])...)
}

// groupOf separates the objects of which the first opens a listener or turns on a compiler pass.
func groupOf(o *snapshot.Object) string {
	if o.GroupKind() == ingress.Kind {
		return fmt.Sprintln(ingress.ClassOf(o), o.Annotations["getambassador.io/ambassador-id"], len(ingress.Spec(o).TLS) > 0)
	}
	if spec, isMapping := o.Spec.(*v3alpha1.MappingSpec); isMapping {
		return fmt.Sprint(spec.AmbassadorID)
	}
	return o.Kind
}
