package routepolicy

import (
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/re2check"
	"github.com/chancery-gateway/chancery/translators/internal/substitution"
	"github.com/chancery-gateway/chancery/translators/internal/traffic"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var strictSettings = v1alpha1.FieldNames(v1alpha1.ClassStrictSetting)

// hasStrictSetting reports whether the policy has a setting that fails like a guard. Without such a setting, the backend would
// receive requests, paths or headers that the author meant to keep from it.
func hasStrictSetting(spec *v1alpha1.RoutePolicySpec) bool {
	return slices.ContainsFunc(v1alpha1.Fields, func(f v1alpha1.Field) bool { return f.Class == v1alpha1.ClassStrictSetting && f.IsSet(spec) })
}

// invalidatesStrictSetting reports whether such a setting is left out because of the diagnostic.
func invalidatesStrictSetting(d snapshot.Diagnostic) bool {
	name := strings.TrimPrefix(d.Path, "spec.")
	if end := strings.IndexAny(name, ".["); end >= 0 {
		name = name[:end]
	}
	return d.Severity == snapshot.Error && !d.EntryOnly && slices.Contains(strictSettings, name)
}

// accumulates reports whether some settings apply in addition to those of an older policy.
func accumulates(s ir.TrafficSettings) bool {
	return s.RequestHeaders != nil || s.ResponseHeaders != nil
}

func (t *translation) checkRewriteSize() {
	s := &t.policy.Settings
	s.Rewrite = t.withinRegexSize("spec.rewrite.pattern", s.Rewrite)
	s.Redirect = t.withinRegexSize("spec.redirect.pattern", s.Redirect)
}

// withinRegexSize returns nil for a rewrite that Envoy would reject.
func (t *translation) withinRegexSize(path string, rewrite *ir.RegexRewrite) *ir.RegexRewrite {
	if rewrite == nil {
		return nil
	}
	if _, err := re2check.Validate(rewrite.Pattern, t.emissary.RegexMaxSize(t.view)); err != nil {
		t.invalid(path, err.Error(), "shorten the pattern, or raise regex_max_size")
		return nil
	}
	return rewrite
}

// checkLogLevel drops a level that the platform has not allowed, because a team could hide its traffic with it.
func (t *translation) checkLogLevel() {
	level := t.policy.Settings.LogLevel
	if level == nil || *level == "All" {
		return
	}
	http := t.emissary.Frame(t.object, t.view).Chain.Settings
	if http != nil && slices.ContainsFunc(http.AccessLogs, func(l ir.AccessLog) bool { return l.RouteLevels }) {
		return
	}
	t.report(snapshot.Warning, traffic.CodeIneffective, "spec.accessLog.level", "ignored: the installation does not let routes reduce the access log",
		"the platform can set accessLog.routeLevels in defaults.yaml of the ConfigMap chancery-defaults")
	t.policy.Settings.LogLevel = nil
}

// checkIdentityHeaders rejects a value for the identity header of a gateway-wide guard. Ignoring it would not be safe, because the
// AuthService does not remove the client's value. The attach stage handles the guards of routes.
func (t *translation) checkIdentityHeaders() {
	changes := t.policy.Settings.RequestHeaders
	if changes == nil {
		return
	}
	reserved := []string{"x-forwarded-client-cert"}
	for _, f := range t.emissary.Frame(t.object, t.view).Chain.Filters {
		if auth, ok := f.Config.(*ir.ExtAuthz); ok {
			reserved = append(reserved, auth.AnswerHeaders...)
		}
	}
	for _, h := range changes.Add {
		// Every AuthService lists Authorization, which also carries the gateway's own credentials for a backend.
		if h.Name != "authorization" && traffic.ContainsHeader(reserved, h.Name) {
			t.invalid("spec.requestHeaders", h.Name+" holds the identity from a gateway-wide guard or the client certificate, and cannot be set", "use another header")
			t.policy.Settings.RequestHeaders = nil
		}
	}
}

func (t *translation) checkServerHeader() {
	changes := t.policy.Settings.ResponseHeaders
	if changes == nil {
		return
	}
	writes := slices.ContainsFunc(changes.Add, func(h ir.HeaderValue) bool { return h.Name == "server" })
	if writes || slices.Contains(changes.Remove, "server") {
		t.report(snapshot.Warning, traffic.CodeIneffective, "spec.responseHeaders",
			"Envoy sets the Server header after the route's changes", "set serverName in defaults.yaml of the ConfigMap chancery-defaults")
	}
}

// checkNginxVariables warns about values such as $remote_addr. changes may be nil.
func (t *translation) checkNginxVariables(setting string, changes *v1alpha1.HeaderChanges) {
	if changes == nil {
		return
	}
	check := func(path string, headers map[string]string) {
		for _, name := range slices.Sorted(maps.Keys(headers)) {
			if message, help := substitution.CheckHeaderValue(headers[name], setting); message != "" {
				t.report(snapshot.Warning, substitution.CodeNginxSyntax, path+"."+name, message, help)
			}
		}
	}
	check("spec."+setting+".set", changes.Set)
	check("spec."+setting+".add", changes.Add)
}

var codeZstd = snapshot.Notice.Code("CH-ATTACH-052", "Zstd holds back streamed responses",
	"Envoy's Zstd compressor does not flush, so a client that accepts zstd gets a streamed text, HTML, JSON or gRPC-Web response "+
		"only in large blocks, or at its end. Brotli and Gzip send each part at once.",
	"Remove Zstd from compression.algorithms for routes that stream responses.")

func (t *translation) noteZstd() {
	if c := t.policy.Settings.Compression; c != nil && slices.Contains(c.Encodings, "zstd") {
		t.report(snapshot.Info, codeZstd, "spec.compression.algorithms",
			"Zstd holds back streamed responses", "use only Brotli and Gzip for routes that stream")
	}
}
