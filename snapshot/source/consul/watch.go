package consul

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	consul "github.com/hashicorp/consul/api"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
)

// watch asks for one service again and again. Its fields are guarded by the source's lock.
type watch struct {
	want   want
	source *Source
	cancel context.CancelFunc
	// answered is closed with the first answer, or when there can be none.
	answered chan struct{}

	objects  []*snapshot.Object
	troubles []trouble
}

// trouble is what is wrong with a watch.
type trouble struct {
	severity   snapshot.Severity
	code       *snapshot.Code
	path, text string
}

// heard reports whether there was an answer.
func (w *watch) heard() bool {
	select {
	case <-w.answered:
		return true
	default:
		return false
	}
}

// start begins a watch; the source's lock is held.
func (s *Source) start(ctx context.Context, key want) *watch {
	ctx, cancel := context.WithCancel(ctx)
	w := &watch{want: key, source: s, cancel: cancel, answered: make(chan struct{})}
	s.watches[key] = w
	client, err := connect(key.address, key.trusted)
	if err != nil {
		w.troubles = []trouble{{snapshot.Error, codeResolver, "spec.address", err.Error()}}
		close(w.answered)
		s.news[key.service] = true
		return w
	}
	s.running.Go(func() { w.run(ctx, client) })
	return w
}

// connect returns a client of the agent. Token, TLS and the like are those of Consul's own environment variables (Consul
// documentation, "Consul CLI": environment variables).
func connect(address string, trusted bool) (*consul.Client, error) {
	expanded, err := expand(address)
	if err != nil {
		return nil, err
	}
	if strings.TrimSpace(expanded) == "" {
		return nil, errors.New("the address of the Consul agent is missing")
	}
	if scheme, _, found := strings.Cut(expanded, "://"); found && scheme != "http" && scheme != "https" && scheme != "unix" {
		return nil, fmt.Errorf("%q is not a valid Consul agent address: the scheme must be http, https or unix", snapshot.RedactURLs(address))
	}
	config := consul.DefaultConfig()
	config.Address = expanded
	config.Transport.ResponseHeaderTimeout = waitTime + waitTime/8 // Consul adds up to a sixteenth to the wait
	client, err := consul.NewClient(config)
	if err != nil {
		return nil, fmt.Errorf("%q is not a valid Consul agent address: %s", snapshot.RedactURLs(address), reason(err, address))
	}
	if !trusted && expanded != os.Getenv(consul.HTTPAddrEnvName) {
		config.HttpClient.Transport = anonymous{config.HttpClient.Transport}
	}
	return client, nil
}

// anonymous removes the credentials that Consul's client always takes from the environment.
type anonymous struct{ next http.RoundTripper }

func (a anonymous) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Del("X-Consul-Token")
	r.Header.Del("Authorization")
	return a.next.RoundTrip(r)
}

// expand puts environment variables in place of $NAME and ${NAME}.
func expand(text string) (string, error) {
	missing := ""
	out := os.Expand(text, func(name string) string {
		value, set := os.LookupEnv(name)
		if !set {
			missing = name
		}
		return value
	})
	if missing != "" {
		return "", fmt.Errorf("environment variable %s in %q is not set", missing, text)
	}
	return out, nil
}

const (
	// waitTime is how long Consul holds a question to which there is no new answer.
	waitTime = 5 * time.Minute
	// resolveTime is how long it does so while instances have host names, which are resolved again then.
	resolveTime = 30 * time.Second
	// least is the least time between two questions about one service: Consul asks its clients to limit themselves.
	least = 50 * time.Millisecond
)

// errorBackoff paces the queries after an error. With its jitter, the mean pause grows from 100 ms to 10 s.
var errorBackoff = wait.Backoff{Duration: 75 * time.Millisecond, Factor: 2, Jitter: 2.0 / 3, Steps: 8, Cap: 7500 * time.Millisecond}

var errFiltered = errors.New("ACLs hide all instances from the token")

