package wasm

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
	"syscall"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/statefile"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/fuel"
	"github.com/chancery-gateway/chancery/wasm/internal/semver"
)

// cache stores the state that outlives the process: compiled code, fetched modules by digest, and the highest promoted version of
// each module. Its content is executed, so the directory must be private to the current user. Without a directory, the cache keeps
// only the version records, in memory.
type cache struct {
	dir string
	now func() time.Time
	log *slog.Logger

	// durable enables accepted.json. accepted is that file's content, guarded by Host.mu.
	durable  bool
	accepted map[string]acceptedVersion
	// unrecorded are the modules that were stored without a usable accepted.json, as by 0.1.0. A pinned spec may need any of them.
	unrecorded []Digest
	// failedWrites has the writes that must be repeated, by their subject. Host.mu guards it.
	failedWrites map[string]func() error

	// mu guards promoted, the highest promoted version by manifest name.
	mu       sync.Mutex
	promoted map[string]string
}

var promotedFormat = statefile.Format{Name: "promoted modules", Version: 1, Layout: statefile.JSONMember}

func openCache(config Config) (*cache, error) {
	dir := config.CacheDir
	c := &cache{dir: dir, now: config.Now, log: config.Logger, promoted: map[string]string{}, accepted: map[string]acceptedVersion{}}
	c.failedWrites = map[string]func() error{}
	if dir == "" {
		return c, nil
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fault.New(fault.Cache, "%w", err)
	}
	info, err := os.Lstat(dir)
	if err != nil {
		return nil, fault.New(fault.Cache, "%w", err)
	}
	if !info.IsDir() || info.Mode().Perm() != 0o700 {
		return nil, fault.New(fault.Cache, "%s must be a directory with mode 0700, found %v", dir, info.Mode())
	}
	if st, ok := info.Sys().(*syscall.Stat_t); ok && int(st.Uid) != os.Geteuid() {
		return nil, fault.New(fault.Cache, "%s belongs to user %d", dir, st.Uid)
	}
	promoted, err := statefile.ReadJSON[map[string]string](promotedFormat, c.promotedFile())
	c.reportDamage(err)
	maps.Copy(c.promoted, promoted)
	if c.durable = config.Durable; c.durable {
		c.loadAcceptedState()
	}
	c.prune(c.now())
	return c, nil
}

// maxUnusedAge is how long unused files stay in the cache.
const maxUnusedAge = 30 * 24 * time.Hour

// prune removes code and modules that have been unused for maxUnusedAge, such as replaced versions and the output of other versions
// of the metering pass or wazero. A failed removal is retried at the next start.
func (c *cache) prune(now time.Time) {
	for _, pattern := range []string{"code/*/*", "metered/*", "modules/*"} {
		all, _ := filepath.Glob(filepath.Join(c.dir, pattern)) // the patterns are valid
		for _, path := range all {
			if info, err := os.Lstat(path); err == nil && now.Sub(info.ModTime()) > maxUnusedAge {
				_ = os.RemoveAll(path)
			}
		}
	}
}

// touch protects files and directories from prune by updating their modification time.
func (c *cache) touch(paths ...string) {
	for _, p := range paths {
		_ = os.Chtimes(p, time.Time{}, c.now()) // a path that does not exist yet needs no update
	}
}

func (c *cache) promotedFile() string { return filepath.Join(c.dir, "promoted.json") }

// wazeroVersion is the version of wazero that this program was built with.
var wazeroVersion = sync.OnceValue(func() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, d := range info.Deps {
			if d.Path == "github.com/tetratelabs/wazero" {
				return d.Version
			}
		}
	}
	return "unknown"
})

// codeDir returns the directory for one module's compiled code, or "" if the code is not cached. wazero owns its content. The path
// includes the original digest, the page limit, the guard, and the versions of the metering pass and wazero.
func (c *cache) codeDir(k codeKey) string {
	if c.dir == "" || k.guard == GuardInterpreter {
		return ""
	}
	dir := filepath.Join(c.dir, "code", fmt.Sprintf("pass%s.%s-wazero%s", fuel.PassVersion, fuel.PassRevision, wazeroVersion()), k.String())
	c.touch(dir)
	return dir
}

func (c *cache) moduleFile(d Digest) string {
	return filepath.Join(c.dir, "modules", hex.EncodeToString(d[:])+".wasm")
}

// load returns a stored module and its signature, or nil. It verifies the digest again.
func (c *cache) load(d Digest) (module, signature []byte) {
	if c.dir == "" {
		return nil, nil
	}
	module, err := statefile.Read(statefile.Raw, c.moduleFile(d), func(body []byte) ([]byte, error) {
		if DigestOf(body) != d {
			return nil, errors.New("the content does not match the digest in the file name")
		}
		return body, nil
	})
	if err != nil {
		c.reportDamage(err)
		return nil, nil
	}
	signature, err = statefile.ReadJSON[json.RawMessage](statefile.Raw, c.moduleFile(d)+".sig")
	c.reportDamage(err)
	c.touch(c.moduleFile(d), c.moduleFile(d)+".sig")
	return module, signature
}

// repeatWrites runs the failed writes again, so that a restart does not bring back a replaced version. It requires Host.mu.
func (c *cache) repeatWrites() {
	maps.DeleteFunc(c.failedWrites, func(_ string, write func() error) bool { return write() == nil })
}

// store saves a fetched module. An error is not fatal, because the module can be fetched again.
func (c *cache) store(d Digest, module, signature []byte) error {
	if c.dir == "" {
		return nil
	}
	path := c.moduleFile(d)
	if len(signature) > 0 {
		if err := statefile.Raw.Write(path+".sig", signature); err != nil {
			return err
		}
	} else if err := os.RemoveAll(path + ".sig"); err != nil {
		return err
	}
	return statefile.Raw.Write(path, module)
}

// reportDamage logs err if it reports a damaged state file.
func (c *cache) reportDamage(err error) {
	if statefile.IsDamaged(err) {
		c.log.Warn("ignoring damaged Wasm module state", "error", err)
	}
}

// highest returns the highest version of the module that was promoted since its last revert, or "".
func (c *cache) highest(name string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.promoted[name]
}

// recordPromotion raises the highest promoted version of a module. It lowers it only with mayLower.
func (c *cache) recordPromotion(name, promoted string, mayLower bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !semver.IsValid(promoted) { // a Rego translator
		return nil
	}
	before := c.promoted[name]
	isHighest := !semver.IsValid(before) || semver.Older(before, promoted)
	if !isHighest && !mayLower {
		return nil
	}
	c.promoted[name] = promoted
	if c.dir == "" {
		return nil
	}
	return promotedFormat.WriteJSON(c.promotedFile(), c.promoted)
}

// savePromoted writes promoted.json after recordPromotion has failed to.
func (c *cache) savePromoted() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return promotedFormat.WriteJSON(c.promotedFile(), c.promoted)
}
