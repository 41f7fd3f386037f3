package index

import (
	"bytes"
	"encoding/json/jsontext"
	"hash/maphash"
	"sync"
	"sync/atomic"

	"github.com/open-policy-agent/opa/v1/ast"
)

// Most fields, such as spec.retry_policy or route.auth, have the same value in many documents. Rego values are immutable, so
// the documents share one.
const (
	sharedDepth   = 2
	maxSharedText = 512
)

// sharedTerms is a direct-mapped cache of terms by their JSON text.
var sharedTerms [4096]atomic.Pointer[sharedTerm]

type sharedTerm struct {
	text string
	term *ast.Term
}

// readShared reads the next value or member name, which is nested depth levels deep.
func readShared(d *decoder, depth int) (*ast.Term, error) {
	text, err := d.ReadValue()
	if err != nil {
		return nil, err
	}
	slot := &sharedTerms[maphash.Bytes(seeds[0], text)%uint64(len(sharedTerms))]
	if cached := slot.Load(); cached != nil && cached.text == string(text) {
		return cached.term, nil
	}
	inner := newDecoder(text)
	defer inner.release()
	v, err := value(inner, depth)
	if err != nil {
		return nil, err
	}
	term := ast.NewTerm(v)
	if len(text) <= maxSharedText {
		slot.Store(&sharedTerm{string(text), term})
	}
	return term, nil
}

// decoder is a pooled JSON decoder. It reads from a bytes.Buffer, which jsontext does not copy.
type decoder struct {
	jsontext.Decoder
	text bytes.Buffer
	name []byte // scratch space
	// share makes value use sharedTerms for fields. The caller must not modify the result.
	share bool
}

var (
	decoders = sync.Pool{New: func() any { return new(decoder) }}
	lenient  = []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}
)

func newDecoder(text []byte) *decoder {
	d := decoders.Get().(*decoder)
	d.text, d.share = *bytes.NewBuffer(text), false
	d.Reset(&d.text, lenient...)
	return d
}

func (d *decoder) release() { decoders.Put(d) }
