package assume

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/input/objects"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/input/references"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// suppliers are the kinds whose controllers create a Secret. The first of the fields that is set names the Secret;
// otherwise it has the name of the object.
var suppliers = []struct {
	group, kind, program string
	fields               []string
}{
	{"cert-manager.io", "Certificate", "cert-manager", []string{"secretName"}},
	{"bitnami.com", "SealedSecret", "Sealed Secrets", []string{"template.metadata.name"}},
	{"external-secrets.io", "ExternalSecret", "External Secrets", []string{"target.name"}},
	{"external-secrets.io", "ClusterExternalSecret", "External Secrets", []string{"externalSecretSpec.target.name", "externalSecretName"}},
	{"isindir.github.com", "SopsSecret", "SOPS", []string{"secretTemplates.name"}},
}

// secretUsers are the kinds that refer to Secrets or ConfigMaps.
var secretUsers = []snapshot.GroupKind{
	ingress.Kind, api.KindGateway, api.KindListenerSet, api.KindBackendTLSPolicy, v3alpha1.KindHost, v3alpha1.KindTLSContext, v1alpha1.KindRoutePolicy,
}

// usedReferences returns the Secrets and ConfigMaps that the objects of a snapshot refer to, and a diagnostic for each
// Secret that an Ingress or Gateway in a file requests from cert-manager.
func usedReferences(s *snapshot.Snapshot) (used map[snapshot.Ref]bool, requested []snapshot.Diagnostic) {
	used = map[snapshot.Ref]bool{}
	for _, kind := range secretUsers {
		for o := range s.List(kind) {
			// This is more lenient than issuedSecrets, because a Secret that cert-manager skips may come from elsewhere.
			asksForCertificates := hasIssuer(s, o) || asksForACME(o)
			issued := asksForCertificates && o.Source.Position.File != "" && o.Group != snapshot.EmissaryGroup
			for _, r := range references.ListenerCAs(s, o) {
				used[r.To] = r.To.GroupKind() == snapshot.KindSecret || r.To.GroupKind() == snapshot.KindConfigMap
			}
			for _, r := range references.Of(o) {
				if k := r.To.GroupKind(); k == snapshot.KindSecret || k == snapshot.KindConfigMap {
					used[r.To] = true
				}
				if issued && r.To.GroupKind() == snapshot.KindSecret && r.To.Namespace == o.Namespace && !strings.HasPrefix(r.Path, "spec.tls.") {
					requested = append(requested, files.Pending(r.To.Namespace, r.To.Name, "cert-manager", o.Source.Position))
				}
			}
		}
	}
	return used, requested
}

// suppliedSecrets returns a diagnostic for each Secret that a supplier will create.
func suppliedSecrets(s *snapshot.Snapshot, used map[snapshot.Ref]bool) (pending []snapshot.Diagnostic) {
	for _, supplier := range suppliers {
		for o := range s.List(snapshot.GroupKind{Group: supplier.group, Kind: supplier.kind}) {
			var names []string
			for _, field := range supplier.fields {
				if names == nil {
					names = references.Names(o, field)
				}
			}
			if names == nil {
				names = []string{o.Name}
			}
			for _, name := range names {
				pending = append(pending, files.Pending(cmp.Or(o.Namespace, "default"), name, supplier.program, o.Source.Position))
			}
			if o.Namespace != "" {
				continue
			}
			// The supplier is cluster-wide, or gets its namespace when it is deployed.
			for r := range used {
				if r.GroupKind() == snapshot.KindSecret && slices.Contains(names, r.Name) {
					pending = append(pending, files.Pending(r.Namespace, r.Name, supplier.program, o.Source.Position))
				}
			}
		}
	}
	return pending
}

// withPlaceholders adds a placeholder for each Secret that is in use and pending, or hidden by RBAC, so that everything that
// depends on it is still checked. The result must never be served.
func (r *Revision) withPlaceholders() (*snapshot.Snapshot, error) {
	s := r.read
	used, requested := usedReferences(s)
	var found []snapshot.Diagnostic
	expected := map[snapshot.Ref]string{} // to the digest of what is known about the content
	for _, d := range slices.Concat(s.Findings(), suppliedSecrets(s, used), requested) {
		if d.Code == files.PendingSecret {
			if _, repeated := expected[d.Object]; repeated || objects.Get(s, d.Object) != nil {
				continue
			}
			expected[d.Object] = d.Digest
			used[d.Object] = used[d.Object] || r.hasModules() // the objects that a Wasm module generates may use any Secret
		}
		found = append(found, d)
	}
	var put []*snapshot.Object
	for ref, isUsed := range used {
		version, isPending := expected[ref]
		isHidden := objects.Get(s, ref) == nil && r.visibility.hides(ref)
		needsPlaceholder := isPending || isHidden
		if !isUsed || !needsPlaceholder {
			continue
		}
		doc, err := placeholder(ref, version)
		if err != nil {
			return nil, err
		}
		put = appendAssumed(put, doc)
	}
	return objects.Derive(s, put, nil, found), nil
}

