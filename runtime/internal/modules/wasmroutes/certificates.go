package wasmroutes

import (
	"fmt"
	"maps"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

type clientCertificate struct {
	Secret          string `json:"secret"`
	Optional        bool   `json:"optional,omitempty"`
	AcceptUntrusted bool   `json:"acceptUntrusted,omitempty"`
}

// readCA returns the CA certificates of a Secret, and warns about invalid or expired ones.
func (t *translation) readCA(name string) (*ir.Secret, error) {
	ca, warning, err := t.stage.emissary.ClientCAWithWarning(t.source, name, t.view)
	if warning != "" {
		t.diagnostics = append(t.diagnostics, t.source.About(snapshot.Warning, CodeUnresolved, "", "key ca.crt of Secret "+name+" "+warning, ""))
	}
	return ca, err
}

// requireCertificates makes the TLS hosts of an Ingress ask for client certificates, and records the routes that depend on that.
func (t *translation) requireCertificates() {
	f := t.fragments
	t.clientCA, t.hostCA = map[string]string{}, map[string]string{}
	for _, host := range t.outline.Hosts {
		c := t.certificates[host.Name]
		if c == nil {
			continue
		}
		ca, err := t.readCA(c.Secret)
		if err != nil {
			t.fail([]binding{{object: t.source.Ref}}, CodeUnresolved, "", "cannot verify client certificates: "+err.Error(), "")
			continue
		}
		required := !c.Optional && !c.AcceptUntrusted
		for _, h := range f.Hosts {
			if h.SNI == host.Name && h.TLS != nil {
				tls := *h.TLS
				tls.Validation, tls.RequireClientCertificate, tls.AcceptUntrusted = ca.Name, required, c.AcceptUntrusted
				if h.TLS.Validation == "" { // otherwise a TLSContext or the Module resource has set a CA, which must not be weakened
					h.TLS, h.Demanding = &tls, required
					f.Join(&ir.Fragments{Secrets: []*ir.Secret{ca}})
				}
			}
		}
		for _, r := range f.Routes {
			if required && r.Hosts.Value == host.Name && !t.isSolver(r) {
				t.clientCA[r.Route.Name], t.hostCA[host.Name] = ca.Name, ca.Name
			}
		}
	}
}

var codeNoClientCertificates = snapshot.Closed.Code("CH-EXTEND-030", "A host does not ask for the required client certificate",
	"A translator requires client certificates for a host of an Ingress, but no TLS connection for that exact name asks for one. The routes return 403.",
	"List the exact host in spec.tls, with a usable Secret. No other object, such as an older Ingress of another namespace, may claim it.")

// ClosedHosts reports the hosts whose routes Link closes on every connection.
func (s *Stage) ClosedHosts(p *ir.Program) (diagnostics []snapshot.Diagnostic) {
	if len(p.Listeners) == 0 || !slices.ContainsFunc(s.records, func(r *record) bool { return len(r.hostCA) > 0 }) {
		return nil
	}
	enforced := map[[2]string]bool{} // by server name and trust anchors
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			if c.TLS == nil || !c.TLS.RequireClientCertificate {
				continue
			}
			for _, name := range c.Match.ServerNames {
				enforced[[2]string{name, c.TLS.Validation}] = true
			}
			if len(c.Match.ServerNames) == 0 {
				enforced[[2]string{"*", c.TLS.Validation}] = true
			}
		}
	}
	for _, r := range s.records {
		for _, host := range slices.Sorted(maps.Keys(r.hostCA)) {
			if !slices.ContainsFunc(slices.Collect(hostname.Covering(host)), func(name string) bool { return enforced[[2]string{name, r.hostCA[host]}] }) {
				diagnostics = append(diagnostics, r.source.About(snapshot.Error, codeNoClientCertificates, "spec.tls",
					fmt.Sprintf("%q requires client certificates, but its connections do not ask for one; its routes return 403", host), codeNoClientCertificates.Cure))
			}
		}
	}
	return diagnostics
}

// resolveBackendTLS reads the Secrets that a module names for the connections to a backend.
func (t *translation) resolveBackendTLS(c *cluster, needs *ir.Fragments) error {
	if name := c.Backend.CASecret; name != "" {
		ca, err := t.readCA(name)
		if err != nil {
			return fmt.Errorf("cannot verify the backend: %w", err)
		}
		c.TLS.Validation, needs.Secrets = ca.Name, append(needs.Secrets, ca)
	}
	if name := c.Backend.CertificateSecret; name != "" {
		pair, err := t.stage.emissary.ClientCertificate(t.source, name, t.view)
		if err != nil {
			return fmt.Errorf("cannot authenticate to the backend: %w", err)
		}
		if pair != nil {
			c.TLS.Certificate, needs.Secrets = pair.Name, append(needs.Secrets, pair)
		}
	}
	return nil
}
