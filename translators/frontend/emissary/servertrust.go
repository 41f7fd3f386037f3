package emissary

import (
	"cmp"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/tlssecret"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// serverTrust selects the CAs that verify an https server of the ConfigMap chancery-defaults.
type serverTrust struct {
	// secret is in the ConfigMap's namespace. Without it, the system's CAs apply. path is the field that names it.
	secret, path string
}

func (r defaultsReader) serverTrust() *serverTrust {
	var ref struct {
		Name string `json:"name"`
	}
	if r.decode("caSecretRef", &ref) && ref.Name == "" {
		r.invalid("caSecretRef", "the name is missing", "write {name: NAME} with a Secret in Chancery's namespace")
	}
	return &serverTrust{secret: ref.Name, path: r.path + ".caSecretRef"}
}

// trustOf returns nil unless the object is the ConfigMap. Emissary's kinds verify a server only through a TLSContext.
func (l *translation) trustOf(section string) *serverTrust {
	if l.o.GroupKind() != snapshot.KindConfigMap {
		return nil
	}
	return l.set.defaults.trust[section]
}

// verify makes a cluster with TLS check the server's certificate and name.
func (l *translation) verify(c *ir.Cluster, trust *serverTrust) {
	c.TLS.VerifySAN = []string{cmp.Or(c.TLS.SNI, strings.TrimSuffix(c.Host, "."))}
	if trust.secret == "" {
		system := tlssecret.SystemCA(l.origins())
		l.addSecret(system)
		c.TLS.Validation = system.Name
		return
	}
	name, _, err := l.caCertificates(secretName{l.o.Namespace, trust.secret}, nil)
	if err != nil {
		l.fail(err.code, trust.path, err.text+"; the server is not called", "store the PEM certificates of the CA under ca.crt")
	}
	c.TLS.Validation = name
}
