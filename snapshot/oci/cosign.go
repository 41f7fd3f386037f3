package oci

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

const (
	annotationSignature = "dev.cosignproject.cosign/signature"
	annotationPredicate = "dev.sigstore.bundle.predicateType"
	mediaBundle         = "application/vnd.dev.sigstore.bundle"
	payloadStatement    = "application/vnd.in-toto+json"
	predicateSignature  = "https://sigstore.dev/cosign/sign/v1"
	maxSignatures       = 32
	// maxReferrers bounds the requests to a registry that lists no annotations, where each referrer can be a signature.
	maxReferrers = 256
)

// Signatures are the cosign signatures of an image, with everything that is needed to verify them offline.
type Signatures struct {
	// Manifests lead from the signed digest to the layers.
	Manifests [][]byte   `json:"manifests"`
	Envelopes []Envelope `json:"envelopes"`
}

// Envelope is a DSSE envelope. Without PayloadType it holds a "simple signing" payload, which is signed as it is.
type Envelope struct {
	Payload     []byte      `json:"payload"`
	PayloadType string      `json:"payloadType,omitempty"`
	Signatures  []Signature `json:"signatures"`
}

// Signature is one signature of an Envelope.
type Signature struct {
	Value []byte `json:"sig"`
}

// Signatures fetches the image's cosign signatures from the signature tag (cosign 2) and from referring Sigstore bundles
// (cosign 3). It returns nil if there are none.
func (i *Image) Signatures() (*Signatures, error) {
	r := i.registry
	if r == nil {
		return nil, nil
	}
	s := &Signatures{Manifests: i.manifests}
	failed := s.add(r.image(r.ref.Context().Tag(i.Digest.Algorithm + "-" + i.Digest.Hex + ".sig")))
	var referrers *v1.IndexManifest
	index, err := remote.Referrers(r.byDigest(i.Digest), r.options...)
	if err == nil {
		referrers, err = index.IndexManifest()
	}
	if err == nil {
		for _, d := range signatureCandidates(referrers.Manifests) {
			if len(s.Envelopes) == maxSignatures {
				break
			}
			failed = errors.Join(failed, s.add(r.image(r.byDigest(d.Digest))))
		}
	}
	if len(s.Envelopes) == 0 {
		return nil, errors.Join(failed, err)
	}
	return s, nil
}

// signatureCandidates returns the referrers that are marked as signatures, and then those without a mark. Scanners attach a new
// attestation with each run, which must not displace a signature.
func signatureCandidates(referrers []v1.Descriptor) []v1.Descriptor {
	var marked, unmarked []v1.Descriptor
	for _, d := range referrers {
		switch d.Annotations[annotationPredicate] {
		case predicateSignature:
			marked = append(marked, d)
		case "":
			unmarked = append(unmarked, d)
		}
	}
	candidates := append(marked, unmarked...)
	return candidates[:min(len(candidates), maxReferrers)]
}

// add collects the signatures in the result of a pull.
func (s *Signatures) add(image *Image, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, layer := range image.Layers[:min(len(image.Layers), maxSignatures)] {
		simple, _ := base64.StdEncoding.DecodeString(layer.Annotations[annotationSignature])
		if len(simple) == 0 && !strings.HasPrefix(string(layer.MediaType), mediaBundle) || len(s.Envelopes) == maxSignatures {
			continue
		}
		data, err := image.Read(layer, maxManifest)
		if err != nil {
			return err
		}
		var bundle struct {
			Envelope Envelope `json:"dsseEnvelope"`
		}
		if len(simple) > 0 {
			s.Envelopes = append(s.Envelopes, Envelope{Payload: data, Signatures: []Signature{{simple}}})
		} else if json.Unmarshal(data, &bundle) == nil && bundle.Envelope.subject() != "" {
			s.Envelopes = append(s.Envelopes, bundle.Envelope)
		}
	}
	return nil
}

// Covers reports whether key signed an image that has a layer with this content. No transparency log is consulted.
func (s *Signatures) Covers(key crypto.PublicKey, layer []byte) bool {
	if s == nil || len(s.Manifests) == 0 {
		return false
	}
	digest := digestOf(layer)
	for _, text := range slices.Backward(s.Manifests) {
		var m manifest
		if json.Unmarshal(text, &m) != nil || !slices.ContainsFunc(append(m.Layers, m.Manifests...), func(d Descriptor) bool { return d.Digest == digest }) {
			return false
		}
		digest = digestOf(text)
	}
	return slices.ContainsFunc(s.Envelopes, func(e Envelope) bool { return e.subject() == digest.String() && e.signedBy(key) })
}

// subject returns the digest of the image that the payload signs. It returns "" for other payloads, such as attestations.
func (e Envelope) subject() string {
	var p struct {
		Critical struct {
			Type  string
			Image map[string]string
		}
		PredicateType string
		Subject       []struct{ Digest map[string]string }
	}
	switch {
	case json.Unmarshal(e.Payload, &p) != nil:
	case e.PayloadType == "" && p.Critical.Type == "cosign container image signature":
		return p.Critical.Image["docker-manifest-digest"]
	case e.PayloadType == payloadStatement && p.PredicateType == predicateSignature && len(p.Subject) == 1:
		return "sha256:" + p.Subject[0].Digest["sha256"]
	}
	return ""
}

func (e Envelope) signedBy(key crypto.PublicKey) bool {
	message := e.Payload
	if e.PayloadType != "" {
		message = fmt.Appendf(nil, "DSSEv1 %d %s %d %s", len(e.PayloadType), e.PayloadType, len(e.Payload), e.Payload)
	}
	sum, long := sha256.Sum256(message), sha512.Sum512(message)
	return slices.ContainsFunc(e.Signatures[:min(len(e.Signatures), maxSignatures)], func(s Signature) bool {
		switch key := key.(type) {
		case *ecdsa.PublicKey:
			// Older signers use SHA-256 for every curve.
			return ecdsa.VerifyASN1(key, sum[:], s.Value) || ecdsa.VerifyASN1(key, digestForCurve(key, message), s.Value)
		case *rsa.PublicKey:
			return rsa.VerifyPKCS1v15(key, crypto.SHA256, sum[:], s.Value) == nil
		case ed25519.PublicKey:
			return ed25519.Verify(key, message, s.Value) || ed25519.VerifyWithOptions(key, long[:], s.Value, &ed25519.Options{Hash: crypto.SHA512}) == nil
		}
		return false
	})
}

// digestForCurve uses the hash that Sigstore's algorithm registry pairs with the key's curve.
func digestForCurve(key *ecdsa.PublicKey, message []byte) []byte {
	hash := sha256.New()
	switch key.Curve {
	case elliptic.P384():
		hash = sha512.New384()
	case elliptic.P521():
		hash = sha512.New()
	}
	hash.Write(message)
	return hash.Sum(nil)
}
