package simulator

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// inlineHeaders are the headers that Envoy stores inline. It joins their non-empty values with commas before matching. For other
// headers, it matches each value separately. The list and both behaviors were measured on Envoy 1.40.
var inlineHeaders = set(`accept accept-encoding access-control-request-headers access-control-request-method authorization
	cache-control content-encoding content-type expect grpc-accept-encoding grpc-timeout if-match if-modified-since
	if-none-match if-range if-unmodified-since origin pragma referer user-agent via x-client-trace-id
	x-envoy-attempt-count x-envoy-decorator-operation x-envoy-downstream-service-cluster x-envoy-downstream-service-node
	x-envoy-external-address x-envoy-is-timeout-retry x-envoy-original-host x-envoy-original-path x-forwarded-client-cert
	x-forwarded-for x-forwarded-host x-forwarded-port x-forwarded-proto x-request-id`)

// hopByHop are the hop-by-hop headers, which Envoy removes. An upgrade request keeps "connection" and "upgrade".
var hopByHop = set("connection keep-alive proxy-connection te transfer-encoding upgrade")

// internalOnly are the headers that Envoy removes unless the client is internal. By default, no client is internal.
var internalOnly = set(`x-envoy-expected-rq-timeout-ms x-envoy-force-trace x-envoy-hedge-on-per-try-timeout x-envoy-internal
	x-envoy-ip-tags x-envoy-max-retries x-envoy-original-url x-envoy-retriable-header-names x-envoy-retriable-status-codes
	x-envoy-retry-grpc-on x-envoy-retry-on x-envoy-upstream-alt-stat-name x-envoy-upstream-rq-per-try-timeout-ms
	x-envoy-upstream-rq-timeout-alt-response x-envoy-upstream-rq-timeout-ms x-envoy-upstream-stream-duration-ms`)

// edgeOnly are the headers that Envoy removes if it trusts only the connection's address (use_remote_address).
var edgeOnly = set("x-envoy-decorator-operation x-envoy-downstream-service-cluster x-envoy-downstream-service-node")

func set(words string) map[string]bool {
	out := map[string]bool{}
	for _, w := range strings.Fields(words) {
		out[w] = true
	}
	return out
}

// sanitize removes the headers that Envoy does not accept from clients.
func sanitize(x *normalizedRequest, settings *ir.HTTPSettings) {
	x.upgrade = requestedUpgrade(x)
	for name := range x.headers {
		switch {
		case x.upgrade != "" && (name == "connection" || name == "upgrade"):
		case hopByHop[name], internalOnly[name], settings.UseRemoteAddress && edgeOnly[name],
			name == "x-forwarded-client-cert" && settings.ForwardClientCertDetails != "ALWAYS_FORWARD_ONLY":
			delete(x.headers, name)
		}
	}
}

// requestedUpgrade returns the protocol that an HTTP/1 request asks to upgrade to, or "".
func requestedUpgrade(x *normalizedRequest) string {
	for _, connection := range x.header("connection") {
		for token := range strings.SplitSeq(connection, ",") {
			if strings.EqualFold(strings.TrimSpace(token), "upgrade") {
				return strings.ToLower(x.first("upgrade"))
			}
		}
	}
	return ""
}

// forwarded sets the x-forwarded headers, x-request-id and the scheme (Envoy docs: use_remote_address,
// xff_num_trusted_hops).
func forwarded(x *normalizedRequest, chain *ir.HTTPChain, settings *ir.HTTPSettings, r Request) {
	proto := "http"
	if r.TLS || chain.TLSTerminated {
		proto = "https"
	}
	if settings.UseRemoteAddress || chain.TrustedProxies.Ranges != "" {
		if name := chain.TrustedProxies.Header; name != "" {
			x.headers["x-forwarded-for"] = slices.Clone(x.header(name))
		}
		client := r.Client
		if client == "" {
			client = "127.0.0.1"
		}
		x.headers["x-forwarded-for"] = []string{strings.Join(append(x.header("x-forwarded-for"), client), ",")}
	}
	if chain.ForwardedPort != 0 {
		x.headers["x-forwarded-host"] = []string{x.authority}
		x.headers["x-forwarded-port"] = []string{fmt.Sprint(chain.ForwardedPort)}
	}
	sent := x.first("x-forwarded-proto")
	if _, present := x.headers["x-forwarded-proto"]; !present || chain.OverwritesForwardedProto() || chain.TLSTerminated {
		sent = proto
		x.headers["x-forwarded-proto"] = []string{proto}
	}
	if _, present := x.headers["x-request-id"]; !present {
		x.headers["x-request-id"] = []string{"00000000-0000-4000-8000-000000000000"}
	}
	x.scheme = proto
	if s := strings.ToLower(sent); s == "http" || s == "https" {
		x.scheme = s
	}
}

// headerCommand matches an escaped percent sign, or one of Envoy's commands. It captures the name in %REQ(name)%.
var headerCommand = regexp.MustCompile(`%%|%REQ\((:?[\w-]+)\)%|%[^%]+%`)

// replaceLocation applies a Location in the route's response headers.
func (o *Outcome) replaceLocation(route *ir.Route, x *normalizedRequest) {
	for _, h := range route.ResponseHeaders.Add {
		if strings.EqualFold(h.Name, "location") {
			o.Location, o.Reason = expandLocation(h.Value, o.Location, x)
		}
	}
}

// expandLocation evaluates the commands in the value of a Location header. If it cannot, it returns only the reason.
// original is the Location that the header replaces.
func expandLocation(value, original string, x *normalizedRequest) (location, whyUnknown string) {
	_, query, _ := strings.Cut(x.target, "?")
	location = headerCommand.ReplaceAllStringFunc(value, func(command string) string {
		switch command {
		case "%%":
			return "%"
		case "%RESP(location)%":
			return original
		case "%CEL(request.query)%": // The ingress-nginx Wasm module writes $args like this, and $is_args like the next case.
			return query
		case "%CEL(request.query == '' ? '' : '?')%":
			return strings.Repeat("?", min(len(query), 1))
		}
		name := strings.ToLower(headerCommand.FindStringSubmatch(command)[1])
		// The simulator has only examples of these two headers.
		if name == "" || name == "x-request-id" || name == "x-forwarded-for" {
			whyUnknown = "the location depends on " + command
		}
		return strings.Join(x.header(name), ",")
	})
	if whyUnknown != "" {
		return "", whyUnknown
	}
	return location, ""
}
