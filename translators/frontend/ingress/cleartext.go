package ingress

import (
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/annotations"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const allowHTTPKey = "kubernetes.io/ingress.allow-http"

var codeOnlyClearText = snapshot.Notice.Code("CH-INGRESS-050", "An Ingress forbids HTTP, but has no tls",
	"The annotation "+allowHTTPKey+` is "false", or another controller's annotation requires HTTPS. Chancery redirects a path only if it also serves that path over HTTPS, so clear text can reach the backend.`,
	"Add tls. If a load balancer or another object has the certificate, list the key in the annotation "+annotations.IgnoreKey+".")

// MayServeOnlyHTTPS reports whether some controller keeps plain HTTP from the backends of an Ingress, even without its tls.
func MayServeOnlyHTTPS(o *snapshot.Object) bool {
	for key := range o.Annotations {
		if annotations.ServesOnlyHTTPS(o, key, annotations.AnyController) {
			return true
		}
	}
	return false
}

// clearTextOf returns the choice that one annotation makes. Controllers use the same names with their own prefixes.
func (l *translation) clearTextOf(key string) ir.ClearText {
	o := l.o
	value := strings.TrimSpace(o.Annotations[key])
	_, name, _ := strings.Cut(key, "/")
	isOn := enabled(value) // The value of AWS's ssl-redirect is a port.
	switch {
	case value == "", annotations.IsIgnored(o, key):
	case l.adoptedFrom != "" && annotations.ServesOnlyHTTPS(o, key, l.adoptedFrom):
		return ir.ClearTextForbiddenElsewhere
	case annotations.RequiresHTTPS(o, key, l.adoptedFrom): // In an adopted class, only its own controller has read the annotation.
		return ir.ClearTextForbidden
	case key == allowHTTPKey && isOn:
		return ir.ClearTextAllowed
	case key == allowHTTPKey:
		return ir.ClearTextForbidden
	case isOn && (name == "ssl-redirect" || name == "force-ssl-redirect"):
		return ir.ClearTextForbidden
	case name == "ssl-redirect":
		return ir.ClearTextAllowed
	}
	return 0
}

// readClearText sets clearText. An annotation that forbids HTTP takes precedence over one that allows it.
func (l *translation) readClearText() {
	// The Wasm module has its own redirect, which its settings can turn off for all Ingresses.
	if l.nginx && l.claims.Annotation != nil {
		l.clearText = ir.ClearTextAllowed
	}
	for key := range l.o.Annotations {
		choice := l.clearTextOf(key)
		if choice.IsForbidden() && l.claims.annotation(l.o, key) {
			continue
		}
		l.clearText = max(l.clearText, choice)
	}
}

// reportClearText warns if an annotation requires HTTPS, and the Ingress has no certificate for that.
func (l *translation) reportClearText(key string) {
	if l.clearTextOf(key).IsForbidden() && len(Spec(l.o).TLS) == 0 && !l.claims.annotation(l.o, key) {
		l.warn(codeOnlyClearText, "metadata.annotations."+key, "the Ingress has no tls, so hosts without a certificate are served in clear text", codeOnlyClearText.Cure)
	}
}

// appliesClearText reports whether an annotation has its usual effect. Without tls, no certificate may exist for a redirect.
func (l *translation) appliesClearText(key string) bool {
	// A port such as [{"HTTPS": 8443}] can restrict access in addition to requiring HTTPS.
	return l.clearTextOf(key) != 0 && !annotations.IsGuard(l.o, key) && len(Spec(l.o).TLS) > 0 && !l.claims.annotation(l.o, key)
}
