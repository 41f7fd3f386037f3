package supply

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/oci"
)

const (
	// The media types of an OPA bundle in a registry.
	mediaConfig = "application/vnd.oci.image.config.v1+json"
	mediaBundle = "application/vnd.oci.image.layer.v1.tar+gzip"
	howToPush   = "push the policy directory with `chancery policy push`, or push one .tar.gz archive of it"
	// A registry is polled every registryInterval. After a failure, the pause doubles from a second up to maxBackoff.
	registryInterval, maxBackoff = 30 * time.Second, 5 * time.Minute
)

// Remote configures access to registries and HTTP servers.
type Remote struct {
	// CA holds PEM certificates to trust in addition to the system's.
	CA string
	// TokenFile holds a bearer token for HTTP sources. It is read for each request, so the token can rotate. With it, all those
	// sources must be on one host, and use https unless that is loopback.
	TokenFile string
	// PullSecretFile holds the .dockerconfigjson of a pull secret, and is read for each pull. Without it, the Docker configuration applies.
	PullSecretFile string
}

// pullAccess returns the current credentials and the trust for a pull.
func (r Remote) pullAccess() (oci.Access, error) {
	if r.PullSecretFile == "" {
		return oci.Access{CA: r.CA}, nil
	}
	config, err := os.ReadFile(r.PullSecretFile)
	return oci.Access{CA: r.CA, DockerConfig: string(config)}, err
}

// do sends a request with the token and the CA.
func (r Remote) do(request *http.Request) (*http.Response, error) {
	transport, err := oci.Access{CA: r.CA}.Transport()
	if err != nil {
		return nil, err
	}
	if r.TokenFile != "" {
		token, err := os.ReadFile(r.TokenFile)
		if err != nil {
			return nil, err
		}
		request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	}
	client := http.Client{Timeout: requestTimeout, Transport: transport, CheckRedirect: func(next *http.Request, via []*http.Request) error {
		if len(via) >= 10 {
			return errors.New("too many redirects")
		}
		if request.URL.Scheme == "https" && next.URL.Scheme != "https" {
			next.Header.Del("Authorization")
		}
		return nil
	}}
	return client.Do(request)
}

// bundleImage is the content of an OCI image. It is stored with a revision, so that a new process can verify it offline.
type bundleImage struct {
	Layers [][]byte `json:"layers"`
	// Titles has the file name of each layer that is one file and not an archive, by its index.
	Titles map[int]string  `json:"titles,omitempty"`
	Cosign *oci.Signatures `json:"cosign"`
}

func readImage(image *oci.Image) (*bundleImage, error) {
	b, remaining := &bundleImage{Titles: map[int]string{}}, int64(maxTotal)
	for _, layer := range image.Layers {
		switch media := string(layer.MediaType); {
		case media == mediaConftestPolicy, media == mediaConftestData:
			title := cleanName(layer.Annotations[annotationTitle])
			if !slices.Contains([]string{".rego", ".json", ".yaml", ".yml"}, filepath.Ext(title)) {
				return nil, fmt.Errorf("layer %s needs the annotation %s with the name of a Rego, JSON or YAML file", layer.Digest, annotationTitle)
			}
			b.Titles[len(b.Layers)] = title
		case !strings.Contains(media, "tar"):
			continue
		}
		data, err := image.Read(layer, remaining)
		if err != nil {
			return nil, err
		}
		// `oras push` gives a plain file the media type of a tar archive.
		if title := layer.Annotations[annotationTitle]; title != "" && b.Titles[len(b.Layers)] == "" {
			if _, err := readArchive(data); err != nil {
				return nil, fmt.Errorf("layer %q is not a valid archive of policies (%w); %s", title, err, howToPush)
			}
		}
		b.Layers, remaining = append(b.Layers, data), remaining-int64(len(data))
	}
	return b, nil
}

func (b *bundleImage) files() (tree, error) {
	pushed := tree{}
	for i, layer := range b.Layers {
		if title := b.Titles[i]; wanted(title) {
			if err := pushed.add(title, bytes.NewReader(layer)); err != nil {
				return nil, err
			}
		}
	}
	all, err := conftestBundle(pushed)
	if err != nil {
		return nil, err
	}
	for i, layer := range b.Layers {
		if b.Titles[i] != "" {
			continue
		}
		t, err := readArchive(layer)
		if err != nil {
			return nil, err
		}
		for name, data := range t {
			delete(all, name) // a later layer replaces the file
			if err := all.add(name, bytes.NewReader(data)); err != nil {
				return nil, err
			}
		}
	}
	if len(all) == 0 {
		return nil, errors.New("the image has no layer with policies; " + howToPush)
	}
	return all, nil
}

