package evaluate

import (
	"bytes"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// collectSecrets rejects Secrets whose certificate became unusable, so that a failed renewal does not take a host offline.
// The compiler reports such an error on the objects that refer to the Secret. Other credentials never fall back, because a request
// with a revoked API key would pass.
func (f *Fallback) collectSecrets(in *round) {
	for o := range in.given.List(snapshot.KindSecret) {
		if x := f.rejections[o.Ref]; x != nil && (x.class != notRejected || x.previousFailed) {
			continue
		}
		previous := f.previousOf(o)
		if previous == nil || previous.Hash == o.Hash {
			continue
		}
		if err := in.checkRenewal(previous, o); err != nil {
			x := f.reject(in, o.Ref)
			x.markInvalid("the new certificate cannot be used: "+err.Error(), "")
			x.intactParts = in.servedParts(o.Ref)
		}
	}
}

// checkRenewal returns an error if the edit of a Secret damaged a part that the round may need.
func (in *round) checkRenewal(previous, next *snapshot.Object) error {
	if in.mayRead(emissary.UnusableKeyPair(next.Ref)) && !in.becameCABundle(next) {
		if err := emissary.CheckKeyPairRenewal(previous, next); err != nil {
			return err
		}
	}
	if in.mayRead(next.Ref) {
		return emissary.CheckCARenewal(previous, next)
	}
	return nil
}

// becameCABundle reports whether a Secret that is served has given up its key. Its previous version could trust a removed CA.
func (in *round) becameCABundle(o *snapshot.Object) bool {
	s, ok := o.Spec.(*snapshot.Secret)
	if !ok || s.Type == "kubernetes.io/tls" {
		return false
	}
	hasKey := len(s.Data["tls.key"]) > 0 || len(s.Data["key.pem"]) > 0
	return !hasKey && len(in.servedParts(o.Ref)) > 0
}

// mayRead is false if no translation of the round has read the reference.
func (in *round) mayRead(ref snapshot.Ref) bool { return in.compiler == nil || in.compiler.Reads(ref) }

// servedParts returns the names of the key pairs and CA bundles that the compiled configuration takes from a Secret.
func (in *round) servedParts(secret snapshot.Ref) (names []string) {
	for _, s := range in.result.Program.Secrets {
		if slices.Contains(s.Sources, secret) {
			names = append(names, s.Name)
		}
	}
	return names
}

// previousRestoresNoPart reports whether the previous version of a Secret only holds back the intact parts of the new one.
// Damage to an unused key pair must not keep a removed CA trusted.
func (in *round) previousRestoresNoPart(x *rejection) bool {
	isRestored := func(name string) bool { return !slices.Contains(x.intactParts, name) }
	return len(x.intactParts) > 0 && !slices.ContainsFunc(in.servedParts(x.ref), isRestored)
}

// renewedSecrets returns the edited Secrets behind a certificate that Envoy rejected, if they have a previous version. The unit's
// origins are only the objects that use the certificate.
func (f *Fallback) renewedSecrets(in *round, u *ir.Unit) (renewed []*rejection) {
	if u.Kind != ir.UnitSecret {
		return nil
	}
	secret := ir.Find(in.result.Program.Secrets, u.Name)
	if secret == nil || hasRevocationList(secret) { // The previous list would admit the clients that the edit revokes.
		return nil
	}
	for _, ref := range secret.Sources {
		o := object.Get(in.given, ref)
		if o == nil || ref.GroupKind() != snapshot.KindSecret {
			continue
		}
		if previous := f.previousOf(o); previous == nil || previous.Hash == o.Hash {
			continue
		}
		if x := f.reject(in, ref); x.isCompiled() && x.hasUsablePrevious() {
			renewed = append(renewed, x)
		}
	}
	return renewed
}

func hasRevocationList(s *ir.Secret) bool {
	return len(s.CRL) > 0 || bytes.Contains(s.CA, []byte("X509 CRL"))
}
