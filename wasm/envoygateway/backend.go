package main

import (
	"cmp"
	"math"
	"time"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// This file translates the fields of a BackendTrafficPolicy that configure connections and endpoints.

func (t *translation) backend() object {
	s := t.spec
	backend := object{
		"connectTimeout": s.At("timeout", "tcp", "connectTimeout").Text(),
		"idleTimeout":    s.At("timeout", "http", "connectionIdleTimeout").Text(),
		"slowStart":      s.At("loadBalancer", "slowStart", "window").Text(),
		"proxyProtocol":  s.At("proxyProtocol", "version").Text(),
		"tcpKeepalive":   ifSet(s.At("tcpKeepalive"), tcpKeepalive),
	}
	switch f := s.At("useClientProtocol"); {
	case f.Bool():
		backend["httpVersion"] = "Client"
	case f.IsSet() && t.inherits("useClientProtocol"):
		backend["httpVersion"] = "HTTP1"
	}
	switch f := s.At("routingType"); {
	case f.Text() == "Service":
		backend["routing"] = "Service"
	case f.Text() == "Endpoint" && t.inherits("routingType"):
		backend["routing"] = "Endpoints"
	default:
		t.dropUnless(f, `"Endpoint"`)
	}
	return compactOrNil(backend)
}

func tcpKeepalive(f *sdk.Field) object {
	return compact(object{"idleTime": f.At("idleTime").Text(), "interval": f.At("interval").Text(), "probes": numberOr(f.At("probes"), nil)})
}

func (t *translation) loadBalancer(f *sdk.Field) object {
	algorithm := t.oneOf(f.At("type"), "LeastRequest", "RoundRobin", "ConsistentHash")
	if algorithm == "ConsistentHash" {
		return t.consistentHash(f.At("consistentHash"))
	}
	markRead(f.At("consistentHash")) // A merge can leave the parent's.
	return compactOrNil(object{"type": algorithm})
}

func (t *translation) consistentHash(f *sdk.Field) object {
	headers := f.At("headers").List()
	balancer := object{"type": "Maglev"}
	switch key := f.At("type").Text(); {
	case key == "SourceIP":
		balancer["clientAddress"] = true
	case key == "Header":
		balancer["header"] = f.At("header", "name").Text()
	case key == "Headers" && len(headers) == 1:
		balancer["header"] = headers[0].At("name").Text()
	case key == "Cookie":
		balancer["cookie"] = f.At("cookie", "name").Text()
	default:
		t.unsupported(f, "the hash key must be one header, one cookie or the client's address", "choose one of these keys")
		return nil
	}
	return balancer
}

func circuitLimits(f *sdk.Field) object {
	limit := func(name string) int64 {
		n, isSet := f.At(name).Int()
		if !isSet {
			return 1024
		}
		return min(n, math.MaxInt32) // Policies write 4294967295 for "no limit".
	}
	return object{
		"maxConnections":     limit("maxConnections"),
		"maxPendingRequests": limit("maxPendingRequests"),
		"maxRequests":        limit("maxParallelRequests"),
		"maxRetries":         limit("maxParallelRetries"),
	}
}

func (t *translation) healthCheck(parent *sdk.Field) object {
	f := parent.At("active")
	if !f.IsSet() {
		t.dropUnless(parent.At("panicThreshold"), "50")
		return nil
	}
	check := object{
		"interval":           t.checkInterval(f.At("interval")),
		"timeout":            cmp.Or(f.At("timeout").Text(), "1s"),
		"healthyThreshold":   numberOr(f.At("healthyThreshold"), 1),
		"unhealthyThreshold": numberOr(f.At("unhealthyThreshold"), 3),
		"panicThreshold":     numberOr(parent.At("panicThreshold"), 50),
	}
	http := f.At("http")
	isPlainGet := cmp.Or(http.At("method").Text(), "GET") == "GET" && !http.At("requestBody").IsSet()
	if !isPlainGet || f.At("overrides", "port").IsSet() {
		// A different probe could mark healthy endpoints as unhealthy.
		t.unsupported(f, "a probe cannot have its own port, method or body", "remove overrides, http.method and http.requestBody, or rely on readiness probes")
		return nil
	}
	switch t.oneOf(f.At("type"), "HTTP", "TCP", "GRPC") {
	case "HTTP":
		check["http"] = compact(object{
			"path":             http.At("path").Text(),
			"host":             cmp.Or(http.At("hostname").Text(), t.commonHostname()),
			"expectedStatuses": t.statusCodes(http.At("expectedStatuses"), 200),
		})
	case "TCP":
		check["tcp"] = object{}
	case "GRPC":
		check["grpc"] = compact(object{"service": f.At("grpc", "service").Text()})
	default:
		return nil
	}
	return check
}

func (t *translation) outlierDetection(f *sdk.Field) object {
	markRead(f.At("alwaysEjectOneEndpoint")) // true is Chancery's behavior, and false is the API server's default.
	if count, isSet := f.At("consecutive5XxErrors").Int(); isSet && count == 0 {
		t.unsupported(f, "Chancery ejects endpoints only for consecutive 5xx responses", "set consecutive5XxErrors to at least 1")
		return nil
	}
	return object{
		"consecutive5xx":     numberOr(f.At("consecutive5XxErrors"), 5),
		"interval":           t.checkInterval(f.At("interval")),
		"baseEjectionTime":   cmp.Or(f.At("baseEjectionTime").Text(), "30s"),
		"maxEjectionPercent": numberOr(f.At("maxEjectionPercent"), 10),
	}
}

// checkInterval returns the time between two active or passive health checks.
func (t *translation) checkInterval(f *sdk.Field) string {
	const shortest = 100 * time.Millisecond
	if interval, err := time.ParseDuration(f.Text()); err == nil && interval < shortest {
		t.warn(f, "the interval is raised to Chancery's minimum", "use at least "+shortest.String())
		return shortest.String()
	}
	return cmp.Or(f.Text(), "3s")
}
