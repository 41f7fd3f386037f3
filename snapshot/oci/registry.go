package oci

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// Scheme is the optional prefix of a registry reference.
const Scheme = "oci://"

// Access holds the credentials and the trust for a remote source.
type Access struct {
	// DockerConfig is the content of a pull secret. If it is empty, the user's Docker configuration applies.
	DockerConfig string
	// CA holds PEM certificates to trust in addition to the system's.
	CA string
}

// Transport returns an HTTP transport that trusts the CA.
func (a Access) Transport() (http.RoundTripper, error) {
	if a.CA == "" {
		return explainUnknownCA{http.DefaultTransport}, nil
	}
	pool, err := x509.SystemCertPool()
	if err != nil {
		pool = x509.NewCertPool()
	}
	if !pool.AppendCertsFromPEM([]byte(a.CA)) {
		return nil, errors.New("the CA contains no PEM certificate; correct " + caSettings)
	}
	return explainUnknownCA{&http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: pool}, DisableKeepAlives: true}}, nil
}

// caSettings names the origins of Access.CA.
const caSettings = "--source-ca, or a Translator's source.caSecret"

// explainUnknownCA adds the fix to the error about a server with a private CA.
type explainUnknownCA struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t explainUnknownCA) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(request)
	if _, isUnknown := errors.AsType[x509.UnknownAuthorityError](err); isUnknown {
		err = fmt.Errorf("%w (to trust a private CA, set %s)", err, caSettings)
	}
	return response, err
}

// Resolve returns the credentials for a repository. As in Kubernetes, the pull secret's most specific entry applies, and an
// exact host takes precedence over a wildcard.
func (a Access) Resolve(target authn.Resource) (authn.Authenticator, error) {
	if a.DockerConfig == "" {
		return authn.DefaultKeychain.Resolve(target)
	}
	var config struct {
		Auths map[string]authn.AuthConfig `json:"auths"`
	}
	if json.Unmarshal([]byte(a.DockerConfig), &config) != nil { // the error could quote a credential
		return nil, errors.New("the pull secret is not a valid Docker configuration")
	}
	best, highest := authn.Anonymous, ""
	for _, key := range slices.Sorted(maps.Keys(config.Auths)) {
		host, path, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(key, "https://"), "http://"), "/")
		prefix := "/"
		if path = strings.Trim(path, "/"); path != "" && path != "v1" && path != "v2" {
			prefix += path + "/"
		}
		if registry, err := name.NewRegistry(host); err == nil {
			host = registry.RegistryStr() // docker.io has another name
		}
		matches := matchesHost(host, target.RegistryStr()) && strings.HasPrefix(target.String()+"/", target.RegistryStr()+prefix)
		// The kubelet takes the entry that sorts last: "*" sorts before the characters of a host name, and a path after its parent.
		if matches && host+prefix > highest {
			best, highest = authn.FromConfig(config.Auths[key]), host+prefix
		}
	}
	return best, nil
}

// matchesHost reports whether a host matches that of a pull secret's entry. A "*" stands for a part of one label, never for a port.
func matchesHost(pattern, host string) bool {
	if !strings.Contains(pattern, "*") {
		return pattern == host
	}
	pattern, patternPort, _ := strings.Cut(pattern, ":")
	host, port, _ := strings.Cut(host, ":")
	// In a path, "*" matches no slash. A malformed pattern matches nothing.
	matches, _ := path.Match(strings.ReplaceAll(pattern, ".", "/"), strings.ReplaceAll(host, ".", "/"))
	return matches && port == patternPort
}

// requireTLS rejects plain HTTP except on loopback. The library would otherwise fall back to it for private addresses.
type requireTLS struct{ next http.RoundTripper }

func (t requireTLS) RoundTrip(r *http.Request) (*http.Response, error) {
	if host := r.URL.Hostname(); r.URL.Scheme != "https" && host != "localhost" && !net.ParseIP(host).IsLoopback() {
		return nil, fmt.Errorf("registry %s must use HTTPS", host)
	}
	return t.next.RoundTrip(r)
}

// CheckReference returns an error unless the reference names a registry, a repository, and a tag or digest.
func CheckReference(reference string) error {
	_, err := parseReference(reference)
	return err
}

func parseReference(reference string) (name.Reference, error) {
	ref, err := name.ParseReference(strings.TrimPrefix(reference, Scheme), name.StrictValidation)
	if err != nil { // not quoted, because a malformed reference may contain a password
		return nil, errors.New("the reference must be REGISTRY/REPOSITORY:TAG or REGISTRY/REPOSITORY@sha256:DIGEST")
	}
	return ref, nil
}

