package plan

import (
	"time"

	"github.com/chancery-gateway/chancery/translators/feature"
)

// This file gives the fields of the IR their users' names. The keys are the names of Go types and fields. The value of a field that
// no table lists is hidden, as a part of OtherField.

// field describes one field of the IR.
type field struct {
	// name is relative to the enclosing field. "" selects the JSON name, without a unit such as "Millis".
	name string
	// effect also applies to the nested fields that have none.
	effect Effect
	form   form
	// unit is set for a duration. It follows from a Go name that ends in "Millis" or "Seconds".
	unit time.Duration
	// unsetAmount is Envoy's default for a Limit. 0 stands for no limit.
	unsetAmount float64
	// words replaces the IR's constants.
	words map[string]string
}

// inline is the name of a field whose nested fields belong to the enclosing field.
const inline = "."

// form selects the text of a value. The zero value prints a scalar as it is, and a list as a set.
type form uint8

const (
	hidden form = iota + 1
	// pathOrURL hides the query.
	pathOrURL
	// ordered is for a list whose order has an effect.
	ordered
	commaSeparated
	// secretName and clusterName refer to other nodes of the program.
	secretName
	clusterName
	// cannotReject is for a field of a guard that decides nothing.
	cannotReject
)

// namedAsInJSON lists the public fields that need no entry in fields.
var namedAsInJSON = map[string]string{
	"Forward":            "Retry Priority",
	"Redirect":           "Scheme Port StripQuery",
	"RegexRewrite":       "Pattern",
	"RetryPolicy":        "BackoffMillis Idempotent MaxBodyBytes",
	"Mirror":             "KeepHost RequestHeaders",
	"HashPolicy":         "Cookie Header Query",
	"HashCookie":         "Path TTLSeconds",
	"CORS":               "KeepPreflights Exclusive",
	"Route":              "RequestHeaders ResponseHeaders CORS DropUnderscores",
	"WeightedCluster":    "RequestHeaders ResponseHeaders",
	"Cluster":            "OutlierDetection",
	"OutlierDetection":   "Consecutive5xx IntervalMillis MaxEjectionPercent",
	"Keepalive":          "Probes",
	"HealthCheck":        "IntervalMillis HealthyThreshold UnhealthyThreshold HTTP GRPC TCP PanicThreshold",
	"HTTPHealthCheck":    "Host RequestHeaders ExpectedStatuses CountStatuses",
	"GRPCHealthCheck":    "Service Authority",
	"TLSParams":          "MinVersion MaxVersion",
	"Feature":            "GRPCWeb SessionPersistence BodyLimit ReservedHeaders",
	"JWT":                "Providers",
	"JWTProvider":        "Issuer RemoteJWKS From RequiredClaims Discovery",
	"CredentialSource":   "Header Prefix Query Cookie",
	"RequiredClaim":      "Name",
	"ClaimHeader":        "Claim Header",
	"OIDC":               "Token ClientID Scopes RedirectPath LogoutPath CookieDomain IDToken Bearer Discovery",
	"APIKey":             "From",
	"Service":            "GRPC",
	"ExternalAuth":       "ForwardAuth ExactURL KeepMethodAndHost Require200 Subrequest RequestHeaders ResponseHeaders AllResponseHeaders StatusOnError",
	"Authorization":      "Allow Deny Trusts",
	"AuthorizationRule":  "Claims Addresses",
	"IdentityCondition":  "Name Values Suffixes",
	"LocalRateLimit":     "PerClientAddress PerHeader PerTarget Target Status",
	"BodyLimit":          "Buffer",
	"SessionPersistence": "Cookie Header Path TTLSeconds Attributes HTTPSAttributes",
	"CustomFilter":       "Name Position Guard ResponseOnly Services IdentityHeaders",
	"RateLimitAction":    "Key Value Header Optional",
	"ErrorResponse":      "File ContentType From",
	"Listener":           "Address Port Service UDP",
	"ChainMatch":         "ServerNames Transport",
	"FilterChain":        "TLS",
	"HTTPChain":          "StatPrefix ForwardedPort HealthPath StripTrailingHostDot ResetInvalidStreams Tracing",
	"TrustedProxies":     "Header",
	"HTTPSettings": "UseRemoteAddress ServerName StripMatchingHostPort MergeSlashes AllowChunkedLength ProperCase HeaderCaseOverrides " +
		"ForwardClientCertDetails SetCurrentClientCertDetails LenientHTTP1 RedirectEscapedSlashes",
	"AccessLog":   "Type Path LogName FlushMillis FlushBytes RequestHeaders ResponseHeaders Trailers TypedJSON Level RouteLevels",
	"ExtAuthz":    "GRPC RequestHeaders AnswerHeaders StatusOnError",
	"RateLimit":   "Domain TimeoutMillis Authority ResourceExhausted",
	"Compressor":  "MemoryLevel WindowBits MinContentLength ContentTypes DisableOnETag RemoveAcceptEncoding Level Strategy",
	"GRPCStats":   "AllMethods Services UpstreamStats",
	"GRPCService": "Name Methods",
	"Tracing":     "Driver EndpointVersion Hostname TraceID128Bit SharedSpan ServiceName RouteNames Client Random Overall Tags",
	"TracingTag":  "Tag Kind Source",
}

