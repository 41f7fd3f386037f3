package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// traffic returns the specs of the RoutePolicies for a BackendTrafficPolicy.
func (t *translation) traffic() []object {
	s := t.spec
	if t.isStream {
		t.warn(s, "not applied to TCP, TLS and UDP listeners: traffic settings need HTTP", "remove those targets")
		return nil
	}
	spec := compact(object{
		"timeouts":         t.timeouts(s.At("timeout", "http")),
		"backend":          t.backend(),
		"retry":            ifSet(s.At("retry"), t.retry),
		"loadBalancer":     ifSet(s.At("loadBalancer"), t.loadBalancer),
		"circuitBreaker":   ifSet(s.At("circuitBreaker"), circuitLimits),
		"healthCheck":      t.healthCheck(s.At("healthCheck")),
		"outlierDetection": ifSet(s.At("healthCheck", "passive"), t.outlierDetection),
		"bodyLimit":        ifSet(s.At("requestBuffer", "limit"), t.requestBuffer),
		"compression":      t.compression(),
		"errorPages":       t.errorPages(s.At("responseOverride")),
		"upgrades":         t.upgrades(s.At("httpUpgrade")),
	})
	t.reportBufferMode(s.At("requestBuffer", "mode"))
	if !t.merges {
		t.resetInherited(spec)
	}
	if t.inherits("rateLimit") && t.overrides("rateLimit") {
		spec["skipGuards"] = []string{"localRateLimit"}
	}
	var specs []object
	if len(spec) > 0 {
		specs = append(specs, spec)
	}
	// A RoutePolicy has one limit.
	for _, limit := range t.rateLimits(s.At("rateLimit")) {
		specs = append(specs, object{"localRateLimit": limit, "optionalGuards": []string{"localRateLimit"}})
	}
	t.reportUnread(s)
	return specs
}

// resets has Envoy Gateway's default for each setting that a field gives, or nil if a RoutePolicy cannot turn the setting off.
var resets = []struct {
	field, setting string
	value          any
}{
	{"timeout.http.streamIdleTimeout", "timeouts.idle", "5m"},
	{"timeout.http.connectionIdleTimeout", "backend.idleTimeout", "1h"},
	{"timeout.tcp.connectTimeout", "backend.connectTimeout", "10s"},
	{"loadBalancer.slowStart", "backend.slowStart", "0s"},
	{"proxyProtocol", "backend.proxyProtocol", "None"},
	{"useClientProtocol", "backend.httpVersion", "HTTP1"},
	{"routingType", "backend.routing", "Endpoints"},
	{"retry", "retry", object{"attempts": 0}},
	{"loadBalancer", "loadBalancer", object{"type": "LeastRequest"}},
	{"circuitBreaker", "circuitBreaker", circuitLimits(&sdk.Field{})},
	{"compression", "compression", object{"disabled": true}},
	{"compressor", "compression", object{"disabled": true}},
	{"responseOverride", "errorPages", []object{}},
	{"tcpKeepalive", "backend.tcpKeepalive", nil},
	{"healthCheck.active", "healthCheck", nil},
	{"healthCheck.passive", "outlierDetection", nil},
	{"requestBuffer", "bodyLimit", nil},
	{"httpUpgrade", "upgrades", nil},
}

// resetInherited makes the policy replace wider policies as a whole. A RoutePolicy inherits each setting that it lacks.
func (t *translation) resetInherited(spec object) {
	for _, r := range resets {
		path := strings.Split(r.field, ".")
		if !t.inherits(path...) {
			continue
		}
		holder, key := spec, r.setting
		group, member, isNested := strings.Cut(r.setting, ".")
		if isNested {
			holder, _ = spec[group].(object)
			key = member
		}
		switch {
		case holder[key] != nil:
		case r.value == nil:
			t.warn(t.spec.At(path...), "the routes keep inheriting this setting from the policy that this one overrides",
				"set the field here, or move it from the wider policy to the routes that need it")
		case holder == nil:
			spec[group] = object{key: r.value}
		default:
			holder[key] = r.value
		}
	}
}

func (t *translation) timeouts(http *sdk.Field) object {
	request := http.At("requestTimeout").Text()
	if !t.merges || !t.inherits("timeout", "http", "requestTimeout") {
		request = cmp.Or(request, "15s") // Chancery's default is no timeout.
	}
	return compactOrNil(object{"request": request, "idle": http.At("streamIdleTimeout").Text()})
}

