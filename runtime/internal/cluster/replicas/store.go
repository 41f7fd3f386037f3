package replicas

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"sort"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/secretdata"
	"github.com/chancery-gateway/chancery/snapshot/delay"
)

// Entry is the shared state of one object, Wasm module, policy source or JWT key set.
type Entry struct {
	// Data is empty if there is nothing to share.
	Data []byte
	// Decided is the time of the last rollback decision, or zero.
	Decided time.Time
}

// Entries are keyed by path. If space is short, each directory gets an equal share.
type Entries map[string]Entry

func (e Entries) equal(other Entries) bool {
	return maps.EqualFunc(e, other, func(a, b Entry) bool { return a.Decided.Equal(b.Decided) && bytes.Equal(a.Data, b.Data) })
}

const (
	// format is the comment in the gzip header of a stored tar archive.
	format = "chancery last known good, version 1"
	// chunkSize is below the API server's limit of 1 MiB for a Secret. A shorter chunk ends the archive.
	chunkSize = 900 << 10
	// chunkWriteTime is the time that a writer gets for its next chunk.
	chunkWriteTime = 2 * time.Second
	// maxUnpacked bounds the memory that reading an archive takes.
	maxUnpacked = 64 << 20
)

var errDamaged = errors.New("the content is damaged")

// store keeps one archive under a key of one or more Secrets.
type store struct {
	secrets []secretdata.Secret
	key     string
	// needsUpdates is set if outdated content is worse than none. A Role can allow creating and reading a Secret, but not updating it.
	needsUpdates bool
}

// checkUsable returns an error if the store needs updates and cannot get them.
func (s store) checkUsable(ctx context.Context) error {
	if !s.needsUpdates {
		return nil
	}
	for _, secret := range s.secrets {
		if err := secret.CheckUpdatable(ctx); err != nil {
			return err
		}
	}
	return nil
}

// read returns the entries. While another replica replaces the chunks of an archive, they do not fit together, so they count as
// damaged only if they stay the same.
func (s store) read(ctx context.Context) (Entries, error) {
	var previous []byte
	for {
		archive, err := s.readArchive(ctx)
		if err != nil {
			return nil, err
		}
		entries, err := unpack(archive)
		if err == nil {
			return entries, nil
		}
		if len(archive) < chunkSize || bytes.Equal(archive, previous) {
			return nil, fmt.Errorf("%w: %v", errDamaged, err)
		}
		previous = archive
		if !delay.Sleep(ctx, chunkWriteTime) {
			return nil, ctx.Err()
		}
	}
}

func (s store) readArchive(ctx context.Context) (archive []byte, _ error) {
	for _, secret := range s.secrets {
		data, err := secret.Read(ctx)
		if err != nil {
			return nil, err
		}
		if archive = append(archive, data[s.key]...); len(data[s.key]) < chunkSize {
			break
		}
	}
	if len(archive) > 0 { // An installation that stores nothing needs no permission, and gets no warning.
		if err := s.checkUsable(ctx); err != nil {
			return nil, err
		}
	}
	return archive, nil
}

// write replaces the archive. A reader that sees a mix of old and new chunks fails on the gzip checksum.
func (s store) write(ctx context.Context, entries Entries) error {
	if err := s.checkUsable(ctx); err != nil {
		return err
	}
	chunks := slices.Collect(slices.Chunk(pack(entries), chunkSize))
	for i, secret := range slices.Backward(s.secrets) {
		err := secret.Update(ctx, func(data map[string][]byte) error {
			if delete(data, s.key); i < len(chunks) {
				data[s.key] = chunks[i]
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// fit returns the entries that the Secrets can hold, and the names of the others.
func (s store) fit(entries Entries) (kept Entries, omitted []string) {
	names := slices.Sorted(maps.Keys(entries))
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(len(entries[a].Data), len(entries[b].Data)) })
	used, rank := map[string]int{}, map[string]int{}
	for _, name := range names {
		used[path.Dir(name)] += len(entries[name].Data)
		rank[name] = used[path.Dir(name)]
	}
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(rank[a], rank[b]) })
	fits := func(n int) bool {
		const tarOverhead = 3 << 10
		first, size := Entries{}, 0
		for _, name := range names[:n] {
			first[name], size = entries[name], size+len(entries[name].Data)+tarOverhead
		}
		ok := size < maxUnpacked && len(pack(first)) <= len(s.secrets)*chunkSize
		if ok {
			kept = first
		}
		return ok
	}
	if !fits(len(names)) {
		omitted = names[sort.Search(len(names), func(n int) bool { return !fits(n + 1) }):]
	}
	return kept, omitted
}

func pack(entries Entries) []byte {
	if len(entries) == 0 {
		return nil
	}
	var out bytes.Buffer // Writing to it cannot fail.
	z := gzip.NewWriter(&out)
	z.Comment = format
	w := tar.NewWriter(z)
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		e := entries[name]
		_ = w.WriteHeader(&tar.Header{Name: name, Size: int64(len(e.Data)), Mode: 0o600, ChangeTime: e.Decided, Format: tar.FormatPAX})
		_, _ = w.Write(e.Data)
	}
	_ = errors.Join(w.Close(), z.Close())
	return out.Bytes()
}

func unpack(archive []byte) (Entries, error) {
	entries := Entries{}
	if len(archive) == 0 {
		return entries, nil
	}
	z, err := gzip.NewReader(bytes.NewReader(archive))
	if err != nil {
		return nil, err
	}
	if z.Comment != format {
		return nil, fmt.Errorf("unknown format %q", z.Comment)
	}
	limited := io.LimitReader(z, maxUnpacked)
	for r := tar.NewReader(limited); ; {
		header, err := r.Next()
		if err == io.EOF {
			_, err = io.Copy(io.Discard, limited) // verifies the checksum
			return entries, err
		}
		if err != nil {
			return nil, err
		}
		data, err := io.ReadAll(r)
		if err != nil {
			return nil, err
		}
		entries[header.Name] = Entry{data, header.ChangeTime}
	}
}
