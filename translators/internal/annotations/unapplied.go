package annotations

import (
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/products"
)

// IgnoreHelp is the fix for a guard that Chancery does not apply.
const IgnoreHelp = "replace it with a RoutePolicy if it restricts access, then list its key in the annotation " + IgnoreKey

// CodeUnapplied is the code of Warning.
var CodeUnapplied = snapshot.Notice.Code("CH-ATTACH-023", "Another product's guard annotation is not applied",
	"A served Ingress or Gateway API object, or its Service, has an annotation with which another product restricts access. "+
		"The routes are served, because it is a rate limit or only a setting of a guard, because no controller reads it from this kind, "+
		"or because the controller of the adopted class never read it. If a command only assumes the class, the gateway may close them (CH-ATTACH-750).",
	"Replace the guard with a RoutePolicy, then remove the annotation or list its key in the annotation "+IgnoreKey+".")

// IsGuard reports whether any product restricts access with an annotation of the object, unless the object lists it in IgnoreKey.
func IsGuard(o *snapshot.Object, key string) bool {
	if Classify(o, key, AnyController).Restricts() {
		return true
	}
	prefix, name, _ := strings.Cut(key, "/")
	isListed := products.Has(prefix, name) && products.Guard.HasAnnotation(prefix, name) && !products.Harmless.HasAnnotation(prefix, name)
	isNginxSnippet := prefix == "nginx.ingress.kubernetes.io" && strings.HasSuffix(name, "-snippet")
	return (isListed || isNginxSnippet) && !isTurnedOff(name, o.Annotations[key]) && !IsIgnored(o, key)
}

func isTurnedOff(name, value string) bool {
	switch strings.ToLower(strings.TrimSpace(value)) {
	case "", "false", "none", "off":
		return true
	}
	isAllowList := strings.Contains(name, "allow") || strings.Contains(name, "whitelist")
	ranges := strings.Fields(strings.ReplaceAll(value, ",", " ")) // OpenShift separates them with spaces.
	return isAllowList && AllowsEveryone(strings.Join(ranges, ","))
}

// Warning reports a guard annotation that closes no route. Its Detail is the key. The value can contain credentials.
func Warning(o *snapshot.Object, key string) snapshot.Diagnostic {
	d := o.About(snapshot.Warning, CodeUnapplied, "metadata.annotations."+key, "annotation "+key+" is not applied, so it does not restrict access", IgnoreHelp)
	d.Detail = key
	return d
}
