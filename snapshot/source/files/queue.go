package files

import (
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fsnotify/fsnotify"
)

// changeQueue debounces file system events. The goroutine of collect adds changes, and that of Source.Run takes them.
type changeQueue struct {
	wake chan struct{}

	// mu guards the remaining fields. Source.mu may be held while it is acquired.
	mu    sync.Mutex
	files map[string]*change
	// scan is a pending request to list the directories again. force makes that scan read all files.
	scan  *change
	force bool
	// lost has an entry for each root, which is true if the root was deleted, moved or unmounted since the last scan.
	lost map[string]bool
}

// change has the times of the first and last event of a file.
type change struct {
	first, last time.Time
	// suspect is set if the file was read and may be partly written.
	suspect *suspectRead
}

// suspectRead is the result of a read that found the file invalid, empty or missing.
type suspectRead struct {
	gone bool
	sum  uint64
	at   time.Time
}

// batch has the changes whose debounce delay has ended.
type batch struct {
	files []string
	scan  bool
	force bool
	lost  []string
}

func newChangeQueue(roots []string) *changeQueue {
	q := &changeQueue{wake: make(chan struct{}, 1), files: map[string]*change{}, lost: map[string]bool{}}
	for _, root := range roots {
		q.lost[filepath.Clean(root)] = false
	}
	return q
}

// collect queues events until the watcher is closed. It never waits for files to be read, because the kernel drops events that are
// not consumed.
func (q *changeQueue) collect(w *fsnotify.Watcher, log *slog.Logger) {
	for {
		select {
		case e, open := <-w.Events:
			if !open {
				return
			}
			q.event(e)
		case err, open := <-w.Errors:
			if !open {
				return
			}
			if !errors.Is(err, fsnotify.ErrEventOverflow) {
				log.Warn("watching files failed; all of them are read again", "error", err)
			}
			q.add("", true) // events may be lost
		}
	}
}

// event queues one event. A write affects only its file. Any other event (a new directory, a changed symlink, a rename) may affect
// any file.
func (q *changeQueue) event(e fsnotify.Event) {
	base := filepath.Base(e.Name)
	if e.Has(fsnotify.Remove) || e.Has(fsnotify.Rename) {
		q.markIfRoot(filepath.Clean(e.Name))
	}
	// Names that start with two dots are not ignored: Kubernetes updates a ConfigMap volume by replacing the symlink ..data.
	isHidden := strings.HasPrefix(base, ".") && !strings.HasPrefix(base, "..")
	switch {
	case isHidden:
		// an editor's temporary file
	case e.Op == fsnotify.Write:
		q.add(filepath.Clean(e.Name), false)
	default:
		q.add("", false)
	}
}

// markIfRoot records the loss of a path if it is one of the roots.
func (q *changeQueue) markIfRoot(path string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if _, isRoot := q.lost[path]; isRoot {
		q.lost[path] = true
	}
}

// add queues a change of a file, or a scan if name is empty.
func (q *changeQueue) add(name string, force bool) {
	now := time.Now()
	q.mu.Lock()
	c := q.scan
	if name != "" {
		c = q.files[name]
	}
	switch {
	case c != nil:
	case name == "":
		c = &change{first: now}
		q.scan = c
	default:
		c = &change{first: now}
		q.files[name] = c
	}
	c.last, c.suspect = now, nil
	q.force = q.force || force
	q.mu.Unlock()
	select {
	case q.wake <- struct{}{}:
	default: // a wake-up is already pending
	}
}

// remaining returns how long the change still has to wait.
func (c *change) remaining(now time.Time, maxDelay time.Duration) time.Duration {
	ready := c.last.Add(debounceDelay)
	if c.suspect != nil {
		ready = c.suspect.at.Add(recheckDelay)
	}
	return min(ready.Sub(now), c.first.Add(maxDelay).Sub(now))
}

// take removes and returns the changes that are due, or all. A suspect file stays queued until clearSuspect.
func (q *changeQueue) take(now time.Time, maxDelay time.Duration, all bool) (due batch) {
	q.mu.Lock()
	defer q.mu.Unlock()
	isDue := func(c *change) bool { return all || c.remaining(now, maxDelay) <= 0 }
	for name, c := range q.files {
		if isDue(c) {
			due.files = append(due.files, name)
			if c.suspect == nil {
				delete(q.files, name)
			}
		}
	}
	slices.Sort(due.files)
	if q.scan != nil && isDue(q.scan) {
		due.scan, due.force = true, q.force
		q.scan, q.force = nil, false
		for root, gone := range q.lost {
			if gone {
				due.lost = append(due.lost, root)
				q.lost[root] = false
			}
		}
	}
	return due
}

// next returns the time until the next change is due.
func (q *changeQueue) next(maxDelay time.Duration) (wait time.Duration, waiting bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	consider := func(c *change) {
		if remaining := c.remaining(now, maxDelay); !waiting || remaining < wait {
			wait, waiting = remaining, true
		}
	}
	for _, c := range q.files {
		consider(c)
	}
	if q.scan != nil {
		consider(q.scan)
	}
	return wait, waiting
}

// shouldRecheck reports whether to read a suspect file again before using its content c, which is nil for a missing file. It
// returns false once the content has been stable for recheckDelay, or the change has waited for maxDelay.
func (q *changeQueue) shouldRecheck(name string, c *fileContent, now time.Time, maxDelay time.Duration) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	queued := q.files[name]
	if queued == nil {
		queued = &change{first: now, last: now}
		q.files[name] = queued
	}
	current := suspectRead{gone: c == nil, at: now}
	if c != nil {
		current.sum = c.sum
	}
	mayWait := now.Sub(queued.first) < maxDelay
	previous := queued.suspect
	if unchanged := previous != nil && previous.gone == current.gone && previous.sum == current.sum; unchanged {
		return mayWait && now.Sub(previous.at) < recheckDelay
	}
	queued.suspect = &current
	return mayWait
}

// clearSuspect removes a file from the queue if it is there only to be checked again.
func (q *changeQueue) clearSuspect(name string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if c := q.files[name]; c != nil && c.suspect != nil {
		delete(q.files, name)
	}
}
