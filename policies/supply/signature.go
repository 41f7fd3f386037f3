package supply

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/open-policy-agent/opa/v1/bundle"
	"github.com/open-policy-agent/opa/v1/util"
)

// Key is what signatures are checked with.
type Key struct {
	// ID is the name of the key. PEM holds one or more public keys, any of which may have signed, or an HMAC secret.
	ID, PEM string
	// File, if set, is the file of PEM. A Watcher follows its changes.
	File string
	// Scope must equal the scope claim of the signature. It is empty for a signature without one.
	Scope string
}

const signatures = ".signatures.json"

// algorithm returns the signature algorithm that goes with a key, so that no signature can choose a weaker one.
func algorithm(text string) (string, error) {
	block, _ := pem.Decode([]byte(text))
	if block == nil {
		return "", errors.New("the key is not valid PEM")
	}
	kind := block.Type
	if kind == "PUBLIC KEY" {
		k, err := x509.ParsePKIXPublicKey(block.Bytes)
		if err != nil {
			return "", err
		}
		kind = fmt.Sprintf("%T", k)
	} else if kind == "PRIVATE KEY" {
		k, err := x509.ParsePKCS8PrivateKey(block.Bytes)
		if err != nil {
			return "", err
		}
		kind = fmt.Sprintf("%T", k)
	}
	switch {
	case strings.Contains(strings.ToLower(kind), "rsa"):
		return "RS256", nil
	case strings.Contains(strings.ToLower(kind), "ec"):
		return "ES256", nil
	}
	return "", errors.New("unsupported key type; must be RSA or EC P-256")
}

// verificationAlgorithm returns the algorithm that a signature names if it belongs to the key's family. A public key is never
// used as an HMAC secret.
func verificationAlgorithm(key, named string) (string, error) {
	if strings.HasPrefix(named, "HS") && strings.TrimSpace(key) != "" && !strings.Contains(key, "-----") && utf8.ValidString(key) {
		return named, nil
	}
	alg, err := algorithm(key)
	if err == nil && (strings.HasPrefix(named, alg[:2]) || alg == "RS256" && strings.HasPrefix(named, "PS")) {
		return named, nil
	}
	return alg, err
}

// alternatives returns each key of k.PEM.
func (k Key) alternatives() (keys []string) {
	for block, rest := pem.Decode([]byte(k.PEM)); block != nil; block, rest = pem.Decode(rest) {
		keys = append(keys, string(pem.EncodeToMemory(block)))
	}
	if len(keys) == 0 { // an HMAC secret
		return []string{k.PEM}
	}
	return keys
}

// signedFiles returns the files that a signature lists, if one of the keys made it with the named algorithm.
func (k Key) signedFiles(config bundle.SignaturesConfig, named string) (map[string]bundle.FileInfo, error) {
	var first error
	for _, key := range k.alternatives() {
		alg, err := verificationAlgorithm(key, named)
		if err != nil {
			first = cmp.Or(first, fmt.Errorf("the verification key: %w", err))
			continue
		}
		keys := map[string]*bundle.KeyConfig{k.ID: {Key: key, Algorithm: alg}}
		signed, err := bundle.VerifyBundleSignature(config, bundle.NewVerificationConfig(keys, k.ID, k.Scope, nil))
		if err == nil {
			return signed, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

// verify checks that the key signed the files, either as an image with cosign or as an OPA bundle. k and image may be nil.
// The signature can leave out the hidden directories, as that of an archive's directory does.
func (k *Key) verify(t tree, image *bundleImage) (hasUnsignedHidden bool, err error) {
	if k == nil || image.isSigned(t, *k) {
		return false, nil
	}
	err = t.verify(*k)
	if err != nil && t.visible().verify(*k) == nil {
		return true, nil
	}
	if err != nil && image != nil {
		err = fmt.Errorf("the image has no cosign signature by the key, and %w", err)
	}
	return false, err
}

// verify checks that the key signed every file, and that no signed policy file is missing.
func (t tree) verify(k Key) error {
	if k.ID == "" {
		return errors.New("the verification key has no id")
	}
	text, ok := t[signatures]
	if !ok {
		return errors.New("it has no " + signatures)
	}
	var config bundle.SignaturesConfig
	if err := json.Unmarshal(text, &config); err != nil {
		return fmt.Errorf("%s: %w", signatures, err)
	}
	if len(config.Signatures) != 1 {
		return fmt.Errorf("%s must have one signature, found %d", signatures, len(config.Signatures))
	}
	signer, named, scope := describeSignature(config.Signatures[0])
	if signer != "" && signer != "default" && signer != k.ID { // OPA writes "default" for a key without a name
		return fmt.Errorf("it is signed with key %q, not %q", signer, k.ID)
	}
	if scope != k.Scope {
		return fmt.Errorf("the signature has scope %q, but --policy-key-scope is %q", scope, k.Scope)
	}
	signed, err := k.signedFiles(config, named)
	if err != nil {
		return err
	}
	if err := t.checkExpansion(); err != nil {
		return err
	}
	files := map[string]bundle.FileInfo{}
	for name, file := range signed {
		if name = cleanName(name); wanted(name) || name == bundle.WasmFile {
			files[name] = file
		}
	}
	for _, name := range t.names() {
		if name == signatures {
			continue
		}
		if err := bundle.VerifyBundleFile(name, *bytes.NewBuffer(t[name]), files); err != nil {
			return err
		}
	}
	if len(files) > 0 {
		return fmt.Errorf("signed files are missing: %s", strings.Join(slices.Sorted(maps.Keys(files)), ", "))
	}
	return nil
}

// describeSignature returns the key ID, algorithm and scope that an unverified signature names.
func describeSignature(token string) (keyID, alg, scope string) {
	var fields struct {
		Algorithm string `json:"alg"`
		Header    string `json:"kid"`
		Claim     string `json:"keyid"`
		Scope     string `json:"scope"`
	}
	for _, part := range strings.SplitN(token, ".", 3)[:min(2, strings.Count(token, "."))] {
		if text, err := base64.RawURLEncoding.DecodeString(part); err != nil || json.Unmarshal(text, &fields) != nil {
			return "", "", "" // verification reports the malformed token
		}
	}
	return cmp.Or(fields.Header, fields.Claim), fields.Algorithm, fields.Scope
}

// Sign returns the .signatures.json of a folder, made with the private key (PEM).
func Sign(root, privateKey, id string) ([]byte, error) {
	alg, err := algorithm(privateKey)
	if err != nil {
		return nil, err
	}
	t, err := readDir(root)
	if err == nil {
		err = t.checkExpansion()
	}
	if err != nil {
		return nil, err
	}
	hasher, err := bundle.NewSignatureHasher(bundle.SHA256)
	if err != nil {
		return nil, err
	}
	var files []bundle.FileInfo
	for _, name := range t.names() {
		if name == signatures {
			continue
		}
		var value any = t[name]
		if bundle.IsStructuredDoc(name) {
			if err := util.Unmarshal(t[name], &value); err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
		}
		sum, err := hasher.HashFile(value)
		if err != nil {
			return nil, err
		}
		files = append(files, bundle.NewFile(name, hex.EncodeToString(sum), bundle.SHA256.String()))
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("%s has no policies", root)
	}
	token, err := bundle.GenerateSignedToken(files, bundle.NewSigningConfig(privateKey, alg, ""), id)
	if err != nil {
		return nil, err
	}
	return json.MarshalIndent(map[string]any{"signatures": []string{token}}, "", "  ")
}
