package preview

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/classify"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file finds the references in objects and annotations whose schema Chancery does not know.

// naming is a field that names another object.
type naming struct {
	by    *snapshot.Object
	field classify.Edit
}

var (
	// impliedKinds are the custom kinds that the objects and annotations of other gateways name without a kind.
	impliedKinds = []string{"Middleware", "TLSOption", "KongPlugin", "KongClusterPlugin", "Policy", "GatewayExtension", "BackendConfig", "FrontendConfig"}
	// namingKey matches the last key of a field that can hold a name, and secretField the paths in which that can be a Secret's.
	namingKey   = regexp.MustCompile(`^(name|secret|secretNames?|credentialName)$`)
	secretField = regexp.MustCompile(`(?i)secret|credential|users|(certificate|id)Ref`)
	// namingAnnotation matches the annotations that name other objects, and annotatedName a NAME or NAMESPACE/NAME in their values.
	namingAnnotation = regexp.MustCompile(`(middlewares|tls\.options|plugins|policies|secret|-headers|[cC]onfig)$`)
	annotatedName    = regexp.MustCompile(`(?:([\w-]+)/)?([\w.@-]+)`)
)

// addNames records the objects that an object names, directly or through other objects.
func (w *writtenRoutes) addNames(o *snapshot.Object) {
	if w.isIndexed[o.Ref] {
		return
	}
	w.isIndexed[o.Ref] = true
	fields, texts := classify.Edits(nil, o), map[string]string{}
	for _, f := range fields {
		texts[f.Path], _ = f.New.(string)
	}
	for _, f := range fields {
		for _, ref := range namesIn(o, f, texts) {
			// An object of an unknown kind gets no default namespace.
			named := cmp.Or(w.objects[ref], w.objects[snapshot.Ref{Kind: ref.Kind, Name: ref.Name}])
			if named != nil {
				ref = keyOf(named.Ref)
			}
			w.names[keyOf(o.Ref)] = append(w.names[keyOf(o.Ref)], ref)
			w.namedBy[ref] = append(w.namedBy[ref], naming{o, f})
			if named != nil && isCustom(named.GroupKind()) {
				w.addNames(named)
			}
		}
	}
}

// namesIn returns the objects that a field may name. texts has the object's strings by their paths.
func namesIn(o *snapshot.Object, f classify.Edit, texts map[string]string) (refs []snapshot.Ref) {
	key := f.Keys[len(f.Keys)-1]
	isAnnotation := f.KeyIn("annotations") != "" && namingAnnotation.MatchString(key)
	mayName := isAnnotation || namingKey.MatchString(key)
	if !mayName || f.IsTarget() || f.IsHarmless() {
		return nil
	}
	parent := strings.TrimSuffix(f.Path, key)
	kinds := impliedKinds
	switch kind, hasSchema := texts[parent+"kind"], !isAnnotation && !isCustom(o.GroupKind()); {
	case hasSchema && slices.Contains([]string{"", snapshot.KindSecret.Kind}, kind): // The compiler resolves those.
		return nil
	case kind != "":
		kinds = []string{kind}
	case slices.Contains(f.Keys, "includes"), slices.Contains(f.Keys, "delegate"):
		kinds = []string{o.Kind}
	case secretField.MatchString(f.Path):
		kinds = []string{snapshot.KindSecret.Kind}
	case strings.HasSuffix(key, "-headers"):
		kinds = []string{snapshot.KindConfigMap.Kind}
	}
	names, _ := f.New.([]any)
	for _, value := range append(names, f.New) {
		text, _ := value.(string)
		for _, match := range annotatedName.FindAllStringSubmatch(text, -1) {
			for _, kind := range kinds {
				refs = append(refs, snapshot.Ref{Kind: kind, Namespace: cmp.Or(match[1], texts[parent+"namespace"], o.Namespace, "default"), Name: match[2]})
			}
		}
	}
	return refs
}
