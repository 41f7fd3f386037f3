package emissary

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Names of the Module resources that preceded AuthService and TLSContext.
const (
	authModuleName = "authentication"
	tlsModuleName  = "tls"
)

// platform reports whether the namespace belongs to the platform team.
func (f *FrontEnd) platform(namespace string) bool {
	return namespace == "" || namespace == f.options.Namespace || slices.Contains(f.options.PlatformNamespaces, namespace)
}

// unreadableModule returns a Module resource of that name that its source rejected, or nil.
func unreadableModule(v *snapshot.View, name string) *snapshot.Object {
	for _, d := range v.Refusals(api.KindModule) {
		if d.Object.Name == name {
			d.Object.Namespace = cmp.Or(d.ParentNamespace, d.Object.Namespace)
			return &snapshot.Object{Ref: d.Object}
		}
	}
	return nil
}

// asAuthService returns a copy of the Module resource whose Spec is that of an AuthService. If the configuration cannot be
// decoded, the Spec is empty, which closes the filter.
func asAuthService(module *snapshot.Object) (*snapshot.Object, []snapshot.Diagnostic) {
	config := module.Spec.(*api.ModuleSpec).Config
	version := api.APIVersion
	if _, isBool := config["tls"].(bool); isBool {
		version = snapshot.EmissaryGroup + "/v2"
	}
	decoded, diagnostics := decodeSpec(version, api.KindAuthService.Kind, config)
	out := *module
	out.Spec = &api.AuthServiceSpec{}
	if decoded != nil {
		out.Spec = decoded
	}
	return &out, diagnostics
}

// authModule translates the Module resource "authentication" as an AuthService.
func (l *translation) authModule() {
	from := len(l.out.Diagnostics)
	service, diagnostics := asAuthService(l.o)
	for _, d := range diagnostics {
		if d.Severity == snapshot.Error {
			l.fail(codeServiceValue, d.Path, d.Message, d.Help)
		} else {
			l.warn(codeModuleUnknown, d.Path, d.Message, d.Help)
		}
	}
	if !l.failed {
		l.o = service
		l.authService(service.Spec.(*api.AuthServiceSpec))
	} else if l.f.activeObject(l.v, api.KindAuthService).Ref == l.o.Ref {
		l.fail(codeAuthClosed, "", "the authentication settings are invalid, so routes without bypass_auth return status 500", "")
	}
	for i, d := range l.out.Diagnostics {
		if rest, ok := strings.CutPrefix(d.Path, "spec"); ok && i >= from {
			l.out.Diagnostics[i].Path = "spec.config" + rest
		}
	}
}

// tlsModule is the content of the Module resource "tls".
type tlsModule struct {
	object *snapshot.Object
	// contexts holds a TLSContext for each enabled block, or nil for an invalid block. The block "client" is part of "server".
	contexts map[string]*api.TLSContextSpec
	// clientRequired is set if clients must present a certificate, or if that setting cannot be read.
	clientRequired bool
	redirect       bool
	diagnostics    []snapshot.Diagnostic
}

// serverBlock names the block that terminates TLS.
const serverBlock = "server"

// tlsModule returns the active Module resource "tls", or nil.
func (l *translation) tlsModule() *tlsModule {
	if o := l.f.namedModule(l.v, tlsModuleName); o != nil {
		return readTLSModule(o, l.f.expanded(o).Spec.(*api.ModuleSpec).Config)
	}
	if o := unreadableModule(l.v, tlsModuleName); o != nil {
		return &tlsModule{object: o, contexts: map[string]*api.TLSContextSpec{serverBlock: nil}, clientRequired: true}
	}
	return nil
}

func readTLSModule(o *snapshot.Object, config map[string]any) *tlsModule {
	m := &tlsModule{object: o, contexts: map[string]*api.TLSContextSpec{}}
	// readBlock calls read for an enabled block and reports whether all of its values are valid.
	readBlock := func(name string, read func(*reader)) bool {
		r := &reader{l: &translation{o: o, out: &ir.Fragments{}}, path: "spec.config", values: config}
		if block := r.object(name); block != nil {
			enabled := true
			if block.flag("enabled", &enabled); enabled {
				read(block)
				block.warnUnknownKeys()
			}
		}
		m.diagnostics = append(m.diagnostics, r.l.out.Diagnostics...)
		return !hasErrors(r.l.out.Diagnostics)
	}
	for _, name := range slices.Sorted(maps.Keys(config)) {
		if name != "client" && name != "enabled" && !readBlock(name, func(r *reader) { m.readContext(name, r) }) {
			m.contexts[name] = nil
		}
	}
	server := m.contexts[serverBlock]
	valid := readBlock("client", func(r *reader) {
		client := cmp.Or(server, &api.TLSContextSpec{})
		r.text("secret", &client.CASecret)
		r.text("cacert_chain_file", &client.CACertChainFile)
		r.flag("cert_required", &m.clientRequired)
		client.CertRequired = &m.clientRequired
		if client.CACertChainFile == "" {
			client.CASecret = cmp.Or(client.CASecret, "ambassador-cacert")
		}
		if _, present := m.contexts[serverBlock]; !present && m.clientRequired {
			r.invalid("cert_required", "client certificates need an enabled server block", "add the block \"server\"")
		}
	})
	if !valid {
		m.contexts[serverBlock], m.clientRequired = nil, true
	}
	return m
}

