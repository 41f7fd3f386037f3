package ingress

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	networking "k8s.io/api/networking/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/annotations"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file closes the paths that the annotations of controllers other than ingress-nginx guard.

// adoptedFrom returns the controller of the Ingress' class, or "" if that is not adopted. Without an IngressClass, it returns the
// name of the class.
func (f *FrontEnd) adoptedFrom(o *snapshot.Object, v *snapshot.View) string {
	if len(f.options.AdoptIngressClasses) == 0 {
		return ""
	}
	name := ClassOf(o)
	if !slices.Contains(f.options.AdoptIngressClasses, name) {
		return ""
	}
	controller, _ := declaredController(v.Get(KindClass, "", name)) // An unreadable class counts as missing.
	if controller == chanceryController {                           // The class was handed over, so only its name shows the old controller.
		return name
	}
	return cmp.Or(controller, name)
}

// foreignScope returns the scope of an annotation that the adopted class' controller applies, and that no Wasm module does.
func (l *translation) foreignScope(o *snapshot.Object, key string) annotations.Scope {
	if l.adoptedFrom == "" {
		return annotations.Unrelated
	}
	scope := annotations.Classify(o, key, l.adoptedFrom)
	if scope != annotations.Unrelated && o.GroupKind() == Kind && l.claims.annotation(o, key) {
		return annotations.Unrelated
	}
	return scope
}

// checkForeignAnnotation reports an annotation of the Ingress, and closes the paths for a guard.
func (l *translation) checkForeignAnnotation(key string) {
	path := "metadata.annotations." + key
	switch scope := l.foreignScope(l.o, key); {
	case scope.Restricts():
		l.closed = true
		l.fail(codeGuard, path, fmt.Sprintf("annotation %s can restrict access and is not supported; the paths of this Ingress return 503", key), annotations.IgnoreHelp)
	case scope == annotations.Setting:
		l.warn(codeAnnotation, path, fmt.Sprintf("annotation %s is not applied", key), "if the Ingress works without it, list its key in the annotation "+annotations.IgnoreKey)
	case !annotations.IsGuard(l.o, key), l.claims.annotation(l.o, key):
		l.reportClearText(key)
	case l.adoptedFrom != "" && annotations.Classify(l.o, key, annotations.AnyController).Restricts():
		// Charts often have annotations for several controllers, so this one may never have had an effect.
		l.warn(codeAnnotation, path, fmt.Sprintf("annotation %s is for the controller of another class, so it does not restrict access to this Ingress", key), annotations.IgnoreHelp)
	default:
		l.site().Check(l.o, key, "")
	}
}

// site is for the guard annotations that a guard of the route can replace.
func (l *translation) site() annotations.Site {
	if l.adoptedFrom != "" {
		return annotations.Site{Target: l.o, Out: l.out, Controllers: []string{l.adoptedFrom}}
	}
	return annotations.Site{Target: l.o, Out: l.out, IsOwn: !l.hasAssumedClass()}
}

// hasAssumedClass reports whether the Ingress is served only because a command assumes an IngressClass.
func (l *translation) hasAssumedClass() bool {
	if strings.EqualFold(l.o.Annotations[classAnnotation], annotatedClass) {
		return false
	}
	if name := ClassOf(l.o); name != "" {
		class := l.v.Get(KindClass, "", name)
		return class != nil && class.Assumed
	}
	for class := range l.v.List(KindClass) {
		takesClassless := class.Annotations[defaultAnnotation] == "true" || class.Annotations[classlessAnnotation] == "true"
		if takesClassless && !class.Assumed {
			return false
		}
	}
	return true
}

// backendClosed reports whether an annotation of the backend's Service guards it.
func (l *translation) backendClosed(b *networking.IngressBackend, path string) (closed bool) {
	if b.Service == nil {
		return false
	}
	service := l.v.Service(l.o.Namespace, b.Service.Name)
	if service == nil {
		return false
	}
	for _, key := range slices.Sorted(maps.Keys(service.Annotations)) {
		switch l.foreignScope(service, key) {
		case annotations.Unrelated:
			if annotations.IsGuard(service, key) {
				l.site().Check(service, key, path)
			}
		case annotations.Backend:
			closed = true
			l.fail(codeGuard, path, fmt.Sprintf("annotation %s of %s can restrict access and is not supported; this path returns 503", key, service.Ref), annotations.IgnoreHelp+" of the Service")
		default:
			l.warn(codeAnnotation, "spec", fmt.Sprintf("annotation %s of %s is not applied", key, service.Ref), "remove it, or list its key in the Service's annotation "+annotations.IgnoreKey)
		}
	}
	return closed
}

// foreignHostGuards finds the Ingresses that may guard a whole host, by "class/namespace/host".
var foreignHostGuards = snapshot.NewIndex("ingress/foreign-host-guards", func(o *snapshot.Object) (keys []string) {
	for key := range o.Annotations {
		if annotations.Classify(o, key, annotations.AnyController) == annotations.Host {
			for _, rule := range Spec(o).Rules {
				keys = append(keys, classHostKey(o, rule.Host))
			}
			break
		}
	}
	return keys
}, Kind)

func classHostKey(o *snapshot.Object, host string) string {
	return ClassOf(o) + "/" + o.Namespace + "/" + strings.ToLower(host)
}

// foreignHostClosed is hostClosed for the annotations of the adopted class' controller.
func (l *translation) foreignHostClosed(host, path string) bool {
	if l.adoptedFrom == "" {
		return false
	}
	for o := range l.v.Lookup(foreignHostGuards, classHostKey(l.o, host)) {
		for _, key := range slices.Sorted(maps.Keys(o.Annotations)) {
			if l.foreignScope(o, key) == annotations.Host {
				l.fail(codeGuard, path, fmt.Sprintf("annotation %s of %s can restrict access to the whole host; the paths of this rule return 503", key, o.Ref), "fix the error on that Ingress")
				return true
			}
		}
	}
	return false
}

// checkDefaultScheme closes the Ingress for a restriction that needs no annotation: an AWS load balancer is internal by default.
func (l *translation) checkDefaultScheme() {
	const key = "alb.ingress.kubernetes.io/scheme"
	isAWS := l.adoptedFrom == "alb" || strings.HasSuffix(l.adoptedFrom, "/alb")
	if !isAWS || l.closed || l.o.Annotations[key] != "" || annotations.IsIgnored(l.o, key) {
		return
	}
	annotations.Close(l.o, l.out, ir.GuardAnnotation{Strength: ir.AllowList, Field: "metadata.annotations",
		Problem: "without annotation " + key + ", an AWS load balancer is internal",
		Help:    "if the Ingress is public, set that annotation to internet-facing; otherwise " + annotations.ReplaceHelp})
}
