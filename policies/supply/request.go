package supply

import (
	"context"
	"errors"
	"net/http/httptrace"
	"slices"
	"sync/atomic"
	"time"
)

// defaultPatience is the time for which a revision waits for a remote source. It leaves a new pod two seconds to serve within five.
const defaultPatience = 3 * time.Second

var errNoResponse = errors.New("the source has not responded yet")

// request is a read of a remote source in its own goroutine.
type request struct {
	sent time.Time
	etag string // of the source, when the request was sent
	done chan struct{}
	// lastResponse is the time from sent to the start of the server's latest response. A pull from a registry gets several.
	lastResponse atomic.Int64

	// The goroutine owns these until it closes done. reader is a copy of the source, which the watcher keeps using meanwhile.
	reader source
	files  tree
	err    error
	took   time.Duration
}

func (r *request) isDone() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// wait returns when the request is done, or its server has not responded for the duration of patience. A distant registry can need
// longer for a whole pull, and the stored revision would meanwhile admit the routes that only its newest policies deny.
func (r *request) wait(patience time.Duration) {
	for {
		silence := time.Since(r.sent) - time.Duration(r.lastResponse.Load())
		if silence >= patience {
			return
		}
		select {
		case <-r.done:
			return
		case <-time.After(patience - silence):
		}
	}
}

// sendRequests starts to read each remote source that is due and has no request yet.
func (w *Watcher) sendRequests(ctx context.Context) {
	for _, s := range w.sources {
		if !s.remote() || s.request != nil || time.Now().Before(s.notBefore) {
			continue
		}
		r := &request{sent: time.Now(), etag: s.etag, done: make(chan struct{}), reader: *s}
		s.request = r
		trace := &httptrace.ClientTrace{GotFirstResponseByte: func() { r.lastResponse.Store(int64(time.Since(r.sent))) }}
		go func() {
			defer close(r.done)
			r.files, r.err = r.reader.load(httptrace.WithClientTrace(ctx, trace))
			r.took = time.Since(r.sent)
		}()
	}
}

// awaitsResponse reports whether the responses that have arrived must wait for another one. A policy that moves from one bundle
// to another would otherwise be missing for a moment. A source that was late last time is probably down, and is not awaited.
func (w *Watcher) awaitsResponse() bool {
	return slices.ContainsFunc(w.sources, func(s *source) bool {
		inFlight := s.request != nil && !s.request.isDone()
		return inFlight && !s.wasLate && time.Since(s.request.sent) < w.patience
	})
}

// takeResponses gives the sources the results of their finished requests, and reports whether there were any.
func (w *Watcher) takeResponses() (taken bool) {
	for _, s := range w.sources {
		r := s.request
		if r == nil || !r.isDone() {
			continue
		}
		s.request, s.wasLate = nil, r.took >= w.patience
		if r.etag != s.etag {
			continue // resumeShared has replaced the content to which a 304 would refer.
		}
		s.etag, s.pulled = r.reader.etag, r.reader.pulled
		s.setResult(r.files, r.err)
		taken = true
	}
	return taken
}
