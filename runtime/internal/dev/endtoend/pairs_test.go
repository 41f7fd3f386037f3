package endtoend

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	ratelimitv3 "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"

	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// fieldPair is two paths of v1alpha1.Fields on a route of one kind.
type fieldPair struct {
	kind   string
	fields [2]string
}

// TestEveryPairOfFieldsWorks serves pairs of RoutePolicy fields on a real Envoy, and checks that both keep their effects.
// `make soak` runs all pairs on each kind of route. Other runs take a seeded sample that has every field.
func TestEveryPairOfFieldsWorks(t *testing.T) {
	t.Parallel()
	samples := pairSamples(t)
	var fields []string
	for _, f := range v1alpha1.Fields {
		if f.Class == v1alpha1.ClassTarget {
			continue
		}
		if samples[f.Path].spec == "" {
			t.Fatalf("spec.%s has no entry in pairSamples", f.Path)
		}
		fields = append(fields, f.Path)
	}
	all := compatiblePairs(fields, samples)
	pairs := samplePairs(all, testenv.Effort(40, 250, len(all)))
	pods := newPairPods(t)
	limits := grpcServer(t, func(s *grpc.Server) { ratelimitv3.RegisterRateLimitServiceServer(s, &grpcServices{}) })
	const routesPerGateway = 250
	for i, batch := range slices.Collect(slices.Chunk(pairs, routesPerGateway)) {
		t.Run(fmt.Sprint("gateway ", i), func(t *testing.T) { servePairs(t, batch, samples, pods, limits) })
	}
}

func compatiblePairs(fields []string, samples map[string]pairSample) (pairs []fieldPair) {
	excludes := func(a, b string) bool {
		lacksBackend := a == "response" && !samples[b].withoutBackend
		return lacksBackend || slices.Contains(strings.Fields(samples[a].excludes), b)
	}
	for i, a := range fields {
		for _, b := range fields[i+1:] {
			if excludes(a, b) || excludes(b, a) {
				continue
			}
			for _, kind := range routeKinds {
				pairs = append(pairs, fieldPair{kind, [2]string{a, b}})
			}
		}
	}
	return pairs
}

// samplePairs returns n random pairs, or more if that is needed to include every field.
func samplePairs(pairs []fieldPair, n int) []fieldPair {
	rand.New(rand.NewPCG(1, 2)).Shuffle(len(pairs), func(i, j int) { pairs[i], pairs[j] = pairs[j], pairs[i] })
	var first, rest []fieldPair
	seen := map[string]bool{}
	for _, p := range pairs {
		if seen[p.fields[0]] && seen[p.fields[1]] {
			rest = append(rest, p)
		} else {
			first, seen[p.fields[0]], seen[p.fields[1]] = append(first, p), true, true
		}
	}
	return append(first, rest...)[:max(n, len(first))]
}

func servePairs(t *testing.T, pairs []fieldPair, samples map[string]pairSample, pods *pairPods, limitPort int) {
	site := guardedSite{t, porttest.Free(t, 2)}
	documents := []string{site.listeners(), patientModule, guardSecret(guardKey), serviceOf("spare", pods.backends...),
		inPlatformNamespace(defaultsMap("accessLog: {routeLevels: true}", "")),
		inPlatformNamespace(object("RateLimitService", "limits", fmt.Sprintf("service: '127.0.0.1:%d', protocol_version: v3, timeout_ms: 60000", limitPort)))}
	var routes []*pairRoute
	for i, pair := range pairs {
		r := &pairRoute{guardedSite: site, fieldPair: pair, name: fmt.Sprintf("pair%03d", i), samples: samples, pods: pods}
		routes, documents = append(routes, r), append(documents, r.manifests()...)
	}
	g := start(t, map[string]string{"all.yaml": join(documents...)})
	config := sync.OnceValue(func() map[string]string { return configOfPairs(t, g) })
	for _, r := range routes {
		t.Run(r.kind+" "+strings.Join(r.fields[:], " "), func(t *testing.T) {
			r.t = t
			r.check()
			for _, field := range r.fields {
				if want := samples[field].config; want != "" && !strings.Contains(config()[r.name], want) {
					t.Errorf("Envoy's route and cluster lack %s:\n%s", want, config()[r.name])
				}
			}
		})
	}
}

