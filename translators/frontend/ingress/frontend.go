// Package ingress is the front end for Kubernetes Ingresses (networking.k8s.io/v1). Like Emissary-ingress, it translates each
// path of a rule as a Mapping, and each host of spec.tls as a Host. Where the Ingress API differs, it takes precedence: prefixes
// match whole path segments, "*." matches one label, and the rules of all Ingresses for a host are merged.
package ingress

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	networking "k8s.io/api/networking/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	decoder "github.com/chancery-gateway/chancery/snapshot/api"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/jsonerror"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// FrontEnd implements translators.FrontEnd.
type FrontEnd struct {
	emissary *emissary.FrontEnd
	options  emissary.Options
}

// New returns the Ingress front end. f translates the Mappings and Hosts of the same installation.
func New(f *emissary.FrontEnd) *FrontEnd { return &FrontEnd{f, f.Options()} }

// Name returns "ingress".
func (*FrontEnd) Name() string { return "ingress" }

// Kinds returns only the kind Ingress.
func (*FrontEnd) Kinds() []snapshot.GroupKind { return []snapshot.GroupKind{Kind} }

// LowerWith is Lower for an Ingress that Wasm modules handle in part.
func (f *FrontEnd) LowerWith(o *snapshot.Object, v *snapshot.View, claims Claims) *ir.Fragments {
	controller := f.controller(o, v)
	if controller == "" {
		return f.unknownClass(o, v)
	}
	l := &translation{f: f, o: o, v: v, out: &ir.Fragments{}, standard: controller == chanceryController && !f.options.EmissaryIngress}
	l.claims, l.closed, l.nginx = claims, claims.Failed, l.standard && f.followsNginx(o, v)
	l.adoptedFrom = f.adoptedFrom(o, v)
	l.checkAnnotations()
	l.checkDefaultScheme()
	l.readClearText()
	l.guardsHost = l.hasHostGuard()
	spec, read := l.read()
	if !read || l.canary {
		return l.out
	}
	l.warnWithoutListener()
	l.tls(spec.TLS)
	l.rules(spec)
	l.secureUnlisted(spec.TLS)
	l.defaultBackend(spec)
	if len(spec.Rules) == 0 && spec.DefaultBackend == nil {
		l.warn(codeNoEffect, "spec", "the Ingress has neither rules nor a default backend", "add rules or a default backend")
	}
	return l.out
}

// isOurs is Ours for this installation's namespaces.
func (f *FrontEnd) isOurs(o *snapshot.Object, v *snapshot.View) bool { return f.controller(o, v) != "" }

func (f *FrontEnd) controller(o *snapshot.Object, v *snapshot.View) string {
	if f.options.SingleNamespace && o.Namespace != f.options.Namespace {
		return ""
	}
	controller := controllerOf(o, f.options.AmbassadorID, v)
	if adopted := f.options.AdoptIngressClasses; controller == "" && len(adopted) > 0 && isFor(o, f.options.AmbassadorID) &&
		slices.Contains(adopted, cmp.Or(className(o), o.Annotations[classAnnotation])) {
		return chanceryController
	}
	return controller
}

// unknownClass returns the diagnostic for an Ingress whose class does not exist, or that has no class while no controller has the
// default class. It returns nil for another controller's Ingress. In single-namespace mode, other controllers'
// IngressClasses are not visible.
func (f *FrontEnd) unknownClass(o *snapshot.Object, v *snapshot.View) *ir.Fragments {
	if f.options.SingleNamespace || !isFor(o, f.options.AmbassadorID) {
		return nil
	}
	name := className(o)
	message, help := fmt.Sprintf("there is no IngressClass %q, so the Ingress is not served", name), "create it, or correct the name"
	if name == "" {
		if _, annotated := o.Annotations[classAnnotation]; annotated || hasDefaultClass(v) {
			return nil
		}
		if o.UID != "" { // A default class that is added later does not apply to a stored Ingress.
			return &ir.Fragments{Diagnostics: []snapshot.Diagnostic{o.About(snapshot.Warning, codeNoClass, "spec.ingressClassName",
				"the Ingress has no class, so Chancery does not serve it", "set spec.ingressClassName to the class of the controller that should serve it")}}
		}
		message = "the Ingress has no class and there is no default IngressClass, so the Ingress is not served"
		help = "name an IngressClass with controller chancery.dev/ingress-controller, or annotate one with " + defaultAnnotation + `: "true"`
	} else if class := v.Get(KindClass, "", name); class != nil {
		return f.otherInstallationsClass(o, class)
	}
	return &ir.Fragments{Diagnostics: []snapshot.Diagnostic{o.About(snapshot.Warning, codeClass, "spec.ingressClassName", message, help)}}
}

