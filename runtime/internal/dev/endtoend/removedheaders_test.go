package endtoend

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
)

const allowOrigin, allowCredentials = "access-control-allow-origin", "access-control-allow-credentials"

// newPermissiveBackend starts a backend that allows every origin, with credentials.
func newPermissiveBackend(t *testing.T, name string) *backend {
	b := &backend{name: name}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(allowOrigin, r.Header.Get("origin"))
		w.Header().Set(allowCredentials, "true")
		b.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	b.port = server.Listener.Addr().(*net.TCPAddr).Port
	return b
}

// The Service a has a login that sets x-user. Each generated route leads to it or to b, and may have a CORS policy of its own.
func TestExplainPredictsRemovedHeadersOnEnvoy(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testenv.Effort(1, 2, 10)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			const routes, listed, everyOrigin = 8, "cors: {allowOrigins: ['https://a.test']}", "cors: {allowOrigins: ['*']}"
			s, random := guardedSite{t, porttest.Free(t, 2)}, rand.New(rand.NewPCG(seed, 7))
			documents := []string{
				s.listeners(), patientModule, guardSecret(guardKey),
				service("a", newPermissiveBackend(t, "a")), service("b", newPermissiveBackend(t, "b")),
				routeOfEachKind("account", "a"), policyOnEachKind("account", withKey),
				policyOn("inherited", "Gateway/edge", pickOne(random, everyOrigin, listed)),
			}
			for i := range routes {
				name := fmt.Sprint("r", i)
				documents = append(documents, routeOfEachKind(name, pickOne(random, "a", "b")))
				if own := pickOne(random, "", "", listed, everyOrigin); own != "" {
					documents = append(documents, policyOnEachKind(name, own))
				}
			}
			g := start(t, map[string]string{"all.yaml": join(documents...)})
			s.await("/r0", 200)
			for i := range routes {
				for _, kind := range routeKinds {
					s.compareRemovedHeaders(g.dir, kind, fmt.Sprint("/r", i))
				}
			}
		})
	}
}

func (s guardedSite) compareRemovedHeaders(dir, kind, path string) {
	url, host := s.address(kind, path)
	_, explained, _ := runCommand(s.t, "explain", dir, "--envoy", "none", "-H", "host: "+host, "--", "GET", url)
	explained = strings.Join(strings.Fields(explained), " ")
	_, corsRemovals, _ := strings.Cut(explained, "removes the backend's")
	a := s.get(kind, path, "origin", "https://other.test", "x-user", "root", "x-real-ip", "192.0.2.7")
	allowsEveryOrigin := strings.Contains(explained, "allows the origins *")

	expect := func(header string, isPresent, want bool) {
		if isPresent != want {
			s.t.Errorf("%s %s (%d): the presence of %s is %t, want %t; explain prints: %s", kind, path, a.status, header, isPresent, want, explained)
		}
	}
	hasUser := a.echo.Header.Get("x-user") != ""
	expect("x-user", hasUser, a.echo.Backend == "b")
	expect("x-user", hasUser, !strings.Contains(explained, "removal of the client's x-user"))
	expect(allowOrigin, a.header.Get(allowOrigin) != "", allowsEveryOrigin || !strings.Contains(corsRemovals, allowOrigin))
	expect(allowCredentials, a.header.Get(allowCredentials) != "", !strings.Contains(corsRemovals, allowCredentials))
	// The other kinds use a Listener resource.
	expect("x-real-ip", a.echo.Header.Get("x-real-ip") != "", kind != "HTTPRoute")
}
