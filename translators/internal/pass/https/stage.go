// Package https keeps credentials and guarded content out of clear text. RedirectFirst lets a redirect to HTTPS precede the login,
// and RequireHTTPS adds such a redirect to the rules that need one.
package https

import (
	"github.com/chancery-gateway/chancery/translators/internal/routecache"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Stage caches the results of the passes. The zero value is ready to use. It is not safe for concurrent use.
type Stage struct {
	chains     routecache.Chains
	redirects  ir.Rewriter[redirects]
	clearHosts ir.Rewriter[clearHost]
}