// run asks until the context ends: blocking queries, each with the index of the last answer (Consul documentation,
// "Blocking Queries").
func (w *watch) run(ctx context.Context, client *consul.Client) {
	var index uint64
	var filtered bool
	// Without StrictErrors, a failure can look like a missing name under another search domain.
	dns := &hostResolver{lookup: (&net.Resolver{StrictErrors: true}).LookupNetIP}
	backoff := errorBackoff
	blockFor := waitTime
	for ctx.Err() == nil {
		begun := time.Now()
		o := (&consul.QueryOptions{Datacenter: w.want.datacenter, WaitIndex: index, WaitTime: blockFor}).WithContext(ctx)
		entries, meta, err := client.Health().Service(w.want.name, "", true, o)
		if ctx.Err() != nil {
			return
		}
		if err == nil && meta.ResultsFilteredByACLs && len(entries) == 0 {
			err = errFiltered
		}
		if err != nil {
			w.silent(err)
			index = 0 // whoever answers next may count otherwise
			delay.Sleep(ctx, backoff.Step())
			continue
		}
		backoff = errorBackoff
		if index == 0 || meta.LastIndex != index || blockFor == resolveTime || filtered != meta.ResultsFilteredByACLs {
			blockFor, filtered = waitTime, meta.ResultsFilteredByACLs
			if w.hear(ctx, dns, entries, filtered) {
				blockFor = resolveTime
			}
		}
		if meta.LastIndex < index {
			index = 0 // Consul's state was restored or lost: its count starts anew
		} else {
			index = max(meta.LastIndex, 1)
		}
		delay.Sleep(ctx, least-time.Since(begun))
	}
}

// hear takes an answer. It reports whether instances have host names.
func (w *watch) hear(ctx context.Context, dns *hostResolver, entries []*consul.ServiceEntry, filtered bool) (names bool) {
	objects, troubles, names := endpoints(ctx, dns, w.want.service, entries)
	if filtered {
		troubles = append(troubles, trouble{snapshot.Warning, codeFiltered, "", fmt.Sprintf("service %q: ACLs hide some instances from the token", w.want.name)})
	}
	s := w.source
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.watches[w.want] != w {
		return false
	}
	first := !w.heard()
	same := slices.EqualFunc(w.objects, objects, func(a, b *snapshot.Object) bool { return a.Ref == b.Ref && a.Hash == b.Hash })
	if !first && same && slices.Equal(w.troubles, troubles) {
		return names
	}
	if len(w.troubles) > 0 && w.troubles[0].code == codeSilent {
		s.options.Logger.Info("Consul is available again", "resolver", w.want.resolver.String(), "service", w.want.name)
	}
	w.objects, w.troubles = objects, troubles
	if first {
		close(w.answered)
	}
	s.news[w.want.service] = true
	s.poke()
	return names
}

// silent notes a question that was not answered.
func (w *watch) silent(err error) {
	s := w.source
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.watches[w.want] != w {
		return
	}
	severity, state := snapshot.Error, "it has no known endpoints"
	if w.heard() {
		severity, state = snapshot.Warning, "its last known endpoints stay active"
	}
	now := []trouble{{severity, codeSilent, "spec.address", fmt.Sprintf("cannot query service %q: %s; %s", w.want.name, reason(err, w.want.address), state)}}
	if slices.Equal(w.troubles, now) {
		return
	}
	if len(w.troubles) == 0 || w.troubles[0].code != codeSilent {
		s.options.Logger.Warn("Consul is unavailable", "resolver", w.want.resolver.String(), "service", w.want.name, "error", reason(err, w.want.address))
	}
	w.troubles = now
	s.poke()
}

// reason is an error's text without what differs from one attempt to the next. If the address, as written, has
// environment variables, the text omits their values.
func reason(err error, address string) string {
	var refused consul.StatusError
	if errors.As(err, &refused) {
		body := strings.TrimSpace(refused.Body)
		return fmt.Sprintf("%d %s: %s", refused.Code, http.StatusText(refused.Code), body[:min(len(body), 200)])
	}
	text := err.Error()
	if strings.Contains(address, "$") {
		for errors.Unwrap(err) != nil {
			err = errors.Unwrap(err)
		}
		switch cause := err.(type) {
		case syscall.Errno:
			return cause.Error()
		case *net.DNSError:
			return "the DNS lookup failed"
		}
		if err != errFiltered {
			return "the request failed (details are hidden because the address contains an environment variable)"
		}
	}
	if i := strings.LastIndex(text, `": `); i >= 0 {
		text = text[i+3:] // behind the URL, which has the index
	}
	if before, after, found := strings.Cut(text, "->"); found { // "read tcp 127.0.0.1:50000->127.0.0.1:8500: connection reset"
		text = before[:strings.LastIndexByte(before, ' ')+1] + after
	}
	return text
}
