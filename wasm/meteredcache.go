package wasm

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/chancery-gateway/chancery/snapshot/statefile"
	"github.com/chancery-gateway/chancery/wasm/fuel"
)

var meteredFormat = statefile.Format{Name: "metered module", Version: 1, Layout: statefile.BinaryHeader}

// executableID distinguishes builds of this program, so that a fix of the metering pass always takes effect. It is "" if unknown.
var executableID = sync.OnceValue(func() string {
	path, _ := os.Executable() // after an error, Stat fails too
	info, err := os.Stat(path)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("pass%s.%s %d %d", fuel.PassVersion, fuel.PassRevision, info.Size(), info.ModTime().UnixNano())
})

// meteredFile returns the path of a module's instrumented binary, and the line that must precede the binary in that file. The path
// is "" if the binary is not cached. A server starts too rarely to need it.
func (c *cache) meteredFile(d Digest) (path string, key []byte) {
	if c.dir == "" || c.durable || executableID() == "" {
		return "", nil
	}
	return filepath.Join(c.dir, "metered", fmt.Sprintf("%x", d[:])), fmt.Appendln(nil, d, executableID())
}

// loadMetered returns the instrumented binary that this build stored for the module, or nil.
func (c *cache) loadMetered(d Digest) []byte {
	path, key := c.meteredFile(d)
	if path == "" {
		return nil
	}
	body, err := statefile.Read(meteredFormat, path, func(body []byte) ([]byte, error) { return body, nil })
	c.reportDamage(err)
	if !bytes.HasPrefix(body, key) {
		return nil
	}
	c.touch(path)
	return body[len(key):]
}

func (c *cache) storeMetered(d Digest, metered []byte) {
	if path, key := c.meteredFile(d); path != "" && metered != nil {
		_ = meteredFormat.Write(path, append(key, metered...)) // without the file, the next start instruments the module again
	}
}
