package validator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"

	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds/envoyenv"
)

// child is one Envoy process and the ADS server for it. It keeps no state between validations, so it can be replaced at any
// time.
//
// Three goroutines use it: the holder of Validator.runMu sends probes, the gRPC handler receives Envoy's requests, and the
// watchdog kills a child that hangs.
type child struct {
	discovery.UnimplementedAggregatedDiscoveryServiceServer
	placeholders *placeholders
	namespaces   namespaceMode
	confined     bool // has its own network namespace
	pid          int
	dir          string
	server       *grpc.Server

	ready chan struct{}
	// dead is closed when the process has exited. exit describes the exit and may be read only after that. hung is set if
	// the watchdog killed the process.
	dead chan struct{}
	exit string
	hung atomic.Bool

	// sendMu guards stream and keeps waiting in the order of sending. Lock it before mu.
	sendMu sync.Mutex
	stream discovery.AggregatedDiscoveryService_DeltaAggregatedResourcesServer

	// mu guards waiting, requested, nonce and isReady.
	mu      sync.Mutex
	wake    chan struct{} // signals a new probe to the watchdog
	waiting []*probe      // unanswered, oldest first
	// requested holds the wildcard types and probe names that Envoy has subscribed to.
	requested map[string]bool
	nonce     uint64
	isReady   bool
	// The remaining fields belong to the goroutine that sends probes. serial numbers the probes. clusters, stubClusters and
	// listenerName are the resources that Envoy has loaded and that must be removed again.
	serial       uint64
	clusters     []string
	stubClusters map[string]bool
	listenerName string
}

// adsSocket is the name of the ADS socket in the child's directory.
const adsSocket = "ads.sock"

// startTimeout bounds the time from exec until Envoy has subscribed to all probe names.
const startTimeout = 20 * time.Second

// startChild starts an Envoy and waits until it is ready for probes.
func startChild(ctx context.Context, o *Options, valid *placeholders, namespaces namespaceMode) (c *child, err error) {
	c = &child{placeholders: valid, namespaces: namespaces, confined: namespaces != noNamespaces, ready: make(chan struct{}), dead: make(chan struct{}), wake: make(chan struct{}, 1),
		requested: map[string]bool{}}
	if c.dir, err = os.MkdirTemp("", dirPrefix); err != nil { // short, because a socket path has at most 107 bytes
		return nil, err
	}
	l, err := listen(c.dir)
	if err != nil {
		os.RemoveAll(c.dir)
		return nil, err
	}
	c.server = grpc.NewServer()
	discovery.RegisterAggregatedDiscoveryServiceServer(c.server, c)
	go c.server.Serve(l) // returns when the server stops
	text, err := bootstrap(filepath.Join(c.dir, adsSocket), filepath.Join(c.dir, "admin.sock"), o.Runtime, c.confined)
	file := filepath.Join(c.dir, "bootstrap.json")
	if err == nil {
		err = os.WriteFile(file, text, 0o600)
	}
	if err == nil {
		err = c.launch(o.Envoy, file)
	}
	if err != nil {
		c.server.Stop()
		os.RemoveAll(c.dir)
		return nil, err
	}
	bounded, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	select {
	case <-c.ready:
		go c.watchdog()
		return c, nil
	case <-c.dead:
		return nil, fmt.Errorf("the validator does not start: %s", c.exit)
	case <-bounded.Done():
		c.kill()
		<-c.dead
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, fmt.Errorf("the validator did not request configuration within %s", startTimeout)
	}
}

