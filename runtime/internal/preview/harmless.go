package preview

import (
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file finds the edits that cannot admit a client, although their fields can: removals, and guards where there were none.

// cannotAdmit reports whether the edit of an object passes as a whole.
func (c *Comparison) cannotAdmit(e *editedObject) bool {
	kind := e.newest.GroupKind()
	switch {
	case c.isOtherInstallations(e.newest):
		return false
	case isRouteKind(kind), api.HasListeners(kind):
		// fallthroughs follows the requests of a removed route. The annotations of an IngressGroup's member also guard the others.
		return e.New == nil && !c.leavesIngressGroup(e.Old) && !c.takesGuardOfHost(e.Old)
	case !isCustom(kind) && kind != v1alpha1.KindRoutePolicy, classify.IsNamedLikeRoute(kind):
		return false
	case e.isModified() && slices.ContainsFunc(e.edits, endsMerge):
		return false
	case isOnlyHarmless(e.Old) && isOnlyHarmless(e.New):
		// A ClientTrafficPolicy with only a timeout still replaces one that requires client certificates.
		return e.New == nil || api.HasOnlyTrafficSettings(kind) || !slices.ContainsFunc(e.edits, classify.Edit.IsTarget) || !c.hasRival(e.New)
	case e.New == nil:
		return c.isRemovedWithRoutes(e.Old)
	}
	return e.Old == nil && c.isFirstGuard(e)
}

func endsMerge(e classify.Edit) bool { return e.Within("spec.mergeType") && e.New == nil }

func (c *Comparison) leavesIngressGroup(removed *snapshot.Object) bool {
	const key = "alb.ingress.kubernetes.io/group.name"
	group := removed.Annotations[key]
	return group != "" && slices.ContainsFunc(slices.Collect(c.now.Snapshot.List(ingress.Kind)), func(o *snapshot.Object) bool { return o.Annotations[key] == group })
}

// takesGuardOfHost reports whether a removed route had an annotation for its whole host that a remaining route there lacks.
func (c *Comparison) takesGuardOfHost(removed *snapshot.Object) bool {
	for key, value := range removed.Annotations {
		lacksIt := func(other *snapshot.Object) bool { return other.Annotations[key] != value }
		if hostAnnotation.MatchString(key) && slices.ContainsFunc(c.now.written().sharingHosts(hostsOf(removed)...), lacksIt) {
			return true
		}
	}
	return false
}

// settingsOf returns the fields of an object without its targets, its labels and its harmless annotations.
func settingsOf(o *snapshot.Object) []classify.Edit {
	return slices.DeleteFunc(classify.Edits(nil, o), func(f classify.Edit) bool {
		isHarmlessMetadata := f.Within("metadata") && f.IsHarmless()
		return isHarmlessMetadata || f.IsTarget() || f.Within("metadata.labels")
	})
}

// isOnlyHarmless reports whether an object is nil, or has only harmless settings. A policy without any can deny or exempt all requests.
func isOnlyHarmless(o *snapshot.Object) bool {
	if o == nil {
		return true
	}
	settings := settingsOf(o)
	if len(settings) == 0 {
		return api.HasOnlyTrafficSettings(o.GroupKind())
	}
	return len(slices.DeleteFunc(settings, classify.Edit.IsHarmless)) == 0
}

// isRemovedWithRoutes reports whether an object had only routes that are removed too, and whose requests no other route may take.
func (c *Comparison) isRemovedWithRoutes(o *snapshot.Object) bool {
	routes := c.old.users()[keyOf(o.Ref)]
	mayHaveOtherRoutes := func(a ir.Attachment) bool {
		return c.old.written().objects[a.Target] == nil || !isAbsent(c.now.written().objects[a.Target])
	}
	isStillNamed := len(c.now.written().namedBy[keyOf(o.Ref)]) > 0
	if len(routes) == 0 || isStillNamed || slices.ContainsFunc(c.old.written().targets[o.Ref], mayHaveOtherRoutes) {
		return false
	}
	return !slices.ContainsFunc(routes, func(ref snapshot.Ref) bool {
		was := c.old.get(ref)
		if was == nil || c.now.get(ref) != nil {
			return true
		}
		return slices.ContainsFunc(c.now.written().sharingHosts(hostsOf(was)...), func(other *snapshot.Object) bool { return c.mayTakeRequests(other, was) })
	})
}

func isAbsent(o *snapshot.Object) bool { return o == nil || o.Assumed }

// isFirstGuard reports whether a new policy only rejects requests, and cannot replace a guard that its targets inherit.
func (c *Comparison) isFirstGuard(e *editedObject) bool {
	settings := slices.DeleteFunc(settingsOf(e.New), classify.Edit.IsHarmless)
	if len(settings) == 0 || slices.ContainsFunc(settings, func(f classify.Edit) bool { return !f.IsGuard() || slices.Contains(f.Keys, "disable") }) {
		return false
	}
	if e.New.GroupKind() == v1alpha1.KindRoutePolicy { // The guards of RoutePolicies add up.
		return true
	}
	// A Gateway that is kept elsewhere can have a policy there.
	w := c.now.written()
	isMissingParent := func(point snapshot.Ref) bool {
		return api.HasListeners(snapshot.GroupKind{Group: api.KindGateway.Group, Kind: point.Kind}) && w.objects[point] == nil
	}
	hasUnknownParents := func(a ir.Attachment) bool {
		return w.objects[a.Target] == nil || slices.ContainsFunc(w.attachmentPoints(w.objects[a.Target]), isMissingParent)
	}
	targets := w.targets[e.Ref()]
	return len(targets) > 0 && !slices.ContainsFunc(targets, hasUnknownParents) && !c.hasRival(e.New)
}

// hasRival reports whether a target of a policy had or inherited another one of that kind, which may have guarded it.
func (c *Comparison) hasRival(policy *snapshot.Object) bool {
	isRival := func(other *snapshot.Object) bool { return other.Kind == policy.Kind && !isOnlyHarmless(other) }
	w := c.now.written()
	return slices.ContainsFunc(w.targets[policy.Ref], func(a ir.Attachment) bool {
		points := []snapshot.Ref{a.Target}
		if target := w.objects[a.Target]; target != nil {
			points = w.attachmentPoints(target)
		}
		return slices.ContainsFunc(points, func(point snapshot.Ref) bool { return slices.ContainsFunc(c.old.written().policies[point], isRival) })
	})
}

func addsGuardAnnotation(e *editedObject, edit classify.Edit) bool {
	return e.isModified() && e.newest.GroupKind() == ingress.Kind && edit.Old == nil && edit.IsGuard() && edit.New != "false"
}

// isFirstGuardAnnotation reports whether an edit adds a guard to an Ingress that had none.
func isFirstGuardAnnotation(e *editedObject, edit classify.Edit) bool {
	return addsGuardAnnotation(e, edit) && !slices.ContainsFunc(classify.Edits(nil, e.Old), classify.Edit.IsGuard)
}

// alternativeGuard matches the annotations with which a further guard admits more: nginx then needs only one guard to pass, or no
// longer applies the server's address list.
var alternativeGuard = regexp.MustCompile(`satisfy\s+any|\ballow\s+[\da-f]*[.:]`)

// replacesInheritedAnnotation reports whether a new guard of an Ingress can take the place of one that the programs lack.
func (c *Comparison) replacesInheritedAnnotation(e *editedObject, edit classify.Edit) bool {
	if !addsGuardAnnotation(e, edit) {
		return false
	}
	for key, value := range e.New.Annotations {
		if c.partial[e.Ref()] && alternativeGuard.MatchString(key+" "+value) {
			return true
		}
	}
	name := strings.NewReplacer(nginxPrefix, "", "allowlist", "whitelist").Replace(edit.KeyIn("annotations"))
	for o := range c.now.Snapshot.List(snapshot.KindConfigMap) {
		config, _ := o.Spec.(*snapshot.ConfigMap)
		if _, ok := nginxSetting(o, name); ok && config != nil && config.Data[name]+config.Data["global-"+name] != "" {
			return true
		}
	}
	return false
}

const nginxPrefix = "nginx.ingress.kubernetes.io/"

var (
	nginxConfigName = regexp.MustCompile(`nginx|/(tcp|udp)-services`)
	// nginxConfigKey matches a setting or a port, but not a web server's file or variable.
	nginxConfigKey = regexp.MustCompile(`^([a-z\d]+(-[a-z\d]+)+|\d+|hsts)$`)
)

// nginxSetting returns an entry as the annotation of the same name, if the object looks like a ConfigMap of ingress-nginx.
func nginxSetting(o *snapshot.Object, key string) (classify.Edit, bool) {
	isControllers := o.GroupKind() == snapshot.KindConfigMap && nginxConfigName.MatchString(o.Ref.String()+o.Labels["app.kubernetes.io/name"])
	return classify.Edit{Keys: []string{"annotations", nginxPrefix + key}}, isControllers && nginxConfigKey.MatchString(key)
}