func (t *translation) retry(f *sdk.Field) object {
	const byStatus = "retriable-status-codes"
	conditions := texts(f.At("retryOn", "triggers"))
	if len(conditions) == 0 {
		conditions = []string{"connect-failure", "refused-stream", "unavailable", "cancelled", byStatus}
	}
	codes := t.statusCodes(f.At("retryOn", "httpStatusCodes"), 400)
	switch {
	case !f.At("retryOn").IsSet():
		codes = []int64{503}
	case !slices.Contains(conditions, byStatus):
		codes = nil // Envoy ignores them without the trigger.
	}
	conditions = slices.DeleteFunc(conditions, func(c string) bool { return c == byStatus })
	if len(conditions) == 0 {
		// A RoutePolicy's default includes reset, which could repeat a request that the backend has processed.
		conditions = []string{"refused-stream"}
	}
	return compact(object{
		"attempts":      numberOr(f.At("numRetries"), 2),
		"conditions":    conditions,
		"codes":         codes,
		"perTryTimeout": nonZero(f.At("perRetry", "timeout")),
		"backoff":       nonZero(f.At("perRetry", "backOff", "baseInterval")),
	})
}

// nonZero reads a duration for which zero means the same as no value.
func nonZero(f *sdk.Field) string {
	if strings.Trim(f.Text(), "0hms") == "" {
		return ""
	}
	return f.Text()
}

func (t *translation) statusCodes(list *sdk.Field, lowest int64) (codes []int64) {
	for _, f := range list.List() {
		code, _ := f.Int()
		codes = append(codes, t.statusRange(f, code, code, lowest)...)
	}
	return codes
}

// statusRange leaves out the codes that would make a whole setting invalid.
func (t *translation) statusRange(f *sdk.Field, first, last, lowest int64) (codes []int64) {
	const highest = 599
	if first < lowest || last > highest {
		t.unsupported(f, fmt.Sprintf("only the status codes from %d to %d are supported", lowest, highest), "remove the other codes")
	}
	for code := max(first, lowest); code <= min(last, highest); code++ {
		codes = append(codes, code)
	}
	return codes
}

func (t *translation) compression() object {
	entries := t.spec.At("compressor").List()
	isDeprecatedField := len(entries) == 0
	if isDeprecatedField {
		entries = t.spec.At("compression").List()
	} else {
		markRead(t.spec.At("compression"))
	}
	if len(entries) == 0 {
		return nil
	}
	var algorithms []string
	for _, f := range entries {
		algorithm := t.oneOf(f.At("type"), "Gzip", "Brotli", "Zstd")
		options := f.At(strings.ToLower(algorithm))
		// Envoy Gateway ignores a compressor without its options, such as "gzip: {}".
		isEnabled := isDeprecatedField || options.IsSet()
		if isEnabled && algorithm != "" {
			algorithms = append(algorithms, algorithm)
		}
	}
	return compact(object{"algorithms": algorithms, "disabled": len(algorithms) == 0})
}

func (t *translation) upgrades(list *sdk.Field) (protocols []string) {
	for _, f := range list.List() {
		protocol := strings.ToLower(f.At("type").Text())
		if protocol == "connect" || protocol == "h2c" {
			t.unsupported(f, "requests in such a tunnel would skip the guards of other routes", "use a TCPRoute")
			continue
		}
		protocols = append(protocols, protocol)
	}
	if len(list.List()) > 0 && !slices.Contains(protocols, "websocket") {
		t.warn(list, "an HTTPRoute also allows WebSocket, although the list omits it", "reject WebSocket requests in the backend, or list websocket")
	}
	return protocols
}

func (t *translation) requestBuffer(limit *sdk.Field) object {
	out := t.bodyLimit(limit)
	buffers := t.spec.At("requestBuffer", "mode").Text() != "LimitOnly"
	// A host that does not know the field would drop the limit with it.
	if out != nil && buffers && sdk.HostHas(abi.FeaturePolicyBuffer) {
		out["buffer"] = true
	}
	return out
}

func (t *translation) reportBufferMode(mode *sdk.Field) {
	if mode.Text() != "LimitOnly" {
		t.dropUnless(mode, `"BufferAndLimit"`)
		return
	}
	t.warn(mode, "a body above the limit gets 413, although Envoy Gateway admits it unless a filter buffers it",
		"to admit larger bodies, raise the limit or remove requestBuffer")
}

var sizeUnits = map[string]float64{"": 1, "k": 1e3, "M": 1e6, "G": 1e9, "Ki": 1 << 10, "Mi": 1 << 20, "Gi": 1 << 30}

func (s *source) bodyLimit(f *sdk.Field) object {
	quantity := strings.Trim(f.JSON(), `"`)
	digits := strings.TrimRight(quantity, "kKMGi")
	number, err := strconv.ParseFloat(digits, 64)
	size := number * sizeUnits[quantity[len(digits):]]
	if err == nil && size >= 1 && size < 1<<32 {
		return object{"maxBytes": int64(size)}
	}
	s.unsupported(f, f.JSON()+" is not a valid size below 4Gi", "use a value such as 10Mi")
	return nil
}
