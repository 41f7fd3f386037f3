package emissary

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// filters returns the HTTP filters of a listener in Emissary's order: the filters of the Module resource, CORS,
// authentication, rate limits.
func (l *translation) filters() []*ir.Filter {
	out := append(slices.Clone(l.set.filters), &ir.Filter{Name: ir.FilterCORS, Origins: l.origins()})
	if x := l.authFilter(); x != nil {
		out = append(out, x)
	}
	if x := l.rateLimitFilter(); x != nil {
		out = append(out, x)
	}
	return out
}

// filters reads the keys that enable HTTP filters, in the order in which the filters run.
func (r *reader) filters() {
	put := func(name string, config any) {
		r.s.filters = append(r.s.filters, &ir.Filter{Name: name, Config: config, Origins: r.s.http.Origins})
	}
	if config := r.errorResponses(); config != nil {
		put(ir.FilterCustomResponse, config)
	}
	if r.present("enable_grpc_http11_bridge") {
		put(ir.FilterGRPCBridge, nil)
	}
	if r.present("enable_grpc_web") {
		put(ir.FilterGRPCWeb, nil)
	}
	if stats := r.object("grpc_stats"); stats != nil {
		put(ir.FilterGRPCStats, stats.grpcStats())
	}
	var script string
	if r.text("lua_scripts", &script); script != "" {
		put(ir.FilterLua, &ir.Lua{Script: script})
	}
	if gzip := r.object("gzip"); gzip != nil {
		put(ir.FilterCompressor, gzip.gzip())
	}
	if buffer := r.object("buffer"); buffer != nil {
		if n, ok := buffer.number("max_request_bytes", 1, math.MaxUint32); ok {
			put(ir.FilterBuffer, &ir.Buffer{MaxRequestBytes: uint32(n)})
		} else if _, present := buffer.values["max_request_bytes"]; !present {
			r.invalid("buffer.max_request_bytes", "a size in bytes is required", "")
		}
		buffer.warnUnknownKeys()
	}
	if rules := r.addressRules(); rules != nil {
		put(ir.FilterRBAC, rules)
	}
}

// present reports whether a key exists. As in Emissary, any value enables the feature, so the value false gets a warning.
func (r *reader) present(key string) bool {
	v, _ := r.get(key)
	_, present := r.values[key]
	if v == false {
		r.l.warn(codeModuleValue, r.path+"."+key, "is enabled whenever the key is present, as in Emissary", "remove the key")
	}
	return present
}

func (r *reader) grpcStats() *ir.GRPCStats {
	out := &ir.GRPCStats{}
	r.flag("all_methods", &out.AllMethods)
	r.flag("upstream_stats", &out.UpstreamStats)
	var services []struct {
		Name    string   `json:"name"`
		Methods []string `json:"method_names"`
	}
	if r.decode("services", &services) {
		for i, s := range services {
			if s.Name == "" || len(s.Methods) == 0 {
				r.invalid(fmt.Sprintf("services[%d]", i), "name and method_names are required", "")
				continue
			}
			out.Services = append(out.Services, ir.GRPCService{Name: s.Name, Methods: s.Methods})
		}
		out.AllMethods = false
		r.l.warnIfSet(codeModuleNoEffect, r.path, r.values, "all_methods", "with services")
	}
	r.warnUnknownKeys()
	return out
}

// Names of Envoy's gzip settings (Envoy docs: compression.gzip.compressor.v3.Gzip).
var (
	gzipLevels = []string{
		"DEFAULT", "BEST", "SPEED", "DEFAULT_COMPRESSION", "BEST_SPEED", "COMPRESSION_LEVEL_1", "COMPRESSION_LEVEL_2", "COMPRESSION_LEVEL_3", "COMPRESSION_LEVEL_4",
		"COMPRESSION_LEVEL_5", "COMPRESSION_LEVEL_6", "COMPRESSION_LEVEL_7", "COMPRESSION_LEVEL_8", "COMPRESSION_LEVEL_9", "BEST_COMPRESSION",
	}
	gzipStrategies = []string{"DEFAULT", "FILTERED", "HUFFMAN", "RLE", "DEFAULT_STRATEGY", "FIXED", "HUFFMAN_ONLY"}
	// gzipLegacyNames maps the names in Emissary's documentation, which come from an older Envoy, to the current names.
	gzipLegacyNames = map[string]string{"BEST": "BEST_COMPRESSION", "SPEED": "BEST_SPEED", "HUFFMAN": "HUFFMAN_ONLY"}
)

