package emissary

import (
	"cmp"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// host translates a Host. A Host that cannot be served as specified still claims its hostname, and fails closed.
func (l *translation) host(spec *api.HostSpec) {
	name, port, err := parseDomain(cmp.Or(spec.Hostname, "*"))
	if err != nil {
		l.fail(codeHostName, "spec.hostname", err.Error(), "use an exact name, \"*.example.com\", \"example.*\" or \"*\"")
		return
	}
	h := &ir.HostFragment{Origin: l.o, Domain: name + port, SNI: name, SelectAny: l.f.options.LooseLabelSelectors, Insecure: ir.InsecureRedirect}
	l.selector(h, spec)
	l.insecure(h, spec)
	l.hostTLS(h, spec)
	l.applyTLSModule(h)
	if h.TLS != nil && partialGlob(name) {
		l.close(h, codeHostName, "spec.hostname", "\""+name+"\" cannot be matched by SNI: a server name must be exact, \"*.example.com\" or \"*\"")
		h.TLS = nil
	}
	if h.Closed != "" {
		l.out.Secrets = nil
	}
	if spec.PreviewURL != nil {
		l.warn(codeHostNoEffect, "spec.previewUrl", "accepted, but has no effect, as in Emissary 4", "")
	}
	if spec.AcmeProvider != nil && spec.AcmeProvider.Authority != "none" {
		l.warn(codeHostNoEffect, "spec.acmeProvider", "accepted, but has no effect, as in Emissary 4: certificates come from tlsSecret", "use cert-manager")
	}
	l.out.Hosts = append(l.out.Hosts, h)
}

// partialGlob reports whether the name is a glob that no server name match can express.
func partialGlob(name string) bool {
	return strings.HasSuffix(name, "*") && name != "*" || strings.HasPrefix(name, "*") && !strings.HasPrefix(name, "*.") && name != "*"
}

// close makes the Host fail closed and reports the reason. The fragment keeps the first reason.
func (l *translation) close(h *ir.HostFragment, c *snapshot.Code, path, why string) {
	if h.Closed == "" {
		h.Closed = why
	}
	d := l.report(snapshot.Error, c, path, why+"; the host rejects its requests", "")
	d.Detail = why // an Ingress reports another consequence
}

func (l *translation) selector(h *ir.HostFragment, spec *api.HostSpec) {
	path, s := "spec.mappingSelector", spec.MappingSelector
	if isEmptySelector(s) {
		path, s = "spec.selector", spec.DeprecatedSelector
	} else if spec.DeprecatedSelector != nil {
		l.warn(codeHostNoEffect, "spec.selector", "ignored: mappingSelector is set too", "remove selector")
	}
	if isEmptySelector(s) {
		return
	}
	if len(s.MatchExpressions) > 0 {
		l.close(h, codeHostSelector, path+".matchExpressions", "matchExpressions are not supported")
		return
	}
	h.Select = s.MatchLabels
}

// isEmptySelector reports whether a selector is absent or sets neither of its fields.
func isEmptySelector(s *api.LabelSelector) bool {
	return s == nil || s.MatchLabels == nil && len(s.MatchExpressions) == 0
}

func (l *translation) insecure(h *ir.HostFragment, spec *api.HostSpec) {
	if spec.RequestPolicy == nil {
		return
	}
	switch action := spec.RequestPolicy.Insecure.Action; action {
	case "", api.InsecureRedirect:
	case api.InsecureReject:
		h.Insecure = ir.InsecureReject
	case api.InsecureRoute:
		h.Insecure = ir.InsecureRoute
	default:
		l.close(h, codeHostNoEffect, "spec.requestPolicy.insecure.action", "unknown action \""+action+"\": must be Redirect, Reject or Route")
	}
	if spec.RequestPolicy.Insecure.AdditionalPort != nil {
		l.warn(codeHostNoEffect, "spec.requestPolicy.insecure.additionalPort", "accepted, but has no effect, as in Emissary 4", "create a Listener for the port")
	}
}

// hostTLS finds the Host's TLS termination settings. It combines tlsSecret with tls, tlsContext, or the TLSContext named
// "<host>-context".
func (l *translation) hostTLS(h *ir.HostFragment, spec *api.HostSpec) {
	var secret *secretName
	if s := spec.TLSSecret; s != nil && s.Name != "" {
		secret = &secretName{namespace: s.Namespace, name: s.Name}
		if secret.namespace == "" {
			secret.namespace = l.o.Namespace
		}
	}
	contextName := ""
	if spec.TLSContext != nil {
		contextName = spec.TLSContext.Name
	}
	if contextName != "" && spec.TLS != nil {
		h.Demanding = true
		l.close(h, codeHostContext, "spec.tls", "tls and tlsContext are mutually exclusive")
		return
	}
	var t tlsSettings
	switch {
	case contextName != "":
		o, context, err := l.findContext(contextName)
		if err != nil {
			h.Demanding = true // the unavailable TLSContext may require client certificates
			l.close(h, codeHostContext, "spec.tlsContext.name", err.Error())
			return
		}
		t = l.contextSettings(o, context)
		h.Demanding = t.required != nil && *t.required
		if !l.checkContext(h, spec, secret, &t, o, context) {
			return
		}
	case spec.TLS != nil:
		t = l.inlineSettings(spec.TLS)
		l.ineffectiveTLSFields("spec.tls", &t)
		if spec.TLS.RedirectCleartextFrom != nil {
			l.warn(codeTLSNoEffect, "spec.tls.redirect_cleartext_from", "accepted, but has no effect, as in Emissary", "use requestPolicy")
		}
		if spec.TLS.SNI != "" {
			l.warn(codeTLSNoEffect, "spec.tls.sni", "accepted, but has no effect on a Host, as in Emissary", "")
		}
	case secret == nil:
		return
	default:
		o := l.v.Get(api.KindTLSContext, l.o.Namespace, l.o.Name+"-context")
		if o == nil && l.v.Refusal(api.KindTLSContext, l.o.Namespace, l.o.Name+"-context") != nil {
			h.Demanding = true
			l.close(h, codeHostContext, "spec.tlsSecret", "TLSContext "+l.o.Namespace+"/"+l.o.Name+"-context is invalid")
			return
		}
		if o != nil && l.f.Owns(o) {
			context := o.Spec.(*api.TLSContextSpec)
			t = l.contextSettings(o, context)
			h.Demanding = t.required != nil && *t.required
			if !l.checkContext(h, spec, secret, &t, o, context) {
				return
			}
		}
	}
	h.Demanding = t.required != nil && *t.required
	l.terminateTLS(h, spec, secret, &t)
}

// terminateTLS sets h.TLS from the settings. The certificate comes from the Host's Secret, or from the settings if secret is
// nil.
func (l *translation) terminateTLS(h *ir.HostFragment, spec *api.HostSpec, secret *secretName, t *tlsSettings) {
	path := "spec.tls"
	if spec.TLSContext != nil {
		path = "spec.tlsContext"
	}
	certificate := ""
	var istio *secretName
	if secret != nil {
		if t.certFile != "" {
			l.close(h, codeTLSSetting, path+".cert_chain_file", "exactly one of tlsSecret and cert_chain_file is allowed")
			return
		}
		name, withCA, problem := l.certificate("spec.tlsSecret", *secret)
		if problem != nil {
			l.close(h, problem.code, "spec.tlsSecret", problem.text)
			return
		}
		certificate = name
		if withCA {
			istio = secret
		}
	}
	tls, problem := l.downstream(path, t, certificate, istio)
	if problem != nil {
		if problem.field != "" && spec.TLS != nil {
			path += "." + problem.field
		}
		l.close(h, problem.code, path, problem.text)
		return
	}
	h.TLS = tls
	h.Sources = t.sources()
}

// checkContext reports whether the Host can use the TLSContext. It closes the Host if the two name different Secrets.
func (l *translation) checkContext(h *ir.HostFragment, spec *api.HostSpec, secret *secretName, t *tlsSettings, o *snapshot.Object, context *api.TLSContextSpec) bool {
	if secret != nil && t.secret != "" {
		if contextSecret := splitSecret(t.secret, t.namespace, t.namespacing); contextSecret != *secret {
			l.close(h, codeHostContext, "spec.tlsContext", "TLSContext "+o.Namespace+"/"+o.Name+" names Secret "+contextSecret.String()+", the Host names "+secret.String())
			return false
		}
	}
	if len(context.Hosts) == 0 {
		return true
	}
	for _, name := range context.Hosts {
		if strings.EqualFold(name, h.Domain) || name == l.o.Name {
			return true
		}
	}
	l.warn(codeHostContext, "spec.tlsContext", "TLSContext "+o.Namespace+"/"+o.Name+" lists other hosts; it is used anyway, as in Emissary", "add \""+h.Domain+"\" to its hosts")
	return true
}
