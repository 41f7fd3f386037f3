package emissary

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const anyListener = `{kind: Listener, metadata: {name: l}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}`

func documents(docs ...string) string { return strings.Join(docs, "\n---\n") }

func moduleDoc(namespace, name, config string) string {
	return fmt.Sprintf(`{kind: Module, metadata: {name: %s, namespace: %s}, spec: {config: {%s}}}`, name, namespace, config)
}

// reject records that a source could not decode an object.
func (w *fixture) reject(kind, namespace, name string) {
	ref := snapshot.Ref{Group: snapshot.EmissaryGroup, Kind: kind, Namespace: namespace, Name: name}
	w.snapshot = w.snapshot.Derive(nil, nil, []snapshot.Diagnostic{{Severity: snapshot.Error, Object: ref}})
}

// selects evaluates a closure for "host/path".
func selects(c ir.Closure, request string) bool {
	slash := strings.IndexByte(request, '/')
	headers := map[string]string{":authority": request[:slash], ":path": request[slash:]}
	matches := func(expr, s string) bool { return regexp.MustCompile("^(?:" + expr + ")$").MatchString(s) }
	for _, h := range c.Match.Headers {
		if matches(h.Value, headers[h.Name]) == h.Invert {
			return false
		}
	}
	host, _, _ := strings.Cut(request[:slash], ":")
	path, _, _ := strings.Cut(request[slash:], "?")
	literal := regexp.QuoteMeta(c.Match.Path)
	expr := map[ir.PathKind]string{ir.PathExact: literal, ir.PathPrefix: literal + ".*", ir.PathRegex: c.Match.Path}[c.Match.PathKind]
	return hostname.Covers(c.Host, host) && matches(expr, path)
}

func TestFilterPolicy(t *testing.T) {
	const jwt = "filters: [{name: jwt}]"
	others := documents(
		`{kind: FilterPolicy, metadata: {name: sibling}, spec: {rules: [{path: /sibling, precedence: 1}, {path: /tie}]}}`,
		`{kind: FilterPolicy, metadata: {name: p, namespace: other}, spec: {rules: [{precedence: 9}]}}`)
	for _, c := range []struct{ name, version, spec, closed, open string }{
		{"prefix", "", `rules: [{host: "*", path: "/books/*", ` + jwt + `}]`, "a/books/ a/books/1/2", "a/books a/"},
		{"exact", "getambassador.io/v2", `ambassador_id: default, rules: [{host: "A.test:443", path: /x, ` + jwt + `}]`, "a.test/x a.test:80/x?q", "a.test/xy b.test/x"},
		{"inner stars", "getambassador.io/v1beta2", `rules: [{host: "a.*.test", path: "/*/admin", ` + jwt + `}]`, "a.b.test/v1/admin", "c.b.test/v1/admin a.b.test/v1"},
		{"empty wildcard at the end", "", `rules: [{host: "a.test*", ` + jwt + `}]`, "a.test/ a.test:80/ a.tests/", "b.test/ a.tes/"},
		{"empty wildcard at the start", "", `rules: [{host: "*a.test", ` + jwt + `}]`, "a.test/ www.a.test/", "b.test/"},
		{"empty wildcard in an exemption", "", `rules: [{host: "*a.test", path: /free, filters: []}, {` + jwt + `}]`, "a.test/x www.a.test/x b.test/free", "a.test/free www.a.test/free"},
		{"newer group", "gateway.getambassador.io/v1alpha1", `rules: [{path: "/a/{b,c}", filterRefs: [{name: f}]}]`, "a/a/b", "a/b"},
		{"exemption", "", `rules: [{path: "*.css", filters: null}, {` + jwt + `}, {path: /late}]`, "a/ a/x?.css a/late a/tie", "a/x.css a/x.css?v=1 a/sibling"},
		{"exemption on one host", "", `rules: [{host: a, path: /free, filters: []}, {` + jwt + `}]`, "b/free a/x a:80/x", "a/free a:80/free"},
		{"precedence", "", `rules: [{path: /x}, {precedence: 2, ` + jwt + `}, {path: /y, precedence: 3}]`, "a/x a/sibling", "a/y"},
		{"misspelled filters", "", `rules: [{path: /x, filter: [{name: f}]}]`, "a/x", "a/y"},
		{"invalid host", "", `rules: [{host: [a], path: /x, ` + jwt + `}]`, "b/x", "b/y"},
		{"invalid rules", "", `rules: 7`, "a/x", ""},
		{"other installation", "", `ambassador_id: [other], rules: [{` + jwt + `}]`, "", "a/x"},
	} {
		t.Run(c.name, func(t *testing.T) {
			version := cmp.Or(c.version, api.APIVersion)
			w := newFixture(t, documents(others, fmt.Sprintf(`{apiVersion: %s, kind: FilterPolicy, metadata: {name: p}, spec: {%s}}`, version, c.spec)))
			group, _, _ := strings.Cut(version, "/")
			f := w.Lower(w.snapshot.Get(snapshot.GroupKind{Group: group, Kind: "FilterPolicy"}, "app", "p"), snapshot.NewView(w.snapshot))
			for closed, requests := range map[bool]string{true: c.closed, false: c.open} {
				for _, request := range strings.Fields(requests) {
					if slices.ContainsFunc(f.Closures, func(c ir.Closure) bool { return selects(c, request) }) != closed {
						t.Errorf("%s: want closed=%t, closures %+v", request, closed, f.Closures)
					}
				}
			}
			if reported := len(f.Diagnostics) == 1 && f.Diagnostics[0].Code.Class == snapshot.Closed; reported != (c.closed != "") {
				t.Errorf("diagnostics: %s", formatDiagnostics(f))
			}
		})
	}
}

