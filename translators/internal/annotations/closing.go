package annotations

import (
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file closes the routes that have another product's guard annotation. The attach package serves those that have a replacement.

// Site is the place where a front end has found annotations.
type Site struct {
	// Target is the route, Gateway or ListenerSet that is translated to Out.
	Target *snapshot.Object
	Out    *ir.Fragments
	// IsOwn is set for a class of Chancery that a command does not only assume. Controllers are those of the adopted classes.
	IsOwn       bool
	Controllers []string
}

// CheckAll calls Check for each annotation of o.
func (s Site) CheckAll(o *snapshot.Object, part string) {
	for _, key := range slices.Sorted(maps.Keys(o.Annotations)) {
		s.Check(o, key, part)
	}
}

// Check closes the target for a guard annotation, or warns if the annotation never guarded it. o is the target, or the Service of
// one part of it. See ir.GuardAnnotation for parts.
func (s Site) Check(o *snapshot.Object, key, part string) {
	if !IsGuard(o, key) {
		return
	}
	isRead := s.IsOwn || slices.ContainsFunc(s.Controllers, func(name string) bool { return isReadBy(name, key) })
	coversTarget := o == s.Target || Classify(o, key, AnyController) == Backend
	if !isRead || !coversTarget || !rejectsAlone(o, key) {
		s.Out.Diagnostics = append(s.Out.Diagnostics, Warning(o, key))
		return
	}
	guard := ir.GuardAnnotation{Key: key, Field: "metadata.annotations." + key, Strength: strengthOf(key),
		Problem: "annotation " + key + " can restrict access and is not applied", Help: ReplaceHelp}
	if o != s.Target {
		guard.Field, guard.Parts = "spec", map[string]bool{part: true}
		guard.Problem = "annotation " + key + " of " + o.Ref.String() + " can restrict access and is not applied"
		guard.Help += " of the Service"
	}
	Close(s.Target, s.Out, guard)
}

// ReplaceHelp is the fix for an annotation that a guard can replace.
const ReplaceHelp = "give the routes a RoutePolicy with an equivalent guard, or list the key in the annotation " + IgnoreKey

// Close attaches a closed policy for the annotation to the target.
func Close(target *snapshot.Object, out *ir.Fragments, guard ir.GuardAnnotation) {
	for _, a := range out.Attachments {
		if known := a.Policy.Annotation; known != nil && known.Problem == guard.Problem { // Several parts share a Service.
			maps.Copy(known.Parts, guard.Parts)
			return
		}
	}
	policy := &ir.RoutePolicy{Origin: target, Closed: true, Annotation: &guard}
	out.Attachments = append(out.Attachments, ir.Attachment{Target: target.Ref, Policy: policy})
}

// isReadBy reports whether the name of a controller shows that it is the product of an annotation.
func isReadBy(controllerName, key string) bool {
	prefix, _, _ := strings.Cut(key, "/")
	for _, c := range controllers {
		if slices.Contains(c.prefixes, prefix) {
			return strings.Contains(controllerName, c.marker) && c.mayBe(controllerName)
		}
	}
	return slices.ContainsFunc(furtherMarkers, func(marker string) bool {
		return strings.Contains(prefix, marker) && strings.Contains(controllerName, marker)
	})
}

// rejectsAlone is false for a guard annotation that is a rate limit, or only a setting of a login that is not requested.
func rejectsAlone(o *snapshot.Object, key string) bool {
	prefix, name, _ := strings.Cut(key, "/")
	loginType, hasLoginType := o.Annotations[prefix+"/auth-type"]
	switch {
	case strings.HasPrefix(name, "limit-"):
		return false
	case Classify(o, key, AnyController).Restricts(), !strings.HasPrefix(name, "auth-"):
		return true
	case strings.HasPrefix(name, "auth-tls-"):
		return !containsAny(name, "depth", "page", "upstream") && o.Annotations[prefix+"/auth-tls-verify-client"] != "off"
	case name == "auth-url":
		return true
	}
	isLoginOff := hasLoginType && isTurnedOff(name, loginType)
	return !isLoginOff && !containsAny(name, loginSettings...)
}

// loginSettings are parts of the names of auth-* annotations that request no login themselves.
var loginSettings = []string{"header", "cache", "cookie", "keepalive", "method", "redirect", "session", "scope", "realm", "unauthenticated"}

// strengthOf judges an annotation by its name. A plugin, middleware or snippet can be anything, so it counts as a login.
func strengthOf(key string) ir.GuardStrength {
	_, name, _ := strings.Cut(strings.ToLower(key), "/")
	switch {
	case containsAny(name, "deny", "blacklist", "blocklist", "waf", "web-acl", "modsecurity", "owasp", "app-protect"):
		return ir.DenyList
	case containsAny(name, "allow", "whitelist", "cidrs", "scheme", "security-group", "entrypoints", "listen-ports"):
		return ir.AllowList
	}
	return ir.Login
}

func containsAny(text string, words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(text, word) })
}
