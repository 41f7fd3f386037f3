package emissary

import (
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func hasErrors(diagnostics []snapshot.Diagnostic) bool {
	return slices.ContainsFunc(diagnostics, func(d snapshot.Diagnostic) bool { return d.Severity == snapshot.Error })
}

// rejected reports whether an error has been reported for the key.
func (r *reader) rejected(key string) bool { return r.errorIndex(key) >= 0 }

func (r *reader) errorIndex(key string) int {
	return slices.IndexFunc(r.l.out.Diagnostics, func(d snapshot.Diagnostic) bool {
		return d.Severity == snapshot.Error && d.Path == r.path+"."+key
	})
}

// failClosed runs after all keys of the Module resource have been read. A key that restricts requests and has an invalid
// value takes its strictest value. If it has no such value, every request gets status 403.
func (r *reader) failClosed() {
	h := r.s.http
	h.RejectEscapedSlashes = h.RejectEscapedSlashes || r.rejected("reject_requests_with_escaped_slashes")
	h.MergeSlashes = h.MergeSlashes || r.rejected("merge_slashes")
	if r.rejected("headers_with_underscores_action") {
		h.HeadersWithUnderscoresAction = "REJECT_REQUEST"
	}
	for _, key := range []string{"lua_scripts", "defaults.remove_request_headers", "defaults.httpmapping.remove_request_headers"} {
		if r.rejected(key) {
			r.denyAll(key, "the value is invalid", "correct or remove the key")
		}
	}
	if r.s.proxiesInvalid && (r.values["ip_allow"] != nil || r.values["ip_deny"] != nil) {
		r.denyAll("trusted_proxies", "the client address is not known", "correct or remove the key")
	}
	if value, present := r.values["ip_allow"]; present && value == nil {
		r.denyAll("ip_allow", "the list is empty", "add an address range, or remove the key")
	}
	for _, key := range slices.Sorted(maps.Keys(r.values)) {
		if !r.seen[key] && addressGuard(key) != "" {
			r.denyAll(key, "the address restriction is misspelled", "rename the key to ip_allow or ip_deny")
		}
	}
	if config, ok := r.values["tls"].(map[string]any); ok && readTLSModule(r.l.o, config).clientRequired {
		r.denyAll("tls", "client certificates cannot be required here", "move the settings to a Host")
	}
}

// denyAll replaces the address rules with one that rejects every request.
func (r *reader) denyAll(key, problem, help string) {
	const effect = ", so every request gets status 403"
	if i := r.errorIndex(key); i >= 0 {
		r.l.out.Diagnostics[i].Message += effect
	} else {
		r.invalid(key, problem+effect, help)
	}
	r.s.filters = slices.DeleteFunc(r.s.filters, func(f *ir.Filter) bool { return f.Name == ir.FilterRBAC })
	r.s.filters = append(r.s.filters, &ir.Filter{Name: ir.FilterRBAC, Config: &ir.AddressRules{Closed: key + ": " + problem}, Origins: r.s.http.Origins})
}

// unusedClientCheck handles a TLSContext that requires client certificates for its hosts although nothing terminates TLS
// with it. The names that the default host would serve to every client are closed.
func (l *translation) unusedClientCheck(spec *api.TLSContextSpec) {
	if spec.CertRequired == nil || !*spec.CertRequired || len(spec.Hosts) == 0 {
		return
	}
	isUsed, closed := l.isContextOfHost(), false
	for _, name := range spec.Hosts {
		if l.hasTCPMapping(name) {
			continue
		}
		host, _ := l.guardedHost(strings.ToLower(name))
		// Closing a wildcard would also close the Hosts below it that use this TLSContext.
		coversUsers := isUsed && strings.Contains(host, "*")
		staysOnDefaultHost := !coversUsers && l.f.HasDefaultCertificate(l.v, host)
		if staysOnDefaultHost || !l.ownsAny(api.KindHost) {
			l.closeHost(host)
			closed = true
		}
	}
	const help = "refer to this TLSContext in the tlsContext of a Host"
	if closed {
		// The Host may be applied next, so the webhook must not reject the TLSContext.
		l.report(snapshot.Error, codeHostContext, "spec.cert_required", "client certificates cannot be verified without a Host, so the listed hosts without a TCPMapping get status 503", help)
	} else if !isUsed && !slices.ContainsFunc(spec.Hosts, l.hasTCPMapping) {
		l.warn(codeTLSNoEffect, "spec.cert_required", "has no effect: no Host or TCPMapping uses this TLSContext", help)
	}
}

func (l *translation) hasTCPMapping(name string) bool {
	for _, o := range withServerName(l.v, api.KindTCPMapping, name) {
		if s, ok := o.Spec.(*api.TCPMappingSpec); ok && strings.EqualFold(name, s.Host) {
			return true
		}
	}
	return false
}

func (l *translation) isContextOfHost() bool {
	for _, name := range []string{l.o.Name, l.o.Name + "." + l.o.Namespace} {
		for range l.v.Lookup(hostsByContext, name) {
			return true
		}
	}
	return false
}