// systemCA gives the machine's CA certificates the name that they have in a BackendTLSPolicy.
var systemCA = map[string]string{feature.SystemCA(nil).Name: "System"}

var fields = map[string]field{
	"Route.Redirect":            {name: "requestRedirect"},
	"Route.Direct":              {name: "response"},
	"Route.LogLevel":            {name: "accessLog.level"},
	"Route.Own":                 {name: "generated"},
	"Forward.PrefixRewrite":     {name: "urlRewrite.path.replacePrefixMatch", form: pathOrURL},
	"Forward.RegexRewrite":      {name: "rewrite"},
	"Forward.HostRewrite":       {name: "urlRewrite.hostname"},
	"Forward.AutoHostRewrite":   {name: "urlRewrite.hostnameOfBackend"},
	"Forward.IdleTimeoutMillis": {name: "timeouts.idle", effect: Limit, unsetAmount: 300_000},
	"Forward.Upgrades":          {effect: Exemption},
	"Forward.Mirrors":           {name: "requestMirror"},
	"Forward.Hash":              {name: "loadBalancer"},
	"RegexRewrite.Substitution": {form: pathOrURL},
	"HashPolicy.SourceIP":       {name: "clientAddress"},
	"HashCookie.Name":           {name: inline},
	"Mirror.Cluster":            {name: "backendRef", form: clusterName},
	"Mirror.Fraction":           {name: "percent"},
	"Redirect.HTTPS":            {name: "toHttps"},
	"Redirect.Host":             {name: "hostname"},
	"Redirect.Path":             {name: "path.replaceFullPath", form: pathOrURL},
	"Redirect.PrefixRewrite":    {name: "path.replacePrefixMatch", form: pathOrURL},
	"Redirect.RegexRewrite":     {name: "path"},
	"Redirect.Code":             {name: "statusCode"},
	"DirectResponse.Status":     {effect: Guard},
	"DirectResponse.Body":       {form: hidden},
	"DirectResponse.Reason":     {name: "reason", effect: Guard},
	"RetryPolicy.On":            {name: "conditions", form: commaSeparated},
	"RetryPolicy.NumRetries":    {name: "attempts"},
	"RetryPolicy.StatusCodes":   {name: "codes"},
	"CORS.Origins":              {name: "allowOrigins", effect: Exemption},
	"CORS.Methods":              {name: "allowMethods", effect: Exemption, form: commaSeparated},
	"CORS.Headers":              {name: "allowHeaders", effect: Exemption, form: commaSeparated},
	"CORS.ExposeHeaders":        {form: commaSeparated},
	"CORS.MaxAge":               {unit: time.Second},
	"CORS.Credentials":          {name: "allowCredentials"},
	"ExtAuthzRoute.Disabled":    {name: "bypass", effect: Exemption},
	"ExtAuthzRoute.Context":     {name: "contextExtensions", form: hidden},
	"CompressorRoute.Encodings": {name: "algorithms", words: map[string]string{"br": "Brotli", "gzip": "Gzip", "zstd": "Zstd"}},
	"ErrorResponse.Text":        {name: "body", form: hidden},
	"ErrorResponse.JSON":        {name: "jsonBody", form: hidden},
	"ErrorResponse.NewStatus":   {name: "status"},

	"RetryPolicy.PerTryTimeoutMillis": {effect: Limit},

	"Cluster.Discovery": {name: "backend.routing", words: map[string]string{
		"eds": "Endpoints", "strict_dns": "Service", "logical_dns": "Service (logical DNS)", "static": "Address"}},
	"Cluster.LoadBalancer": {name: "loadBalancer.type", words: map[string]string{
		"round_robin": "RoundRobin", "least_request": "LeastRequest", "ring_hash": "RingHash", "maglev": "Maglev"}},
	"Cluster.More":                        {name: "backend.furtherAddresses"},
	"Cluster.ConnectTimeoutMillis":        {name: "backend.connectTimeout", effect: Limit},
	"Cluster.IdleTimeoutMillis":           {name: "backend.idleTimeout"},
	"Cluster.MaxConnectionMillis":         {name: "backend.maxConnectionLifetime"},
	"Cluster.DNSFamily":                   {name: "backend.ipFamilies", words: map[string]string{"v4": "IPv4", "v6": "IPv6", "auto": "IPv6, IPv4", "v4_preferred": "IPv4, IPv6"}},
	"Cluster.RespectDNSTTL":               {name: "backend.respectDnsTtl"},
	"Cluster.Keepalive":                   {name: "backend.tcpKeepalive"},
	"Cluster.HealthChecks":                {name: "healthCheck"},
	"Cluster.TLS":                         {name: "backend.tls"},
	"Cluster.MaxResponseHeadersKB":        {name: "backend.maxResponseHeadersKb", effect: Limit, unsetAmount: 80},
	"Cluster.ProxyProtocol":               {name: "backend.proxyProtocol", words: map[string]string{"1": "V1", "2": "V2"}},
	"Cluster.SlowStartMillis":             {name: "backend.slowStart"},
	"Cluster.HeaderCase":                  {name: "backend.headerCase"},
	"CircuitBreaker.MaxConnections":       {effect: Limit},
	"CircuitBreaker.MaxPendingRequests":   {effect: Limit},
	"CircuitBreaker.MaxRequests":          {effect: Limit},
	"CircuitBreaker.MaxRetries":           {},
	"OutlierDetection.BaseEjectionMillis": {name: "baseEjectionTime"},
	"Keepalive.Time":                      {name: "idleTime", unit: time.Second},
	"Keepalive.Interval":                  {unit: time.Second},
	"HealthCheck.TimeoutMillis":           {effect: Limit},
	"HTTPHealthCheck.Path":                {form: pathOrURL},
	"UpstreamTLS.SNI":                     {name: "serverName"},
	"UpstreamTLS.Certificate":             {name: "clientCertificate", form: secretName},
	"UpstreamTLS.Validation":              {name: "caCertificates", effect: Guard, form: secretName, words: systemCA},
	"UpstreamTLS.VerifySAN":               {name: "subjectAltNames", effect: AllowList},
	"UpstreamTLS.Params":                  {name: inline},
	"TLSParams.CipherSuites":              {form: ordered},
	"TLSParams.Curves":                    {form: ordered},
	"TLSParams.ALPN":                      {form: ordered},

	"Feature.Addresses":           {name: inline},
	"Feature.LocalRateLimit":      {effect: Guard},
	"Feature.OIDC":                {effect: Guard},
	"Feature.JWT":                 {effect: Guard},
	"Feature.APIKey":              {effect: Guard},
	"Feature.BasicAuth":           {effect: Guard},
	"Feature.ExternalAuth":        {effect: Guard},
	"Feature.Authorization":       {effect: Guard},
	"Feature.Custom":              {name: "customFilter", effect: Guard},
	"Feature.RestrictedPaths":     {},
	"AddressRules.Allow":          {name: "ipAllow", effect: AllowList},
	"AddressRules.Deny":           {name: "ipDeny", effect: DenyList},
	"AddressRules.Closed":         {name: "failsClosed", effect: Guard},
	"RestrictedPaths.Prefixes":    {effect: DenyList},
	"RestrictedPaths.Allow":       {name: "ipAllow", effect: Exemption},
	"JWT.Optional":                {effect: Exemption},
	"JWTProvider.Audiences":       {effect: AllowList},
	"JWTProvider.JWKS":            {form: hidden},
	"JWTProvider.JWKSSecret":      {name: "jwksSecretRef"},
	"JWTProvider.CacheMillis":     {name: "cacheDuration", form: cannotReject},
	"JWTProvider.ClaimsToHeaders": {form: cannotReject},
	"RequiredClaim.Values":        {effect: AllowList},
	"OIDCDiscovery.Issuer":        {name: inline},
	"OIDC.AuthorizationURL":       {form: pathOrURL},
	"OIDC.EndSessionURL":          {form: pathOrURL},
	"OIDC.PostLogoutRedirectURL":  {form: pathOrURL},
	"OIDC.ClientSecret":           {name: "clientSecretRef"},
	"OIDC.ClientSecretBasic":      {name: "clientAuthentication", words: map[string]string{"true": "Basic"}},
	"OIDC.CookieSecret":           {name: "cookieSecretRef"},
	"OIDC.ForwardAccessToken":     {form: cannotReject},
	"APIKey.Keys":                 {name: "secretRef"},
	"APIKey.ClientHeader":         {form: cannotReject},
	"BasicAuth.Users":             {name: "secretRef"},
	"BasicAuth.Realm":             {form: cannotReject},
	"BasicAuth.UserHeader":        {form: cannotReject},
	"Service.URL":                 {form: pathOrURL},
	"Service.TimeoutMillis":       {effect: Limit},
	"ExternalAuth.PathPrefix":     {form: pathOrURL},
	"ExternalAuth.SignInURL":      {form: pathOrURL},
	"ExternalAuth.Body":           {name: inline},
	"ExternalAuth.FailOpen":       {effect: Exemption},
	"ExternalAuth.Context":        {name: "contextExtensions", form: hidden},
	"ExtAuthzBody.MaxBytes":       {name: "maxBodyBytes", effect: Limit},
	"ExtAuthzBody.Partial":        {name: "partialBody", effect: Exemption},
	"LocalRateLimit.Requests":     {effect: Limit},
	"LocalRateLimit.Burst":        {effect: Limit},
	"BodyLimit.MaxBytes":          {effect: Limit},
	"SessionPersistence.Drain":    {name: "drain"},
	"ReservedHeaders.Names":       {name: inline},
	"CustomFilter.Config":         {form: hidden},
	"CustomFilter.RouteConfig":    {form: hidden},

	"LocalRateLimit.IntervalMillis": {name: "unit", words: map[string]string{"1s": "Second", "1m": "Minute", "1h": "Hour", "24h": "Day"}},

	"Listener.ProxyProtocol":                    {effect: Guard},
	"Listener.LogFailedHandshakes":              {name: "accessLog.failedHandshakes"},
	"Listener.BufferLimit":                      {effect: Limit, unsetAmount: 1 << 20},
	"FilterChain.Match":                         {name: inline},
	"FilterChain.HTTP":                          {name: inline},
	"DownstreamTLS.Certificates":                {name: "certificateRefs", form: secretName},
	"DownstreamTLS.Validation":                  {name: "caCertificateRefs", effect: Guard, form: secretName},
	"DownstreamTLS.RequireClientCertificate":    {effect: Guard},
	"DownstreamTLS.VerifySAN":                   {name: "subjectAltNames", effect: AllowList},
	"DownstreamTLS.AcceptUntrusted":             {effect: Exemption},
	"DownstreamTLS.Params":                      {name: inline, effect: Guard},
	"HTTPChain.MaxConcurrentStreams":            {effect: Limit},
	"HTTPChain.TrustedHops":                     {effect: Exemption},
	"HTTPChain.TrustedProxies":                  {effect: Exemption},
	"HTTPChain.ProtectForwardingHeaders":        {effect: Guard},
	"HTTPChain.RemoveRequestHeaders":            {effect: Guard, form: commaSeparated},
	"HTTPChain.TLSTerminated":                   {effect: Exemption},
	"HTTPChain.Settings":                        {name: inline},
	"HTTPChain.AccessLogs":                      {name: "furtherAccessLog"},
	"TCPChain.IdleTimeoutMillis":                {name: "timeouts.idle", effect: Limit, unsetAmount: 3600_000},
	"TrustedProxies.Ranges":                     {form: commaSeparated},
	"HTTPSettings.RejectEscapedSlashes":         {effect: Guard},
	"HTTPSettings.HeadersWithUnderscoresAction": {words: map[string]string{"ALLOW": "Allow", "DROP_HEADER": "Drop", "REJECT_REQUEST": "Reject"}},

	"HTTPSettings.AcceptHTTP10":              {name: "http10", effect: Exemption},
	"HTTPSettings.SuppressEnvoyHeaders":      {name: "envoyHeaders", words: map[string]string{"true": "false"}},
	"HTTPSettings.PreserveExternalRequestID": {name: "keepRequestId"},
	"HTTPSettings.MaxRequestHeadersKB":       {effect: Limit, unsetAmount: 60},
	"HTTPSettings.MaxRequestHeaders":         {effect: Limit, unsetAmount: 100},
	"HTTPSettings.IdleTimeoutMillis":         {},
	"HTTPSettings.MaxConnectionMillis":       {name: "clients.maxConnectionDuration"},
	"HTTPSettings.MaxRequestsPerConnection":  {name: "clients.maxRequestsPerConnection"},
	"HTTPSettings.AccessLogs":                {name: "accessLog"},
	"AccessLog.Cluster":                      {name: "service", form: clusterName},
	"AccessLog.Format":                       {form: hidden},
	"AccessLog.JSON":                         {name: "fields", form: hidden},
	"AccessLog.NestedJSON":                   {name: "nestedFields", form: hidden},
	"ExtAuthz.Cluster":                       {name: "service", form: clusterName},
	"ExtAuthz.URI":                           {name: "url", form: pathOrURL},
	"ExtAuthz.PathPrefix":                    {form: pathOrURL},
	"ExtAuthz.TimeoutMillis":                 {effect: Limit},
	"ExtAuthz.AddHeaders":                    {form: hidden},
	"ExtAuthz.Body":                          {name: inline},
	"ExtAuthz.FailureModeAllow":              {name: "failOpen", effect: Exemption},
	"ExtAuthz.Closed":                        {name: "failsClosed"},
	"RateLimit.Cluster":                      {name: "service", form: clusterName},
	"RateLimit.FailureModeDeny":              {name: "failClosed"},
	"Buffer.MaxRequestBytes":                 {effect: Limit},
	"Lua.Script":                             {form: hidden},
	"Tracing.Cluster":                        {name: "service", form: clusterName},
	"Tracing.Endpoint":                       {form: pathOrURL},
	"Tracing.NewTraces":                      {name: "percent"},
	"TracingTag.Value":                       {form: hidden},
}

