package files

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fsnotify/fsnotify"

	"github.com/chancery-gateway/chancery/snapshot"
)

// Options configure a Source. A zero field selects the default.
type Options struct {
	// MinInterval, if set, is the minimum time between snapshots. By default the consumer does the pacing.
	MinInterval time.Duration
	// MaxDelay limits how long a change waits for writes to its file to stop; default 1 s.
	MaxDelay time.Duration
	// Rescan is the interval of full scans, which find changes that caused no event; default 30 s.
	Rescan time.Duration
	// Logger receives errors about paths that cannot be watched; default slog.Default.
	Logger *slog.Logger
	// Reader configures how files are read.
	Reader *Reader
}

const (
	// debounceDelay is how long a file must be without events before it is read. Editors and copies write in several steps.
	debounceDelay = 15 * time.Millisecond
	// recheckDelay is how long a file must stay invalid, empty or missing before that is reported.
	recheckDelay = 60 * time.Millisecond
)

// Source keeps a current snapshot of files and directories.
type Source struct {
	roots   []string
	options Options

	mu        sync.Mutex // guards positions and state, which Resolve uses; only the goroutine of Run uses the fields after them
	positions positionCache
	state     *fileSet
	// seen has the stamp of each file from when it was last read.
	seen map[string]fileStamp
	// listing is the result of the last scan.
	listing *listing
	// populated identifies each root as it was when it last had manifests. lost marks the roots that have been missing since.
	populated map[string]dirID
	lost      map[string]bool

	watcher *fsnotify.Watcher
	watched map[string]bool
	// polling is set if file system events are unavailable.
	polling bool
}

// New returns a source for files and directories. It accepts the same paths as Load, except "-".
func New(paths []string, o Options) (*Source, error) {
	if len(paths) == 0 {
		return nil, errors.New("no file or directory is given")
	}
	if slices.Contains(paths, "-") {
		return nil, errors.New("the standard input cannot be watched")
	}
	if o.Reader == nil {
		o.Reader = &Reader{}
	}
	if err := o.Reader.walk(paths).rootError(paths); err != nil {
		return nil, err
	}
	if o.MaxDelay <= 0 {
		o.MaxDelay = time.Second
	}
	if o.Rescan <= 0 {
		o.Rescan = 30 * time.Second
	}
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	return &Source{
		roots:     paths,
		options:   o,
		state:     newFileSet(),
		seen:      map[string]fileStamp{},
		listing:   &listing{},
		populated: map[string]dirID{},
		lost:      map[string]bool{},
		watched:   map[string]bool{},
	}, nil
}

// Run delivers the first snapshot at once, and another after each change, until the context ends. It then returns nil. A change is
// delivered as soon as writes to its file stop. Changes that arrive while deliver runs are combined into one snapshot. The objects
// of a document that becomes invalid, or of a root that disappears, are retained.
func (s *Source) Run(ctx context.Context, deliver func(*snapshot.Snapshot)) error {
	watcher, err := fsnotify.NewWatcher()
	if err != nil {
		s.options.Logger.Warn("cannot watch files; polling every second", "error", err)
		s.polling = true
	} else {
		s.watcher = watcher
		defer watcher.Close()
	}
	pending := newChangeQueue(s.roots)
	s.syncWatches(s.options.Reader.walk(s.roots)) // watch before reading, so that no change is missed
	if s.watcher != nil {
		go pending.collect(s.watcher, s.options.Logger)
	}
	pending.add("", true)
	return s.loop(ctx, pending, deliver)
}

