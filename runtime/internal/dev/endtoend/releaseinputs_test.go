package endtoend

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/inventory"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetest"
	"github.com/chancery-gateway/chancery/runtime/internal/dev/golden"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	ingresses "github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// This file has the inputs of TestAccessEqualsThatOfThePreviousRelease.

// The classes with which each input is compared.
const (
	ownClass     = "chancery"
	adoptedClass = "adopted"
)

// comparedInput is a set of manifests, with the requests and edits that both builds get.
type comparedInput struct {
	name, class string
	text        string
	flags       []string
	// written are the requests that the input comes with. The rows of `routes` give further ones.
	written []routetest.Request
	// edits has the old and the new text of each edit.
	edits map[string][2]string
}

// comparedInputs returns the golden cases of a release and the seeded sites, with the release's Wasm modules.
func comparedInputs(t *testing.T, released string) (inputs []comparedInput) {
	modules := t.TempDir()
	for _, file := range []string{"ingress-nginx.wasm", "envoy-gateway/envoy-gateway.wasm", "envoy-gateway/envoy-gateway.json"} {
		put(t, filepath.Join(modules, filepath.Base(file)), []byte(readText(t, filepath.Join(released, "modules", file))))
	}
	for _, in := range slices.Concat(goldenInputs(t, released), faultSites(t), listenerSites(t), ruleSites(t)) {
		// Loading the modules costs more than the rest of a command.
		if strings.Contains(in.text, "nginx.ingress.kubernetes.io/") || strings.Contains(in.text, "gateway.envoyproxy.io/") {
			in.flags = append(in.flags, "--modules="+modules)
		}
		in.class = ownClass
		in.addCommonEdits()
		inputs = append(inputs, in.withBothClasses(t)...)
	}
	return inputs
}

func goldenInputs(t *testing.T, released string) (inputs []comparedInput) {
	dirs, err := filepath.Glob(filepath.Join(released, "cases", "*"))
	if err != nil || len(dirs) == 0 {
		t.Fatalf("%s has no golden cases: %v", released, err)
	}
	for _, dir := range dirs {
		read := func(name string) string {
			text, err := os.ReadFile(filepath.Join(dir, name))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				t.Fatal(err)
			}
			return golden.FillPlaceholders(string(text))
		}
		in := comparedInput{name: filepath.Base(dir), text: read("input.yaml"), edits: map[string][2]string{}}
		in.flags = strings.Fields(read("flags.txt"))
		if previous := read("previous.yaml"); previous != "" {
			in.edits["from previous.yaml"] = [2]string{previous, in.text}
		}
		for line := range strings.Lines(read("requests.txt")) {
			if text, _, isRequest := strings.Cut(line, " => "); isRequest && !strings.HasPrefix(line, "#") {
				in.written = append(in.written, goldenRequest(t, text))
			}
		}
		inputs = append(inputs, in)
	}
	return inputs
}

func goldenRequest(t *testing.T, text string) routetest.Request {
	request, headers, err := golden.ParseRequest(text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ":")
		if request.Headers == nil {
			request.Headers = map[string]string{}
		}
		request.Headers[name] = strings.TrimSpace(value)
	}
	return *request
}

// faultSites returns the sites of TestErrorsNeitherOpenNorStopRequests, with their intended and their broken edit.
func faultSites(t *testing.T) (inputs []comparedInput) {
	s := newSite(t)
	for seed := range uint64(len(injections)) {
		e := s.edit(seed)
		in := comparedInput{name: fmt.Sprint("faults-", seed), text: e.previous.String(), flags: []string{"--namespace=app"}}
		in.edits = map[string][2]string{
			"edit " + e.id:  {in.text, e.intended.String()},
			"break " + e.id: {in.text, e.broken.String()},
		}
		for range 40 {
			v := s.visit()
			host, _, _ := strings.Cut(v.Host, ":")
			request := routetest.Request{Method: v.Method, URL: fmt.Sprintf("%s://%s:%d%s", v.Scheme, host, v.Port, v.Path), ClientAddress: v.Client}
			if len(v.Headers) > 0 {
				request.Headers = map[string]string{v.Headers[0].Name: v.Headers[0].Value}
			}
			in.written = append(in.written, request)
		}
		inputs = append(inputs, in)
	}
	return inputs
}

