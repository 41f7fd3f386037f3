package confine

import (
	"fmt"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Objects returns admitted without the objects that front ends must not read, and the diagnostics about those. given is the
// snapshot before admission.
func (s *Stage) Objects(given, admitted *snapshot.Snapshot) (*snapshot.Snapshot, []snapshot.Diagnostic) {
	changes := admitted.Changes(s.in)
	s.in = admitted
	touched := make([]snapshot.Ref, len(changes))
	for i, c := range changes {
		touched[i] = c.Ref()
	}
	stale := s.staleKinds(changes)
	if s.rescan {
		touched, s.rescan = append(touched, s.rescanAll(stale)...), false
	}
	if len(stale) > 0 {
		var shared sharedSockets
		if stale[v3alpha1.KindListener] {
			shared = s.sharedSockets()
		}
		if s.updateExcessRoots(given, stale, shared) { // Their output can have any kind.
			shared = s.sharedSockets()
			for k := range s.in.AllKinds() {
				stale[k] = true
			}
		}
		for k := range stale {
			touched = slices.AppendSeq(touched, maps.Keys(s.rejected[k]))
			s.rejected[k] = s.scan(given, k, shared)
			touched = slices.AppendSeq(touched, maps.Keys(s.rejected[k]))
		}
		s.diagnostics = nil
		for _, rejected := range s.rejected {
			s.diagnostics = slices.AppendSeq(s.diagnostics, maps.Values(rejected))
		}
		s.diagnostics = snapshot.SortDiagnostics(s.diagnostics)
	}
	if !s.grants.Enforced() {
		return admitted, s.diagnostics
	}
	var put []*snapshot.Object
	var remove []snapshot.Ref
	for _, ref := range touched {
		_, rejected := s.rejected[ref.GroupKind()][ref]
		if o := get(admitted, ref); o != nil && !rejected {
			put = append(put, s.withForbiddenHosts(o))
		} else {
			remove = append(remove, ref)
		}
	}
	findings := admitted.Findings()
	if slices.ContainsFunc(findings, func(d snapshot.Diagnostic) bool { return d.Object.Name == "" || s.withoutAuthority(d) }) {
		findings = slices.Clone(findings)
		for i, d := range findings {
			if d.Object.Namespace == "" { // a syntax error would otherwise count as the platform's
				findings[i].Object.Namespace = d.OwnerNamespace()
			}
		}
		findings = slices.DeleteFunc(findings, s.withoutAuthority)
	}
	previous := s.out
	s.out = previous.Derive(put, remove, findings)
	previous.Forget()
	return s.out, s.diagnostics
}

func get(s *snapshot.Snapshot, r snapshot.Ref) *snapshot.Object {
	return s.Get(r.GroupKind(), r.Namespace, r.Name)
}

// withoutAuthority reports whether a source's diagnostic is about an object that would be rejected if it were readable. Front
// ends must not close the gateway for it.
func (s *Stage) withoutAuthority(d snapshot.Diagnostic) bool {
	if s.grants.Impersonates(d.ParentNamespace, d.Object.Namespace) {
		return true
	}
	return tenancy.GatewayWide(d.Object.GroupKind()) && s.grants.Owner(d.Object.Namespace).Tenant != nil
}

// staleKinds returns the kinds whose rejections the changes can affect.
func (s *Stage) staleKinds(changes []snapshot.Change) map[snapshot.GroupKind]bool {
	stale := map[snapshot.GroupKind]bool{}
	listeners, parents := false, false
	for _, c := range changes {
		ref := c.Ref()
		k := ref.GroupKind()
		_, rejected := s.rejected[k][ref]
		_, limited := s.limit(ref)
		reorders := c.Old == nil || c.New == nil || !c.Old.Created.Equal(c.New.Created)
		keepsCount := !reorders && tenancy.CountsAlike(c.Old, c.New)
		affectsLimit := limited && !keepsCount
		embedded := c.New != nil && c.New.Parent != nil
		if rejected || affectsLimit || tenancy.GatewayWide(k) || embedded {
			stale[k] = true
		}
		listeners = listeners || definesListeners(k) || k == v3alpha1.KindTCPMapping || isGatewayService(c.Old) || isGatewayService(c.New)
		parents = parents || k.Kind == "GatewayClass"
		if !parents && reorders {
			parents = embeds(c.Old) || embeds(c.New)
		}
	}
	if parents {
		for k := range s.in.AllKinds() {
			stale[k] = true
		}
	}
	if parents || listeners {
		for _, k := range socketKinds {
			stale[k] = true
		}
	}
	return stale
}

// isGatewayService reports whether o, which may be nil, can decide about the address of a Gateway, and so about its ports.
func isGatewayService(o *snapshot.Object) bool {
	return o != nil && o.Annotations[ir.AnnotationServiceInUse] != ""
}

func embeds(o *snapshot.Object) bool {
	return o != nil && o.Annotations["getambassador.io/config"] != ""
}

// scan returns the rejected objects of one kind.
func (s *Stage) scan(given *snapshot.Snapshot, k snapshot.GroupKind, shared sharedSockets) map[snapshot.Ref]snapshot.Diagnostic {
	rejected := map[snapshot.Ref]snapshot.Diagnostic{}
	var counted []*snapshot.Object
	for o := range s.in.List(k) {
		if v := s.checkObject(given, o, shared); v != nil {
			rejected[o.Ref] = s.inMode(v.about(o))
		} else {
			counted = append(counted, o)
		}
	}
	if !s.KeepExcess {
		s.excess[k] = s.rejectExcess(counted, rejected)
	}
	return rejected
}

func (s *Stage) checkObject(given *snapshot.Snapshot, o *snapshot.Object, shared sharedSockets) *violation {
	owner, root := s.grants.Owner(o.Namespace), o.Root()
	switch {
	case root != o && s.grants.Impersonates(root.Namespace, o.Namespace):
		return &violation{codeIdentity, "metadata.namespace", fmt.Sprintf("%s cannot define an object outside the namespaces of its owner", root.Ref),
			"use a namespaced kind in namespace " + root.Namespace}
	case owner.Platform:
		return nil
	case root != o && get(given, root.Ref) != nil && get(s.in, root.Ref) == nil:
		return &violation{tenancy.CodeParentDenied, "", fmt.Sprintf("a policy denied %s, which defines this object", root.Ref), "fix " + root.Ref.String()}
	case owner.Tenant != nil && tenancy.GatewayWide(o.GroupKind()) && s.serves(s.in, o):
		return &violation{codeGatewayWide, "metadata.namespace",
			fmt.Sprintf("%s cannot set a gateway-wide %s, so the object is not applied", owner.Tenant, o.Kind), "remove it, and use a RoutePolicy for the guards and traffic settings of the tenant's routes"}
	}
	if v := checkGateway(owner.Tenant, o); v != nil && s.serves(s.in, o) {
		return v
	}
	sockets, _ := s.splitSockets(o)
	for _, wanted := range sockets {
		if v := s.checkSocket(owner, wanted, shared); v != nil && s.serves(s.in, o) {
			return v
		}
	}
	return s.checkLoadBalancer(owner, o)
}

// violation is a claim outside a grant.
type violation struct {
	code                *snapshot.Code
	path, message, help string
}

func (v *violation) about(o *snapshot.Object) snapshot.Diagnostic {
	return o.About(snapshot.Error, v.code, v.path, v.message, v.help)
}

const (
	assignHelp = "if the namespace belongs to that tenant, add it to spec.namespaces of the Tenant"
	noTenant   = "this namespace has no Tenant, so it has no grants with --tenancy=strict"
	createHelp = "create a Tenant that lists the namespace in spec.namespaces"
)

func (s *Stage) hostViolation(owner tenancy.Owner, path, host string) *violation {
	return s.routeViolation(owner, path, host, nil)
}

// missedPaths returns the tenant's paths on the hosts of a wildcard, if the match has no granted request there.
// t and m may be nil.
func (s *Stage) missedPaths(t *tenancy.Tenant, host string, m *ir.Match) []tenancy.Path {
	if t == nil || m == nil || !hostname.IsWildcard(host) || len(s.regions(t, host, m)) > 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(t.Paths), func(p tenancy.Path) bool { return !hostname.Covers(host, p.Host) })
}

