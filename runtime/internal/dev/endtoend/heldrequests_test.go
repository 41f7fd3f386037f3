package endtoend

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// editsPerHold is above one because a request that uses a freed filter crashes Envoy only after the memory has been reused.
const editsPerHold = 4

func TestHeldRequestsSurviveEdits(t *testing.T) {
	slowOnBothEnvoys(t, func(t *testing.T, args ...string) {
		s := startEditedSite(t, args)
		s.servers.relayVerifier(t, s.chancery.state)
		s.await(editedParts...)
		for _, parts := range [][]sitePart{{partGuards}, {partSecrets, partCertificate}, {partRoutes, partBackends, partWasm}, {partOtherTenant}, editedParts} {
			s.holdDuring(fmt.Sprintf("edits of %q", parts), s.heldRequests(), func() { s.editRepeatedly(parts...) })
		}

		// The old secret accepts a session and the new one does not, so both outcomes are correct for these requests.
		sessionIsUnchecked := func(r heldRequest) bool { return r.point == inAuthService && strings.HasPrefix(r.name, "session") }
		s.holdDuring("edits of the client secret", slices.DeleteFunc(s.heldRequests(), sessionIsUnchecked), func() {
			for range editsPerHold {
				s.write(partClientSecret, partSecrets)
				s.await(partSecrets)
			}
		})
	})
}

func TestHeldRequestsSurviveRestart(t *testing.T) {
	onBothEnvoys(t, func(t *testing.T, args ...string) {
		s := startEditedSite(t, args)
		s.await(editedParts...)
		requests := func() []heldRequest { // The verifier's calls end with its process.
			return slices.DeleteFunc(s.heldRequests(), func(r heldRequest) bool { return r.point == inVerifier })
		}
		editGuards := func() {
			s.write(partGuards, partSecrets)
			s.await(partGuards)
		}
		s.holdDuring("a restart before edits", requests(), func() {
			s.restart()
			s.editRepeatedly(partGuards, partSecrets, partRoutes, partOtherTenant)
		})
		s.servers.keysOnlyForEnvoy.Store(true) // The arrival of the keys would be another edit, as in the next step.
		s.holdDuring("a restart after an edit", requests(), func() {
			editGuards()
			s.restart()
		})
		s.servers.keysOnlyForEnvoy.Store(false)
		// The new process does not know the replaced guards that an older Envoy keeps, so its first edit removes them.
		s.mayLoseGuards = !s.newestEnvoy
		s.holdDuring("a restart between edits", requests(), func() {
			editGuards()
			s.restart()
			editGuards()
		})
		if n := strings.Count(s.chancery.logText(), "Envoy started"); n != 1 {
			t.Errorf("Envoy started %d times", n)
		}
	})
}

// restart kills Chancery once it has stored the current guards, and waits until Envoy has a configuration from the next process.
func (s *editedSite) restart() {
	testenv.Eventually(s.t, "the configuration is stored", func() bool {
		files, _ := filepath.Glob(filepath.Join(s.chancery.state, "*", "last-good.xds"))
		if len(files) == 0 {
			return false
		}
		stored := readText(s.t, files[0])
		return strings.Contains(stored, fmt.Sprint("x-keys-", s.versions[partKeyURL])) && strings.Contains(stored, fmt.Sprint("x-salted-", s.versions[partGuards]))
	})
	s.chancery.kill()
	s.write(partBackends)
	s.chancery.launch()
	s.await(partBackends)
	s.awaitVerifier()
}

func TestEditsUnderLoadKeepEveryOutcome(t *testing.T) {
	slowOnBothEnvoys(t, func(t *testing.T, args ...string) {
		s := startEditedSite(t, args)
		s.await(editedParts...)
		load := s.startLoad()
		defer load.finish()
		edit := func(parts ...sitePart) {
			for _, part := range parts {
				// The next edit does not wait for this one, so that updates overlap.
				s.write(part, partGuards)
				load.awaitResponses(40)
			}
			s.await(parts...)
		}
		parts := []sitePart{partGuards, partSecrets, partCertificate, partRoutes, partBackends, partWasm, partOtherTenant, partKeyURL}
		edit(parts...)
		s.chancery.remove("auth.yaml") // A chain without an AuthService has other filters.
		edit(parts...)
		if !s.newestEnvoy {
			// An edit of an OIDC guard replaces the filter chain, and the draining chain closes the guard's routes.
			load.closedPath.Store("/login")
		}
		edit(slices.Repeat([]sitePart{partLogin}, editsPerHold)...)
	})
}

