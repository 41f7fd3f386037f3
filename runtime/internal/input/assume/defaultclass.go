package assume

import (
	"cmp"
	"encoding/json"
	"slices"

	networking "k8s.io/api/networking/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/input/objects"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// unknownDefaultClass stands for the cluster's default IngressClass if the input lacks it, as it lacks the Traefik of k3s.
const unknownDefaultClass = "default"

// classlessAnnotation marks the IngressClass of the installation. With "true", that class adopts the Ingresses without a class.
const classlessAnnotation = "chancery.dev/adopt-classless"

var codeClassless = snapshot.Notice.Code("CH-INGRESS-042", "An Ingress without a class is checked, but not served",
	"The installation's IngressClass adopts no Ingress without a class, and no class is the default. check and review evaluate the "+
		"Ingress as if it had the class chancery.",
	"Set spec.ingressClassName.")

// NameDefaultClass gives each Ingress that relies on another controller's default class the name of that class, as the API server
// does. Only a class with a name can be adopted.
func (r *Revision) NameDefaultClass() {
	class, view := r.defaultClass(), snapshot.NewView(r.read)
	var named []*snapshot.Object
	for o := range r.Snapshot.List(ingress.Kind) {
		if class == "" || ingress.ClassOf(o) != "" || ingress.Ours(o, r.options.ID, view) {
			continue
		}
		if changed := withClass(o, class); changed != nil {
			named = append(named, changed)
		}
	}
	r.replace(named)
}

// NameInstalledClass gives the installation's class to each Ingress of a file that no controller would serve for lack of a class,
// so that its errors and violations are found too. A warning reports that it is not served.
func (r *Revision) NameInstalledClass() {
	adopts := func(class *snapshot.Object) bool { return class.Annotations[classlessAnnotation] == "true" }
	isDefault := func(class *snapshot.Object) bool {
		return class.Annotations[networking.AnnotationIsDefaultIngressClass] == "true"
	}
	// An edit that ends an adoption or a default must appear as a loss of routes.
	if !r.WasRead(ingress.KindClass, isInstalledClass) || r.WasRead(ingress.KindClass, adopts) || r.WasRead(ingress.KindClass, isDefault) {
		return
	}
	var named []*snapshot.Object
	var warnings []snapshot.Diagnostic
	view := snapshot.NewView(r.read)
	for o := range r.Snapshot.List(ingress.Kind) {
		if o.UID != "" || ingress.ClassOf(o) != "" {
			continue
		}
		if changed := withClass(o, installedClass); changed != nil && ingress.Ours(changed, r.options.ID, view) {
			warning := o.About(snapshot.Warning, codeClassless, "spec.ingressClassName",
				"the Ingress has no class, so Chancery does not serve it; it is checked as if it had one", "set it to "+installedClass)
			manifest.Resolve(o.Source, &warning)
			named = append(named, changed)
			warnings = append(warnings, warning)
		}
	}
	r.replace(named, warnings...)
}

func isInstalledClass(class *snapshot.Object) bool {
	return class.Annotations[classlessAnnotation] != ""
}

// withClass returns a copy of the Ingress with this class, or nil if that is invalid.
func withClass(o *snapshot.Object, class string) *snapshot.Object {
	doc := plain.Decode(o.Raw)
	if spec, ok := doc["spec"].(plain.Object); ok {
		spec["ingressClassName"] = class
	}
	text, _ := json.Marshal(doc) // only plain values
	changed, _ := api.Decode(api.WithDefaultNamespace(text, o.Namespace), o.Source, nil)
	if changed != nil {
		changed.Created = o.Created // it decides conflicts
	}
	return changed
}

// replace changes objects as if they had been read that way.
func (r *Revision) replace(changed []*snapshot.Object, found ...snapshot.Diagnostic) {
	for _, o := range changed {
		r.written[o] = objects.Get(r.Snapshot, o.Ref)
	}
	if len(changed) > 0 {
		r.Snapshot = objects.Derive(r.Snapshot, changed, nil, slices.Concat(r.Findings(), found))
		r.read = objects.Derive(r.read, changed, nil, slices.Concat(r.read.Findings(), found))
	}
}

// AsWritten returns an object of any joined revision without the class that NameDefaultClass or NameInstalledClass has given it.
func (r *Revision) AsWritten(o *snapshot.Object) *snapshot.Object { return cmp.Or(r.written[o], o) }

// defaultClass returns the default IngressClass, or "" if there is none or it may be the installation's own.
func (r *Revision) defaultClass() string {
	for class := range r.read.List(ingress.KindClass) {
		if class.Annotations[networking.AnnotationIsDefaultIngressClass] == "true" {
			return class.Name
		}
	}
	// Without a default class, an Ingress is adopted under an assumed name. Chancery's or Emissary's kinds show that the repository
	// is for this installation, so its Ingresses are not another controller's.
	isOwnKind := func(k snapshot.GroupKind) bool {
		return k.Group == v1alpha1.KindRoutePolicy.Group || k.Group == snapshot.EmissaryGroup
	}
	// The oldest revision decides, so that all agree.
	if r.options.HasCluster || slices.ContainsFunc(r.all[0].read.Kinds(), isOwnKind) {
		return ""
	}
	return unknownDefaultClass
}