// configOfPairs returns the JSON of Envoy's routes and clusters, by the name of their pair.
func configOfPairs(t *testing.T, g *gateway) map[string]string {
	config, name := map[string]string{}, regexp.MustCompile(`pair\d{3}`)
	for _, resource := range []string{"dynamic_active_clusters", "dynamic_route_configs"} {
		var dump struct {
			Configs []struct {
				Cluster     json.RawMessage
				RouteConfig struct {
					VirtualHosts []struct{ Routes []json.RawMessage } `json:"virtual_hosts"`
				} `json:"route_config"`
			}
		}
		response, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/config_dump?resource=%s", g.admin, resource))
		if err != nil {
			t.Fatal(err)
		}
		if err := cmp.Or(json.NewDecoder(response.Body).Decode(&dump), response.Body.Close()); err != nil {
			t.Fatal(err)
		}
		for _, c := range dump.Configs {
			parts := []json.RawMessage{c.Cluster}
			for _, host := range c.RouteConfig.VirtualHosts {
				parts = append(parts, host.Routes...)
			}
			for _, part := range parts {
				config[string(name.Find(part))] += strings.Join(strings.Fields(string(part)), "")
			}
		}
	}
	return config
}

// pairRoute is the route of one pair, below /NAME.
type pairRoute struct {
	guardedSite
	fieldPair
	name    string
	samples map[string]pairSample
	pods    *pairPods
	cookies []string
}

func (r *pairRoute) has(field string) bool { return slices.Contains(r.fields[:], field) }

// manifests gives each field its own policy, and the route its own Service.
func (r *pairRoute) manifests() []string {
	route := strings.Split(routeOfEachKind(r.name, r.name), "---\n")[slices.Index(routeKinds, r.kind)]
	documents := []string{strings.Replace(route, "namespace: app}", "namespace: app, labels: {pair: "+r.name+"}}", 1), serviceOf(r.name, r.pods.backends...)}
	if r.has("backend.standby") {
		documents[1] = strings.Replace(service(r.name, r.pods.backends[0]), "[{addresses: [127.0.0.1]}]", "[]", 1)
	}
	for i, field := range r.fields {
		sample, name := r.samples[field], fmt.Sprint(r.name, "-", i)
		documents = append(documents, policyOn(name, r.kind+"/"+r.name, strings.ReplaceAll(sample.spec, "NAME", r.name)))
		if sample.wider != "" {
			documents = append(documents, routePolicy("app/"+name+"-wider", "targetSelectors: [{matchLabels: {pair: "+r.name+"}}]", sample.wider))
		}
	}
	return documents
}

func (r *pairRoute) check() {
	if r.has("oidc") {
		testenv.Eventually(r.t, "the login", func() bool { return r.get(r.kind, "/"+r.name).status == http.StatusFound })
		r.cookies = []string{r.session(r.kind, "/"+r.name)}
	}
	var admitted pairExchange
	testenv.Eventually(r.t, "an admitted request", func() bool {
		admitted = r.send(pairRequest{})
		return admitted.StatusCode != 0 && admitted.StatusCode != http.StatusNotFound && admitted.StatusCode != http.StatusServiceUnavailable
	})
	if admitted.StatusCode != http.StatusOK || admitted.hasBackend != (admitted.tries == 1) {
		r.t.Fatalf("an admitted request gets %v", admitted)
	}
	for i, field := range r.fields {
		sample := r.samples[field]
		if admitted.hasBackend {
			r.checkIdentity(field, admitted.seen.Header)
		}
		if sample.onSuccess != nil && !sample.onSuccess(admitted) {
			r.t.Errorf("%s has no effect on %v", field, admitted)
		}
		if sample.status != 0 {
			r.checkRejection(field, r.fields[1-i])
		}
		if sample.probe != nil && !sample.probe(r) {
			r.t.Errorf("the probe of %s fails", field)
		}
	}
}