func TestUnreadableFilterPolicy(t *testing.T) {
	w := newFixture(t, "")
	w.reject("FilterPolicy", "app", "p")
	f := w.Ambient(snapshot.NewView(w.snapshot))
	want(t, f, "error CH-GUARD-001")
	if !strings.Contains(codeFilterPolicy.Cure, "RoutePolicy") {
		t.Errorf("the help is %q", codeFilterPolicy.Cure)
	}
	if len(f.Closures) != 1 || !selects(f.Closures[0], "a/x") || f.Closures[0].Origin.Namespace != "app" {
		t.Errorf("closures %+v", f.Closures)
	}
}

func TestAuthenticationModule(t *testing.T) {
	filter := func(w *fixture) *ir.ExtAuthz {
		filters := w.translate(t, "Listener/l").Listeners[0].Chain.Filters
		return filters[len(filters)-1].Config.(*ir.ExtAuthz)
	}
	w := newFixture(t, documents(anyListener, moduleDoc("gw", "authentication", `auth_service: "auth:9001", path_prefix: /verify, tls: false`)))
	f := w.translate(t, "Module/gw/authentication")
	want(t, f, "")
	if x := filter(w); x.Cluster != cluster(t, f).Name || x.PathPrefix != "/verify" {
		t.Errorf("filter %+v", x)
	}
	for config, expected := range map[string]string{
		`auth_service: a, timeout_ms: soon`: "error CH-SERVICE-002 spec.config.timeout_ms",
		`auth_service: a, tls: missing`:     "error CH-CLUSTER-003 spec.config.tls",
		`path_prefix: /x`:                   "error CH-SERVICE-002 spec.config.auth_service",
	} {
		w := newFixture(t, documents(anyListener, moduleDoc("gw", "authentication", config)))
		want(t, w.translate(t, "Module/gw/authentication"), expected+"; error CH-AUTH-001")
		if filter(w).Closed == "" {
			t.Errorf("%s: the filter is open", config)
		}
	}
	w = newFixture(t, anyListener)
	if w.reject("Module", "gw", "authentication"); filter(w).Closed == "" {
		t.Error("an unreadable Module resource leaves the filter open")
	}
}

func hostState(f *ir.Fragments) string {
	switch h := f.Hosts[0]; {
	case h.Closed != "":
		return "closed"
	case h.TLS == nil:
		return "clear " + string(h.Insecure)
	case h.TLS.RequireClientCertificate:
		return "mtls " + string(h.Insecure)
	default:
		return "tls " + string(h.Insecure)
	}
}

