package evaluate

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"

	"github.com/chancery-gateway/chancery/snapshot"
)

// collectSecrets rejects Secrets whose certificate became unusable, so that a failed renewal does not take a host offline.
// The compiler reports such an error on the objects that refer to the Secret. Other credentials never fall back, because a request
// with a revoked API key would pass.
func (f *Fallback) collectSecrets(in *round) {
	for o := range in.given.List(snapshot.KindSecret) {
		if x := f.rejections[o.Ref]; x != nil && x.class != notRejected {
			continue
		}
		previous := f.previousOf(o)
		if previous == nil || previous.Hash == o.Hash {
			continue
		}
		if err := checkCertificate(o); err != nil && checkCertificate(previous) == nil {
			f.reject(in, o.Ref).markInvalid("the new certificate cannot be used: "+err.Error(), "")
		}
	}
}

// checkCertificate returns an error unless a Secret holds a usable key pair or CA certificate.
func checkCertificate(o *snapshot.Object) error {
	s, ok := o.Spec.(*snapshot.Secret)
	if !ok {
		return errors.New("it is not a Secret")
	}
	if len(s.Data["tls.key"]) > 0 || s.Type == "kubernetes.io/tls" {
		_, err := tls.X509KeyPair(s.Data["tls.crt"], s.Data["tls.key"])
		return err
	}
	for _, name := range []string{"tls.crt", "ca.crt"} {
		block, _ := pem.Decode(s.Data[name])
		if block == nil {
			continue
		}
		if _, err := x509.ParseCertificate(block.Bytes); err != nil {
			return errors.New(name + " holds no valid certificate")
		}
		return nil
	}
	return errors.New("it holds no certificate")
}
