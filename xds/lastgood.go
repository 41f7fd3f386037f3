package xds

import (
	"bytes"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/chancery-gateway/chancery/snapshot/statefile"
	"github.com/chancery-gateway/chancery/translators/ir"
)

const lastGoodFile = "last-good.xds"

var lastGoodFormat = statefile.Format{Name: "last good state", Version: 1}

// DamagedError reports that the saved state is unreadable and was moved aside.
type DamagedError struct {
	// Path is the file's original path. SetAside is its new path, or empty if it could not be moved.
	Path, SetAside string
	Reason         string
}

// Error describes the damage, the file's new location and the consequence.
func (e *DamagedError) Error() string {
	where := "it could not be moved away"
	if e.SetAside != "" {
		where = "set aside as " + e.SetAside
	}
	return fmt.Sprintf("last good state %s is damaged: %s (%s; serving starts with the first compile)", e.Path, e.Reason, where)
}

// Save stores the resources in dir, which it creates if necessary. It replaces the file atomically and syncs it to disk.
// Only the owner can read the file, because it holds private keys.
func Save(dir string, set ir.ResourceSet) error {
	err := lastGoodFormat.Stream(filepath.Join(dir, lastGoodFile), func(w io.Writer) error { return encodeLastGood(w, set) })
	if err != nil {
		return fmt.Errorf("save last good state: %w", err)
	}
	return nil
}

// Discard removes the resources that Save wrote, if there are any.
func Discard(dir string) error {
	err := os.Remove(filepath.Join(dir, lastGoodFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Load reads the resources that Save wrote. It returns fs.ErrNotExist if there is no file, and a *DamagedError if the file
// is damaged. A damaged file is moved aside, so that the next start does not read it again.
func Load(dir string) (ir.ResourceSet, error) {
	set, err := statefile.Read(lastGoodFormat, filepath.Join(dir, lastGoodFile), decodeLastGood)
	if damaged, ok := errors.AsType[*statefile.DamagedError](err); ok {
		return nil, &DamagedError{Path: damaged.Path, SetAside: damaged.SetAside, Reason: damaged.Err.Error()}
	}
	if err != nil {
		return nil, fmt.Errorf("load last good state: %w", err)
	}
	return set, nil
}

func encodeLastGood(w io.Writer, set ir.ResourceSet) error {
	enc := gob.NewEncoder(w)
	for _, t := range slices.Sorted(maps.Keys(set)) {
		for _, r := range set[t] {
			if r == nil {
				continue
			}
			if err := enc.Encode(r); err != nil {
				return err
			}
		}
	}
	return nil
}

func decodeLastGood(body []byte) (ir.ResourceSet, error) {
	set := ir.ResourceSet{}
	in := bytes.NewReader(body)
	dec := gob.NewDecoder(in)
	for in.Len() > 0 {
		r := new(ir.Resource)
		if err := dec.Decode(r); err != nil {
			return nil, err
		}
		set[r.Type] = append(set[r.Type], r)
	}
	return set, nil
}
