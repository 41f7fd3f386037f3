package endtoend

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// siteOrigin is the address of one kind of route on one listener.
type siteOrigin struct{ url, host string }

func (s *editedSite) origins() (all []siteOrigin) {
	for i, scheme := range []string{"http", "https"} {
		for _, kind := range routeKinds {
			address, host := guardedSite{s.t, s.ports[2*i:]}.address(kind, "")
			all = append(all, siteOrigin{strings.Replace(address, "http", scheme, 1), host})
		}
	}
	return all
}

func (o siteOrigin) transport(keepAlive bool) *http.Transport {
	return &http.Transport{DisableKeepAlives: !keepAlive, ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{ServerName: o.host, InsecureSkipVerify: true}}
}

// validHeaders returns credentials for every guard of a path, except OIDC.
func (s *editedSite) validHeaders(path string) []string {
	headers := []string{"x-session", "good", "x-jwt", s.token, "x-api-key", guardKey, "x-token", "good", "x-quota", "good"}
	switch path {
	case "/all", "/other":
		return append(headers, basicLogin("ann", "password")...)
	case "/salted":
		return append(headers, basicLogin("ann", "first")...)
	}
	return headers
}

// siteRequest is a request to an editedSite with its correct status.
type siteRequest struct {
	name, path string
	// headers replace the valid ones.
	headers []string
	status  int
	// holdPoints are the places after the AuthService that the request reaches.
	holdPoints []holdPoint
}

// requests returns a valid request for each route, and requests that exactly one guard rejects.
func (s *editedSite) requests(origin siteOrigin) []siteRequest {
	wrongKey, wrongToken := []string{"x-api-key", "wrong"}, []string{"x-token", "wrong"}
	// Envoy needs the keys to reject this signature.
	wrongJWT := []string{"x-jwt", s.token[:len(s.token)-10] + "AAAAAAAAAA"}
	session := []string{"Cookie", s.signIn(origin)}
	return []siteRequest{
		{"valid", "/all", nil, 200, []holdPoint{inRequestBody, inHTTPAuth, inRateLimit, atBackend}},
		{"error response", "/all", []string{"x-page", "missing"}, 410, []holdPoint{atBackend}},
		{"wrong JWT", "/all", wrongJWT, 401, nil},
		{"wrong key", "/all", wrongKey, 401, nil},
		{"wrong password", "/all", basicLogin("ann", "wrong"), 401, nil},
		{"wrong token", "/all", wrongToken, 403, []holdPoint{inRequestBody, inHTTPAuth}},
		{"over the quota", "/all", []string{"x-quota", "used"}, 429, []holdPoint{inHTTPAuth, inRateLimit}},
		{"valid", "/salted", nil, 200, []holdPoint{inGRPCAuth}},
		{"wrong password", "/salted", basicLogin("ann", "wrong"), 401, nil},
		{"wrong token", "/salted", wrongToken, 403, []holdPoint{inGRPCAuth}},
		{"valid", "/remote", nil, 200, []holdPoint{inKeyFetch}},
		{"wrong JWT", "/remote", wrongJWT, 401, []holdPoint{inKeyFetch}},
		{"wrong key", "/remote", wrongKey, 401, []holdPoint{inKeyFetch}},
		{"session", "/login", session, 200, []holdPoint{atBackend}},
		{"session and wrong key", "/login", slices.Concat(session, wrongKey), 401, nil},
		{"no session", "/login", nil, 302, nil},
		{"valid", "/wasm", nil, 200, []holdPoint{inHTTPAuth, atBackend}},
		{"wrong key", "/wasm", wrongKey, 401, nil},
		{"valid", "/open", nil, 200, []holdPoint{atBackend}},
		{"valid", "/other", nil, 200, nil},
		{"wrong key", "/other", wrongKey, 401, nil},
	}
}

// beginLogin returns the callback path of a new login, which lacks only the value of its code, and the browser's cookies.
func (s *editedSite) beginLogin(origin siteOrigin) (callback, cookies string) {
	a, _ := sendRequest(s.t, http.MethodGet, origin.url+"/login", origin.host, nil, s.validHeaders("/login")...)
	_, query, _ := strings.Cut(a.header.Get("Location"), "?")
	values, _ := url.ParseQuery(query)
	return "/login/oauth2/callback?state=" + url.QueryEscape(values.Get("state")) + "&code=", cookiesOf(a)
}

// signIn returns the cookies of a new session.
func (s *editedSite) signIn(origin siteOrigin) (session string) {
	// The filter redirects before its secrets arrive.
	testenv.Eventually(s.t, fmt.Sprint("a login on ", origin), func() bool {
		callback, cookies := s.beginLogin(origin)
		a, _ := sendRequest(s.t, http.MethodGet, origin.url+callback+"good", origin.host, nil, append(s.validHeaders("/login"), "Cookie", cookies)...)
		session = cookiesOf(a)
		return strings.Contains(session, "RefreshToken")
	})
	return session
}