// splitLayout returns the directory and the tag of DIRECTORY or DIRECTORY:TAG, and whether that is an OCI image layout.
func splitLayout(source string) (dir, tag string, ok bool) {
	for end := len(source); end > 0; end = strings.LastIndexByte(source[:end], ':') {
		if _, err := os.Stat(filepath.Join(source[:end], "oci-layout")); err == nil {
			return source[:end], strings.TrimPrefix(source[end:], ":"), true
		}
	}
	return source, "", false
}

// readLayout reads the image with the tag, or the only image, of an OCI image layout.
func readLayout(dir, tag string) (tree, error) {
	image, matches, err := oci.FromLayout(dir, tag)
	if matches > 1 && tag == "" {
		return nil, fmt.Errorf("%w, as in %s:TAG", err, dir)
	}
	if err != nil {
		return nil, err
	}
	b, err := readImage(image)
	if err != nil {
		return nil, err
	}
	return b.files()
}

// isSigned reports whether the image consists of these files, and one of the keys signed it with cosign. b may be nil.
func (b *bundleImage) isSigned(t tree, k Key) bool {
	if b == nil {
		return false
	}
	for _, text := range k.alternatives() {
		block, _ := pem.Decode([]byte(text))
		if block == nil {
			continue
		}
		key, _ := x509.ParsePKIXPublicKey(block.Bytes) // an invalid key covers nothing
		if !slices.ContainsFunc(b.Layers, func(layer []byte) bool { return !b.Cosign.Covers(key, layer) }) {
			files, err := b.files()
			return err == nil && maps.EqualFunc(files, t, bytes.Equal)
		}
	}
	return false
}

// pull reads the source from its registry.
func (s *source) pull(ctx context.Context) (tree, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	access, err := s.access.pullAccess()
	if err != nil {
		return nil, err
	}
	image, err := s.cache.Pull(ctx, s.path, access)
	if err != nil {
		return nil, err
	}
	unsigned := s.refused != nil && s.refused.Code == codeUnsigned // It may have been signed since.
	if image.Digest.String() == s.etag && !unsigned {
		return nil, errUnchanged
	}
	b, err := readImage(image)
	if err != nil {
		return nil, err
	}
	t, err := b.files()
	if err != nil {
		return nil, err
	}
	if s.key != nil {
		if b.Cosign, err = image.Signatures(); err != nil && t[signatures] == nil {
			return nil, err
		}
		s.pulled = b
	}
	s.etag = image.Digest.String()
	return t, nil
}

// schedule sets the earliest time for the next pull from a registry.
func (s *source) schedule() {
	switch {
	case !strings.HasPrefix(s.path, oci.Scheme):
	case s.failure == nil:
		s.backoff, s.notBefore = 0, time.Now().Add(registryInterval)
	default:
		s.backoff = min(max(2*s.backoff, time.Second), maxBackoff)
		s.notBefore = time.Now().Add(s.backoff)
	}
}

// Push uploads the policies at a path as an OPA bundle and returns the reference by digest.
func Push(ctx context.Context, path, reference string, r Remote) (string, error) {
	t, err := (&source{path: path, access: r, cache: &oci.Cache{}}).load(ctx)
	if err != nil {
		return "", err
	}
	var archive bytes.Buffer
	z := gzip.NewWriter(&archive)
	w := tar.NewWriter(z)
	for _, name := range t.names() {
		if err := w.WriteHeader(&tar.Header{Name: cmp.Or(name, filepath.Base(path)), Mode: 0o644, Size: int64(len(t[name]))}); err != nil {
			return "", err
		}
		if _, err := w.Write(t[name]); err != nil {
			return "", err
		}
	}
	if err := errors.Join(w.Close(), z.Close()); err != nil {
		return "", err
	}
	return oci.Push(ctx, reference, oci.Access{CA: r.CA}, mediaConfig, oci.Layer{MediaType: mediaBundle, Content: archive.Bytes()})
}
