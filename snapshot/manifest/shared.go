package manifest

import (
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/memo"
)

// This file lets a comparison parse equal documents once. The results depend only on the text, and have no position.
// An error is not shared, because its line depends on the earlier errors of its file.

var (
	conversions memo.Table[conversion]
	jsonChecks  memo.Table[checker]
)

// convertShared is convert, unless an equal document has been converted.
func (s *stream) convertShared(text []byte) (conversion, *problem) {
	if s.dialect != manifestDialect {
		return s.convert(text)
	}
	if known, isKnown := conversions.Load(text); isKnown {
		return known, nil
	}
	c, p := s.convert(text)
	if p == nil {
		c.out = slices.Clip(c.out) // A reader may append to it.
		conversions.Store(text, c)
	}
	return c, p
}

// checkShared is check, unless an equal text has passed it.
func (c *checker) checkShared() *problem {
	if c.start > 0 { // The whole text is the key, which would be slow for each of its many values.
		return c.check()
	}
	if known, isKnown := jsonChecks.Load(c.data); isKnown {
		known.data = c.data
		*c = known
		return nil
	}
	p := c.check()
	if p == nil {
		offsets := *c
		offsets.data = nil // It would keep the whole file in memory.
		jsonChecks.Store(c.data, offsets)
	}
	return p
}