const forgedIdentity = "mallory"

func (r *pairRoute) checkIdentity(field string, seen http.Header) {
	sample := r.samples[field]
	if users := seen.Values(sample.identity); sample.identity != "" && (len(users) != 1 || users[0] == forgedIdentity) {
		r.t.Errorf("the backend gets %q as the identity of %s", users, field)
	}
	if seen.Get(sample.credential) != "" {
		r.t.Errorf("%s does not remove %s", field, sample.credential)
	}
}

func (r *pairRoute) checkRejection(field, other string) {
	sample := r.samples[field]
	if sample.rejected.isSecond {
		r.send(sample.rejected)
	}
	x := r.send(sample.rejected)
	if x.StatusCode != sample.status || x.tries > 0 {
		r.t.Errorf("%s must reject with %d, got %v", field, sample.status, x)
	}
	if holds := r.samples[other].onRejection; holds != nil && !holds(x, field) {
		r.t.Errorf("%s has the wrong effect on the rejection of %s: %v", other, field, x)
	}
}

// staysOnOnePod keeps the cookies of the first response, as a browser does.
func (r *pairRoute) staysOnOnePod() bool {
	first := r.send(pairRequest{})
	r.cookies = append(r.cookies, cookiesOf(answer{header: first.Header}))
	for range 12 {
		if x := r.send(pairRequest{}); x.StatusCode != http.StatusOK || x.Header.Get("x-pod") != first.Header.Get("x-pod") {
			return false
		}
	}
	return true
}

// pairRequest differs from a GET /NAME/x that both fields admit.
type pairRequest struct {
	method, path string
	// headers replace those that the fields need. An empty value removes the header.
	headers []string
	size    int
	// from is the last byte of the client's loopback address.
	from byte
	// isAnonymous omits the fields' headers. isSecond sends the request once before.
	isAnonymous, isSecond bool
}

// pairExchange is a response, with the last of the tries that reached a pod. The status is 0 after an error.
type pairExchange struct {
	*http.Response
	body       string
	hasBackend bool
	podRecord
}

func (x pairExchange) String() string {
	return fmt.Sprintf("status %d after %d tries, %v, %.60q", x.StatusCode, x.tries, x.Header, x.body)
}

func (r *pairRoute) send(q pairRequest) pairExchange {
	id := fmt.Sprint(r.pods.lastID.Add(1))
	headers := []string{"x-id", id, "x-plan", id}
	if !q.isAnonymous {
		headers = append(headers, "cookie", strings.Join(r.cookies, "; "))
		for _, field := range r.fields {
			headers = append(headers, r.samples[field].admitted...)
			if name := r.samples[field].identity; name != "" {
				headers = append(headers, name, forgedIdentity)
			}
		}
	}
	url, host := r.address(r.kind, "/"+r.name+cmp.Or(q.path, "/x"))
	request, err := http.NewRequestWithContext(r.t.Context(), q.method, url, bytes.NewReader(make([]byte, q.size)))
	if err != nil {
		r.t.Fatal(err)
	}
	request.Host = host
	for h := range slices.Chunk(append(headers, q.headers...), 2) {
		if request.Header.Del(h[0]); h[1] != "" {
			request.Header.Set(h[0], h[1])
		}
	}
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, cmp.Or(q.from, 1))}}
	transport := &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true, DisableCompression: true, ResponseHeaderTimeout: testenv.Timeout}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return pairExchange{Response: &http.Response{}, body: err.Error()}
	}
	defer response.Body.Close()
	var body []byte
	if response.StatusCode != http.StatusSwitchingProtocols {
		body, _ = io.ReadAll(response.Body) // A truncated body fails the checks that read it.
	}
	return pairExchange{response, string(body), !r.has("response"), r.pods.record(id, nil)}
}

