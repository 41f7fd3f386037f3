package preview

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/hostnames"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file finds the routes of adopted classes that Chancery cannot serve as written. Another gateway serves them, so the
// program's error response shows nothing about their access.

// adopts reports whether any class is adopted.
func (c *coverageCounter) adopts() bool {
	return len(c.options.AdoptGatewayClasses)+len(c.options.AdoptIngressClasses) > 0
}

// adoptsAllRoutes reports whether other gateways serve all checked routes.
func (c *coverageCounter) adoptsAllRoutes() bool {
	for ref, isChecked := range c.checked {
		if isChecked && !c.isAdopted(c.view.Get(ref.GroupKind(), ref.Namespace, ref.Name)) {
			return false
		}
	}
	return c.adopts()
}

func (c *coverageCounter) classesOf(route *snapshot.Object) []string {
	if route.GroupKind() == ingress.Kind {
		return []string{ingress.ClassOf(route)}
	}
	return gatewayapi.Classes(route, c.view)
}

// isAdopted reports whether a route, which may be nil, has a class that another controller serves too.
func (c *coverageCounter) isAdopted(route *snapshot.Object) bool {
	switch {
	case route == nil || !c.adopts() || !c.checked[route.Ref]:
		return false
	case route.GroupKind() == ingress.Kind:
		return !ingress.Ours(route, c.options.AmbassadorID, c.view)
	}
	return slices.ContainsFunc(c.classesOf(route), func(class string) bool {
		return gatewayapi.ClassOwnership(class, &c.options, c.view) == gatewayapi.Adopted
	})
}

// addUntranslatedRoutes records those routes as gaps.
func (f *gapFinder) addUntranslatedRoutes() {
	first := len(f.Gaps)
	for ref := range f.coverage.checked {
		o := f.get(ref)
		if !f.coverage.isAdopted(o) {
			continue
		}
		problem := f.tracker().Problem(o)
		cause := slices.IndexFunc(f.positions[ref], func(i int) bool { return isUntranslated(f.Diagnostics[i]) })
		if cause < 0 && !f.isOnlyChancerys(problem, o) {
			guard := f.written().ignoredGuard(o)
			if guard == nil {
				continue
			}
			problem.Message = "Chancery does not apply " + guard.Ref.String()
		}
		f.untranslated[ref] = true
		help := "while another gateway serves the route, review its edits and pass --allow-unchecked " + ref.String()
		if cause < 0 {
			f.addUnserved(o, "", problem.Message, help)
		} else if i := f.positions[ref][cause]; !f.isGap[ref] {
			f.replace(i, withStep(f.Diagnostics[i], help))
		}
	}
	for i := first; i < len(f.Gaps); i++ {
		f.Gaps[i].IsUnsupported = true
	}
}

// ignoredGuard returns a policy that may guard a route, and that Chancery neither translates nor closes the route for, or nil.
func (w *writtenRoutes) ignoredGuard(route *snapshot.Object) *snapshot.Object {
	for _, policy := range w.policiesOf(route) {
		if guardKind.MatchString(policy.Kind) && !api.IsForeignPolicy(policy.GroupKind()) && !w.translated()[policy.Ref] {
			return policy
		}
	}
	return nil
}

var guardKind = regexp.MustCompile(`(?i)(auth|jwt|rbac|^EnvoyExtension).*Policy$`)

// routingAnnotation matches the annotations that decide which requests reach which path of a backend. A timeout does not.
var routingAnnotation = regexp.MustCompile(`rewrite|regex|alias|redirect|cors|satisfy|strip-path|default-backend`)

// isUntranslated reports whether a diagnostic is about a part of its route that Chancery closes or leaves out.
func isUntranslated(d snapshot.Diagnostic) bool {
	switch {
	case d.Policy != "" || d.KeepServing || d.Code.Class == snapshot.Conflict:
		return false
	case problem.IsIgnoredAnnotation(d.Code):
		return routingAnnotation.MatchString(d.Path)
	}
	return d.Severity == snapshot.Error || problem.IsUnappliedGuard(d.Code)
}

// isOnlyChancerys reports whether a route has a problem that it need not have on its own gateway.
func (f *gapFinder) isOnlyChancerys(problem serving.Problem, route *snapshot.Object) bool {
	if problem.Reason != serving.Shadowed {
		return !isServed(f.tracker(), route)
	}
	return slices.ContainsFunc(f.written().sharingHosts(hostsOf(route)...), func(other *snapshot.Object) bool {
		return f.coverage.routed[other.Ref] && f.Checked(other.Ref) && !slices.Equal(f.coverage.classesOf(route), f.coverage.classesOf(other))
	})
}

func hostsOf(route *snapshot.Object) []string {
	if names := hostnames.Of(route); names != nil {
		return names
	}
	return []string{"*"}
}

// defaultCertificateWarnings returns the warnings about Ingresses that a placeholder for the default certificate has hidden. The
// server has no placeholder.
func (r *Result) defaultCertificateWarnings() (warnings []snapshot.Diagnostic) {
	for o := range r.Snapshot.List(ingress.Kind) {
		for _, d := range cmp.Or(r.coverage.ingress.Lower(o, r.coverage.view), &ir.Fragments{}).Diagnostics {
			lacksSecretName := problem.IsIneffectiveIngressField(d.Code) && overlaps(d.Path, "spec.tls")
			isUnlistedHost := problem.IsUnlikeNginx(d.Code) && strings.HasSuffix(d.Path, ".host")
			if lacksSecretName || isUnlistedHost {
				manifest.Resolve(o.Source, &d)
				warnings = append(warnings, d)
			}
		}
	}
	return problem.NotIn(r.Diagnostics, warnings)
}