// listenerSites returns Gateways with an HTTP and an HTTPS listener, which each have a kind of guard, and Ingresses beside them.
func listenerSites(t *testing.T) (inputs []comparedInput) {
	const validation = "tls: {frontend: {default: {validation: {caCertificateRefs: [{group: '', kind: Secret, name: ca}]}}}}, "
	const parameters = "infrastructure: {parametersRef: {group: '', kind: ConfigMap, name: clients}}, "
	clientSettings := func(ca string) string {
		return "{apiVersion: v1, kind: ConfigMap, metadata: {name: clients, namespace: app}, data: {client.yaml: " +
			"'listeners: {https: {clientValidation: {caCertificateRefs: [{kind: Secret, name: " + ca + "}]}}}'}}\n"
	}
	foreignPolicy := "{apiVersion: gateway.envoyproxy.io/v1alpha1, kind: SecurityPolicy, metadata: {name: https, namespace: app}, spec: {" +
		targetRefs("Gateway/edge/https") + ", authorization: {rules: [{action: Allow, principal: {clientCIDRs: [192.0.2.0/24]}}]}}}\n"
	annotated := strings.Replace(ingress("wiki", "rules: [{host: wiki.test, http: {paths: ["+toService("/", "Prefix", "web", "number: 80")+"]}}]"),
		"namespace: app", "namespace: app, annotations: {nginx.ingress.kubernetes.io/whitelist-source-range: 192.0.2.0/24}", 1)
	guards := []struct{ inGateway, objects string }{
		{},
		{inGateway: validation},
		{objects: policyOn("https", "Gateway/edge/https", officeOnly)},
		{objects: policyOn("https", "Gateway/edge/https", withKey)},
		{objects: policyOn("r0", "HTTPRoute/r0", "basicAuth: {secretRef: {name: credentials}}")},
		{objects: join(foreignPolicy, annotated)},
		{inGateway: parameters, objects: clientSettings("ca")},
		{inGateway: parameters, objects: clientSettings("absent")},
	}
	ca := newTestCA(t)
	common := join(ca.secret("cert", "a.test", "b.test"), guardSecret(guardKey), service("web", &backend{port: 9000}),
		"{apiVersion: v1, kind: Secret, metadata: {name: ca, namespace: app}, data: {ca.crt: "+base64.StdEncoding.EncodeToString(ca.pem())+"}}\n",
		"{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: ambassador}, spec: {controller: chancery.dev/ingress-controller}}\n",
		"{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: ours}, spec: {controllerName: chancery.dev/gateway-controller}}\n")
	for seed := range 2 * len(guards) {
		random := rand.New(rand.NewPCG(uint64(seed), 3))
		pick := func(words ...string) string { return words[random.IntN(len(words))] }
		guard := guards[seed%len(guards)]
		objects := []string{common, guard.objects, v1Object("Gateway", "edge", "gatewayClassName: ours, "+guard.inGateway+
			"listeners: [{name: http, port: 80, protocol: HTTP}, {name: https, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: cert}]}}]")}
		for i, section := range []string{"", ", sectionName: https", pick("", ", sectionName: http")} {
			spec := fmt.Sprintf("parentRefs: [{name: edge%s}], hostnames: [%s], rules: [%s]",
				section, pick("a.test", "b.test"), ruleFor("only", onPrefix(pick("/", "/", "/admin/")+fmt.Sprint("r", i)), toWeb))
			objects = append(objects, v1Object("HTTPRoute", fmt.Sprint("r", i), spec))
		}
		inputs = append(inputs, comparedInput{name: fmt.Sprint("listeners-", seed), text: join(objects...), flags: []string{"--namespace=app"}})
	}
	return inputs
}

// servedSite has the objects of siteWithRules, and the targets of its requests.
type servedSite struct {
	name             string
	objects, targets []string
}

// servedSites returns the sites of the property tests that use a real Envoy.
func servedSites() []servedSite {
	const hosts = 24
	overlaps := servedSite{name: "overlaps"}
	overlaps.objects, overlaps.targets = randomOverlaps(hosts)
	spellings := servedSite{name: "letter-cases"}
	spellings.objects, _ = randomRuleGuards(hosts)
	for i := range hosts {
		for path := range strings.FieldsSeq("/ /admin/users /Admin/users /export /EXPORT /Export/ /admin/keys /admin/Keys /ADMIN/keys") {
			spellings.targets = append(spellings.targets, fmt.Sprint("r", i, ".test", path))
		}
	}
	return []servedSite{overlaps, spellings}
}

// ruleSites returns the servedSites for the commands, whose requests also come from permitted addresses.
func ruleSites(t *testing.T) (inputs []comparedInput) {
	s := guardedSite{t, []int{8080, 8081}}
	for _, site := range servedSites() {
		in := comparedInput{name: site.name, text: s.withBackends(site.objects)}
		for _, target := range site.targets {
			host, path, header := observation{target: target}.request()
			request := routetest.Request{URL: fmt.Sprintf("http://%s:%d%s", host, s.ports[1], path)}
			if name, value, hasHeader := strings.Cut(header, ": "); hasHeader {
				request.Headers = map[string]string{name: value}
			}
			in.written = append(in.written, request)
		}
		inputs = append(inputs, in)
	}
	return inputs
}

var (
	sectionName     = regexp.MustCompile(`(parentRefs: \[\{[^}]*), sectionName: [\w.-]+`)
	guardDocument   = regexp.MustCompile(`kind: (RoutePolicy|SecurityPolicy|AuthService)\b`)
	routingDocument = regexp.MustCompile(`kind: (\w+Route|\w*Mapping|Ingress)\b`)
)

