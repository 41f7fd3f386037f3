package supply

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/oci"
)

func sum(data []byte) string {
	s := sha256.Sum256(data)
	return hex.EncodeToString(s[:])
}

// Read reads every path once: a .rego file, a manifest with Policy objects, a folder, an archive or OPA bundle, an OCI image
// layout, or a web address. With a key only bundles that it signed are taken. The error is about the paths themselves; what
// is wrong inside is in the supply's findings. Tests (_test.rego) are among the modules.
func Read(ctx context.Context, paths []string, key *Key) (*policies.Supply, error) {
	return Remote{}.Read(ctx, paths, key)
}

// Read is the function Read with these settings for remote sources.
func (r Remote) Read(ctx context.Context, paths []string, key *Key) (*policies.Supply, error) {
	if err := r.checkToken(paths); err != nil {
		return nil, err
	}
	sources := newSources(paths, key, r)
	for _, s := range sources {
		s.setResult(s.load(ctx))
	}
	s, err := join(sources)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// source is one path with what was read of it.
type source struct {
	path   string
	key    *Key
	tree   tree
	access Remote
	// hasUnsignedHidden is set if the signature leaves out the hidden directories of tree, which then must not be loaded.
	hasUnsignedHidden bool
	// image is the image that tree came from, and pulled the last one pulled. Both are kept only if there is a key.
	image, pulled *bundleImage
	cache         *oci.Cache
	// request is the read whose result has not been taken yet, or nil. wasLate is set if the last one outlasted Watcher.patience.
	request *request
	wasLate bool
	// notBefore and backoff pace the pulls from a registry.
	notBefore time.Time
	backoff   time.Duration
	// etag is that of a web address, stamp the state of files when they were read.
	etag, stamp string
	// ordinal distinguishes URLs that have the same label.
	ordinal int
	// revision is that of tree, or "".
	revision string
	order    revisionOrder
	cause    error
	failure  *snapshot.Diagnostic
	// refused is what was wrong with what the path held when it was last read, nil for nothing.
	refused *snapshot.Diagnostic
	good    bool
}

// name is the path by which it is known from run to run.
func (s *source) name() string {
	if strings.Contains(s.path, "://") {
		return s.path
	}
	if abs, err := filepath.Abs(s.path); err == nil {
		return abs
	}
	return s.path
}

func newSources(paths []string, key *Key, access Remote) []*source {
	out := make([]*source, len(paths))
	for i, p := range paths {
		out[i] = &source{path: p, key: key, access: access, cache: &oci.Cache{}}
	}
	return out
}

func (s *source) remote() bool { return strings.Contains(s.path, "://") }

// label returns the path for logs and diagnostics. A URL loses its user information and query, which can hold credentials.
func (s *source) label() string {
	if !s.remote() {
		return s.path
	}
	u, err := url.Parse(s.path)
	if err != nil {
		return "(invalid URL)"
	}
	label := u.Scheme + "://" + u.Host + u.Path
	if s.ordinal > 0 {
		label += fmt.Sprintf("[%d]", s.ordinal)
	}
	return label
}

func (s *source) fail(c *snapshot.Code, err error) {
	s.cause, s.failure = err, &snapshot.Diagnostic{Severity: snapshot.Error, Code: c, Position: snapshot.Position{File: s.label()}, Message: err.Error()}
}

// setResult records the result of load. On failure, the source keeps its previous content.
func (s *source) setResult(t tree, err error) {
	defer s.schedule()
	var pathErr *os.PathError
	var urlErr *url.Error
	switch {
	case errors.Is(err, errUnchanged):
		s.failure = s.refused
	case errors.As(err, &pathErr) && pathErr.Path == s.path:
		s.fail(codeUnreadable, pathErr.Err)
	case errors.As(err, &urlErr) && urlErr.Op == "parse":
		s.fail(codeUnreadable, errors.New("the URL cannot be parsed"))
	case urlErr != nil:
		s.fail(codeUnreadable, urlErr.Err)
	case err != nil:
		s.fail(codeUnreadable, err)
	default:
		if code, err := s.replace(t); err != nil {
			s.fail(code, err)
		}
		s.refused = s.failure
	}
}

// replace makes t the content of the source if it is complete, correctly signed and not a downgrade.
func (s *source) replace(t tree) (*snapshot.Code, error) {
	if err := t.checkEmpty(s.tree); err != nil && filepath.Base(s.path) != "none.yaml" {
		return codeEmptied, err
	}
	if _, delta := t["patch.json"]; delta {
		return codeDelta, errors.New("delta bundles cannot be signed and are not supported")
	}
	hasUnsignedHidden, err := s.key.verify(t, s.pulled)
	if err != nil {
		return codeUnsigned, err
	}
	b, err := t.manifest()
	if err != nil {
		return codeUnreadable, err
	}
	if err := s.order.check(b.Manifest.Revision); err != nil {
		return codeOlder, err
	}
	s.image, s.hasUnsignedHidden = s.pulled, hasUnsignedHidden
	s.tree, s.revision, s.failure, s.good = t, b.Manifest.Revision, nil, true
	return nil, nil
}

var errUnchanged = errors.New("unchanged")

func (s *source) load(ctx context.Context) (tree, error) {
	if strings.HasPrefix(s.path, "http://") || strings.HasPrefix(s.path, "https://") {
		return s.fetch(ctx)
	}
	if strings.HasPrefix(s.path, oci.Scheme) {
		return s.pull(ctx)
	}
	if dir, tag, ok := splitLayout(s.path); ok {
		return readLayout(dir, tag)
	}
	info, err := os.Stat(s.path)
	if err != nil {
		return nil, err
	}
	if info.IsDir() {
		return readDir(s.path)
	}
	data, err := os.ReadFile(s.path)
	if err != nil {
		return nil, err
	}
	switch filepath.Ext(s.path) {
	case ".rego", ".yaml", ".yml", ".json":
		return tree{"": data}, nil
	}
	return readArchive(data)
}

const requestTimeout = 30 * time.Second

// fetch asks a web address, with the entity tag of what is there already.
func (s *source) fetch(ctx context.Context) (tree, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, s.path, nil)
	if err != nil {
		return nil, err
	}
	if s.etag != "" {
		r.Header.Set("If-None-Match", s.etag)
	}
	answer, err := s.access.do(r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	switch answer.StatusCode {
	case http.StatusNotModified:
		if s.etag == "" {
			return nil, errors.New("the server returned 304 to an unconditional request")
		}
		return nil, errUnchanged
	case http.StatusOK:
	default:
		return nil, fmt.Errorf("the server returned %s", answer.Status)
	}
	data, err := io.ReadAll(io.LimitReader(answer.Body, maxTotal+1))
	if err != nil {
		return nil, err
	}
	t, err := readArchive(data)
	if err == nil {
		s.etag = answer.Header.Get("ETag")
	}
	return t, err
}

// Unusable is the error of a path of which nothing can be used.
type Unusable struct {
	Path    string
	Finding snapshot.Diagnostic
	cause   error
}

// Error says what is wrong.
func (u *Unusable) Error() string {
	return fmt.Sprintf("%s: %s [%s]", u.Path, u.Finding.Message, u.Finding.Code.ID)
}

// Unwrap returns the underlying error.
func (u *Unusable) Unwrap() error { return u.cause }
