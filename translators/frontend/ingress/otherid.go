package ingress

import (
	"cmp"
	"fmt"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeOtherID = snapshot.Notice.Code("CH-INGRESS-040", "IngressClass of another installation",
	"The IngressClass names a controller of Chancery or Emissary, but has another ambassador_id. Its Ingresses are not served.",
	"If the class is meant for this installation, set the annotation "+idAnnotation+" on the class and on its Ingresses.")

// Ambient returns the default listeners and host, the diagnostics about adopted classes, and a note for each IngressClass
// that only its ambassador_id excludes.
func (f *FrontEnd) Ambient(v *snapshot.View) *ir.Fragments {
	host := f.hostBesideHosts(v) // first, because the listeners show tenants' objects to the view
	out := f.configuredListeners(v)
	if host != nil {
		out = cmp.Or(out, &ir.Fragments{})
		out.Join(host)
	}
	if notes := append(f.migrationNotes(v), f.sharedAddressWarning()...); notes != nil {
		out = cmp.Or(out, &ir.Fragments{})
		out.Diagnostics = append(out.Diagnostics, notes...)
	}
	for class := range v.List(KindClass) {
		id, own := cmp.Or(class.Annotations[idAnnotation], "default"), f.options.AmbassadorID
		if id == own || classController(class, id) == "" {
			continue
		}
		out = cmp.Or(out, &ir.Fragments{})
		out.Diagnostics = append(out.Diagnostics, class.About(snapshot.Info, codeOtherID, "metadata.annotations",
			fmt.Sprintf("the IngressClass is ignored, because its ambassador_id is %q and this installation's is %q", id, own),
			fmt.Sprintf("to serve it here, annotate it and its Ingresses with %s: %s", idAnnotation, own)))
	}
	return out
}

// otherInstallationsClass warns about an Ingress of this installation whose class belongs to another one, so that neither serves it.
// It returns nil for the class of another controller.
func (f *FrontEnd) otherInstallationsClass(o, class *snapshot.Object) *ir.Fragments {
	id := cmp.Or(class.Annotations[idAnnotation], "default")
	if classController(class, id) == "" {
		return nil
	}
	return &ir.Fragments{Diagnostics: []snapshot.Diagnostic{o.About(snapshot.Warning, codeOtherID, "spec.ingressClassName",
		fmt.Sprintf("no installation serves the Ingress, because its ambassador_id is %q and that of its class is %q", f.options.AmbassadorID, id),
		fmt.Sprintf("annotate the Ingress with %s: %s, or change its class", idAnnotation, id))}}
}

// ClassOf returns the class that an Ingress names, or "".
func ClassOf(o *snapshot.Object) string { return cmp.Or(className(o), o.Annotations[classAnnotation]) }

// Serves reports whether the installation serves the Ingress, as its own or through an adopted class.
func (f *FrontEnd) Serves(o *snapshot.Object, v *snapshot.View) bool { return f.isOurs(o, v) }
