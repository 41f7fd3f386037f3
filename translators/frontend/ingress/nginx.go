package ingress

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	networking "k8s.io/api/networking/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/internal/annotations"
	"github.com/chancery-gateway/chancery/translators/internal/re2check"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// nginxPrefix starts the annotations of ingress-nginx. Older installations use nginxLegacyPrefix.
const (
	nginxPrefix       = "nginx.ingress.kubernetes.io/"
	nginxLegacyPrefix = "ingress.kubernetes.io/"
)

// annotationEffect is the consequence of not applying an annotation.
type annotationEffect uint8

const (
	harmless annotationEffect = iota // not an ingress-nginx annotation, or Chancery already behaves as requested
	ignored
	marksCanary
	guardsPaths
	guardsHost // ingress-nginx applies the guard to the paths of every Ingress with the same host
)

// classify returns the effect of one of the object's annotations.
func classify(o *snapshot.Object, key string) annotationEffect {
	name, ok := strings.CutPrefix(strings.TrimPrefix(key, "nginx."), nginxLegacyPrefix)
	if !ok {
		return harmless
	}
	value := strings.TrimSpace(o.Annotations[key])
	when := func(active bool, effect annotationEffect) annotationEffect {
		if active {
			return effect
		}
		return ignored
	}
	switch name {
	case "canary":
		return when(enabled(value), marksCanary)
	case "whitelist-source-range", "allowlist-source-range":
		if annotations.AllowsEveryone(value) { // cert-manager sets this on each solver Ingress
			return harmless
		}
		return guardsPaths
	case "denylist-source-range", "auth-url", "auth-signin", "auth-type", "auth-secret":
		return when(value != "", guardsPaths)
	case "enable-global-auth", "enable-modsecurity", "enable-owasp-core-rules":
		return when(enabled(value), guardsPaths)
	case "auth-tls-secret", "auth-tls-verify-client":
		return when(value != "" && nginxAnnotation(o, "auth-tls-verify-client") != "off", guardsHost)
	case "auth-tls-match-cn", "server-snippet":
		return when(value != "", guardsHost)
	}
	return when(strings.HasSuffix(name, "-snippet") && value != "", guardsPaths)
}

func nginxAnnotation(o *snapshot.Object, name string) string {
	if value, ok := o.Annotations[nginxPrefix+name]; ok {
		return value
	}
	return o.Annotations[nginxLegacyPrefix+name]
}

// enabled reads a switch. An invalid value counts as true, so that a typo does not disable a guard.
func enabled(value string) bool {
	on, err := strconv.ParseBool(value)
	return value != "" && (on || err != nil)
}

func hasEffect(o *snapshot.Object, effect annotationEffect) bool {
	for key := range o.Annotations {
		if classify(o, key) == effect {
			return true
		}
	}
	return false
}

// IsCanary reports whether the object is an ingress-nginx canary, which has no routes of its own.
func IsCanary(o *snapshot.Object) bool { return o.GroupKind() == Kind && hasEffect(o, marksCanary) }

// checkAnnotations reports the annotations that are not applied. Values stay out of the messages: they can contain credentials.
func (l *translation) checkAnnotations() {
	l.canary = hasEffect(l.o, marksCanary)
	for _, key := range slices.Sorted(maps.Keys(l.o.Annotations)) {
		if l.appliesClearText(key) {
			continue
		}
		effect := classify(l.o, key)
		// HAProxy shares nginxLegacyPrefix.
		isOnlyForHAProxy := effect == ignored && l.adoptedFrom == "" && annotations.Classify(l.o, key, annotations.AnyController).Restricts()
		if effect == harmless || isOnlyForHAProxy || l.foreignScope(l.o, key).Restricts() {
			l.checkForeignAnnotation(key)
			continue
		}
		if l.claims.annotation(l.o, key) {
			l.hasNginxModule = true
			continue
		}
		path := "metadata.annotations." + key
		switch {
		case effect == marksCanary:
			l.warn(codeAnnotation, path, "ingress-nginx canaries are not supported; this Ingress is not served, and the main Ingress receives every request",
				"split the traffic by weight, for example with an HTTPRoute")
		case annotations.IsIgnored(l.o, key):
		case effect == ignored || l.canary:
			l.warn(codeAnnotation, path, fmt.Sprintf("annotation %s is not applied", key), "remove it, or configure the feature with a RoutePolicy or an HTTPRoute")
		default:
			l.closed = true
			l.out.Diagnostics = append(l.out.Diagnostics, l.unappliedGuard(key))
		}
	}
}