// pairPods are two backends that accept HTTP/1.1, HTTP/2, TLS and the PROXY protocol on one port, and record their requests.
type pairPods struct {
	backends []*backend
	lastID   atomic.Int64
	mu       sync.Mutex
	records  map[string]podRecord
}

type podRecord struct {
	seen  *http.Request
	tries int
}

// record returns the record for an x-id, after adding the request unless that is nil.
func (p *pairPods) record(id string, r *http.Request) podRecord {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r != nil {
		p.records[id] = podRecord{r.Clone(r.Context()), p.records[id].tries + 1}
	}
	return p.records[id]
}

func newPairPods(t *testing.T) *pairPods {
	p := &pairPods{records: map[string]podRecord{}}
	certificate, err := tls.X509KeyPair(testenv.Certificate{}.Issue())
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		server := &http.Server{Handler: p, Protocols: new(http.Protocols)}
		server.Protocols.SetHTTP1(true)
		server.Protocols.SetHTTP2(true)
		server.Protocols.SetUnencryptedHTTP2(true)
		listener := sniff(l, &tls.Config{Certificates: []tls.Certificate{certificate}, NextProtos: []string{"h2", "http/1.1"}})
		go func() { _ = server.Serve(listener) }() // It ends with an error when the test closes it.
		t.Cleanup(func() { server.Close() })
		p.backends = append(p.backends, &backend{port: l.Addr().(*net.TCPAddr).Port})
	}
	return p
}

func (p *pairPods) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	tries := p.record(r.Header.Get("x-id"), r).tries
	_, _ = io.Copy(io.Discard, r.Body)
	w.Header().Set("x-pod", fmt.Sprint(r.Context().Value(http.LocalAddrContextKey)))
	w.Header().Set("content-type", "text/plain")
	switch do := r.Header.Get("x-do"); {
	case r.Header.Get("upgrade") != "":
		w.Header().Set("connection", "upgrade")
		w.Header().Set("upgrade", r.Header.Get("upgrade"))
		w.WriteHeader(http.StatusSwitchingProtocols)
	case do == "fail":
		w.WriteHeader(http.StatusBadGateway)
	case do == "fail-once" && tries == 1:
		w.WriteHeader(http.StatusServiceUnavailable)
	default:
		fmt.Fprint(w, strings.Repeat("text ", 100))
	}
}

// sniffingListener yields connections once their first bytes have shown the protocol.
type sniffingListener struct {
	net.Listener
	ready  chan net.Conn
	closed chan struct{}
}

func sniff(inner net.Listener, config *tls.Config) net.Listener {
	l := sniffingListener{inner, make(chan net.Conn), make(chan struct{})}
	go func() {
		defer close(l.closed)
		for {
			conn, err := inner.Accept()
			if err != nil {
				return
			}
			go func() {
				select {
				case l.ready <- unwrapConnection(conn, config):
				case <-l.closed:
					conn.Close()
				}
			}()
		}
	}()
	return l
}

func (l sniffingListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.ready:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// proxiedClient is the remote address of every connection with a PROXY header.
var proxiedClient = &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)}

type sniffedConn struct {
	net.Conn
	reader *bufio.Reader
	remote net.Addr
}

func (c *sniffedConn) Read(p []byte) (int, error) { return c.reader.Read(p) }
func (c *sniffedConn) RemoteAddr() net.Addr       { return c.remote }

// unwrapConnection leaves read errors to the server, which gets them again.
func unwrapConnection(conn net.Conn, config *tls.Config) net.Conn {
	c := &sniffedConn{conn, bufio.NewReader(conn), conn.RemoteAddr()}
	if start, _ := c.reader.Peek(5); string(start) == "PROXY" {
		_, _, _ = c.reader.ReadLine()
		c.remote = proxiedClient
	}
	const tlsHandshake = "\x16"
	if start, _ := c.reader.Peek(1); string(start) == tlsHandshake {
		return tls.Server(c, config)
	}
	return c
}
