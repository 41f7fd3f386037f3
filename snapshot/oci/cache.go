package oci

import (
	"errors"
	"sync/atomic"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// maxCached bounds the bytes that a Cache keeps for one image and its signatures.
const maxCached = 96 << 20

// Cache keeps the manifests and blobs of the last two images of one reference, so that polling downloads no digest again.
// The zero value is empty. A Cache and its images are not safe for concurrent use.
type Cache struct {
	image             v1.Hash
	current, previous map[v1.Hash]download
	size              int
	// notBefore carries the state of obeyRetryAfter from one poll to the next.
	notBefore atomic.Int64
}

// download is verified content, or the error for content of more than limit bytes.
type download struct {
	data     []byte
	tooLarge error
	limit    int64
}

// use makes the image the current one, and evicts the content that only the one before the last used.
func (c *Cache) use(image v1.Hash) {
	if image != c.image {
		c.image, c.previous = image, c.current
		c.current, c.size = nil, 0
	}
}

func (c *Cache) get(digest v1.Hash) (download, bool) {
	d, ok := c.current[digest]
	if !ok {
		d, ok = c.previous[digest]
	}
	return d, ok
}

func (c *Cache) put(digest v1.Hash, d download) {
	size := c.size + len(d.data) - len(c.current[digest].data)
	if size > maxCached {
		return
	}
	if c.current == nil {
		c.current = map[v1.Hash]download{}
	}
	c.current[digest], c.size = d, size
}

// reader returns a reader that calls next only for content that the cache does not have.
func (c *Cache) reader(next reader) reader {
	return func(digest v1.Hash, limit int64) ([]byte, error) {
		d, ok := c.get(digest)
		if !ok || d.tooLarge != nil && limit > d.limit {
			data, err := next(digest, limit)
			if err != nil && !errors.Is(err, ErrTooLarge) {
				return nil, err
			}
			d = download{data, err, limit}
		}
		c.put(digest, d)
		if int64(len(d.data)) > limit {
			return nil, errTooLarge(digest, limit)
		}
		return d.data, d.tooLarge
	}
}
