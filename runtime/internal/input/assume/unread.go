package assume

import (
	"maps"
	"slices"
	"strings"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/tenantreport"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// This file finds the input that decides a tenant's routes and that its member cannot read, and the errors that this can cause.

// unread returns a diagnostic for each kind and namespace whose hidden objects can change the result for the reader's hosts.
// Its Detail is ofPlatform if those objects can lift an error. isReported has the ConfigMaps that a TenantReport replaces.
func (a *assumptions) unread(isReported map[snapshot.Ref]bool) (found []snapshot.Diagnostic) {
	add := func(k snapshot.GroupKind, namespace, detail string) {
		ref := snapshot.Ref{Group: k.Group, Kind: k.Kind, Namespace: namespace}
		isInFiles := a.hasAny(k, func(o *snapshot.Object) bool { return o.Namespace == namespace })
		if a.hides(ref) && !isInFiles {
			found = append(found, snapshot.Diagnostic{Severity: snapshot.Info, Code: gap.Unread, Object: ref, Detail: detail})
		}
	}
	for _, r := range a.Reports {
		for _, namespace := range a.PlatformNamespaces {
			for k := range a.hidden {
				if r.PlatformMayHave(k, namespace) {
					add(k, namespace, ofPlatform)
				}
			}
		}
		for _, namespace := range r.Grants.Namespaces {
			for k := range a.hidden {
				if r.Usage[k.Kind] > 0 {
					add(k, namespace, "")
				}
			}
		}
	}
	for ref := range a.objects {
		if ref.Namespace != "" {
			add(ref.GroupKind(), ref.Namespace, "")
		}
		if ref.GroupKind() == api.KindGateway && !slices.Contains(a.PlatformNamespaces, ref.Namespace) {
			add(v1alpha1.KindRoutePolicy, ref.Namespace, ofPlatform)
		}
	}
	for o := range a.known.List(api.KindGateway) {
		for _, r := range references.Of(o) {
			if r.Path == "spec.infrastructure.parametersRef" && !isReported[r.To] {
				add(r.To.GroupKind(), r.To.Namespace, "")
			}
		}
	}
	return found
}

const ofPlatform = "platform"

// ReportsPolicySources reports whether a TenantReport shows that the gateway runs with --policies.
func (c *Installation) ReportsPolicySources() bool {
	return slices.ContainsFunc(c.Reports, func(r *tenantreport.Report) bool { return r.Installation.Policies })
}

// withPodInput adds the Translators and the gaps of the pods. It removes the Policies that name a package which the command lacks,
// because they would deny every object that they match.
func (c *Installation) withPodInput(live *snapshot.Snapshot) *snapshot.Snapshot {
	var remove []snapshot.Ref
	for o := range live.List(policy.KindPolicy) {
		name := policy.SalvageSpec[policy.PolicySpec](o).Package
		isUnseen := c.LacksAllPackages || slices.Contains(c.UnseenPackages, name)
		if name != "" && isUnseen {
			remove = append(remove, o.Ref)
		}
	}
	return live.Derive(c.Translators, remove, slices.Concat(live.Findings(), c.Unseen))
}

// unreadCause names the unread input that could lift an error, or returns "".
func unreadCause(s *snapshot.Snapshot, d snapshot.Diagnostic) string {
	if d.Severity != snapshot.Error {
		return ""
	}
	for _, unread := range s.Findings() {
		switch {
		case unread.Code == gap.UnseenPolicies && d.Code == engine.CodeBroken:
			return "a Rego library"
		case unread.Code == gap.Unread && unread.Detail == ofPlatform && mayLift(unread.Object.GroupKind(), d):
			return "an object of kind " + unread.Object.Kind + " in namespace " + unread.Object.Namespace
		}
	}
	return ""
}

// mayLift reports whether a platform object of the kind can lift the error.
func mayLift(k snapshot.GroupKind, d snapshot.Diagnostic) bool {
	switch {
	case k == policy.KindException:
		return d.Code == engine.CodeDenied
	case k == policy.KindPolicy:
		return false
	case d.Code == engine.CodeDenied:
		// Under onDeny: report, a denial does not record whether another object can lift it.
		isReported := d.Compiled && d.KeepServing
		return d.Missing != 0 || isReported
	}
	return problem.IsMissingIdentity(d.Code)
}

// mergeUnread returns one diagnostic for each namespace with unread kinds, which names the missing permission.
func mergeUnread(ds []snapshot.Diagnostic) (merged []snapshot.Diagnostic) {
	kinds := map[string][]string{}
	for _, d := range ds {
		if d.Code == gap.Unread {
			kinds[d.Object.Namespace] = append(kinds[d.Object.Namespace], d.Object.GroupKind().String())
		}
	}
	for _, namespace := range slices.Sorted(maps.Keys(kinds)) {
		names := strings.Join(slices.Compact(slices.Sorted(slices.Values(kinds[namespace]))), ", ")
		help := gap.Unread.Cure
		if names == "ConfigMap" { // the client settings of a Gateway
			help = "a TenantReport has only the client settings that guardrails read; " +
				"for the others, pass a copy of the ConfigMap in the Gateway's parametersRef with --with"
		}
		merged = append(merged, snapshot.Diagnostic{Severity: snapshot.Warning, Code: gap.Unread, Help: help,
			Message: "not checked, because you lack get and list in namespace " + namespace + ": " + names})
	}
	return merged
}