// routeViolation explains why the owner cannot have a match on a host. m is nil for a claim to the whole host.
func (s *Stage) routeViolation(owner tenancy.Owner, path, host string, m *ir.Match) *violation {
	if v := s.exceptionViolation(owner.Tenant, path, host, m); v != nil {
		return v
	}
	if granted := s.missedPaths(owner.Tenant, host, m); len(granted) > 0 {
		message := fmt.Sprintf("path %s is not granted to tenant %s on any host of the route", m.Path, owner.Tenant.Name)
		help := fmt.Sprintf("use a path from spec.paths of the Tenant, such as %s on %s, or add it there",
			granted[0].Prefix, granted[0].Host)
		return &violation{codeHost, path, message, help}
	}
	switch tenant, reserved := s.grants.Host(host); {
	case owner.Tenant == nil:
		return &violation{codeHost, path, fmt.Sprintf("%q includes a tenant's host, and this namespace has no Tenant", host), "use another host; " + assignHelp}
	case owner.Tenant.Name == "":
		return &violation{codeHost, path, fmt.Sprintf("host %q is not granted: %s", host, noTenant), createHelp}
	case len(owner.Tenant.Hosts)+len(owner.Tenant.Paths) == 0 && owner.Tenant.HasRejectedHosts:
		return &violation{codeHost, path, fmt.Sprintf("host %q is not granted, because the hosts and paths of Tenant %s have errors", host, owner.Tenant.Name),
			"correct the Tenant"}
	case len(owner.Tenant.Hosts)+len(owner.Tenant.Paths) == 0:
		return &violation{codeHost, path, fmt.Sprintf("host %q is not granted: tenant %s has no hosts or paths, so it serves no HTTP routes", host, owner.Tenant.Name),
			"list the tenant's host names in spec.hosts of the Tenant, or its prefixes in spec.paths"}
	case reserved && tenant == nil:
		return &violation{codeHost, path, fmt.Sprintf("tenants share host %q, and tenant %s can only add routes below its spec.paths", host, owner.Tenant.Name),
			"leave the host and its certificate to the platform, and use a delegated prefix"}
	}
	return &violation{codeHost, path, fmt.Sprintf("host %q is not granted to tenant %s", host, owner.Tenant.Name), "use a host from spec.hosts of the Tenant, or add it there"}
}