func (r *reader) gzip() *ir.Compressor {
	out := &ir.Compressor{}
	readUint32 := func(key string, low, high int64, into *uint32) {
		if n, ok := r.number(key, low, high); ok {
			*into = uint32(n)
		}
	}
	readUint32("memory_level", 1, 9, &out.MemoryLevel)
	readUint32("window_bits", 9, 15, &out.WindowBits)
	readUint32("min_content_length", 0, math.MaxUint32, &out.MinContentLength)
	if list, ok := r.texts("content_type"); ok {
		out.ContentTypes = list
	}
	r.flag("disable_on_etag_header", &out.DisableOnETag)
	r.flag("remove_accept_encoding_header", &out.RemoveAcceptEncoding)
	name := func(key, standard string, known []string) string {
		value := r.oneOf(key, known...)
		if old := gzipLegacyNames[value]; old != "" {
			return old
		}
		if value == "DEFAULT" {
			return standard
		}
		return value
	}
	out.Level = name("compression_level", "DEFAULT_COMPRESSION", gzipLevels)
	out.Strategy = name("compression_strategy", "DEFAULT_STRATEGY", gzipStrategies)
	r.warnUnknownKeys()
	return out
}

// addressRules reads ip_allow and ip_deny; a request must pass both. An invalid entry of ip_allow is left out. An invalid entry
// of ip_deny, or a list without a valid entry, closes the gateway.
func (r *reader) addressRules() *ir.AddressRules {
	allow, allowInvalid, allows := r.addressRanges("ip_allow", r.l.omit)
	deny, denyInvalid, _ := r.addressRanges("ip_deny", func(c *snapshot.Code, path, message, help string) {
		r.l.report(snapshot.Error, c, path, message, help)
	})
	out := &ir.AddressRules{Allow: allow, Deny: deny}
	const effect = ": every request gets status 403"
	switch {
	case denyInvalid:
		out.Closed = "ip_deny cannot be read"
		r.invalid("ip_deny", out.Closed+effect, "")
	case allows && len(allow) == 0:
		out.Closed = "ip_allow has no readable range"
		if allowInvalid {
			r.invalid("ip_allow", out.Closed+effect, "")
		}
	case !allows && len(deny) == 0:
		return nil
	}
	return out
}

// addressRanges reads a list of {peer: CIDR} and {remote: CIDR}, and passes each invalid entry to report.
func (r *reader) addressRanges(key string, report func(c *snapshot.Code, path, message, help string)) (list []ir.AddressRange, invalid, present bool) {
	v, present := r.get(key)
	if !present {
		return nil, false, false
	}
	items, ok := v.([]any)
	if !ok {
		r.invalid(key, formatValue(v)+" is not a list", "[{remote: 192.0.2.0/24}]")
		return nil, true, true
	}
	for i, item := range items {
		parsed, err := addressRange(item)
		if err != nil {
			report(codeModuleValue, fmt.Sprintf("%s.%s[%d]", r.path, key, i), err.Error(), "use {peer: CIDR} or {remote: CIDR}")
			invalid = true
			continue
		}
		list = append(list, parsed)
	}
	return list, invalid, true
}

func addressRange(item any) (ir.AddressRange, error) {
	object, isObject := item.(map[string]any)
	if !isObject || len(object) != 1 {
		return ir.AddressRange{}, fmt.Errorf("%s must be an object with one key", formatValue(item))
	}
	for key, v := range object {
		text, _ := v.(string)
		if key != "peer" && key != "remote" {
			return ir.AddressRange{}, fmt.Errorf("unknown key %q", key)
		}
		if !strings.Contains(text, "/") {
			if a, err := netip.ParseAddr(text); err == nil {
				return ir.AddressRange{Prefix: a.WithZone("").String(), Bits: uint32(a.BitLen()), Peer: key == "peer"}, nil
			}
		}
		p, err := netip.ParsePrefix(text)
		if err != nil {
			return ir.AddressRange{}, fmt.Errorf("%s is not a valid CIDR range", formatValue(v))
		}
		return ir.AddressRange{Prefix: p.Masked().Addr().String(), Bits: uint32(p.Bits()), Peer: key == "peer"}, nil
	}
	return ir.AddressRange{}, nil
}