// notWalked lists the fields that have code of their own, or are not settings. The tests give the reasons for the latter.
var notWalked = map[string]string{
	"Route":              "Name Match Forward Role RuleMatch Rule Defaults Split Policies Filters Features Origins Sources ClearText",
	"Forward":            "Clusters TimeoutMillis",
	"WeightedCluster":    "Cluster Weight",
	"Mirror":             "Origins",
	"DirectResponse":     "Replaces Intended FromPolicy Spelled",
	"CORS":               "OriginRegex Global",
	"ErrorResponse":      "Status",
	"Cluster":            "Name StatName Host Port EndpointSet Service Namespace HTTP2 HTTPVersion CircuitBreakers ClusterIP DNSName ForwardAuth SecretHeaders TrafficDefaults Origins Sources",
	"CircuitBreaker":     "Priority",
	"RateLimitAction":    "Kind",
	"Feature":            "Origins At SkipFrom AwaitedLists OptionalFor AddedBy KeepsConnections",
	"Service":            "Cluster",
	"ExternalAuth":       "Service",
	"AuthorizationRule":  "Headers",
	"OIDCDiscovery":      "URLs",
	"SessionPersistence": "Group",
	"Listener":           "Name BindPort TLSInspector Chains Origins SharingGateways",
	"FilterChain":        "Name TCP PublicPort Origins Sources",
	"HTTPChain":          "RouteConfig Label Filters KeepsClaimedProto",
	"TCPChain":           "StatPrefix Clusters AccessLogs Features Listener",
	"HTTPSettings":       "Origins Sources",
	"AccessLog":          "Origins",
	"Tracing":            "Origins",
}

// filterFields names the configurations of filters. Other filters are named by the end of Envoy's name.
var filterFields = map[string]field{
	"ExtAuthz":        {name: "authService", effect: Guard},
	"ExtAuthzRoute":   {name: "authService"},
	"RateLimit":       {name: "rateLimitServer", effect: Guard},
	"RateLimitRoute":  {name: "globalRateLimit", effect: Guard},
	"AddressRules":    {name: inline},
	"Compressor":      {name: "gzip"},
	"CompressorRoute": {name: "compression"},
	"ErrorResponses":  {name: "errorPages"},
	"GRPCStats":       {name: "grpcStats"},
}

// whenEmpty has the text of a structure that takes effect without any field. The default is "{}".
var whenEmpty = map[string]string{"GRPCWeb": "true", "CompressorRoute": "disabled", "ErrorResponses": "none"}
