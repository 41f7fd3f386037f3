package evaluate

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"

	"github.com/chancery-gateway/chancery/snapshot"
)

// collectSecrets rejects Secrets whose certificate became unusable, so that a failed renewal does not take a host offline.
// The compiler reports such an error on the objects that refer to the Secret.
func (f *Fallback) collectSecrets(in *round) {
	for o := range in.given.List(snapshot.KindSecret) {
		was := f.previousOf(o)
		rejected := f.rejections[o.Ref] != nil && f.rejections[o.Ref].class != 0 // a rejection has no class while it is evaluated again
		if was == nil || was.Hash == o.Hash || rejected {
			continue
		}
		if err := material(o); err != nil && material(was) == nil {
			x := f.reject(in, o.Ref)
			x.rejectedBy("the new certificate cannot be used: "+err.Error(), "")
			x.optional = false
		}
	}
}

type plain string

func (p plain) Error() string { return string(p) }

// material checks what a Secret holds for TLS.
func material(o *snapshot.Object) error {
	s, ok := o.Spec.(*snapshot.Secret)
	if !ok {
		return plain("it is not a Secret")
	}
	if len(s.Data["tls.key"]) > 0 || s.Type == "kubernetes.io/tls" {
		if _, err := tls.X509KeyPair(s.Data["tls.crt"], s.Data["tls.key"]); err != nil {
			return plain(err.Error())
		}
		return nil
	}
	for _, name := range []string{"tls.crt", "ca.crt"} {
		block, _ := pem.Decode(s.Data[name])
		if block == nil {
			continue
		}
		if _, err := x509.ParseCertificate(block.Bytes); err != nil {
			return plain(name + " holds no valid certificate")
		}
		return nil
	}
	return plain("it holds no certificate")
}
