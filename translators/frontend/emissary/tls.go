package emissary

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/ciphers"
	"github.com/chancery-gateway/chancery/translators/internal/irname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// tlsSettings are the settings of a TLSContext or of a Host's tls field, with the namespace for unqualified Secret names.
type tlsSettings struct {
	namespace   string
	namespacing bool
	// file is the name of the IR Secret for certificates in files: "Kind/namespace/name" of the object.
	file string
	// source has the object with the settings, and the path of the field that encloses them.
	source ir.Source

	secret                      string
	certFile, keyFile, caFile   string
	caSecret, crlSecret         string
	alpn                        string
	required                    *bool
	minVersion, maxVersion, sni string
	ciphers, curves             []string
}

func (l *translation) contextSettings(o *snapshot.Object, s *api.TLSContextSpec) tlsSettings {
	if expanded, ok := l.f.expanded(o).Spec.(*api.TLSContextSpec); ok {
		s = expanded
	}
	namespacing := l.set.secretNamespacing
	if s.SecretNamespacing != nil {
		namespacing = *s.SecretNamespacing
	}
	return tlsSettings{
		namespace: o.Namespace, namespacing: namespacing, file: irname.FileSecret("TLSContext", o.Namespace, o.Name),
		source: ir.Source{Object: o.Ref, At: "spec"},
		secret: s.Secret, certFile: s.CertChainFile, keyFile: s.PrivateKeyFile, caFile: s.CACertChainFile,
		caSecret: s.CASecret, crlSecret: s.CRLSecret, alpn: s.ALPNProtocols, required: s.CertRequired,
		minVersion: s.MinTLSVersion, maxVersion: s.MaxTLSVersion, sni: s.SNI, ciphers: s.CipherSuites, curves: s.ECDHCurves,
	}
}

func (l *translation) inlineSettings(s *api.TLSConfig) tlsSettings {
	return tlsSettings{
		namespace: l.o.Namespace, namespacing: l.set.secretNamespacing, file: irname.FileSecret("Host", l.o.Namespace, l.o.Name),
		source:   ir.Source{Object: l.o.Ref, At: "spec.tls"},
		certFile: s.CertChainFile, keyFile: s.PrivateKeyFile, caFile: s.CACertChainFile,
		caSecret: s.CASecret, crlSecret: s.CRLSecret, alpn: s.ALPNProtocols, required: s.CertRequired,
		minVersion: s.MinTLSVersion, maxVersion: s.MaxTLSVersion, sni: s.SNI, ciphers: s.CipherSuites, curves: s.ECDHCurves,
	}
}

// sources locates the settings that apply to clients.
func (t *tlsSettings) sources() *ir.Sources {
	var records []ir.Source
	add := func(isSet bool, field, key string) {
		if isSet {
			records = append(records, ir.Source{Field: "tls." + field, Object: t.source.Object, At: t.source.At + "." + key})
		}
	}
	add(t.caFile != "", "caCertificateRefs", "cacert_chain_file")
	add(t.caSecret != "", "caCertificateRefs", "ca_secret")
	add(t.required != nil, "requireClientCertificate", "cert_required")
	add(t.minVersion != "", "minVersion", "min_tls_version")
	add(t.maxVersion != "", "maxVersion", "max_tls_version")
	add(t.ciphers != nil, "cipherSuites", "cipher_suites")
	add(t.curves != nil, "curves", "ecdh_curves")
	add(t.alpn != "", "alpn", "alpn_protocols")
	return (*ir.Sources)(nil).With(records...)
}

// tlsError is a secretError with the field that caused it.
type tlsError struct {
	field string
	*secretError
}

// keyPair adds the certificate of the settings to the fragments and returns its IR name, or "" if they have no
// certificate.
func (l *translation) keyPair(path string, t *tlsSettings) (string, bool, *tlsError) {
	switch {
	case t.secret != "" && t.certFile != "":
		return "", false, &tlsError{"cert_chain_file", newSecretError(codeTLSSetting, "exactly one of secret and cert_chain_file is allowed")}
	case t.secret != "":
		name, withCA, err := l.certificate(path, splitSecret(t.secret, t.namespace, t.namespacing))
		if err != nil {
			return "", false, &tlsError{"secret", l.suggestFullName(err, t.secret, t)}
		}
		return name, withCA, nil
	case t.certFile != "":
		if t.keyFile == "" {
			return "", false, &tlsError{"private_key_file", newSecretError(codeTLSSetting, "cert_chain_file needs private_key_file")}
		}
		l.addSecret(&ir.Secret{Name: t.file, CertificateFile: t.certFile, KeyFile: t.keyFile, Origins: l.origins()})
		return t.file, false, nil
	}
	return "", false, nil
}

