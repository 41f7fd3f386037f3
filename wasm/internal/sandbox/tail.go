package sandbox

import (
	"bytes"
	"strings"

	"github.com/chancery-gateway/chancery/wasm/internal/safetext"
)

// tail keeps the last bytes of what a guest wrote. Of a crash report it keeps the first bytes, which have the cause and the
// innermost frames.
type tail struct {
	data  []byte
	limit int
	lost  int
	// crashEnd is the length of data at which a crash report is cut, or 0 before such a report. cut counts its remaining bytes.
	crashEnd, cut int
}

// crashStart is the first write of Go's report of an error that cannot be recovered, such as a lack of memory.
var crashStart = []byte("fatal error: ")

func (t *tail) write(p []byte) {
	if t.crashEnd == 0 && bytes.HasPrefix(p, crashStart) {
		t.crashEnd = len(t.data) + t.limit
	}
	if t.crashEnd > 0 {
		kept := min(len(p), t.crashEnd-len(t.data))
		t.data = append(t.data, p[:kept]...)
		t.cut += len(p) - kept
		return
	}
	if len(p) > t.limit {
		t.lost += len(p) - t.limit
		p = p[len(p)-t.limit:]
	}
	if over := len(t.data) + len(p) - t.limit; over > 0 {
		t.lost += over
		t.data = append(t.data[:0], t.data[over:]...)
	}
	t.data = append(t.data, p...)
}

func (t *tail) reset() { *t = tail{data: t.data[:0], limit: t.limit} }

func (t *tail) String() string { return safetext.Escape(strings.TrimSpace(string(t.data)), 2*t.limit) }