// send returns the status of a request.
func (s *editedSite) send(transport *http.Transport, origin siteOrigin, r siteRequest, point holdPoint) (int, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), testenv.Timeout)
	defer cancel()
	var body io.Reader
	if point == inRequestBody {
		body = io.MultiReader(strings.NewReader("first"), waitingReader(s.servers.released()), strings.NewReader("last"))
	}
	// The transport would repeat a GET whose connection was closed.
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, origin.url+r.path, body)
	if err != nil {
		return 0, err
	}
	request.Host = origin.host
	request.Header.Set("x-hold", string(point))
	for pair := range slices.Chunk(append(s.validHeaders(r.path), r.headers...), 2) {
		request.Header.Set(pair[0], pair[1])
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	return response.StatusCode, err
}

// waitingReader is empty, and ends when it is closed.
type waitingReader <-chan struct{}

func (w waitingReader) Read([]byte) (int, error) {
	<-w
	return 0, io.EOF
}

// wrongResponses groups equal failures, because one fault affects hundreds of requests.
type wrongResponses struct {
	mu      sync.Mutex
	origins map[string][]siteOrigin
}

func (w *wrongResponses) add(origin siteOrigin, r siteRequest, problem string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.origins == nil {
		w.origins = map[string][]siteOrigin{}
	}
	path, _, _ := strings.Cut(r.path, "?")
	text := fmt.Sprintf("%s (%s, want %d) %s", path, r.name, r.status, problem)
	w.origins[text] = append(w.origins[text], origin)
}

func (w *wrongResponses) String() (text string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	problems := slices.Sorted(maps.Keys(w.origins))
	for _, problem := range problems[:min(len(problems), 40)] {
		text += fmt.Sprintf("\n%d times, first on %v: %s", len(w.origins[problem]), w.origins[problem][0], problem)
	}
	return text
}

// siteLoad is the traffic of 36 clients, each with at most 20 requests a second. Half of them keep their connections.
type siteLoad struct {
	site    *editedSite
	cancel  context.CancelFunc
	clients sync.WaitGroup
	sent    atomic.Int64
	wrong   wrongResponses
	// closedPath is a path that may currently fail closed with 503.
	closedPath atomic.Value
}

func (s *editedSite) startLoad() *siteLoad {
	ctx, cancel := context.WithCancel(s.t.Context())
	l := &siteLoad{site: s, cancel: cancel}
	s.t.Cleanup(l.clients.Wait)
	for _, origin := range s.origins() {
		requests := append(s.requests(origin), siteRequest{name: "wrong address", path: "/office", status: 403})
		for i := range 6 {
			first := i * len(requests) / 6
			l.clients.Go(func() { l.runClient(ctx, origin, i%2 == 0, slices.Concat(requests[first:], requests[:first])) })
		}
	}
	return l
}

func (l *siteLoad) runClient(ctx context.Context, origin siteOrigin, keepAlive bool, requests []siteRequest) {
	transport := origin.transport(keepAlive)
	defer transport.CloseIdleConnections()
	pace := time.Tick(50 * time.Millisecond)
	for i := 0; ctx.Err() == nil; i++ {
		r := requests[i%len(requests)]
		wasClosed := l.closedPath.Load() == r.path
		status, err := l.site.send(transport, origin, r, everywhere)
		mayBeClosed := wasClosed || l.closedPath.Load() == r.path
		excused := mayBeClosed && status == http.StatusServiceUnavailable
		correct := err == nil && status == r.status
		if !correct && !excused {
			l.wrong.add(origin, r, fmt.Sprintf("with keep-alive %t got %d, error %v", keepAlive, status, err))
		}
		l.sent.Add(1)
		<-pace
	}
}

// awaitResponses waits for n more responses.
func (l *siteLoad) awaitResponses(n int64) {
	target := l.sent.Load() + n
	testenv.Eventually(l.site.t, "more responses", func() bool { return l.sent.Load() >= target })
}

// finish stops the clients and reports their wrong responses.
func (l *siteLoad) finish() {
	l.cancel()
	l.clients.Wait()
	l.site.t.Logf("%d requests", l.sent.Load())
	if text := l.wrong.String(); text != "" {
		l.site.t.Errorf("wrong responses:%s", text)
	}
}

// awaitVerifier waits until Envoy reaches the password verifier of a new process.
func (s *editedSite) awaitVerifier() {
	guardedSite{s.t, s.ports}.await("/salted", http.StatusOK, s.validHeaders("/salted")...)
}
