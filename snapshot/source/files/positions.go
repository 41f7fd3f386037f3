package files

import (
	"bytes"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// positionCache has the positions of fields. Without it, each edit would parse every object that has a lasting warning.
type positionCache struct {
	// used has the fields that were resolved since the last sweep, and last those before it.
	used, last map[objectField]resolvedField
}

type objectField struct {
	object snapshot.Ref
	path   string
}

// resolvedField is the position of a field in a text that begins at start.
type resolvedField struct {
	text            []byte
	start, position snapshot.Position
}

// resolve is manifest.Resolve with a cache.
func (c *positionCache) resolve(source snapshot.Source, d *snapshot.Diagnostic) {
	if source.Position == (snapshot.Position{}) {
		return
	}
	field := objectField{d.Object, d.Path}
	known := c.last[field]
	if known.start != source.Position || !bytes.Equal(known.text, source.Text) {
		manifest.Resolve(source, d)
		known = resolvedField{text: source.Text, start: source.Position, position: d.Position}
	}
	d.Position = known.position
	if c.used == nil {
		c.used = make(map[objectField]resolvedField, len(c.last))
	}
	c.used[field] = known
}

// sweep evicts the fields that were not resolved since the last sweep.
func (c *positionCache) sweep() {
	c.last = c.used
	c.used = nil
}