// listen opens the ADS socket in dir. The socket gets its final name only once it accepts connections, because
// removeStaleDirs treats a socket that refuses them as abandoned.
func listen(dir string) (net.Listener, error) {
	tempPath := filepath.Join(dir, "ads.new")
	l, err := net.Listen("unix", tempPath)
	if err != nil {
		return nil, err
	}
	if err := os.Rename(tempPath, filepath.Join(dir, adsSocket)); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// launch starts the Envoy process in the child's namespaces.
func (c *child) launch(envoy, file string) error {
	cmd := exec.Command(envoy, "-c", file, "--concurrency", "1", "--disable-hot-restart", "-l", "error", "--log-format", "%v", "--drain-time-s", "1",
		"--ignore-unknown-dynamic-fields") // as for the serving Envoy, because it affects the results
	cmd.Env = envoyenv.Environ()
	output := &tailBuffer{}
	cmd.Stderr = output
	cmd.WaitDelay = time.Second
	attr, err := c.namespaces.attributes()
	if err != nil {
		return err
	}
	cmd.SysProcAttr = attr
	started := make(chan error)
	go func() {
		// The kernel sends Pdeathsig when the thread that forked ends, so this thread must live as long as the child.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := cmd.Start()
		started <- err
		if err != nil {
			return
		}
		err = cmd.Wait()
		c.exit = "exit status 0"
		if err != nil {
			c.exit = err.Error()
		}
		if text := output.String(); text != "" {
			c.exit += ": " + text
		}
		c.server.Stop()
		os.RemoveAll(c.dir)
		close(c.dead)
	}()
	if err := <-started; err != nil {
		return err
	}
	c.pid = cmd.Process.Pid
	// Best effort: if a unit exhausts memory, the OOM killer should choose this process.
	os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", c.pid), []byte("1000"), 0o600)
	return nil
}

// namespacesForbidden reports whether a start error means that the namespaces are unavailable.
func namespacesForbidden(err error) bool {
	return errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EACCES) || errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.ENOSYS)
}

// tailBuffer keeps the last 500 bytes of the child's output.
type tailBuffer struct {
	mu sync.Mutex
	b  []byte
}

// Write implements io.Writer. It never fails.
func (t *tailBuffer) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.b = append(t.b, p...)
	if over := len(t.b) - 500; over > 0 {
		t.b = t.b[over:]
	}
	return len(p), nil
}

func (t *tailBuffer) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.Join(strings.Fields(strings.ToValidUTF8(string(t.b), "")), " ")
}

func (c *child) alive() bool {
	select {
	case <-c.dead:
		return false
	default:
		return true
	}
}

// kill sends SIGKILL to the child's process group.
func (c *child) kill() {
	if c.alive() {
		syscall.Kill(-c.pid, syscall.SIGKILL) // fails only if it has already exited
	}
}

// DeltaAggregatedResources handles Envoy's ADS stream.
func (c *child) DeltaAggregatedResources(g discovery.AggregatedDiscoveryService_DeltaAggregatedResourcesServer) error {
	c.sendMu.Lock()
	reconnected := c.stream != nil
	c.stream = g
	c.sendMu.Unlock()
	if reconnected {
		c.kill() // Envoy reconnected, so ACKs may have been lost
		return errors.New("only one stream is allowed")
	}
	for {
		q, err := g.Recv()
		if errors.Is(err, io.EOF) || err != nil {
			return err
		}
		if q.ResponseNonce != "" {
			errorText := ""
			if q.ErrorDetail != nil {
				errorText = cleanErrorText(q.ErrorDetail.Message)
			}
			c.completeProbe(q.ResponseNonce, errorText)
		}
		if r := c.initialResponse(q); r != nil {
			if err := c.send(r, nil); err != nil {
				return err
			}
		}
		c.checkReady()
	}
}

// initialResponse returns the response to a subscription, or nil for none. Probe names get a placeholder, wildcards get no
// resources, and clusters get an empty endpoint set so that they finish warming. Other route configurations get no response,
// because Envoy ACKs a listener without waiting for its routes.
func (c *child) initialResponse(q *discovery.DeltaDiscoveryRequest) *discovery.DeltaDiscoveryResponse {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := &discovery.DeltaDiscoveryResponse{TypeUrl: q.TypeUrl}
	switch q.TypeUrl {
	case ir.TypeCluster, ir.TypeListener:
		if c.requested[q.TypeUrl] {
			return nil
		}
		c.requested[q.TypeUrl] = true
		return r
	}
	for _, name := range q.ResourceNamesSubscribe {
		switch {
		case q.TypeUrl == ir.TypeEndpoint:
			r.Resources = append(r.Resources, emptyEndpoints(name))
			c.requested[probeEndpoints] = c.requested[probeEndpoints] || name == probeEndpoints
			continue
		case q.TypeUrl == ir.TypeRouteConfig && name == probeRoutes:
			r.Resources = append(r.Resources, resource(q.TypeUrl, name, withName(nil, name)))
		case q.TypeUrl == ir.TypeExtension && name == probeExtension:
			r.Resources = append(r.Resources, resource(q.TypeUrl, name, withName(c.placeholders.extension, name)))
		case q.TypeUrl == ir.TypeSecret && name == probeCertificate:
			r.Resources = append(r.Resources, resource(q.TypeUrl, name, withName(c.placeholders.certificate, name)))
		case q.TypeUrl == ir.TypeSecret && name == probeTrustedCA:
			r.Resources = append(r.Resources, resource(q.TypeUrl, name, withName(c.placeholders.trustedCA, name)))
		default:
			continue
		}
		c.requested[name] = true
	}
	if len(r.Resources) == 0 {
		return nil
	}
	return r
}