func (m *tlsModule) readContext(name string, r *reader) {
	spec := &api.TLSContextSpec{}
	r.text("secret", &spec.Secret)
	r.text("cert_chain_file", &spec.CertChainFile)
	r.text("private_key_file", &spec.PrivateKeyFile)
	r.text("cacert_chain_file", &spec.CACertChainFile)
	r.text("alpn_protocols", &spec.ALPNProtocols)
	if spec.CertChainFile == "" {
		spec.Secret = cmp.Or(spec.Secret, "ambassador-certs")
	}
	if name == serverBlock {
		_, m.redirect = r.get("redirect_cleartext_from")
	}
	m.contexts[name] = spec
}

// context returns a block as a TLSContext. Its name cannot collide with that of a real TLSContext.
func (m *tlsModule) context(name string) (*snapshot.Object, *api.TLSContextSpec, error) {
	if m.contexts[name] == nil {
		return nil, nil, fmt.Errorf("the %q settings of %s are invalid", name, m.object.Ref)
	}
	o := *m.object
	o.Name += ":" + name
	return &o, m.contexts[name], nil
}

// defines reports whether the Module resource exists and has the block, valid or not.
func (m *tlsModule) defines(name string) bool {
	if m == nil {
		return false
	}
	_, ok := m.contexts[name]
	return ok
}

// checkTLSModule reports the errors of the Module resource "tls". The objects that use it make the fragments.
func (l *translation) checkTLSModule() {
	m := readTLSModule(l.o, l.o.Spec.(*api.ModuleSpec).Config)
	l.out.Diagnostics = append(l.out.Diagnostics, m.diagnostics...)
	if len(m.contexts) == 0 {
		l.warn(codeModuleIgnored, "spec.config", "has no effect: no block is enabled", "")
	}
	for _, name := range slices.Sorted(maps.Keys(m.contexts)) {
		if o, spec, err := m.context(name); err == nil {
			block := l.dryRun(o)
			block.tlsContext(spec)
			for _, d := range block.out.Diagnostics {
				l.report(d.Severity, d.Code, "spec.config."+name, d.Message, d.Help)
			}
		}
	}
}

// applyTLSModule applies the blocks "server" and "client" to a host. The default host takes the server certificate, and
// every host must verify client certificates if they are required. A tenant's Module resource affects no other
// namespace's Hosts.
func (l *translation) applyTLSModule(h *ir.HostFragment) {
	m := l.tlsModule()
	if !m.defines(serverBlock) || !h.Synthesized && !l.f.platform(author(m.object)) && m.object.Namespace != l.o.Namespace {
		return
	}
	if h.Insecure == ir.InsecureRoute && (m.clientRequired || m.redirect) {
		if m.clientRequired || h.Synthesized || l.o.Kind != api.KindHost.Kind {
			h.Insecure = ir.InsecureRedirect
		} else {
			l.warn(codeTLSNoEffect, "spec.requestPolicy.insecure.action", "overrides redirect_cleartext_from of "+m.object.Ref.String(), "")
		}
	}
	if !h.Synthesized && (!m.clientRequired || h.TLS != nil && h.TLS.RequireClientCertificate) {
		return
	}
	h.Demanding = h.Demanding || m.clientRequired
	tls, err := l.moduleServerTLS(m)
	switch {
	case err != nil:
		h.TLS = nil
		l.close(h, codeHostContext, "", err.Error())
	case h.Synthesized:
		h.TLS, h.Insecure = tls, ir.InsecureRedirect
		h.Sources = h.Sources.With(ir.Source{Field: "tls", Object: m.object.Ref})
	case h.TLS != nil:
		h.TLS.Validation, h.TLS.RequireClientCertificate = tls.Validation, true
		h.Sources = h.Sources.With(ir.Source{Field: "tls.caCertificateRefs", Object: m.object.Ref},
			ir.Source{Field: "tls.requireClientCertificate", Object: m.object.Ref})
	case h.Closed == "":
		l.close(h, codeGuardClosed, "", m.object.Ref.String()+" requires client certificates, but the host does not terminate TLS")
	}
}

func (l *translation) moduleServerTLS(m *tlsModule) (*ir.DownstreamTLS, error) {
	o, spec, err := m.context(serverBlock)
	if err != nil {
		return nil, err
	}
	t := l.contextSettings(o, spec)
	tls, problem := l.downstream("", &t, "", nil)
	if problem != nil {
		return nil, fmt.Errorf("%s cannot be used: %s", m.object.Ref, problem.text)
	}
	return tls, nil
}
