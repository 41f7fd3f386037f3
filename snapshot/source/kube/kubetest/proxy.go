package kubetest

import (
	"context"
	"encoding/json"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
)

// Proxy is a reverse proxy on loopback that injects errors between a client and an API server.
type Proxy struct {
	// URL replaces the Host of a client's configuration.
	URL     string
	forward *httputil.ReverseProxy

	mu       sync.Mutex
	fault    Fault
	injected map[string]int
	open     map[*openRequest]bool
}

// Fault returns the status code to inject for a request, 0 to forward it, or Hang. resource is "plural.group" for requests
// about objects, and the path for all others.
type Fault func(resource string, r *http.Request) int

// Hang makes the proxy hold a request without a response until the fault is replaced. It then drops the request.
const Hang = -1

type openRequest struct {
	resource string
	request  *http.Request
	cancel   context.CancelFunc
	// watching is set once the API server has accepted a watch.
	watching, held bool
}

type requestKey struct{}

// NewProxy starts a proxy to the cluster. Clients send their own credentials.
func NewProxy(t testing.TB, c *Cluster) *Proxy {
	t.Helper()
	target, err := url.Parse(c.Config().Host)
	if err != nil {
		t.Fatal(err)
	}
	transport, err := rest.TransportFor(rest.AnonymousClientConfig(c.Config()))
	if err != nil {
		t.Fatal(err)
	}
	p := &Proxy{injected: map[string]int{}, open: map[*openRequest]bool{}}
	discard := log.New(io.Discard, "", 0)
	p.forward = &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }, Transport: transport, FlushInterval: -1, ErrorLog: discard,
		ModifyResponse: func(r *http.Response) error {
			p.mu.Lock()
			defer p.mu.Unlock()
			r.Request.Context().Value(requestKey{}).(*openRequest).watching = r.StatusCode == http.StatusOK && r.Request.URL.Query().Has("watch")
			r.Body = endsCleanly{r.Body}
			return nil
		},
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(p.serve))
	server.EnableHTTP2, server.Config.ErrorLog = true, discard
	server.StartTLS()
	t.Cleanup(func() {
		p.Inject(func(string, *http.Request) int { return http.StatusBadGateway })
		server.CloseClientConnections()
		server.Close()
	})
	p.URL = server.URL
	return p
}

// endsCleanly makes an interrupted watch look like one that the API server has ended.
type endsCleanly struct{ io.ReadCloser }

func (b endsCleanly) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil {
		err = io.EOF
	}
	return n, err
}

// Inject replaces the fault, which may be nil, and resets the counts. It ends the open watches for which the fault returns
// a status code.
func (p *Proxy) Inject(fault Fault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fault, p.injected = fault, map[string]int{}
	for o := range p.open {
		if o.held || fault != nil && o.request.URL.Query().Has("watch") && fault(o.resource, o.request) > 0 {
			o.watching = false
			o.cancel()
		}
	}
}

// Injected returns the number of injected errors for each resource since the last call of Inject.
func (p *Proxy) Injected() map[string]int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.injected)
}

// Watches returns the resource of each open watch, sorted.
func (p *Proxy) Watches() (resources []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for o := range p.open {
		if o.watching {
			resources = append(resources, o.resource)
		}
	}
	slices.Sort(resources)
	return resources
}

func (p *Proxy) serve(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	o, status := &openRequest{resource: resourceOf(r.URL.Path), request: r, cancel: cancel}, 0
	p.mu.Lock()
	if p.fault != nil {
		status = p.fault(o.resource, r)
	}
	if status != 0 {
		p.injected[o.resource]++
	}
	p.open[o], o.held = true, status == Hang
	p.mu.Unlock()
	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.open, o)
	}()
	switch status {
	case 0:
		p.forward.ServeHTTP(w, r.WithContext(context.WithValue(ctx, requestKey{}, o)))
	case Hang:
		<-ctx.Done()
		panic(http.ErrAbortHandler)
	default:
		writeStatus(w, r, status)
	}
}

// writeStatus responds with an error in the API server's format. A watch that resumes gets 410 as an event.
func writeStatus(w http.ResponseWriter, r *http.Request, code int) {
	status := apierrors.NewGenericServerResponse(code, r.Method, schema.GroupResource{}, "", "injected", 0, false).Status()
	status.TypeMeta = metav1.TypeMeta{Kind: "Status", APIVersion: "v1"}
	var body any = status
	if q := r.URL.Query(); code == http.StatusGone && q.Has("watch") && !q.Has("sendInitialEvents") {
		code, body = http.StatusOK, map[string]any{"type": "ERROR", "object": status}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(body) // the client may have left
}

func resourceOf(path string) string {
	var group string
	parts := strings.Split(strings.Trim(path, "/"), "/")
	switch {
	case parts[0] == "api" && len(parts) > 2:
		parts = parts[2:]
	case parts[0] == "apis" && len(parts) > 3:
		group, parts = parts[1], parts[3:]
	default:
		return path
	}
	if parts[0] == "namespaces" && len(parts) > 2 {
		parts = parts[2:]
	}
	return schema.GroupResource{Group: group, Resource: parts[0]}.String()
}
