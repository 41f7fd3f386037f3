package gatewayapi

import (
	"fmt"
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/emissary"
	"github.com/chancery-gateway/chancery/translators/internal/allowlist"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// clientValidation returns the Gateway's client certificate validation for a port, or nil, and the path of that field.
func (g *gatewayPlan) clientValidation(port int32) (*gw.FrontendTLSValidation, string) {
	if g.spec.TLS == nil || g.spec.TLS.Frontend == nil {
		return nil, ""
	}
	f := g.spec.TLS.Frontend
	for i := range f.PerPort {
		if f.PerPort[i].Port == port {
			return f.PerPort[i].TLS.Validation, fmt.Sprintf("spec.tls.frontend.perPort[%d].tls.validation", i)
		}
	}
	return f.Default.Validation, "spec.tls.frontend.default.validation"
}

// applyClientValidation applies client certificate validation to a listener. Without a usable CA certificate, the listener fails closed
// instead of accepting every client.
func (l *translation) applyClientValidation(g *gatewayPlan, x *section, f *ir.SectionFragment, tls *ir.DownstreamTLS, resolved *conditionState) {
	config, path := g.clientValidation(x.plan.spec.Port)
	if config == nil || x.plan.spec.Protocol != gw.HTTPSProtocolType {
		return
	}
	if x.plan.owner != g.object {
		path = "spec.parentRef" // the field is in the Gateway, not in this ListenerSet
	}
	var text []byte
	var names []string
	origins := slices.Clone(l.refs)
	for i := range config.CACertificateRefs {
		ref := &config.CACertificateRefs[i]
		at := fmt.Sprintf("%s.caCertificateRefs[%d]", path, i)
		to := snapshot.Ref{Group: string(ref.Group), Kind: string(ref.Kind), Namespace: string(value(ref.Namespace, gw.Namespace(g.object.Namespace))), Name: string(ref.Name)}
		pem, reason, why := l.caCertificates(at, g.object, to)
		if reason != "" {
			resolved.fail(reason, why)
			help := "refer to a ConfigMap with PEM certificates in ca.crt"
			if reason == string(gw.ListenerReasonRefNotPermitted) {
				help = referenceGrantHelp(g.object, to)
			}
			l.fail(codeCertificate, at, why, help)
			continue
		}
		text = append(append(text, pem...), '\n')
		names = append(names, to.Kind+"/"+to.Namespace+"/"+to.Name)
		origins = append(origins, to)
	}
	if len(config.CACertificateRefs) == 0 {
		l.fail(codeCertificate, path+".caCertificateRefs", "no CA certificate is specified; the listener is not served", "refer to a ConfigMap with PEM certificates in ca.crt")
	}
	if len(names) == 0 {
		why := "no valid CA certificate for client validation"
		x.accepted.fail(string(gw.ListenerReasonNoValidCACertificate), why)
		f.Closed = why
		return
	}
	s, err := emissary.Anchors(strings.Join(names, "+")+"/ca", text, origins...)
	if err != nil { // not expected: each certificate was validated above
		f.Closed = err.Error()
		return
	}
	x.secrets = append(x.secrets, s)
	tls.Validation = s.Name
	tls.RequireClientCertificate = config.Mode != gw.AllowInsecureFallback
	tls.AcceptUntrusted = config.Mode == gw.AllowInsecureFallback
}

// caCertificates reads the CA certificates in the key ca.crt of a ConfigMap or Secret. reason is empty if they are usable.
func (l *translation) caCertificates(path string, from *snapshot.Object, to snapshot.Ref) (pem []byte, reason, why string) {
	if to.Group != "" || to.Kind != "ConfigMap" && to.Kind != "Secret" {
		return nil, string(gw.ListenerReasonInvalidCACertificateKind), fmt.Sprintf("CA certificates must be in a ConfigMap, not in a %s", to.GroupKind())
	}
	if !granted(l.v, from, to) {
		return nil, string(gw.ListenerReasonRefNotPermitted), fmt.Sprintf("no ReferenceGrant in namespace %s allows %ss in namespace %s to refer to %s", to.Namespace, from.Kind, from.Namespace, to)
	}
	const invalid = string(gw.ListenerReasonInvalidCACertificateRef)
	o := l.v.Get(to.GroupKind(), to.Namespace, to.Name)
	if o == nil {
		return nil, invalid, "there is no " + to.String()
	}
	switch spec := o.Spec.(type) {
	case *snapshot.ConfigMap:
		pem = []byte(spec.Data["ca.crt"])
	case *snapshot.Secret:
		pem = spec.Data["ca.crt"]
	}
	pem, problem := allowlist.Certificates(pem)
	if problem != "" {
		l.warn(codeCertificate, path, fmt.Sprintf("the key ca.crt of %s %s", to, problem), "")
	}
	if _, err := emissary.Anchors("", pem); err != nil {
		return nil, invalid, fmt.Sprintf("the key ca.crt of %s %s", to, err)
	}
	return pem, "", ""
}
