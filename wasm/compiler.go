package wasm

import (
	"context"
	"fmt"
	"os"
	"runtime"

	"github.com/tetratelabs/wazero/experimental"

	"github.com/chancery-gateway/chancery/snapshot/statefile"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/internal/cputime"
)

// codeKey identifies compiled code. It includes the page limit, which is a setting of the runtime.
type codeKey struct {
	digest Digest
	pages  uint32
	guard  Guard
}

func (k codeKey) String() string { return fmt.Sprintf("%x-%d-%s", k.digest[:], k.pages, k.guard) }

// codeEntry is a reference-counted compilation, guarded by Host.mu. code and err are final once ready is closed.
type codeEntry struct {
	ready chan struct{}
	code  *code
	err   error
	refs  int
}

// acquireCode returns a module's compiled code with a reference that releaseCode drops. Concurrent callers share one compilation,
// and at most Config.Workers compilations run at a time.
func (h *Host) acquireCode(ctx context.Context, info *Info, module []byte, guard Guard, pages uint32) (*code, error) {
	k := codeKey{info.Digest, pages, guard}
	h.mu.Lock()
	e := h.codes[k]
	if e == nil {
		e = &codeEntry{ready: make(chan struct{})}
		h.codes[k] = e
		h.group.Go(func() { h.compile(k, e, info, module) })
	}
	e.refs++
	h.mu.Unlock()
	select {
	case <-e.ready:
	case <-ctx.Done():
		h.mu.Lock()
		defer h.mu.Unlock()
		h.unrefCode(k, e)
		return nil, fault.Retry(fault.Canceled, "canceled while compiling the module")
	}
	if e.err != nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.unrefCode(k, e)
		return nil, e.err
	}
	return e.code, nil
}

func (h *Host) compile(k codeKey, e *codeEntry, info *Info, module []byte) {
	var c *code
	var err error
	select {
	case h.compileSlots <- struct{}{}:
		ctx, cancel := cputime.WithTimeout(h.ctx, h.config.CompileTime)
		c, err = h.compileOnce(ctx, k, info, module)
		cancel()
		<-h.compileSlots
	case <-h.ctx.Done():
		err = fault.Retry(fault.Canceled, "the host is closing")
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	e.code, e.err = c, err
	close(e.ready)
	if err != nil {
		delete(h.codes, k) // the next caller retries
	} else if e.refs == 0 {
		h.freeCode(k, e)
	}
}

// releaseCode drops a reference from acquireCode. It requires Host.mu.
func (h *Host) releaseCode(c *code) {
	k := codeKey{c.info.Digest, c.pages, c.guard}
	if e := h.codes[k]; e != nil && e.code == c {
		h.unrefCode(k, e)
	}
}

func (h *Host) unrefCode(k codeKey, e *codeEntry) {
	if e.refs--; e.refs > 0 {
		return
	}
	select {
	case <-e.ready:
		if e.code != nil {
			h.freeCode(k, e)
		}
	default: // compile frees it when it is done
	}
}

func (h *Host) freeCode(k codeKey, e *codeEntry) {
	if h.codes[k] == e {
		delete(h.codes, k)
	}
	if h.config.Shared.compiled(k) != e.code {
		e.code.close()
	}
}

// compileOnce is compileCached, unless Config.Shared has the code.
func (h *Host) compileOnce(ctx context.Context, k codeKey, info *Info, module []byte) (*code, error) {
	if c := h.config.Shared.compiled(k); c != nil {
		return c, nil
	}
	c, err := h.compileCached(ctx, k, info, module)
	if err == nil {
		c.since = h.config.since
		h.config.Shared.keep(k, c)
	}
	return c, err
}

// maxCompileThreads limits the memory of one compilation, because each thread has its own buffers.
const maxCompileThreads = 8

// compileCached compiles through the code cache. If the module compiles only without the cache, the cached code is set aside.
func (h *Host) compileCached(ctx context.Context, k codeKey, info *Info, module []byte) (*code, error) {
	if info.IsRego() {
		return compileRego(info, k.pages, h.config.Rego)
	}
	if !h.config.Durable { // a user waits for a command, whereas a server needs its cores for other work
		ctx = experimental.WithCompilationWorkers(ctx, min(runtime.GOMAXPROCS(0), maxCompileThreads))
	}
	dir := h.cache.codeDir(k)
	c, cacheErr := h.compileUnlessShipped(ctx, k, info, module, dir)
	if dir == "" || !fault.Is(cacheErr, fault.Compile) && !fault.Is(cacheErr, fault.Cache) {
		return c, cacheErr
	}
	c, err := compile(ctx, info, module, k.guard, k.pages, "")
	if err == nil {
		h.cache.reportDamage(statefile.SetAside(dir, cacheErr))
	}
	return c, err
}

// compileUnlessShipped is compile, but first adds the module's shipped machine code to the cache in dir.
func (h *Host) compileUnlessShipped(ctx context.Context, k codeKey, info *Info, module []byte, dir string) (*code, error) {
	shipped := h.shipped.Find(k.String())
	if shipped == nil {
		return compile(ctx, info, module, k.guard, k.pages, dir)
	}
	log := h.log.With("module", info.Manifest.Name)
	var err error
	filled := dir
	if dir == "" { // wazero reads code only from a directory
		filled, err = os.MkdirTemp("", "chancery-code")
		defer func() { _ = os.RemoveAll(filled) }()
	}
	if err == nil {
		err = shipped.CopyTo(filled)
	}
	if err != nil {
		log.Warn("ignoring the shipped machine code of a Wasm module", "error", err)
		return compile(ctx, info, module, k.guard, k.pages, dir)
	}
	c, err := compile(ctx, info, module, k.guard, k.pages, filled)
	if err == nil && shipped.Fits(filled) {
		log.Info("using the shipped machine code of a Wasm module")
	}
	return c, err
}

// build compiles a binary and returns a module with one reference.
func (h *Host) build(ctx context.Context, spec Spec, info *Info, binary []byte, guard Guard) (*module, error) {
	code, err := h.acquireCode(ctx, info, binary, guard, effectiveLimits(info.Manifest.Limits, spec.Grant.Limits).Pages)
	if err != nil {
		return nil, err
	}
	info.metered = nil // several megabytes that only the compiler reads
	m, err := newModule(spec, code, h.config.Now)
	if err != nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.releaseCode(code)
		return nil, err
	}
	m.refs = 1
	m.shared = h.config.Shared
	m.stats.log = h.log.With("module", spec.Name)
	return m, nil
}
