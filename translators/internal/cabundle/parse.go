package cabundle

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"regexp"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// maxBundles bounds each cache.
const maxBundles = 1024

// Many backends and routes can name one bundle, such as the public roots. These results do not depend on the time.
var (
	blocksOf        = oncePerContent(parseBlocks)
	validationError = oncePerContent(func(text []byte) error {
		_, err := ParseChain(text)
		return err
	})
)

// oncePerContent returns parse with a cache. Concurrent callers with the same text wait for one result.
func oncePerContent[T any](parse func([]byte) T) func([]byte) T {
	cache, _ := lru.New[[sha256.Size]byte, func() T](maxBundles) // Only a size below 1 is an error.
	return func(text []byte) T {
		key := sha256.Sum256(text)
		if result, found := cache.Get(key); found {
			return result()
		}
		result := sync.OnceValue(func() T { return parse(text) })
		if earlier, found, _ := cache.PeekOrAdd(key, result); found {
			return earlier()
		}
		return result()
	}
}

var certificateBlock = regexp.MustCompile(`-----BEGIN CERTIFICATE-----[^-]*(-----END CERTIFICATE-----\r?\n?)?`)

// caBlock describes one match of certificateBlock.
type caBlock struct {
	start, end          int
	isReadable          bool
	subject             string
	notBefore, notAfter time.Time
	// rewritten is the block in standard form, or nil if it has that form. Envoy rejects a whole bundle for one block with an empty
	// line, or without a final newline.
	rewritten []byte
}

func (b caBlock) isCurrent(now time.Time) bool {
	return !now.Before(b.notBefore) && !now.After(b.notAfter)
}

func parseBlocks(bundle []byte) (blocks []caBlock) {
	for _, at := range certificateBlock.FindAllIndex(bundle, -1) {
		b := caBlock{start: at[0], end: at[1]}
		text := bundle[b.start:b.end]
		if ca := ir.FirstCertificate(text); ca != nil {
			b.isReadable = true
			b.subject = ca.Subject.String()
			b.notBefore = ca.NotBefore
			b.notAfter = ca.NotAfter
			if standard := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Raw}); !bytes.Equal(standard, text) {
				b.rewritten = standard
			}
		}
		blocks = append(blocks, b)
	}
	return blocks
}

// Validate returns the error of ParseChain for a bundle.
func Validate(bundle []byte) error { return validationError(bundle) }

// ParseChain checks a PEM chain and returns its first certificate.
func ParseChain(text []byte) (first *x509.Certificate, err error) {
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, errors.New("is empty or missing")
	}
	for {
		block, rest := pem.Decode(text)
		if block == nil {
			break
		}
		text = rest
		if block.Type != "CERTIFICATE" && block.Type != "TRUSTED CERTIFICATE" {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, errors.New("holds a PEM block that is not a valid certificate")
		}
		if first == nil {
			first = cert
		}
	}
	if first == nil {
		return nil, errors.New("holds no PEM block of type CERTIFICATE")
	}
	return first, nil
}
