package wasmroutes

import (
	"fmt"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

type clientCertificate struct {
	Secret          string `json:"secret"`
	Optional        bool   `json:"optional,omitempty"`
	AcceptUntrusted bool   `json:"acceptUntrusted,omitempty"`
}

// readCA returns the CA certificates of a Secret, and warns if some are left out.
func (t *translation) readCA(name string) (*ir.Secret, error) {
	ca, err := t.stage.emissary.ClientCA(t.source, name, t.view)
	if err == nil && len(ca.CA) < len(t.view.Get(snapshot.KindSecret, t.source.Namespace, name).Spec.(*snapshot.Secret).Data["ca.crt"]) {
		t.diagnostics = append(t.diagnostics, t.source.About(snapshot.Warning, CodeUnresolved, "",
			"key ca.crt of Secret "+name+" has an invalid certificate; only the valid certificates are trusted", ""))
	}
	return ca, err
}

// requireCertificates makes the TLS hosts of an Ingress ask for client certificates, and records the routes that depend on that.
func (t *translation) requireCertificates() {
	f := t.fragments
	t.clientCA = map[string]string{}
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
				t.clientCA[r.Route.Name] = ca.Name
			}
		}
	}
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