// loop reads the changes that are due and delivers the result, until the context ends.
func (s *Source) loop(ctx context.Context, pending *changeQueue, deliver func(*snapshot.Snapshot)) error {
	timer := time.NewTimer(0)
	defer timer.Stop()
	var delivered time.Time
	scanned := time.Now()
	first := true
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-pending.wake:
		case <-timer.C:
		}
		now := time.Now()
		if wait := delivered.Add(s.options.MinInterval).Sub(now); wait > 0 {
			timer.Reset(wait)
			continue
		}
		work := pending.take(now, s.options.MaxDelay, first)
		work.scan = work.scan || now.Sub(scanned) >= s.rescanInterval()
		if work.scan {
			scanned = now
		}
		if work.scan || len(work.files) > 0 {
			current, changed := s.read(work, first, now, pending)
			if changed || first {
				deliver(current)
				delivered = time.Now()
				first = false
			}
		}
		wait := time.Until(scanned.Add(s.rescanInterval()))
		if next, waiting := pending.next(s.options.MaxDelay); waiting {
			wait = min(wait, next)
		}
		timer.Reset(max(wait, time.Millisecond))
	}
}

// rescanInterval returns the time between full scans.
func (s *Source) rescanInterval() time.Duration {
	if s.polling {
		return min(s.options.Rescan, time.Second)
	}
	return s.options.Rescan
}

// read processes a batch and derives a snapshot. A scan reads the files whose stamp changed, or all if it is forced.
func (s *Source) read(work batch, first bool, now time.Time, pending *changeQueue) (current *snapshot.Snapshot, changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	names := map[string]bool{}
	for _, name := range work.files {
		if s.listing.has(name) {
			names[name] = true
		} else {
			work.scan = true // it may be a symlink target, or a sibling of a watched file
		}
	}
	if work.scan {
		l := s.options.Reader.walk(s.roots)
		watchesAdded := s.syncWatches(l)
		if watchesAdded && !first {
			pending.add("", false) // finds files that were created in a new directory before it was watched
		}
		for _, root := range work.lost {
			s.lost[root] = true
		}
		s.markEmptied(l)
		s.state.pathDiagnostics = l.diagnostics()
		s.applyListing(l, work.force, names)
	}
	for _, name := range work.files {
		if !names[name] {
			pending.clearSuspect(name)
		}
	}
	sorted := slices.Sorted(maps.Keys(names))
	if first {
		for _, name := range sorted {
			s.recordStamp(name)
		}
		s.state.fill(s.options.Reader.readMany(sorted, s.listing))
		return s.state.snapshot()
	}
	for _, name := range sorted {
		s.update(name, now, pending)
	}
	return s.state.snapshot()
}

// applyListing makes l the current listing, and adds the files that need reading to names.
func (s *Source) applyListing(l *listing, force bool, names map[string]bool) {
	for name, stamp := range l.files {
		c := s.state.files[name]
		isUpToDate := c != nil && c.failed == nil && s.seen[name] == stamp
		if force || !isUpToDate {
			names[name] = true
		}
	}
	for name := range s.state.files {
		if _, exists := l.files[name]; !exists {
			names[name] = true // update finds that it is missing
		}
	}
	for name := range l.failed {
		names[name] = true
	}
	s.listing = l
}

// markEmptied marks the roots where an empty directory replaced one with manifests, because that was recreated, moved or
// unmounted. Deleting the files one by one does not count, because the directory stays the same.
func (s *Source) markEmptied(l *listing) {
	for root := range l.failed {
		s.lost[root] = true // only entries for roots are ever read
	}
	for root, current := range l.roots {
		if !slices.Contains(l.empty, root) {
			s.populated[root] = current
			delete(s.lost, root)
			continue
		}
		previous, wasPopulated := s.populated[root]
		wasReplaced := previous != current || s.lost[root] // a new directory can get the inode of the old one
		if !wasPopulated || !wasReplaced {
			continue
		}
		for name := range s.state.files {
			if isBelow(name, root) {
				l.emptied[root] = true
				break
			}
		}
	}
}

// recordStamp stores a file's current stamp.
func (s *Source) recordStamp(name string) {
	if info, err := os.Stat(name); err == nil {
		s.seen[name] = fileStamp{size: info.Size(), mod: info.ModTime(), inode: inode(info)}
	} else {
		delete(s.seen, name)
	}
}