// checkReady closes c.ready once Envoy has subscribed to every type and name that probes use.
func (c *child) checkReady() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, name := range []string{ir.TypeCluster, ir.TypeListener, probeEndpoints, probeRoutes, probeExtension, probeCertificate, probeTrustedCA} {
		if !c.requested[name] {
			return
		}
	}
	if !c.isReady {
		c.isReady = true
		close(c.ready)
	}
}

// send assigns a nonce to a response and sends it. If p is not nil, it receives Envoy's ACK or NACK.
func (c *child) send(r *discovery.DeltaDiscoveryResponse, p *probe) error {
	c.sendMu.Lock()
	defer c.sendMu.Unlock()
	c.mu.Lock()
	c.nonce++
	r.Nonce = strconv.FormatUint(c.nonce, 10)
	r.SystemVersionInfo = r.Nonce
	if p != nil {
		p.nonce = r.Nonce
		c.waiting = append(c.waiting, p)
	}
	c.mu.Unlock()
	if p != nil {
		select {
		case c.wake <- struct{}{}:
		default:
		}
	}
	return c.stream.Send(r)
}

func (c *child) completeProbe(nonce, errorText string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, p := range c.waiting {
		if p.nonce == nonce {
			p.errorText = errorText
			close(p.answered)
			c.waiting = append(c.waiting[:i], c.waiting[i+1:]...)
			return
		}
	}
}

// watchdog kills the child if the oldest probe exceeds its timeout. A busy machine may not have scheduled the child, so the
// timeout is measured in CPU time, with a wall-clock limit of ten times the timeout.
func (c *child) watchdog() {
	const tick = 25 * time.Millisecond
	const unmeasured = -1
	for {
		select {
		case <-c.dead:
			return
		case <-c.wake:
		}
		var oldest *probe
		var since time.Time
		var used time.Duration
		for {
			c.mu.Lock()
			var head *probe
			if len(c.waiting) > 0 {
				head = c.waiting[0]
			}
			c.mu.Unlock()
			if head == nil {
				break
			}
			if head != oldest {
				oldest = head
				since = time.Now()
				used = unmeasured
			} else if used == unmeasured { // Most probes end within a tick, and need not read the file.
				used = cpuTime(c.pid)
			} else if took := time.Since(since); took > 10*head.timeout || took > head.timeout && cpuTime(c.pid)-used > head.timeout {
				c.hung.Store(true)
				c.kill()
				return
			}
			select {
			case <-c.dead:
				return
			case <-time.After(tick):
			}
		}
	}
}

// cpuTime returns the CPU time of a process, or 0 if it is unknown. See utime and stime in proc(5), which count ticks of 10
// ms.
func cpuTime(pid int) time.Duration {
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0
	}
	_, rest, _ := strings.Cut(string(data), ") ")
	fields := strings.Fields(rest)
	if len(fields) < 13 {
		return 0
	}
	user, _ := strconv.Atoi(fields[11]) // the kernel writes valid numbers
	system, _ := strconv.Atoi(fields[12])
	return time.Duration(user+system) * 10 * time.Millisecond
}

// submit sends the probe for a batch, preceded by the stub clusters that it needs and followed by the reset response, if
// any.
func (c *child) submit(cs []*candidate, timeout time.Duration) (*probe, error) {
	c.serial++
	if r := c.stubClustersFor(cs); r != nil {
		if err := c.send(r, nil); err != nil {
			return &probe{candidates: cs, answered: make(chan struct{})}, err
		}
	}
	response, reset := c.buildResponses(cs, c.serial)
	p := &probe{candidates: cs, answered: make(chan struct{}), timeout: timeout}
	if err := c.send(response, p); err != nil {
		return p, err
	}
	if reset != nil {
		return p, c.send(reset, nil)
	}
	return p, nil
}

// wait blocks until Envoy answers the probe. It returns false if the child exits first.
func (c *child) wait(p *probe) bool {
	select {
	case <-p.answered:
		return true
	default:
	}
	select {
	case <-p.answered:
		return true
	case <-c.dead:
		return false
	}
}
