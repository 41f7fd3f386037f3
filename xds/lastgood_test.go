package xds

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strconv"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestSaveAndLoad(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	if _, err := Load(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("nothing saved: %v", err)
	}
	for _, set := range []ir.ResourceSet{{}, small(), with(small(), res(ir.TypeSecret, "s1", "1"))} {
		if err := Save(dir, set); err != nil {
			t.Fatal(err)
		}
		got, err := Load(dir)
		if err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(got, set) {
			t.Errorf("loaded %v, want %v", got, set)
		}
	}
	files, err := os.ReadDir(dir)
	if err != nil || len(files) != 1 {
		t.Fatalf("files %v, %v: no temporary one may stay", files, err)
	}
	info, err := files[0].Info()
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v", info.Mode(), err)
	}
}

func TestDamagedStateIsSetAside(t *testing.T) {
	good := func() []byte {
		dir := t.TempDir()
		if err := Save(dir, small()); err != nil {
			t.Fatal(err)
		}
		data, err := os.ReadFile(filepath.Join(dir, lastGoodFile))
		if err != nil {
			t.Fatal(err)
		}
		return data
	}()
	flipped := append([]byte(nil), good...)
	flipped[len(flipped)-9] ^= 1
	for name, data := range map[string][]byte{
		"empty": {}, "cut": good[:len(good)-1], "cut in the head": good[:40], "flipped": flipped, "other": []byte("something else"),
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, lastGoodFile), data, 0o600); err != nil {
				t.Fatal(err)
			}
			_, err := Load(dir)
			var damaged *DamagedError
			if !errors.As(err, &damaged) || damaged.Reason == "" {
				t.Fatalf("Load returned %v", err)
			}
			if kept, err := os.ReadFile(damaged.SetAside); err != nil || string(kept) != string(data) {
				t.Errorf("set aside: %v", err)
			}
			if _, err := Load(dir); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("the next start reads the damaged file again: %v", err)
			}
		})
	}
}

func TestSaveKeepsNoCopyOfTheState(t *testing.T) {
	const resources, size = 1000, 16 << 10
	set, value := ir.ResourceSet{}, make([]byte, size)
	for i := range resources {
		set[ir.TypeRouteConfig] = append(set[ir.TypeRouteConfig], &ir.Resource{Type: ir.TypeRouteConfig, Name: strconv.Itoa(i), Value: value})
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if err := Save(t.TempDir(), set); err != nil {
		t.Fatal(err)
	}
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; got > resources*size/2 {
		t.Errorf("saving %d bytes allocated %d", resources*size, got)
	}
}

// Any decoded state can be saved and loaded again, and no input panics, even with a matching checksum.
func FuzzDecodeLastGood(f *testing.F) {
	var seed bytes.Buffer
	if err := encodeLastGood(&seed, small()); err != nil {
		f.Fatal(err)
	}
	f.Add(seed.Bytes())
	f.Fuzz(func(t *testing.T, body []byte) {
		set, err := decodeLastGood(body)
		if err != nil {
			return
		}
		var data bytes.Buffer
		if err := encodeLastGood(&data, set); err != nil {
			t.Fatal(err)
		}
		if again, err := decodeLastGood(data.Bytes()); err != nil || !reflect.DeepEqual(again, set) {
			t.Errorf("%v was loaded as %v, %v", set, again, err)
		}
	})
}

// After a restart that loads the saved state and compiles the same configuration, nothing is sent again.
func TestRestartSendsNothingAgain(t *testing.T) {
	bothProtocols(t, func(t *testing.T, delta bool) {
		dir := t.TempDir()
		if err := Save(dir, small()); err != nil {
			t.Fatal(err)
		}
		set, err := Load(dir)
		if err != nil {
			t.Fatal(err)
		}
		s := newServer(Options{})
		s.Publish(set)
		c := connect(t, serve(t, s), delta)
		c.boot(set)
		waitAcknowledged(t, s, s.Publish(small()))
		c.silent()
	})
}
