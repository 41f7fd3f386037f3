package emissary

import (
	"maps"
	"math"
	"slices"
	"strings"

	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// defaults reads the tree of defaults: defaults.httpmapping.<key>, else defaults.<key>.
func (r *reader) defaults() {
	tree := r.object("defaults")
	if tree == nil {
		return
	}
	tree.flag("tls_secret_namespacing", &r.s.secretNamespacing)
	tree.mappingDefaults()
	if mapping := tree.object("httpmapping"); mapping != nil {
		mapping.mappingDefaults()
		mapping.warnUnknownKeys()
	}
	tree.warnUnknownKeys()
}

func (r *reader) mappingDefaults() {
	r.addedHeaders("add_request_headers", &r.s.add.request)
	r.addedHeaders("add_response_headers", &r.s.add.response)
	r.removedHeaders("remove_request_headers", &r.s.remove.request)
	r.removedHeaders("remove_response_headers", &r.s.remove.response)
	r.text("stats_name", &r.s.statsName)
}

// addedHeaders reads headers to add. A plain string is short for {value: string}.
func (r *reader) addedHeaders(key string, into *[]ir.HeaderValue) {
	if object := r.object(key); object != nil {
		headers := map[string]api.AddedHeader{}
		for name, v := range object.values {
			if text, short := v.(string); short {
				headers[name] = api.AddedHeader{Value: text}
				continue
			}
			var h api.AddedHeader
			if object.decode(name, &h) {
				headers[name] = h
			}
		}
		var out []ir.HeaderValue
		if r.validate(key, func(l *translation, path string) { out = l.addedHeaders(path, headers) }) {
			*into = out
		}
	}
}

func (r *reader) removedHeaders(key string, into *[]string) {
	if names, ok := r.texts(key); ok {
		// An invalid name must not let the other headers through.
		r.validate(key, func(l *translation, path string) { l.removedHeaders(path, names) })
		*into = slices.DeleteFunc(names, func(name string) bool { return httptext.CheckHeaderName(name) != nil })
	}
}

// texts reads a list of strings, or a single string.
func (r *reader) texts(key string) ([]string, bool) {
	v, ok := r.get(key)
	if !ok {
		return nil, false
	}
	if single, valid := v.(string); valid {
		return []string{single}, true
	}
	list, valid := v.([]any)
	out := make([]string, 0, len(list))
	for _, item := range list {
		text, isText := item.(string)
		if !isText {
			valid = false
			break
		}
		out = append(out, text)
	}
	if !valid {
		r.invalid(key, formatValue(v)+" is not a list of strings", "")
		return nil, false
	}
	return out, true
}

// clusters reads the defaults of upstreams.
func (r *reader) clusters() {
	r.text("resolver", &r.s.resolver)
	if _, isWritten := r.get("resolver"); isWritten {
		r.s.writtenResolver = r.s.resolver
	}
	r.flag("use_ambassador_namespace_for_service_resolution", &r.s.ownNamespaceServices)
	r.flag("enable_ipv4", &r.s.ipv4)
	r.flag("enable_ipv6", &r.s.ipv6)
	r.s.clusterIdle = r.millis("cluster_idle_timeout_ms")
	r.s.clusterLifetime = r.millis("cluster_max_connection_lifetime_ms")
	r.s.outliers = r.outlierDetection()
	var breakers []api.CircuitBreaker
	if r.decode("circuit_breakers", &breakers) {
		var out []ir.CircuitBreaker
		if r.validate("circuit_breakers", func(l *translation, path string) { out = l.circuitBreakers(path, breakers) }) {
			r.s.breakers = out
		}
	}
	if k := r.object("keepalive"); k != nil {
		keepalive := &ir.Keepalive{Probes: k.optionalUint32("probes"), Time: k.optionalUint32("time"), Interval: k.optionalUint32("interval")}
		if idle := k.optionalUint32("idle_time"); keepalive.Time == nil {
			keepalive.Time = idle
		}
		k.warnUnknownKeys()
		r.s.keepalive = keepalive
	}
	var lb api.LoadBalancer
	if r.decode("load_balancer", &lb) {
		b, err := checkBalancer(&lb)
		if err != nil {
			r.invalid("load_balancer", err.Error(), "")
		} else {
			r.s.balancer = b
		}
	}
}

func (r *reader) optionalUint32(key string) *uint32 {
	n, ok := r.number(key, 0, math.MaxUint32)
	if !ok {
		return nil
	}
	u := uint32(n)
	return &u
}

// routes reads the defaults of routes.
func (r *reader) routes() {
	r.s.timeout = r.millis("cluster_request_timeout_ms")
	if n, ok := r.number("regex_max_size", 1, math.MaxInt32); ok {
		r.s.regexMaxSize = uint32(n)
	}
	r.flag("add_linkerd_headers", &r.s.linkerd)
	r.s.cors = r.cors()
	var retry api.RetryPolicy
	if r.decode("retry_policy", &retry) {
		var out *ir.RetryPolicy
		if r.validate("retry_policy", func(l *translation, path string) { out = l.retry(path, &retry) }) {
			r.s.retry = out
		}
	}
}

// probes reads liveness_probe, readiness_probe and diagnostics.
func (r *reader) probes() {
	for _, p := range []struct {
		key, name, prefix string
		bypassAuth        bool
	}{
		{"liveness_probe", "internal_liveness_probe_mapping", "/ambassador/v0/check_alive", true},
		{"readiness_probe", "internal_readiness_probe_mapping", "/ambassador/v0/check_ready", true},
		{"diagnostics", "internal_diagnostics_probe_mapping", "/ambassador/v0/", false},
	} {
		enabled, allowNonLocal := p.bypassAuth || !r.l.f.options.HideDiagnostics, false
		out := probe{name: p.name, bypassAuth: p.bypassAuth}
		if value, present := r.values[p.key]; present && (value == nil || value == false) {
			r.get(p.key)
			enabled, allowNonLocal = false, false
		} else if o := r.object(p.key); o != nil {
			enabled, allowNonLocal = false, false
			o.flag("enabled", &enabled)
			if o.values["enabled"] == nil {
				r.l.warnIfSet(codeModuleNoEffect, o.path, o.values, "prefix rewrite service", "without enabled: true; the route is disabled")
			}
			o.text("prefix", &out.prefix)
			o.text("rewrite", &out.rewrite)
			o.text("service", &out.service)
			o.flag("allow_non_local", &allowNonLocal)
			for _, key := range []string{"host", "method", "headers", "regex_headers", "query_parameters", "regex_query_parameters"} {
				if !p.bypassAuth && o.values[key] != nil {
					o.get(key)
					o.invalid(key, "the condition cannot be applied, so the diagnostics route is disabled", "route to the diagnostics page with a Mapping")
					enabled = false
				}
			}
			o.warnUnknownKeys()
		}
		if !p.bypassAuth && r.rejected(p.key) {
			enabled, allowNonLocal = false, false
		}
		if out.prefix == "" {
			out.prefix = p.prefix
		}
		if out.rewrite == "" {
			out.rewrite = p.prefix
		}
		if out.service == "" {
			out.service = r.s.diagService
		}
		if !strings.HasPrefix(out.prefix, "/") {
			r.invalid(p.key+".prefix", "\""+out.prefix+"\" is not a valid path prefix", "start the path with \"/\"")
			out.prefix = p.prefix
		}
		if _, err := parseService(out.service); err != nil {
			r.invalid(p.key+".service", err.Error(), "host:port")
			out.service = r.s.diagService
		}
		r.checkProbeTarget(p.key, &out, p.prefix)
		if enabled {
			r.s.probes = append(r.s.probes, out)
		} else if p.key == "diagnostics" {
			r.s.bootstrap.LocalDiagnostics = !allowNonLocal
		}
	}
}

// bootstrap reads the settings of Envoy's bootstrap configuration.
func (r *reader) bootstrap() {
	if n, ok := r.number("admin_port", 1, math.MaxUint16); ok {
		r.s.bootstrap.AdminPort = uint32(n)
	}
	r.s.bootstrap.RegexMaxSize = r.s.regexMaxSize
	flags := r.object("runtime_flags")
	if flags == nil {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(flags.values)) {
		v := flags.values[key]
		if !validRuntimeValue(v) {
			flags.invalid(key, formatValue(v)+" is not a valid runtime value", "use a boolean, a number, a string or a fractional percentage")
			continue
		}
		if r.s.bootstrap.Runtime == nil {
			r.s.bootstrap.Runtime = map[string]any{}
		}
		r.s.bootstrap.Runtime[key] = v
	}
}
