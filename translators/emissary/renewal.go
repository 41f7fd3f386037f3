package emissary

import (
	"fmt"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/cabundle"
)

// CheckRenewal returns an error if the previous version of a Secret has a key pair or CA bundle that the front ends can use, and
// the next version does not. mayBeCA is true if the next version can be meant as a CA bundle, which needs no key.
func CheckRenewal(previous, next *snapshot.Object, mayBeCA bool) error {
	before, wasSecret := previous.Spec.(*snapshot.Secret)
	after, isSecret := next.Spec.(*snapshot.Secret)
	if !wasSecret || !isSecret {
		return nil
	}
	name := secretName{next.Namespace, next.Name}
	// If the key pair is unusable in both versions, the Secret can serve only as a CA bundle.
	isOnlyCA := mayBeCA && checkKeyPair(before, name) != nil && checkKeyPair(after, name) != nil
	if isOnlyCA && hasKey(before) && checkCAEntry(before, name) == nil {
		if err := checkCAEntry(after, name); err != nil {
			return err
		}
	}
	check := checkCABundle
	if hasKey(before) && !isOnlyCA {
		check = checkKeyPair
	}
	if check(before, name) != nil {
		return nil
	}
	// A backend's client certificate is optional, so a Secret can give it up although its CA is not in use.
	isCA := mayBeCA || hasOnlyCA(after)
	if isCA && !hasKey(after) && after.Type != "kubernetes.io/tls" {
		check = checkCABundle
	}
	return check(after, name)
}

func hasKey(s *snapshot.Secret) bool {
	_, key := keyPairOf(s)
	return len(key) > 0
}

// hasOnlyCA is false if tls.crt is empty, because that is the result of a failed renewal.
func hasOnlyCA(s *snapshot.Secret) bool {
	_, hasCertificate := s.Data["tls.crt"]
	return !hasCertificate && len(s.Data["ca.crt"]) > 0
}

func checkKeyPair(s *snapshot.Secret, name secretName) error {
	if pair := parsePair(keyPairOf(s)); pair.code != nil {
		return newSecretError(pair.code, pair.text, name)
	}
	return nil
}

// checkCAEntry checks only ca.crt, which is the entry that Gateway API reads. checkCABundle prefers tls.crt.
func checkCAEntry(s *snapshot.Secret, name secretName) error {
	return checkCABundle(&snapshot.Secret{Data: map[string][]byte{"ca.crt": s.Data["ca.crt"]}}, name)
}

func checkCABundle(s *snapshot.Secret, name secretName) error {
	// An expired bundle is usable too, so neither the time nor the warning matters.
	bundle, _ := cabundle.Certificates(caBundleOf(s), time.Time{}, &snapshot.View{})
	if _, err := parseCertificates(bundle); err != nil {
		return fmt.Errorf("the CA certificate (ca.crt or tls.crt) of Secret %s %w", name, err)
	}
	return nil
}
