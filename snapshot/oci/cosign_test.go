package oci

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"slices"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

func TestECDSASignatureUsesSHA256OrTheHashOfItsCurve(t *testing.T) {
	for _, c := range []struct {
		curve   elliptic.Curve
		hash    crypto.Hash
		isValid bool
	}{
		{elliptic.P256(), crypto.SHA256, true},
		{elliptic.P384(), crypto.SHA384, true},
		{elliptic.P521(), crypto.SHA512, true},
		{elliptic.P384(), crypto.SHA256, true},
		{elliptic.P521(), crypto.SHA256, true},
		{elliptic.P256(), crypto.SHA512, false},
	} {
		key, err := ecdsa.GenerateKey(c.curve, rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		hash := c.hash.New()
		hash.Write([]byte("payload"))
		signature, err := ecdsa.SignASN1(rand.Reader, key, hash.Sum(nil))
		if err != nil {
			t.Fatal(err)
		}
		e := Envelope{Payload: []byte("payload"), Signatures: []Signature{{signature}}}
		if e.signedBy(key.Public()) != c.isValid {
			t.Errorf("%s with %s: want valid = %t", c.curve.Params().Name, c.hash, c.isValid)
		}
		e.Payload = []byte("edited")
		if e.signedBy(key.Public()) {
			t.Errorf("%s with %s: an edited payload is accepted", c.curve.Params().Name, c.hash)
		}
	}
}

func TestAttestationsDisplaceNoSignature(t *testing.T) {
	referrers := func(count int, predicate string) []v1.Descriptor {
		return slices.Repeat([]v1.Descriptor{{Annotations: map[string]string{annotationPredicate: predicate}}}, count)
	}
	attestations := referrers(1000, "https://cosign.sigstore.dev/attestation/vuln/v1")
	got := signatureCandidates(slices.Concat(attestations, referrers(40, ""), referrers(1, predicateSignature)))
	if len(got) != 41 || got[0].Annotations[annotationPredicate] != predicateSignature {
		t.Errorf("got %d candidates, want the signature and then the 40 referrers without a mark", len(got))
	}
	if got := signatureCandidates(referrers(1000, "")); len(got) != maxReferrers {
		t.Errorf("got %d requests, want %d", len(got), maxReferrers)
	}
}
