package guards

import "github.com/chancery-gateway/chancery/translators/ir"

// The feature needs no filter of its own, because identityFilter removes the headers in its traits.
func init() { registerFeature(func(*featureBuilder, *ir.ReservedHeaders) {}) }