// validation adds the CA certificates of the settings to the fragments and returns their IR name, or "" if they have none.
// istio is the certificate's Secret if that also holds CA certificates.
func (l *translation) validation(t *tlsSettings, istio *secretName) (string, *tlsError) {
	var crl *secretName
	if t.crlSecret != "" {
		n := splitSecret(t.crlSecret, t.namespace, t.namespacing)
		crl = &n
	}
	ca := istio
	if t.caSecret != "" {
		n := splitSecret(t.caSecret, t.namespace, t.namespacing)
		ca = &n
	}
	switch {
	case ca != nil:
		name, required, err := l.caCertificates(*ca, crl)
		if err != nil {
			field, text := "ca_secret", t.caSecret
			if crl != nil && strings.Contains(err.text, crl.String()) {
				field, text = "crl_secret", t.crlSecret
			}
			return "", &tlsError{field, l.suggestFullName(err, text, t)}
		}
		if required != nil && t.caSecret != "" {
			t.required = required
		}
		return name, nil
	case t.caFile != "":
		if crl != nil {
			return "", &tlsError{"crl_secret", newSecretError(codeTLSSetting, "a revocation list requires ca_secret and cannot be used with cacert_chain_file")}
		}
		l.addSecret(&ir.Secret{Name: t.file + "/ca", CAFile: t.caFile, Origins: l.origins()})
		return t.file + "/ca", nil
	case crl != nil:
		return "", &tlsError{"crl_secret", newSecretError(codeTLSSetting, "a revocation list requires ca_secret")}
	}
	return "", nil
}

var tlsVersions = []string{"v1.0", "v1.1", "v1.2", "v1.3"}

// tlsCurves are the key exchange groups that Envoy's BoringSSL supports.
var tlsCurves = []string{"P-256", "P-384", "P-521", "X25519", "X25519MLKEM768", "MLKEM1024"}

// curveAliases maps OpenSSL's curve names to those in tlsCurves.
var curveAliases = map[string]string{"prime256v1": "P-256", "secp384r1": "P-384", "secp521r1": "P-521"}

// params validates the settings that apply to both downstream and upstream TLS.
func (t *tlsSettings) params() (ir.TLSParams, *tlsError) {
	low, high := slices.Index(tlsVersions, t.minVersion), slices.Index(tlsVersions, t.maxVersion)
	if t.minVersion != "" && low < 0 {
		return ir.TLSParams{}, &tlsError{"min_tls_version", newSecretError(codeTLSSetting, "unknown TLS version %q: must be v1.0 to v1.3", t.minVersion)}
	}
	if t.maxVersion != "" && high < 0 {
		return ir.TLSParams{}, &tlsError{"max_tls_version", newSecretError(codeTLSSetting, "unknown TLS version %q: must be v1.0 to v1.3", t.maxVersion)}
	}
	if low >= 0 && high >= 0 && low > high {
		return ir.TLSParams{}, &tlsError{"min_tls_version", newSecretError(codeTLSSetting, "%s is above max_tls_version %s", t.minVersion, t.maxVersion)}
	}
	for i, suite := range t.ciphers {
		if err := ciphers.Check(suite); err != nil {
			return ir.TLSParams{}, &tlsError{fmt.Sprintf("cipher_suites[%d]", i), newSecretError(codeTLSSetting, "%v", err)}
		}
	}
	seen := make([]string, 0, len(t.curves))
	for i, curve := range t.curves {
		if other := curveAliases[curve]; other != "" {
			curve = other
		}
		if slices.Contains(seen, curve) {
			return ir.TLSParams{}, &tlsError{fmt.Sprintf("ecdh_curves[%d]", i), newSecretError(codeTLSSetting, "curve %s appears twice", curve)}
		}
		seen = append(seen, curve)
		if !slices.Contains(tlsCurves, curve) {
			return ir.TLSParams{}, &tlsError{fmt.Sprintf("ecdh_curves[%d]", i), newSecretError(codeTLSSetting, "unknown curve %q: must be one of %s", curve, strings.Join(tlsCurves, ", "))}
		}
	}
	p := ir.TLSParams{MinVersion: strings.TrimPrefix(t.minVersion, "v"), MaxVersion: strings.TrimPrefix(t.maxVersion, "v"), CipherSuites: t.ciphers, Curves: t.curves}
	if t.alpn == "" {
		return p, nil
	}
	for protocol := range strings.SplitSeq(t.alpn, ",") {
		protocol = strings.TrimSpace(protocol)
		if protocol == "" || len(protocol) > 255 {
			return ir.TLSParams{}, &tlsError{"alpn_protocols", newSecretError(codeTLSSetting, "%q must be a list of protocols such as \"h2,http/1.1\"", t.alpn)}
		}
		p.ALPN = append(p.ALPN, protocol)
	}
	return p, nil
}

// downstream builds the TLS termination settings. certificate is the IR name of the certificate; "" uses the certificate
// in t.
func (l *translation) downstream(path string, t *tlsSettings, certificate string, istio *secretName) (*ir.DownstreamTLS, *tlsError) {
	if certificate == "" {
		name, withCA, err := l.keyPair(path, t)
		if err != nil {
			return nil, err
		}
		if name == "" {
			return nil, &tlsError{"", newSecretError(codeTLSSetting, "no certificate is specified")}
		}
		certificate = name
		if withCA {
			n := splitSecret(t.secret, t.namespace, t.namespacing)
			istio = &n
		}
	}
	params, err := t.params()
	if err != nil {
		return nil, err
	}
	validation, err := l.validation(t, istio)
	if err != nil {
		return nil, err
	}
	required := t.required != nil && *t.required
	if required && validation == "" {
		return nil, &tlsError{"cert_required", newSecretError(codeTLSSetting, "client certificates are required, but ca_secret is not set")}
	}
	return &ir.DownstreamTLS{Certificates: []string{certificate}, Validation: validation, RequireClientCertificate: required, Params: params}, nil
}