func (s *editedSite) editRepeatedly(parts ...sitePart) {
	for range editsPerHold {
		s.write(parts...)
		s.await(parts...)
	}
}

// heldRequest is a request with the place where it waits.
type heldRequest struct {
	siteRequest
	origin siteOrigin
	point  holdPoint
}

var refreshCookie = regexp.MustCompile(`[^ ]*RefreshToken[^;]*`)

// heldRequests returns valid and invalid requests for every hold point and origin.
func (s *editedSite) heldRequests() (all []heldRequest) {
	for _, origin := range s.origins() {
		for _, r := range s.requests(origin) {
			for _, point := range append(r.holdPoints, inAuthService) {
				all = append(all, heldRequest{r, origin, point})
			}
		}
		add := func(point holdPoint, name, path string, status int, headers ...string) {
			all = append(all, heldRequest{siteRequest{name: name, path: path, headers: headers, status: status}, origin, point})
		}
		add(inAuthService, "denied by the AuthService", "/all", 401, "x-session", "wrong")
		add(inHTTPAuth, "valid", s.movingPath(), 200)
		add(inHTTPAuth, "wrong token", s.movingPath(), 403, "x-token", "wrong")
		add(inVerifier, "valid", "/salted", 200, basicLogin(heldUser, "first")...)
		add(inVerifier, "wrong password", "/salted", 401, basicLogin(heldUser, "wrong")...)
		add(inVerifier, "wrong token", "/salted", 403, append(basicLogin(heldUser, "first"), "x-token", "wrong")...)

		callback, cookies := s.beginLogin(origin)
		add(inTokenExchange, "valid code", callback+"good", 302, "Cookie", cookies)
		add(inTokenExchange, "wrong code", callback+"wrong", 401, "Cookie", cookies)
		// Unlike a callback, a request that refreshes its session continues to the later guards.
		expired := refreshCookie.FindString(s.signIn(origin))
		add(inTokenExchange, "refresh", "/login", 200, "Cookie", expired)
		add(inTokenExchange, "refresh and wrong key", "/login", 401, "Cookie", expired, "x-api-key", "wrong")
	}
	return all
}

// holdDuring holds the requests while change runs, and then checks Envoy's process and the responses.
func (s *editedSite) holdDuring(name string, requests []heldRequest, change func()) {
	s.t.Helper()
	s.t.Logf("holding %d requests during %s", len(requests), name)
	release := s.servers.hold(s.t)
	defer release()
	s.write(partKeyURL)
	s.await(partKeyURL)

	var clients sync.WaitGroup
	var wrong wrongResponses
	expected := map[holdPoint]int{}
	for _, r := range requests {
		expected[r.point]++
		clients.Go(func() {
			status, err := s.send(r.origin.transport(false), r.origin, r.siteRequest, r.point)
			allowed := []int{r.status}
			if s.mayLoseGuards {
				allowed = append(allowed, 503, 429)
			}
			if err != nil || !slices.Contains(allowed, status) {
				wrong.add(r.origin, r.siteRequest, fmt.Sprintf("held in %s got %d, error %v", r.point, status, err))
			}
			if s.servers.isHolding() && r.point != inVerifier { // See verifierHoldLimit.
				wrong.add(r.origin, r.siteRequest, fmt.Sprint("did not wait in ", r.point))
			}
		})
	}
	for point, n := range expected {
		testenv.Eventually(s.t, fmt.Sprint(n, " requests wait in ", point), func() bool { return s.servers.arrived(point) >= n || wrong.String() != "" })
	}
	change()
	release()
	clients.Wait()
	s.expectFirstEnvoy()
	if text := wrong.String(); text != "" {
		s.t.Errorf("wrong responses after %s:%s", name, text)
	}
}
