package encode

// Protobuf field numbers of the messages that encoding writes directly.
const (
	// Route
	fieldRouteMatch                   = 1
	fieldRouteForward                 = 2
	fieldRouteRedirect                = 3
	FieldRouteMetadata                = 4
	FieldRouteDecorator               = 5
	fieldRouteDirectResponse          = 7
	fieldRouteRequestHeadersToAdd     = 9
	fieldRouteResponseHeadersToAdd    = 10
	fieldRouteResponseHeadersToRemove = 11
	fieldRouteRequestHeadersToRemove  = 12
	FieldRouteFilterConfig            = 13
	fieldRouteName                    = 14
	fieldRouteBodyBufferLimit         = 20

	// DirectResponseAction and its DataSource
	fieldDirectStatus       = 1
	fieldDirectBody         = 2
	fieldDirectInlineString = 3

	// RedirectAction
	fieldRedirectHost          = 1
	fieldRedirectPath          = 2
	fieldRedirectCode          = 3
	fieldRedirectHTTPS         = 4
	fieldRedirectPrefixRewrite = 5
	fieldRedirectStripQuery    = 6
	fieldRedirectScheme        = 7
	fieldRedirectPort          = 8
	fieldRedirectRegexRewrite  = 9

	// RouteMatch
	fieldMatchPrefix        = 1
	fieldMatchPath          = 2
	fieldMatchCaseSensitive = 4
	fieldMatchHeaders       = 6
	fieldMatchQuery         = 7
	fieldMatchFraction      = 9
	fieldMatchRegex         = 10
	fieldMatchSegments      = 14

	// HeaderMatcher
	fieldHeaderName    = 1
	fieldHeaderPresent = 7
	fieldHeaderInvert  = 8
	fieldHeaderString  = 13

	// QueryParameterMatcher
	fieldQueryName    = 1
	fieldQueryString  = 5
	fieldQueryPresent = 6

	// StringMatcher
	fieldStringExact      = 1
	fieldStringPrefix     = 2
	fieldStringSuffix     = 3
	fieldStringRegex      = 5
	fieldStringIgnoreCase = 6
	fieldStringContains   = 7

	// BoolValue
	fieldWrapperValue = 1

	// Duration
	fieldDurationSeconds = 1
	fieldDurationNanos   = 2

	// TypedExtensionConfig and its Any
	fieldExtensionName   = 1
	fieldExtensionConfig = 2
	fieldAnyType         = 1
	fieldAnyValue        = 2

	// A map entry
	fieldEntryKey   = 1
	fieldEntryValue = 2
)