// unappliedGuard returns the error for an annotation that closes the Ingress.
func (l *translation) unappliedGuard(key string) snapshot.Diagnostic {
	lacksModule := l.claims.Annotation == nil // no live Wasm module reads annotations
	problem := "is not supported"
	if lacksModule {
		problem = "no Wasm module is loaded to apply it"
	}
	message := fmt.Sprintf("annotation %s can restrict access and %s; the paths of this Ingress return 503", key, problem)
	help := "see docs/guides/ingress-nginx-migration.md for the Wasm module that applies annotations, or replace this one with a RoutePolicy"
	if setting := addressSetting(key, l.o.Annotations[key]); setting != "" {
		help += " for this Ingress that has " + setting
	}
	d := l.o.About(snapshot.Error, codeGuard, "metadata.annotations."+key, message, help)
	if lacksModule {
		d.Missing = snapshot.MissingModule
	}
	return d
}

// addressFields has the RoutePolicy's field for each annotation that lists addresses.
var addressFields = map[string]string{"whitelist-source-range": "ipAllow", "allowlist-source-range": "ipAllow", "denylist-source-range": "ipDeny"}

// addressSetting returns the setting of a RoutePolicy that replaces an annotation with addresses, or "" for another annotation.
func addressSetting(key, value string) string {
	_, name, _ := strings.Cut(key, "/")
	field := addressFields[name]
	if field == "" {
		return ""
	}
	var ranges []string
	for text := range strings.FieldsSeq(strings.ReplaceAll(value, ",", " ")) {
		_, rangeErr := netip.ParsePrefix(text)
		_, addressErr := netip.ParseAddr(text)
		if rangeErr != nil && addressErr != nil { // Only addresses are safe to print.
			return field
		}
		ranges = append(ranges, strconv.Quote(text))
	}
	return field + ": [" + strings.Join(ranges, ", ") + "]"
}

// hostGuards finds the Ingresses with a guard for a whole host, by "namespace/host".
var hostGuards = snapshot.NewIndex("ingress/host-guards", func(o *snapshot.Object) []string {
	if !hasEffect(o, guardsHost) || hasEffect(o, marksCanary) {
		return nil
	}
	spec, _, _ := decode(o) // after a type error, spec holds the readable part
	var keys []string
	for i := range spec.Rules {
		keys = append(keys, o.Namespace+"/"+strings.ToLower(spec.Rules[i].Host))
	}
	return keys
}, Kind)

// hasHostGuard reports whether an annotation of the Ingress guards whole hosts, regardless of whether it is applied.
func (l *translation) hasHostGuard() bool {
	for key := range l.o.Annotations {
		ofNginx := classify(l.o, key) == guardsHost && !annotations.IsIgnored(l.o, key)
		if ofNginx || l.foreignScope(l.o, key) == annotations.Host {
			return true
		}
	}
	return false
}

// hostClosed reports whether another Ingress guards the whole host. Only an Ingress in the same namespace counts, so
// that a tenant cannot close another tenant's routes.
func (l *translation) hostClosed(host, path string) bool {
	host = strings.ToLower(host)
	guards := l.v.Lookup(hostGuards, l.o.Namespace+"/"+host)
	if x := l.claims.Outline; x != nil {
		guards = slices.Values(x.shared[cmp.Or(host, "*")].guards)
	}
	for o := range guards {
		unapplied := func(key string) bool {
			return classify(o, key) == guardsHost && !l.claims.annotation(o, key) && !annotations.IsIgnored(o, key)
		}
		if l.f.isOurs(o, l.v) && slices.ContainsFunc(slices.Collect(maps.Keys(o.Annotations)), unapplied) {
			l.fail(codeGuard, path, fmt.Sprintf("%s restricts access to the whole host with an unsupported ingress-nginx annotation; the paths of this rule return 503", o.Ref),
				"fix the error on that Ingress")
			return true
		}
	}
	return l.foreignHostClosed(host, path)
}