// assumedSecrets returns a placeholder for each Secret that is in use, although nothing in the input creates it. It also replaces
// the unusable Secrets, which often have test values or are filled in the cluster.
func (r *Revision) assumedSecrets(compiled *snapshot.Snapshot, unusable []snapshot.Ref) (put []*snapshot.Object, err error) {
	for _, ref := range r.unchangedInFiles(unusable) {
		doc, err := placeholder(ref, "")
		if err != nil {
			return nil, err
		}
		put = appendAssumed(put, doc)
	}
	missing := map[snapshot.Ref]bool{}
	for _, kind := range secretUsers {
		for _, o := range slices.AppendSeq(slices.Collect(r.List(kind)), compiled.List(kind)) {
			for _, to := range references.Missing(r.Snapshot, o) {
				if to.To.GroupKind() == snapshot.KindSecret {
					missing[to.To] = true
				}
			}
			for _, ca := range references.ListenerCAs(compiled, o) {
				if ca.To.GroupKind() == snapshot.KindSecret && objects.Get(r.Snapshot, ca.To) == nil {
					missing[ca.To] = true
				}
			}
			for _, secret := range AnnotatedSecrets(o) {
				if r.hasModules() && objects.Get(r.Snapshot, secret) == nil {
					missing[secret] = true
				}
			}
		}
	}
	for ref := range missing {
		o, mayAssume := r.inherited(ref)
		switch {
		case o != nil:
			put = append(put, o)
		case mayAssume:
			doc, err := placeholder(ref, "")
			if err != nil {
				return nil, err
			}
			put = appendAssumed(put, doc)
		}
	}
	return put, nil
}

// AnnotatedSecrets returns the Secrets of annotations such as auth-secret, which a Wasm module applies.
func AnnotatedSecrets(o *snapshot.Object) (secrets []snapshot.Ref) {
	for key, value := range o.Annotations {
		if namespace, name := path.Split(strings.TrimSpace(value)); strings.HasSuffix(key, "secret") && name != "" {
			secrets = append(secrets, snapshot.Ref{Kind: snapshot.KindSecret.Kind, Namespace: cmp.Or(strings.TrimSuffix(namespace, "/"), o.Namespace), Name: name})
		}
	}
	return secrets
}

// unchangedInFiles returns the Secrets from files that all revisions use with the same content. An edit that repairs or replaces a
// Secret really opens its routes.
func (r *Revision) unchangedInFiles(secrets []snapshot.Ref) []snapshot.Ref {
	if len(secrets) == 0 {
		return nil
	}
	secrets = slices.Clone(secrets)
	for _, other := range r.all {
		used, _ := usedReferences(other.read)
		secrets = slices.DeleteFunc(secrets, func(ref snapshot.Ref) bool {
			own, theirs := objects.Get(r.read, ref), objects.Get(other.read, ref)
			if own == nil || theirs == nil || !used[ref] {
				return true
			}
			return own.Source.Position.File == "" || own.Hash != theirs.Hash
		})
	}
	return secrets
}

// placeholder returns the document of a Secret or ConfigMap that has a throwaway value for each key that Chancery reads.
func placeholder(ref snapshot.Ref, version string) (plain.Object, error) {
	data, err := placeholderData(ref.String() + " " + version)
	if err != nil {
		return nil, fmt.Errorf("creating a placeholder certificate: %w", err)
	}
	doc := plain.Object{"apiVersion": "v1", "kind": ref.Kind, "metadata": plain.Object{"namespace": ref.Namespace, "name": ref.Name}}
	if ref.GroupKind() == snapshot.KindSecret {
		credentials := placeholderCredentials(data["tls.key"])
		credentials[v1alpha1.KeyClientID] = "assumed-" + ref.Namespace + "." + ref.Name // Reports print it, so it is not random.
		doc["data"], doc["stringData"] = data, credentials
	} else {
		doc["data"] = plain.Object{"ca.crt": string(data["ca.crt"]), api.KeyClientSettings: ""}
	}
	return doc, nil
}

// placeholderCredentials derives a value of each format from random bytes.
func placeholderCredentials(random []byte) map[string]string {
	sum := sha256.Sum256(random)
	token := base64.RawURLEncoding.EncodeToString(sum[:])
	users := "placeholder:{SHA}" + base64.StdEncoding.EncodeToString(sum[:20])
	return map[string]string{
		v1alpha1.KeyClientSecret: token,
		v1alpha1.KeyHeaderValue:  token,
		v1alpha1.KeyAPIKeys:      "placeholder:" + token,
		v1alpha1.KeyHtpasswd:     users,
		"auth":                   users, // the key of ingress-nginx
		v1alpha1.KeyJWKS:         `{"keys":[{"kty":"oct","alg":"HS256","k":"` + token + `"}]}`,
	}
}

// placeholders maps the name and version of an object to the function that returns its content.
var placeholders sync.Map

// placeholderData returns the same content for an object on both sides of a diff. Objects differ from each other, so that
// the diff detects a switch to another CA.
func placeholderData(key string) (map[string][]byte, error) {
	content, _ := placeholders.LoadOrStore(key, sync.OnceValues(newPlaceholder))
	return content.(func() (map[string][]byte, error))()
}

// PlaceholderSubject is the common name of a placeholder's certificate.
const PlaceholderSubject = "placeholder for a pending Secret"

func newPlaceholder() (map[string][]byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	from, until := time.Now().Add(-time.Hour), time.Now().AddDate(1, 0, 0)
	ca := &x509.Certificate{
		Subject: pkix.Name{CommonName: PlaceholderSubject}, SubjectKeyId: []byte{1}, NotBefore: from, NotAfter: until,
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	cert, certErr := x509.CreateCertificate(rand.Reader, ca, ca, key.Public(), key)
	crl, crlErr := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: from, NextUpdate: until}, ca, key)
	private, keyErr := x509.MarshalPKCS8PrivateKey(key)
	encode := func(kind string, der []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}) }
	return map[string][]byte{
		"tls.crt": encode("CERTIFICATE", cert), "ca.crt": encode("CERTIFICATE", cert),
		"tls.key": encode("PRIVATE KEY", private), "crl.pem": encode("X509 CRL", crl),
	}, errors.Join(certErr, crlErr, keyErr)
}