// update reads one file again. A file that is invalid, empty or missing may be in the middle of an edit, so the result is used
// only after a second read confirms it.
func (s *Source) update(name string, now time.Time, pending *changeQueue) {
	before := s.state.files[name]
	s.recordStamp(name)
	var c *fileContent // stays nil if the file was deleted
	switch read := s.readFile(name, before); {
	case read == before:
		pending.clearSuspect(name)
		return
	case read.failed == nil:
		c = read
	case s.listing.failed[name] != nil:
		c = &fileContent{name: name, failed: unreadable(name, s.listing.failed[name])}
	case s.isInLostDir(name):
		pending.clearSuspect(name)
		return // the directory has the diagnostic
	case s.fileExists(name):
		c = read
	}
	becameEmpty := c != nil && before != nil && len(c.documents) == 0
	suspect := c == nil || c.broken() || becameEmpty
	if suspect && pending.shouldRecheck(name, c, now, s.options.MaxDelay) {
		return
	}
	pending.clearSuspect(name)
	if c != nil {
		c.retainFrom(before)
	}
	s.state.set(name, c)
}

// readFile reads a file, unless it is a special file that could block.
func (s *Source) readFile(name string, before *fileContent) *fileContent {
	if err := s.listing.failed[name]; errors.Is(err, errIrregular) {
		return &fileContent{name: name, failed: unreadable(name, err)}
	}
	return s.options.Reader.file(name, s.listing.named[name], before)
}

// fileExists reports whether name is a file, or may be one that cannot be accessed.
func (s *Source) fileExists(name string) bool {
	info, err := os.Stat(name)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	return !info.IsDir()
}

// isInLostDir reports whether a directory above the file is missing, unreadable or replaced by an empty one. Its objects are
// retained until it is back.
func (s *Source) isInLostDir(name string) bool {
	for root := range s.listing.failed {
		if isBelow(name, root) {
			return true
		}
	}
	for root := range s.listing.emptied {
		if isBelow(name, root) {
			return true
		}
	}
	return false
}

// isBelow reports whether the file is in dir or one of its subdirectories.
func isBelow(name, dir string) bool {
	const separator = string(filepath.Separator)
	return dir == "." || strings.HasPrefix(name, strings.TrimSuffix(dir, separator)+separator)
}

// syncWatches watches exactly the directories of the listing. It reports whether any were added.
func (s *Source) syncWatches(l *listing) (added bool) {
	if s.watcher == nil {
		return false
	}
	for dir := range s.watched {
		if !l.dirs[dir] {
			_ = s.watcher.Remove(dir) // fails if the directory is gone, which is the usual case
			delete(s.watched, dir)
		}
	}
	s.polling = false
	for _, dir := range slices.Sorted(maps.Keys(l.dirs)) {
		// Adding a directory again is cheap, and necessary if it was recreated.
		if err := s.watcher.Add(dir); err != nil {
			if !s.polling {
				s.options.Logger.Warn("cannot watch a directory; polling all files every second", "folder", dir, "error", err)
			}
			s.polling = true
			continue
		}
		added = added || !s.watched[dir]
		s.watched[dir] = true
	}
	return added
}

// Resolve points each diagnostic at the current position of its object and field. It changes the list in place.
func (s *Source) Resolve(ds []snapshot.Diagnostic) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range ds {
		d := &ds[i]
		if d.Object.Name == "" {
			continue
		}
		// An unchanged object keeps the position at which it was first decoded, although its lines may have moved since.
		o := s.state.last.Get(d.Object.GroupKind(), d.Object.Namespace, d.Object.Name)
		inObjectsFile := o != nil && d.Position.File == o.Source.Position.File
		if source, known := s.state.source(d.Object); known && inObjectsFile {
			s.positions.resolve(source, d)
		}
	}
	s.positions.sweep()
}