// repository is an authenticated session with the repository of one reference.
type repository struct {
	ref     name.Reference
	options []remote.Option
	cache   *Cache
}

func (c *Cache) connect(ctx context.Context, reference string, a Access) (*repository, error) {
	ref, err := parseReference(reference)
	if err != nil {
		return nil, err
	}
	next, err := a.Transport()
	if err != nil {
		return nil, err
	}
	next = obeyRetryAfter{next, &c.notBefore}
	options := []remote.Option{remote.WithContext(ctx), remote.WithAuthFromKeychain(a), remote.WithTransport(requireTLS{next})}
	puller, err := remote.NewPuller(options...)
	return &repository{ref: ref, options: append(options, remote.Reuse(puller)), cache: c}, err
}

func (r *repository) image(ref name.Reference) (*Image, error) {
	text, err := r.topManifest(ref)
	if statusOf(err) == http.StatusNotFound {
		return nil, fmt.Errorf("the registry has no such manifest: %w", fs.ErrNotExist)
	}
	if err != nil {
		return nil, err
	}
	if ref == r.ref {
		r.cache.use(digestOf(text))
	}
	r.cache.put(digestOf(text), download{data: text})
	return resolve(text, r.cache.reader(opener(r.manifest).read), r.cache.reader(opener(r.blob).read))
}

// topManifest returns the manifest that a reference names. Registries count a GET as a pull, so it sends one only for a digest
// that is not cached, or if the registry does not resolve the tag with HEAD.
func (r *repository) topManifest(ref name.Reference) ([]byte, error) {
	digest, _ := v1.NewHash(ref.Identifier())
	if _, isTag := ref.(name.Tag); isTag {
		head, err := remote.Head(ref, r.options...)
		if err == nil {
			digest = head.Digest
		} else if !mayAnswerGet(err) {
			return nil, err
		}
	}
	if d, ok := r.cache.get(digest); ok && d.tooLarge == nil {
		return d.data, nil
	}
	top, err := remote.Get(ref, r.options...)
	if err != nil {
		return nil, err
	}
	return top.Manifest, nil
}

// mayAnswerGet reports whether a GET can succeed, or explain the failure, after a HEAD failed with err.
func mayAnswerGet(err error) bool {
	status := statusOf(err)
	if status == 0 { // either the connection failed, or the response lacks a header
		_, unreachable := errors.AsType[net.Error](err)
		return !unreachable
	}
	return slices.Contains([]int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusMethodNotAllowed, http.StatusNotImplemented}, status)
}

// statusOf returns the HTTP status of a registry's error, or 0.
func statusOf(err error) int {
	if failed, ok := errors.AsType[*transport.Error](err); ok {
		return failed.StatusCode
	}
	return 0
}

func (r *repository) byDigest(h v1.Hash) name.Digest { return r.ref.Context().Digest(h.String()) }

func (r *repository) manifest(h v1.Hash) (io.ReadCloser, error) {
	d, err := remote.Get(r.byDigest(h), r.options...)
	if err != nil {
		return nil, err
	}
	return io.NopCloser(bytes.NewReader(d.Manifest)), nil
}

func (r *repository) blob(h v1.Hash) (io.ReadCloser, error) {
	layer, err := remote.Layer(r.byDigest(h), r.options...)
	if err != nil {
		return nil, err
	}
	return layer.Compressed()
}

// Pull resolves a reference in a registry. ctx also governs later reads from the image.
// A tag costs one HEAD request while it does not move, and a digest none.
func (c *Cache) Pull(ctx context.Context, reference string, a Access) (*Image, error) {
	r, err := c.connect(ctx, reference, a)
	if err != nil {
		return nil, err
	}
	image, err := r.image(r.ref)
	if err != nil {
		return nil, err
	}
	image.registry = r
	return image, nil
}

// Layer is content to push.
type Layer struct {
	MediaType   string
	Content     []byte
	Annotations map[string]string
}

// Push uploads an artifact and returns its reference by digest. The same content always has the same digest.
func Push(ctx context.Context, reference string, a Access, configType string, layers ...Layer) (string, error) {
	r, err := new(Cache).connect(ctx, reference, a)
	if err != nil {
		return "", err
	}
	image := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.MediaType(configType))
	for _, l := range layers {
		image, err = mutate.Append(image, mutate.Addendum{Layer: static.NewLayer(l.Content, types.MediaType(l.MediaType)), Annotations: l.Annotations})
		if err != nil {
			return "", err
		}
	}
	digest, err := image.Digest()
	if err == nil {
		err = remote.Write(r.ref, image, r.options...)
	}
	if err != nil {
		return "", err
	}
	return r.byDigest(digest).String(), nil
}
