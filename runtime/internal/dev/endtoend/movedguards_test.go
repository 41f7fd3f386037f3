package endtoend

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

// guardPlace is the object that carries the guards of a movingSite.
type guardPlace string

const (
	onRoutes  guardPlace = "routes"
	onGateway guardPlace = "Gateway and Host"
	onAll     guardPlace = "gateway-wide resources"
)

// movingSite has the same guards in every version, in one of the places. One request violates each guard.
type movingSite struct {
	guardedSite
	servers *holdingServers
}

// movedGuards are the guards that exist both in a RoutePolicy and gateway-wide.
var movedGuards = []struct {
	name, source string
	headers      []string
	body         int
	status       int
}{
	{name: "valid", source: "127.0.0.1", status: 200},
	{name: "wrong address", source: "127.0.0.2", status: 403},
	{name: "wrong session", source: "127.0.0.1", headers: []string{"x-session", "wrong"}, status: 401},
	{name: "large body", source: "127.0.0.1", body: 200, status: 413},
}

// manifests returns the whole site as one file, so that a move is one edit. Responses show the version.
func (s movingSite) manifests(place guardPlace, version int) string {
	guards := []string{
		"ipAllow: [127.0.0.1/32]", "bodyLimit: {maxBytes: 100}",
		fmt.Sprintf("externalAuth: {http: {url: 'http://127.0.0.1:%d/auth-service', timeout: 1m}, requestHeaders: [x-session, x-hold]}", s.servers.httpPort),
	}
	listeners := strings.ReplaceAll(s.listeners(), "kind: Host\nmetadata: {name: all, namespace: default}", "kind: Host\nmetadata: {name: all, namespace: app}")
	documents := []string{listeners, service("web", s.servers.backends[0]), routeOfEachKind("site", "web"),
		strings.Replace(policyOnEachKind("site", fmt.Sprintf("responseHeaders: {set: {x-version: '%d'}}", version)), "name: site\n", "name: version\n", 1)}
	module := patientModule
	switch place {
	case onRoutes:
		documents = append(documents, policyOnEachKind("site", guards...))
	case onGateway:
		documents = append(documents, policyOn("parents", "Gateway/edge Host/all", guards...))
	case onAll:
		module = strings.Replace(module, "config: {", "config: {ip_allow: [{peer: 127.0.0.1/32}], buffer: {max_request_bytes: 100}, ", 1)
		documents = append(documents, inPlatformNamespace(object("AuthService", "auth", fmt.Sprintf(
			"auth_service: '127.0.0.1:%d', path_prefix: /auth-service, allowed_request_headers: [x-hold, x-session], timeout_ms: 60000", s.servers.httpPort))))
	}
	return join(append(documents, module)...)
}

// openRequest is a request that is sent on a connection that was opened earlier.
type openRequest struct {
	name       string
	connection net.Conn
	request    *http.Request
	want       int
}

// connect opens a connection for each guard and kind of route.
func (s movingSite) connect(hold holdPoint) (all []openRequest) {
	for _, kind := range routeKinds {
		url, host := s.address(kind, "/site")
		for _, guard := range movedGuards {
			request, err := http.NewRequest(http.MethodPost, url, strings.NewReader(strings.Repeat("x", guard.body)))
			if err != nil {
				s.t.Fatal(err)
			}
			request.Host = host
			request.Header.Set("x-hold", string(hold))
			request.Header.Set("x-session", "good")
			if guard.headers != nil {
				request.Header.Set(guard.headers[0], guard.headers[1])
			}
			dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(guard.source)}}
			connection, err := dialer.Dial("tcp", request.URL.Host)
			if err != nil {
				s.t.Fatal(err)
			}
			s.t.Cleanup(func() { connection.Close() })
			r := openRequest{kind + ", " + guard.name, connection, request, guard.status}
			r.bindToChain(s.t)
			all = append(all, r)
		}
	}
	return all
}

// bindToChain makes one request, because Envoy may not have accepted the connection yet.
func (r openRequest) bindToChain(t *testing.T) {
	first, _ := http.NewRequest(http.MethodGet, r.request.URL.String(), nil)
	first.Host = r.request.Host
	if _, err := r.exchange(first); err != nil {
		t.Fatal(err)
	}
}

func (r openRequest) exchange(request *http.Request) (status int, err error) {
	if err := r.connection.SetDeadline(time.Now().Add(testenv.Timeout)); err != nil {
		return 0, err
	}
	if err := request.Write(r.connection); err != nil {
		return 0, err
	}
	response, err := http.ReadResponse(bufio.NewReader(r.connection), request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	return response.StatusCode, err
}

func (r openRequest) expect(t *testing.T, when string) {
	if status, err := r.exchange(r.request); status != r.want {
		t.Errorf("%s: %s got %d, error %v; want %d", when, r.name, status, err, r.want)
	}
}

func (s movingSite) awaitVersion(version int) {
	for _, kind := range routeKinds {
		testenv.Eventually(s.t, fmt.Sprint(kind, " has version ", version), func() bool {
			return s.get(kind, "/site", "x-session", "good").header.Get("x-version") == fmt.Sprint(version)
		})
	}
}

func TestHeldRequestsAndOpenConnectionsSurviveMovedGuards(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		if len(args) > 0 {
			t.Setenv("CHANCERY_ENVOY", args[1])
		}
		s := movingSite{guardedSite{t, porttest.Free(t, 2)}, newHoldingServers(t, nil)}
		chancery := startGatewayProcess(t, map[string]string{"site.yaml": s.manifests(onRoutes, 0)})
		s.awaitVersion(0)
		// This visits each ordered pair of places once.
		places := []guardPlace{onRoutes, onAll, onGateway, onAll, onRoutes, onGateway, onRoutes}
		for version := 1; version < len(places); version++ {
			move := fmt.Sprintf("from the %s to the %s", places[version-1], places[version])
			idle, held := s.connect(""), s.connect(inAuthService)
			release := s.servers.hold(t)
			var clients sync.WaitGroup
			for _, r := range held {
				clients.Go(func() { r.expect(t, "held "+move) })
			}
			// The valid request and the one with a wrong session reach the auth server in every place.
			testenv.Eventually(t, "the requests wait", func() bool { return s.servers.arrived(inAuthService) >= 2*len(routeKinds) })

			chancery.write("site.yaml", s.manifests(places[version], version))
			s.awaitVersion(version)
			release()
			clients.Wait()
			for _, r := range idle {
				r.expect(t, "on an open connection "+move)
			}
		}
	})
}
