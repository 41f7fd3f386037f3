package tlssecret

import "github.com/chancery-gateway/chancery/translators/ir"

// SystemCAName names the result of SystemCA.
const SystemCAName = "gateway/system/ca"

// SystemCA returns the Secret with the CAs of Envoy's machine.
func SystemCA(origins []ir.Origin) *ir.Secret {
	return &ir.Secret{Name: SystemCAName, CAFile: "/etc/ssl/certs/ca-certificates.crt", Origins: origins}
}
