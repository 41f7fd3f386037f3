package supply

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/snapshot/statefile"
)

// kept is how many revisions are kept for a rollback.
const kept = 10

// Revision is one revision of the rules of all paths that is kept.
type Revision struct {
	// Digest identifies the content; Bundle is the name that bundles give themselves, "" for none.
	Digest string    `json:"digest"`
	Bundle string    `json:"bundle,omitempty"`
	Taken  time.Time `json:"taken"`
	// InForce is set for the one that governs, RolledBack beside it when an operator chose it.
	InForce    bool `json:"inForce,omitempty"`
	RolledBack bool `json:"rolledBack,omitempty"`
	// Rejected is set for a revision that did not load and was never active.
	Rejected bool `json:"rejected,omitempty"`
	// Undone is set if a rollback has returned to an earlier revision, and this one has not been active since.
	Undone bool `json:"undone,omitempty"`

	sources []content
	supply  *policies.Supply
}

// content is what one path held.
type content struct {
	Path     string       `json:"path"`
	Revision string       `json:"revision,omitempty"`
	ETag     string       `json:"etag,omitempty"`
	Files    tree         `json:"files"`
	Image    *bundleImage `json:"image,omitempty"`
}

// record is what outlives the process.
type record struct {
	// Highest are the highest revisions that were taken, by path; lower ones are refused.
	Highest map[string]string `json:"highest"`
	// Revisions are those that are kept, the newest last.
	Revisions []*Revision `json:"revisions"`
	// Chosen is the digest that an operator rolled back to, "" for none; it holds until the paths hold something else than Instead.
	Chosen  string `json:"chosen,omitempty"`
	Instead string `json:"instead,omitempty"`
}

// store is a folder with the record and the content of each revision; "" keeps everything in memory.
type store struct {
	dir string
	log *slog.Logger
	// outdated is set while the last save has failed. Watcher.mu guards it.
	outdated bool
}

const recordName = "record.json"

var recordFormat = statefile.Format{Name: "policy record", Version: 1, Layout: statefile.JSONMember}

func (s store) file(digest string) string { return filepath.Join(s.dir, digest+".json.gz") }

// load reads the record. If it is missing or damaged, the process starts without history, like a new pod.
func (s store) load() *record {
	if s.dir == "" {
		return &record{Highest: map[string]string{}}
	}
	r, err := statefile.ReadJSON[record](recordFormat, filepath.Join(s.dir, recordName))
	if statefile.IsDamaged(err) {
		s.log.Warn("starting without the history of policy revisions", "error", err)
	}
	r.Revisions = slices.DeleteFunc(r.Revisions, func(one *Revision) bool { return one == nil })
	if r.Highest == nil {
		r.Highest = map[string]string{}
	}
	for _, one := range r.Revisions {
		if one.sources, err = s.content(one.Digest); err != nil {
			s.log.Warn("a stored policy revision is missing", "digest", one.Digest, "error", err)
		}
	}
	r.Revisions = slices.DeleteFunc(r.Revisions, func(one *Revision) bool { return one.sources == nil })
	return &r
}

func (s store) content(digest string) (out []content, err error) {
	if strings.Trim(digest, "0123456789abcdef") != "" || digest == "" {
		return nil, fmt.Errorf("%q is not a valid digest", digest)
	}
	return statefile.Read(statefile.Raw, s.file(digest), decodeContent)
}

func decodeContent(body []byte) (out []content, err error) {
	z, err := gzip.NewReader(bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(io.LimitReader(z, 4*maxTotal)) // reading to the end verifies the gzip checksum
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(text, &out)
	return out, err
}

// save writes the record and what is new, and removes what is not kept any more. A failure costs only what outlives the process.
func (s *store) save(r *record) {
	if s.dir == "" {
		return
	}
	err := s.write(r)
	if err != nil && !s.outdated {
		s.log.Warn("cannot store policy revisions on disk; retrying", "error", err)
	}
	s.outdated = err != nil
}

// repeatFailedSave keeps a restart without the sources from bringing back replaced policies.
func (w *Watcher) repeatFailedSave() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.store.outdated {
		w.store.save(w.record)
	}
}

func (s store) write(r *record) error {
	wanted := map[string]bool{recordName: true}
	for _, one := range r.Revisions {
		name := s.file(one.Digest)
		wanted[filepath.Base(name)] = true
		if _, err := os.Stat(name); err == nil {
			continue
		}
		var b bytes.Buffer
		z := gzip.NewWriter(&b)
		if err := errors.Join(json.NewEncoder(z).Encode(one.sources), z.Close(), statefile.Raw.Write(name, b.Bytes())); err != nil {
			return err
		}
	}
	if err := recordFormat.WriteJSON(filepath.Join(s.dir, recordName), r); err != nil {
		return err
	}
	entries, err := os.ReadDir(s.dir)
	for _, e := range entries {
		if !wanted[e.Name()] && !strings.HasSuffix(e.Name(), statefile.DamagedSuffix) {
			err = errors.Join(err, os.Remove(filepath.Join(s.dir, e.Name())))
		}
	}
	return err
}

// sources makes sources that hold what the revision held, without any that the key did not sign.
func (r *Revision) restore(key *Key) ([]*source, error) {
	var out []*source
	for _, c := range r.sources {
		s := &source{path: c.Path, key: key, tree: c.Files, image: c.Image, revision: c.Revision, etag: c.ETag, good: true}
		hasUnsignedHidden, err := key.verify(c.Files, c.Image)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.label(), err)
		}
		s.hasUnsignedHidden = hasUnsignedHidden
		out = append(out, s)
	}
	return out, nil
}