func TestTLSModule(t *testing.T) {
	const (
		files  = "cert_chain_file: /c, private_key_file: /k"
		server = "server: {" + files + ", redirect_cleartext_from: 8080}"
		mtls   = server + ", client: {cacert_chain_file: /ca, cert_required: true}"
	)
	for _, c := range []struct{ namespace, config, host, state string }{
		{"gw", server, "", "tls redirect"},
		{"gw", mtls, "", "mtls redirect"},
		{"gw", "server: {enabled: false}", "", "clear route"},
		{"gw", "server: {secret: missing}", "", "closed"},
		{"gw", "client: {cert_required: true}", "", "closed"},
		{"gw", server + ", client: {cacert_chain_file: /ca, cert_required: always}", "", "closed"},
		{"gw", mtls, "tlsContext: {name: server}", "mtls redirect"},
		{"gw", mtls, "tls: {" + files + "}, requestPolicy: {insecure: {action: Route}}", "mtls redirect"},
		{"gw", mtls, "hostname: a", "closed"},
		{"tenant", mtls, "hostname: a", "clear redirect"},
	} {
		module := moduleDoc(c.namespace, "tls", c.config)
		w := newFixture(t, module)
		f := w.Ambient(snapshot.NewView(w.snapshot))
		if c.host != "" {
			f = newFixture(t, documents(module, `{kind: Host, metadata: {name: h}, spec: {`+c.host+`}}`)).translate(t, "Host/h")
		}
		if got := hostState(f); got != c.state {
			t.Errorf("%+v: got %s", c, got)
		}
	}
	f := translateMapping(t, "prefix: /, service: s, tls: upstream", moduleDoc("gw", "tls", "upstream: {"+files+"}"))
	want(t, f, "")
	if cluster(t, f).TLS.Certificate != f.Secrets[0].Name || f.Secrets[0].KeyFile != "/k" {
		t.Errorf("client certificate %+v", f.Secrets[0])
	}
}

func TestModuleGuardsFailClosed(t *testing.T) {
	for _, config := range []string{
		`lua_scripts: [a]`, `ip_allow: null`, `ipAllow: [{peer: 10.0.0.1}]`, `tls: {server: {}, client: {cert_required: true}}`,
		`defaults: {httpmapping: {remove_request_headers: {x-user: true}}}`,
	} {
		f, s := translateModule(t, config)
		if !hasErrors(f.Diagnostics) || len(s.filters) != 1 || s.filters[0].Config.(*ir.AddressRules).Closed == "" {
			t.Errorf("%s: %s, filters %s", config, formatDiagnostics(f), compact(t, s.filters))
		}
	}
	_, s := translateModule(t, `reject_requests_with_escaped_slashes: ture, merge_slashes: [], headers_with_underscores_action: REJECT,
		diagnostics: hidden, defaults: {remove_request_headers: [x-user, "a b"]}`)
	equal(t, "strictest values", []any{s.http.RejectEscapedSlashes, s.http.MergeSlashes, s.http.HeadersWithUnderscoresAction, s.bootstrap.LocalDiagnostics, s.remove.request},
		`[true,true,"REJECT_REQUEST",true,["x-user"]]`)

	w := newFixture(t, documents(moduleDoc("aaa", "ambassador", ""), moduleDoc("gw", "ambassador", "")))
	equal(t, "active Module resource", w.module(snapshot.NewView(w.snapshot)).object.Namespace, `"gw"`)
}

func TestHostGuardsFailClosed(t *testing.T) {
	cert, key := newPair(time.Now().Add(time.Hour))
	for _, spec := range []string{"hostname: a", "tlsContext: {name: h-context}", "tls: {ca_secret: s, cert_required: true}"} {
		w := newFixture(t, documents(
			secretDoc("app/s", "Opaque", "tls.crt", cert, "tls.key", key, "cert_required", "always"),
			`{kind: TLSContext, metadata: {name: h-context, namespace: gw}, spec: {}}`,
			`{kind: Host, metadata: {name: h}, spec: {tlsSecret: {name: s}, `+spec+`}}`))
		w.reject("TLSContext", "app", "h-context")
		equal(t, spec, hostState(w.translate(t, "Host/h")), `"closed"`)
	}
	const unused = `{kind: TLSContext, metadata: {name: c}, spec: {hosts: [a.test], cacert_chain_file: /ca, cert_required: true}}`
	if f := newFixture(t, unused).translate(t, "TLSContext/c"); len(f.Closures) != 1 || f.Closures[0].Host != "a.test" {
		t.Errorf("closures %+v", f.Closures)
	}
	want(t, newFixture(t, documents(unused, `{kind: Host, metadata: {name: h}, spec: {}}`)).translate(t, "TLSContext/c"), "warning CH-TLS-007 spec.cert_required")
}