// tlsContext validates a TLSContext. The objects that refer to it emit the fragments.
func (l *translation) tlsContext(spec *api.TLSContextSpec) {
	t := l.contextSettings(l.o, spec)
	l.ineffectiveTLSFields("spec", &t)
	if spec.RedirectCleartextFrom != nil {
		l.warn(codeTLSNoEffect, "spec.redirect_cleartext_from", "accepted, but has no effect, as in Emissary", "use the Host's requestPolicy")
	}
	report := func(err *tlsError) {
		if err != nil {
			path := "spec"
			if err.field != "" {
				path += "." + err.field
			}
			l.fail(err.code, path, err.text, "")
		}
	}
	_, err := t.params()
	report(err)
	_, withCA, err := l.keyPair("spec.secret", &t)
	report(err)
	var istio *secretName
	if withCA {
		n := splitSecret(t.secret, t.namespace, t.namespacing)
		istio = &n
	}
	_, err = l.validation(&t, istio)
	report(err)
	l.out.Secrets = nil
}

// findContext finds a TLSContext by name. It looks in the object's namespace, then in Chancery's namespace, then for a
// unique match in any namespace. Finally, it reads the name as "name.namespace".
func (l *translation) findContext(name string) (*snapshot.Object, *api.TLSContextSpec, error) {
	get := func(namespace, name string) (*snapshot.Object, *api.TLSContextSpec) {
		if o := l.v.Get(api.KindTLSContext, namespace, name); o != nil && l.f.Owns(o) {
			return o, o.Spec.(*api.TLSContextSpec)
		}
		return nil, nil
	}
	for _, namespace := range []string{l.o.Namespace, l.f.options.Namespace} {
		if o, spec := get(namespace, name); o != nil {
			return o, spec, nil
		}
		if l.v.Refusal(api.KindTLSContext, namespace, name) != nil {
			return nil, nil, fmt.Errorf("TLSContext %s/%s is invalid", namespace, name)
		}
		if m := l.tlsModule(); m.defines(name) && m.object.Namespace == namespace {
			return m.context(name)
		}
	}
	var found []*snapshot.Object
	for o := range l.v.Lookup(contextsByName, name) {
		if l.f.Owns(o) {
			found = append(found, o)
		}
	}
	switch len(found) {
	case 1:
		return found[0], found[0].Spec.(*api.TLSContextSpec), nil
	case 0:
		if i := strings.LastIndexByte(name, '.'); i > 0 {
			if o, spec := get(name[i+1:], name[:i]); o != nil {
				return o, spec, nil
			}
		}
		if m := l.tlsModule(); m.defines(name) {
			return m.context(name)
		}
		return nil, nil, fmt.Errorf("there is no TLSContext %q", name)
	}
	return nil, nil, fmt.Errorf("TLSContext %q exists in several namespaces (%s, %s ...); write name.namespace", name, found[0].Namespace, found[1].Namespace)
}

// upstreamTLS returns the TLS settings for the upstream, or nil for clear text.
func (l *translation) upstreamTLS(u upstream, scheme string) *ir.UpstreamTLS {
	if u.tls == "" {
		if scheme != "https" {
			return nil
		}
		return &ir.UpstreamTLS{SNI: u.hostRewrite}
	}
	o, spec, err := l.findContext(u.tls)
	if err != nil {
		l.fail(codeClusterContext, "spec.tls", err.Error()+"; Envoy does not fall back to clear text", "create the TLSContext, or correct the name")
		return nil
	}
	if scheme == "http" {
		l.warn(codeClusterScheme, u.at(), "the service uses http://, but TLS is originated by TLSContext "+o.Namespace+"/"+o.Name, "write https://")
	}
	t := l.contextSettings(o, spec)
	reject := func(f *tlsError) *ir.UpstreamTLS {
		l.fail(codeClusterContext, "spec.tls", "TLSContext "+o.Namespace+"/"+o.Name+" cannot be used: "+f.text, "")
		return nil
	}
	params, f := t.params()
	if f != nil {
		return reject(f)
	}
	certificate, withCA, f := l.keyPair("spec.tls", &t)
	if f != nil {
		return reject(f)
	}
	var istio *secretName
	if withCA {
		n := splitSecret(t.secret, t.namespace, t.namespacing)
		istio = &n
	}
	validation, f := l.validation(&t, istio)
	if f != nil {
		return reject(f)
	}
	sni := t.sni
	if sni == "" {
		sni = u.hostRewrite
	}
	return &ir.UpstreamTLS{SNI: sni, Certificate: certificate, Validation: validation, Params: params}
}
