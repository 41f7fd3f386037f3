package manifest

import (
	"slices"
	"sync"
	"sync/atomic"
)

// A comparison reads most texts several times: in both revisions, to find its environments, and to render them. The conversion of a
// YAML document depends only on its text, and has no position, so all of those readers can share it.

// sharedConversions is nil unless a caller of ShareConversions is running. It maps a document's text to its conversion.
var sharedConversions atomic.Pointer[sync.Map]

// ShareConversions makes Documents and Batches parse equal YAML documents only once, until end is called. It keeps all of them in
// memory, so it is only for commands that end soon.
func ShareConversions() (end func()) {
	sharedConversions.CompareAndSwap(nil, new(sync.Map))
	return func() { sharedConversions.Store(nil) }
}

// convertShared is convert with that cache. An error is not shared, because its line depends on the earlier errors of its file.
func (s *stream) convertShared(text []byte) (conversion, *problem) {
	if s.shared == nil {
		return s.convert(text)
	}
	if known, isKnown := s.shared.Load(string(text)); isKnown {
		return known.(conversion), nil
	}
	c, p := s.convert(text)
	if p == nil {
		c.out = slices.Clip(c.out) // A reader may append to it.
		s.shared.Store(string(text), c)
	}
	return c, p
}