// hasDefaultClass reports whether the API server would give a class to an Ingress that names none.
func hasDefaultClass(v *snapshot.View) bool {
	for c := range v.List(KindClass) {
		if c.Annotations[defaultAnnotation] == "true" {
			return true
		}
	}
	return false
}

// translation holds the state of one Ingress' translation.
type translation struct {
	// clearText is the choice of the annotations.
	clearText ir.ClearText

	f      *FrontEnd
	o      *snapshot.Object
	v      *snapshot.View
	out    *ir.Fragments
	claims Claims
	// standard selects the behavior of the Ingress API instead of Emissary's.
	standard bool
	// nginx selects the hosts and certificates that ingress-nginx would use.
	nginx bool
	// hasNginxModule is set if a Wasm module applies one of the ingress-nginx annotations.
	hasNginxModule bool
	// adoptedFrom names the controller of an adopted class, and is "" for other classes.
	adoptedFrom string
	// closed and canary follow from the annotations of other controllers.
	closed, canary bool
	// guardsHost is set if an annotation guards all paths of the rules' hosts.
	guardsHost bool
	// secured are the names of the hosts from spec.tls.
	secured      []string
	certificates []certificateClaim
	// named are the distinct hosts of the rules, and unnamed is set if a rule has none.
	named   []ruleHost
	isNamed map[string]bool
	unnamed bool
	// given maps each match to the field that first defined it.
	given map[string]string
}

func (l *translation) report(s snapshot.Severity, c *snapshot.Code, path, message, help string) {
	l.reportOnce(l.o.About(s, c, path, message, help))
}

func (l *translation) reportOnce(d snapshot.Diagnostic) {
	if !slices.Contains(l.out.Diagnostics, d) {
		l.out.Diagnostics = append(l.out.Diagnostics, d)
	}
}

func (l *translation) fail(c *snapshot.Code, path, message, help string) {
	l.report(snapshot.Error, c, path, message, help)
}

func (l *translation) warn(c *snapshot.Code, path, message, help string) {
	l.report(snapshot.Warning, c, path, message, help)
}

func (l *translation) inform(c *snapshot.Code, path, message, help string) {
	l.report(snapshot.Info, c, path, message, help)
}

// read decodes the spec as the API server does. It reports unknown and duplicate fields, and a wrong type is an error.
func (l *translation) read() (*networking.IngressSpec, bool) {
	if _, version, _ := strings.Cut(l.o.APIVersion, "/"); version != "v1" && version != beta {
		l.fail(codeField, "apiVersion", fmt.Sprintf("Ingress version %s is not supported", version), "write networking.k8s.io/v1")
		return nil, false
	}
	spec, odd, err := decode(l.o)
	if err != nil {
		field, problem := jsonerror.Split(err)
		at := cmp.Or(strings.ReplaceAll(field, "IngressRuleValue.", ""), "spec")
		d := l.o.About(snapshot.Error, codeField, at, "invalid type: "+problem, "see the API reference of networking.k8s.io/v1")
		// The evaluator locates the values by their JSON type, because the path has no list indexes.
		if mistyped, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
			d.Detail, _, _ = strings.Cut(mistyped.Value, " ") // as in "number 1.5"
		}
		l.out.Diagnostics = append(l.out.Diagnostics, d)
		return spec, l.closed // the readable paths of a guarded Ingress still return 503
	}
	for _, err := range odd {
		text := err.Error()
		at := "spec"
		if i := strings.IndexByte(text, '"'); i >= 0 {
			at = strings.Trim(text[i:], `"`)
		}
		help := "correct or remove it"
		if strings.HasSuffix(l.o.APIVersion, "/v1") { // spec has the fields of that version
			help = cmp.Or(decoder.UnknownPathHelp(spec, at), help)
		}
		l.warn(codeField, at, text+"; it has no effect", help)
	}
	return spec, true
}

// warnWithoutListener warns if there is no Listener. As in Emissary, nothing is served without one.
func (l *translation) warnWithoutListener() {
	if l.f.options.DefaultListeners {
		return
	}
	for o := range l.v.List(api.KindListener) {
		if l.f.emissary.Owns(o) {
			return
		}
	}
	help := "turn on the setting default-listeners"
	if l.f.hasHosts(l.v) {
		help += ", or create a Listener with securityModel XFP and hostBinding {namespace: {from: ALL}}"
	}
	l.warn(codeNoListener, "", "there is no listener for Ingresses, so the Ingress is not served", help)
}
