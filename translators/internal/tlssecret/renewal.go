package tlssecret

import (
	"fmt"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/cabundle"
)

// KindKeyPair has no objects. A translation reads it to record that it needs the key pair of a Secret, and cannot use it.
var KindKeyPair = snapshot.GroupKind{Group: "chancery.dev/unusable", Kind: "KeyPair"}

// UnusableKeyPair returns the reference that a translation reads if it fails for the key pair of the Secret.
func UnusableKeyPair(secret snapshot.Ref) snapshot.Ref {
	return snapshot.Ref{Group: KindKeyPair.Group, Kind: KindKeyPair.Kind, Namespace: secret.Namespace, Name: secret.Name}
}

// CheckKeyPairRenewal returns an error if the previous version of a Secret has a usable key pair, and the next version does not.
func CheckKeyPairRenewal(previous, next *snapshot.Object) error {
	return checkRenewal(previous, next, checkKeyPair)
}

// CheckCARenewal is CheckKeyPairRenewal for the CA bundle. A version with a usable key pair passes, so that a certificate's renewal
// is never held back.
func CheckCARenewal(previous, next *snapshot.Object) error {
	if checkKeyPair(next) == nil {
		return nil
	}
	if err := checkRenewal(previous, next, checkCABundle); err != nil {
		return err
	}
	return checkRenewal(previous, next, checkCAEntry)
}

func checkRenewal(previous, next *snapshot.Object, check func(*snapshot.Object) error) error {
	if check(previous) != nil {
		return nil
	}
	return check(next)
}

func checkKeyPair(o *snapshot.Object) error {
	if pair := parsePair(KeyPairOf(contentOf(o))); pair.Code != nil {
		return fmt.Errorf(pair.Text, o.Namespace+"/"+o.Name)
	}
	return nil
}

// checkCABundle checks the entry that Emissary's resources read, which is tls.crt if the Secret has both.
func checkCABundle(o *snapshot.Object) error { return checkAnchors(o, CABundleOf(contentOf(o))) }

// checkCAEntry checks the entry that all other resources read.
func checkCAEntry(o *snapshot.Object) error { return checkAnchors(o, contentOf(o).Data["ca.crt"]) }

func checkAnchors(o *snapshot.Object, text []byte) error {
	// An expired bundle is usable too, so neither the time nor the warning matters.
	bundle, _ := cabundle.Certificates(text, time.Time{}, &snapshot.View{})
	if err := cabundle.Validate(bundle); err != nil {
		return fmt.Errorf("the CA certificate (ca.crt or tls.crt) of Secret %s %w", o.Namespace+"/"+o.Name, err)
	}
	return nil
}

func contentOf(o *snapshot.Object) *snapshot.Secret {
	if s, ok := o.Spec.(*snapshot.Secret); ok {
		return s
	}
	return &snapshot.Secret{}
}
