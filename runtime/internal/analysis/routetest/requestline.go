package routetest

import (
	"net/http"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/accesslog"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// http1Methods are those that Envoy's HTTP/1 parser accepts.
var http1Methods = strings.Fields(`GET POST HEAD PUT DELETE OPTIONS PATCH ACL BIND CHECKOUT CONNECT COPY LINK LOCK MERGE MKACTIVITY
	MKCALENDAR MKCOL MOVE MSEARCH NOTIFY PROPFIND PROPPATCH PURGE REBIND REPORT SEARCH SOURCE SUBSCRIBE TRACE UNBIND UNLINK
	UNLOCK UNSUBSCRIBE`)

// checkRequestLine returns Envoy's response to an HTTP/1 request that it rejects before routing, or nil. chain may be nil.
func checkRequestLine(l *accesslog.Line, chain *ir.HTTPChain) *response {
	if chain == nil || chain.Settings == nil || !strings.HasPrefix(l.Protocol, "HTTP/1") {
		return nil
	}
	rejection := func(status uint32, reason string) *response {
		return &response{status: status, reason: reason, byRequestLine: true}
	}
	// A request in a log of Envoy has passed that parser.
	switch {
	case l.IsNginx && !slices.Contains(http1Methods, l.Method):
		return rejection(http.StatusBadRequest, "Envoy does not accept this method over HTTP/1")
	case l.IsNginx && strings.ContainsFunc(l.Target, func(r rune) bool { return r > '~' }):
		return rejection(http.StatusBadRequest, "the path or query has bytes beyond ASCII, which an HTTP/1 client must percent-encode")
	case l.Protocol == "HTTP/1.0" && !chain.Settings.AcceptHTTP10:
		return rejection(http.StatusUpgradeRequired, "HTTP/1.0 needs http10: true in chancery-defaults")
	}
	return nil
}
