package endtoend

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	authv3 "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	ratelimitv3 "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/emptypb"
)

// holdPoint is a place where a request can wait. Most servers read it from the header x-hold.
type holdPoint string

const (
	inAuthService   holdPoint = "auth-service"
	inRequestBody   holdPoint = "request-body"
	inTokenExchange holdPoint = "token-exchange"
	inKeyFetch      holdPoint = "key-fetch"
	inVerifier      holdPoint = "password-verifier"
	inHTTPAuth      holdPoint = "http-auth"
	inGRPCAuth      holdPoint = "grpc-auth"
	inRateLimit     holdPoint = "rate-limit-service"
	atBackend       holdPoint = "backend"
	// everywhere delays a request for a moment in each server.
	everywhere holdPoint = "everywhere"
)

// heldUser is the user whose requests wait for the password verifier, which does not receive x-hold.
const heldUser = "held"

// holdingServers are the servers that guards call, and the backends. They can hold the calls.
type holdingServers struct {
	httpPort, grpcPort int
	backends           []*backend
	// keysOnlyForEnvoy fails Chancery's own JWKS fetches.
	keysOnlyForEnvoy atomic.Bool

	mu sync.Mutex
	// holding ends when the requests may continue.
	holding  context.Context
	arrivals map[holdPoint]int
}

func newHoldingServers(t *testing.T, jwks []byte) *holdingServers {
	h := &holdingServers{}
	release := h.hold(t)
	release()
	mux := http.NewServeMux()
	mux.HandleFunc("/auth-service/", func(w http.ResponseWriter, r *http.Request) {
		// No server sees the requests that wait inside Envoy, so they are counted in the step before.
		if point := holdPoint(r.Header.Get("x-hold")); point == inKeyFetch || point == inRequestBody {
			h.count(point)
		}
		h.pass(inAuthService, r.Header.Get("x-hold"))
		if r.Header.Get("x-forwarded-proto") == "https" {
			w.Header().Set("x-checked", "yes") // A new header makes Envoy select the route again.
		}
		if r.Header.Get("x-session") != "good" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	mux.HandleFunc("/external/", func(w http.ResponseWriter, r *http.Request) {
		h.pass(inHTTPAuth, r.Header.Get("x-hold"))
		if r.Header.Get("x-token") != "good" {
			w.WriteHeader(http.StatusForbidden)
		}
	})
	mux.HandleFunc("/keys/", func(w http.ResponseWriter, r *http.Request) {
		fromEnvoy := r.Header.Get("x-envoy-expected-rq-timeout-ms") != ""
		if h.keysOnlyForEnvoy.Load() && !fromEnvoy {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		<-h.released()
		_, _ = w.Write(jwks)
	})
	mux.HandleFunc("/token/", func(w http.ResponseWriter, r *http.Request) {
		h.count(inTokenExchange)
		<-h.released()
		if r.FormValue("code") != "good" && r.FormValue("refresh_token") != "refresh" {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		fmt.Fprint(w, `{"access_token": "access", "refresh_token": "refresh", "expires_in": 3600}`)
	})
	h.httpPort = backendOf(t, mux.ServeHTTP).port
	h.grpcPort = grpcServer(t, func(s *grpc.Server) {
		authv3.RegisterAuthorizationServer(s, h)
		ratelimitv3.RegisterRateLimitServiceServer(s, h)
	})
	for i := range 3 {
		echo := &backend{name: fmt.Sprint(i)}
		h.backends = append(h.backends, backendOf(t, func(w http.ResponseWriter, r *http.Request) {
			h.pass(atBackend, r.Header.Get("x-hold"))
			if r.Header.Get("x-page") == "missing" {
				w.WriteHeader(http.StatusGone)
				return
			}
			echo.ServeHTTP(w, r)
		}))
	}
	return h
}

// hold makes calls wait until release. On busy cores they continue earlier, because replaced guards are kept for only a minute.
func (h *holdingServers) hold(t *testing.T) (release func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.arrivals = map[holdPoint]int{}
	h.holding, release = context.WithTimeout(t.Context(), 30*time.Second)
	return release
}

func (h *holdingServers) released() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.holding.Done()
}

func (h *holdingServers) isHolding() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.holding.Err() == nil
}

func (h *holdingServers) count(point holdPoint) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.arrivals[point]++
}

func (h *holdingServers) arrived(point holdPoint) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.arrivals[point]
}

// pass returns when a call at point, for a request with this x-hold header, may continue.
func (h *holdingServers) pass(point holdPoint, header string) {
	switch holdPoint(header) {
	case point:
		h.count(point)
		<-h.released()
	case everywhere:
		time.Sleep(rand.N(100 * time.Millisecond))
	}
}

func (h *holdingServers) Check(ctx context.Context, r *authv3.CheckRequest) (*authv3.CheckResponse, error) {
	h.pass(inGRPCAuth, r.GetAttributes().GetRequest().GetHttp().GetHeaders()["x-hold"])
	return tokenChecker{}.Check(ctx, r)
}

func (h *holdingServers) ShouldRateLimit(_ context.Context, r *ratelimitv3.RateLimitRequest) (*ratelimitv3.RateLimitResponse, error) {
	values := map[string]string{}
	for _, descriptor := range r.Descriptors {
		for _, e := range descriptor.Entries {
			values[e.Key] = e.Value
		}
	}
	h.pass(inRateLimit, values["hold"])
	if values["quota"] != "good" {
		return &ratelimitv3.RateLimitResponse{OverallCode: ratelimitv3.RateLimitResponse_OVER_LIMIT}, nil
	}
	return &ratelimitv3.RateLimitResponse{OverallCode: ratelimitv3.RateLimitResponse_OK}, nil
}

// relayVerifier puts a relay in front of the verifier's socket in a state directory, so that the calls for heldUser wait without an
// expensive hash. Call it before the first request.
func (h *holdingServers) relayVerifier(t *testing.T, state string) {
	sockets, _ := filepath.Glob(filepath.Join(state, "*", "passwords"))
	if len(sockets) != 1 {
		t.Fatalf("the verifier's sockets are %v", sockets)
	}
	moved := filepath.Join(state, "verifier")
	if err := os.Rename(sockets[0], moved); err != nil {
		t.Fatal(err)
	}
	verifier, err := grpc.NewClient("unix:"+moved, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { verifier.Close() })
	l, err := net.Listen("unix", sockets[0])
	if err != nil {
		t.Fatal(err)
	}
	relay := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		var request, response emptypb.Empty // They carry any message as unknown fields.
		if err := stream.RecvMsg(&request); err != nil {
			return err
		}
		if isCallForHeldUser(request.ProtoReflect().GetUnknown()) {
			h.count(inVerifier)
			select {
			case <-h.released():
			case <-time.After(verifierHoldLimit):
			}
		}
		method, _ := grpc.MethodFromServerStream(stream)
		headers, _ := metadata.FromIncomingContext(stream.Context())
		if err := verifier.Invoke(metadata.NewOutgoingContext(stream.Context(), headers), method, &request, &response); err != nil {
			return err
		}
		return stream.SendMsg(&response)
	}))
	go func() { _ = relay.Serve(l) }()
	t.Cleanup(relay.Stop)
}

// verifierHoldLimit is well below the 15 seconds for which Envoy waits for the verifier.
const verifierHoldLimit = 7 * time.Second

func isCallForHeldUser(call []byte) bool {
	hasPassword := func(password string) bool { return bytes.Contains(call, []byte(basicLogin(heldUser, password)[1])) }
	return hasPassword("first") || hasPassword("wrong")
}
