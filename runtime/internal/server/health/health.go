// Package health serves the endpoints for liveness, readiness, diagnostics, metrics and profiles.
package health

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/pprof"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"
)

// Probe answers one question with yes or no, and says why.
type Probe func(ctx context.Context) (ok bool, why string)

// Options are what the answers are made from.
type Options struct {
	// Alive and Ready answer check_alive and check_ready.
	Alive, Ready Probe
	// Shutdown can be nil.
	Shutdown *Shutdown
	// Overview returns the content of the diagnostics page, as a value for encoding/json; Page shows it to people.
	Overview func(ctx context.Context) any
	Page     http.Handler
	// Local reports whether the overview is for this machine alone; nil means that it is for everyone.
	Local func() bool
	// Metrics writes all metrics in Prometheus' text format.
	Metrics func(ctx context.Context, w io.Writer) error
	// OwnMetrics writes them without Envoy's, which are many and cost Envoy time: /metrics?envoy=false. nil writes all then, too.
	OwnMetrics func(w io.Writer) error
	// UsedMetrics omits the statistics that Envoy has never updated: /metrics?usedonly. If it is nil, Metrics is used.
	UsedMetrics func(ctx context.Context, w io.Writer) error
}

// New returns the handler of the health port (Emissary docs: ports and probes; 8877 by default).
func New(o Options) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /ambassador/v0/check_alive", probe(o.Alive))
	mux.HandleFunc("GET /ambassador/v0/check_ready", o.serveReadiness)
	overview := func(w http.ResponseWriter, r *http.Request) {
		if !wantsJSON(r) {
			o.Page.ServeHTTP(w, r)
			return
		}
		answer, err := only(o.Overview(r.Context()), r.URL.Query().Get("filter"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusNotFound)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		_ = e.Encode(answer) // the client went away; nobody is left to be told
	}
	guarded := func(serve http.HandlerFunc) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if o.Local != nil && o.Local() && !isFromThisMachine(r) {
				http.Error(w, "The diagnostics page is served only to this machine. Use kubectl port-forward.", http.StatusNotFound)
				return
			}
			serve(w, r)
		}
	}
	mux.HandleFunc("GET /{$}", guarded(func(w http.ResponseWriter, r *http.Request) {
		page := url.URL{Path: "/ambassador/v0/diag/", RawQuery: r.URL.RawQuery}
		http.Redirect(w, r, page.String(), http.StatusFound)
	}))
	mux.HandleFunc("GET /ambassador/v0/diag/{$}", guarded(overview))
	mux.HandleFunc("GET /ambassador/v0/diag", guarded(overview))
	mux.HandleFunc("GET /metrics", o.serveMetrics)
	mux.Handle("/_internal/", Internal(http.NotFoundHandler()))
	mux.Handle("GET /_internal/v0/ping", Internal(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, "ACK") // Emissary's word
	})))
	mux.Handle("/debug/pprof/", Local(http.HandlerFunc(pprof.Index)))
	mux.Handle("/debug/pprof/cmdline", Local(http.HandlerFunc(pprof.Cmdline)))
	mux.Handle("/debug/pprof/profile", Local(http.HandlerFunc(pprof.Profile)))
	mux.Handle("/debug/pprof/symbol", Local(http.HandlerFunc(pprof.Symbol)))
	mux.Handle("/debug/pprof/trace", Local(http.HandlerFunc(pprof.Trace)))
	return mux
}

// wantsJSON: as in Emissary, the page is for people unless "json" or "filter" stands in the query; or the client takes JSON and no HTML.
func wantsJSON(r *http.Request) bool {
	q, accept := r.URL.Query(), r.Header.Get("Accept")
	return q.Has("filter") || q.Has("json") && !strings.EqualFold(q.Get("json"), "false") || strings.Contains(accept, "application/json") && !strings.Contains(accept, "text/html")
}

// only returns one member of the overview, as Emissary's "filter" does, or all of it for "".
func only(overview any, filter string) (any, error) {
	if filter == "" {
		return overview, nil
	}
	text, err := json.Marshal(overview)
	if err != nil {
		return nil, err
	}
	var members map[string]json.RawMessage
	if err := json.Unmarshal(text, &members); err != nil {
		return nil, err
	}
	member, there := members[filter]
	if !there {
		return nil, fmt.Errorf("unknown filter %q; must be one of %s", filter, strings.Join(slices.Sorted(maps.Keys(members)), ", "))
	}
	return member, nil
}

func probe(p Probe) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ok, why := p(r.Context())
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		if !ok {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprintln(w, why)
	}
}

// listenerKey is the context key of the address that the server is bound to.
type listenerKey struct{}

func isFromThisMachine(r *http.Request) bool {
	client, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return false
	}
	from := client.Addr().Unmap()
	// With --health-address=192.0.2.1, `chancery status` cannot use loopback.
	if bound, ok := r.Context().Value(listenerKey{}).(*net.TCPAddr); ok && bound.AddrPort().Addr().Unmap() == from {
		return true
	}
	// Istio's sidecar forwards other pods' connections from 127.0.0.6 to the pod's address.
	if to, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr); ok && !to.IP.IsLoopback() {
		return false
	}
	return from.IsLoopback()
}

// Local returns 404 for requests from other machines and for requests that Envoy forwarded.
func Local(h http.Handler) http.Handler { return directOnly(h, http.StatusNotFound) }

// Internal is like Local, but returns 403, as Emissary does for /_internal.
func Internal(h http.Handler) http.Handler { return directOnly(h, http.StatusForbidden) }

func directOnly(h http.Handler, status int) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		direct := isFromThisMachine(r)
		for name := range r.Header {
			direct = direct && !strings.HasPrefix(name, "X-Envoy-") && name != "X-Forwarded-For" && name != "X-Forwarded-Proto"
		}
		if !direct {
			http.Error(w, http.StatusText(status), status)
			return
		}
		h.ServeHTTP(w, r)
	})
}

// Serve answers on l until ctx ends. It returns nil then, else the reason why it could not go on.
func Serve(ctx context.Context, l net.Listener, h http.Handler) error {
	s := &http.Server{Handler: h, ReadHeaderTimeout: 10 * time.Second}
	s.BaseContext = func(net.Listener) context.Context {
		return context.WithValue(context.Background(), listenerKey{}, l.Addr())
	}
	stopped := context.AfterFunc(ctx, func() {
		bounded, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		if s.Shutdown(bounded) != nil {
			_ = s.Close()
		}
	})
	defer stopped()
	if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