// regexCharacters are the metacharacters that are unlikely in a literal path.
const regexCharacters = `*+?()[]{}|^$\`

// nginxPattern returns a match for the requests that ingress-nginx routes to a path that it reads as a regular
// expression: case is ignored, and only the start is anchored. It returns nil for a literal path.
func (l *translation) nginxPattern(p *networking.HTTPIngressPath) *ir.Match {
	first := strings.IndexAny(p.Path, regexCharacters)
	if first < 0 && !enabled(nginxAnnotation(l.o, "use-regex")) && nginxAnnotation(l.o, "rewrite-target") == "" {
		return nil
	}
	prefix := p.Path
	if first >= 0 {
		pattern := "(?i)(?:" + p.Path + ").*"
		if _, err := re2check.Validate(pattern, l.f.emissary.RegexMaxSize(l.v)); err == nil {
			return &ir.Match{PathKind: ir.PathRegex, Path: pattern}
		}
		// Envoy cannot run the pattern, so match the literal text that it starts with.
		if first > 0 && strings.ContainsRune("*?{", rune(p.Path[first])) {
			first--
		}
		prefix, _, _ = strings.Cut(p.Path[:first], ".")
	}
	return &ir.Match{PathKind: ir.PathPrefix, Path: "/" + strings.TrimPrefix(prefix, "/"), IgnoreCase: true}
}

// regexHosts finds the Ingresses that make ingress-nginx read every path of a host as a regular expression, by "namespace/host".
// An empty namespace finds those of all namespaces.
var regexHosts = snapshot.NewIndex("ingress/regex-hosts", func(o *snapshot.Object) (keys []string) {
	usesRegex, target := enabled(strings.TrimSpace(nginxAnnotation(o, "use-regex"))), strings.TrimSpace(nginxAnnotation(o, "rewrite-target"))
	mayUseRegex := usesRegex || target != ""
	if !mayUseRegex || IsCanary(o) {
		return nil
	}
	for host, paths := range rulePaths(o) {
		if usesRegex || slices.ContainsFunc(paths, func(p rulePath) bool { return p.path != target }) {
			keys = append(keys, o.Namespace+"/"+host, "/"+host)
		}
	}
	return keys
}, Kind)

func (l *translation) isRegexHost(namespace, host string) bool {
	for o := range l.v.Lookup(regexHosts, namespace+"/"+cmp.Or(host, "*")) {
		if l.f.isOurs(o, l.v) {
			return true
		}
	}
	return false
}

// closeOtherSpellings widens the routes of a closed literal path, from index first on, if another Ingress makes it a regular
// expression. Then /admin also guards /ADMIN and /admins. Another namespace can cause only the former, so that it closes no other path.
func (l *translation) closeOtherSpellings(host string, p *networking.HTTPIngressPath, d *emissary.Derived, first int) {
	literal := l.out.Routes[first:]
	if len(literal) == 0 || !l.isRegexHost("", host) {
		return
	}
	// The literal routes stay, because an Exact path has a higher precedence, and the Prefix path /admin/ also matches /admin.
	if literal[0].Route.Match.PathKind != ir.PathPrefix && l.isRegexHost(l.o.Namespace, host) {
		prefix := &emissary.Derived{Name: d.Name + "-prefix", At: d.At, OneLabel: d.OneLabel, Except: d.Except, Status: d.Status}
		l.route(host, prefix, &api.MappingSpec{Prefix: cmp.Or(p.Path, "/")}, &p.Backend, d.At+".backend")
		// An open Prefix path /admin keeps its requests, because nginx prefers its longer location /admin/. A shortened key comes next.
		for _, r := range l.out.Routes[first+len(literal):] {
			r.Group += "\x00spellings"
			r.Order = r.Order[:len(r.Order)-1]
		}
	}
	for _, r := range l.out.Routes[first:] {
		r.Route.Match.IgnoreCase = true
	}
}