// addCommonEdits adds the deletion of a guard, or else of a route, and the removal of the routes' section names.
func (in *comparedInput) addCommonEdits() {
	if in.edits == nil {
		in.edits = map[string][2]string{}
	}
	if sectionName.MatchString(in.text) {
		in.edits["remove sectionName"] = [2]string{in.text, sectionName.ReplaceAllString(in.text, "$1")}
	}
	documents := strings.Split(in.text, "\n---\n")
	for _, kinds := range []*regexp.Regexp{guardDocument, routingDocument} {
		var candidates []int
		for i, document := range documents {
			if kinds.MatchString(document) {
				candidates = append(candidates, i)
			}
		}
		if len(candidates) > 0 {
			deleted := candidates[crc32.ChecksumIEEE([]byte(in.name))%uint32(len(candidates))]
			remaining := slices.Delete(documents, deleted, deleted+1)
			in.edits[fmt.Sprint("delete document ", deleted+1)] = [2]string{in.text, strings.Join(remaining, "\n---\n")}
			return
		}
	}
}

var toOtherControllers = strings.NewReplacer(
	"chancery.dev/gateway-controller", "example.com/gateway-controller",
	"getambassador.io/gateway-controller", "example.com/gateway-controller",
	"chancery.dev/ingress-controller", "k8s.io/ingress-nginx",
	"getambassador.io/ingress-controller", "k8s.io/ingress-nginx",
)

// withBothClasses returns the input, and a copy in which other controllers have its classes if it has any.
func (in comparedInput) withBothClasses(t *testing.T) []comparedInput {
	adopted := in
	adopted.class = adoptedClass
	adopted.text = toOtherControllers.Replace(in.text)
	if adopted.text == in.text {
		return []comparedInput{in}
	}
	adopted.edits = map[string][2]string{}
	for name, versions := range in.edits {
		adopted.edits[name] = [2]string{toOtherControllers.Replace(versions[0]), toOtherControllers.Replace(versions[1])}
	}
	objects := manifests{"all": in.text}.load(t)
	adopted.flags = slices.Clone(in.flags)
	for flag, kind := range map[string]snapshot.GroupKind{
		"--adopt-gateway-classes=": api.KindGatewayClass,
		"--adopt-ingress-classes=": ingresses.KindClass,
	} {
		var names []string
		for class := range objects.List(kind) {
			names = append(names, class.Name)
		}
		// A setting takes only one flag.
		if i := slices.IndexFunc(adopted.flags, func(f string) bool { return strings.HasPrefix(f, flag) }); i >= 0 {
			names = append(names, strings.TrimPrefix(adopted.flags[i], flag))
			adopted.flags = slices.Delete(adopted.flags, i, i+1)
		}
		if names != nil {
			adopted.flags = append(adopted.flags, flag+strings.Join(names, ","))
		}
	}
	return []comparedInput{in, adopted}
}

// requests returns the written requests, and one for each row on each port of the rows. Each comes from a stranger and from a
// permitted client. They are in the form of a test file.
func (in comparedInput) requests(rows []inventory.Route) (encoded []string) {
	const stranger = "198.51.100.200"
	requests := slices.Clone(in.written)
	var ports, allowed []string
	for _, row := range rows {
		ports = append(ports, row.Ports...)
		allowed = append(allowed, allowedAddress(row))
	}
	slices.Sort(ports)
	ports = slices.Compact(ports)
	for _, row := range rows {
		if strings.HasPrefix(row.Path, "/ambassador/") || !plainPath.MatchString(row.Path) {
			continue
		}
		for _, port := range ports {
			if scheme, number, _ := strings.Cut(port, ":"); scheme == "http" || scheme == "https" {
				url := fmt.Sprintf("%s://%s:%s%s", scheme, strings.ReplaceAll(row.Host, "*", "any"), number, row.Path)
				requests = append(requests, routetest.Request{URL: url, ClientAddress: allowedAddress(row)})
			}
		}
	}
	for _, request := range requests {
		outside, permitted := request, request
		outside.ClientAddress = stranger
		outside.As = nil
		permitted.ClientAddress = cmp.Or(request.ClientAddress, cmp.Or(allowed...), stranger)
		permitted.As = cmp.Or(request.As, &routetest.Identity{})
		for _, r := range []routetest.Request{outside, permitted} {
			text, _ := json.Marshal(r) // It has only plain values.
			encoded = append(encoded, string(text))
		}
	}
	slices.Sort(encoded)
	return slices.Compact(encoded)
}

var (
	plainPath    = regexp.MustCompile(`^/[\w./~-]*$`)
	allowedRange = regexp.MustCompile(`\ballow ([\da-f.:]+/\d+)`)
)

// allowedAddress returns the first address of a row's allowlist, or "".
func allowedAddress(row inventory.Route) string {
	match := allowedRange.FindStringSubmatch(strings.Join(row.Addresses, "\n"))
	if match == nil {
		return ""
	}
	return netip.MustParsePrefix(match[1]).Addr().String()
}
