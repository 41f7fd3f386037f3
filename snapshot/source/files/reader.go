package files

import (
	"bytes"
	"encoding/json/v2"
	"hash/maphash"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/memo"
)

// Reader configures how files are read. The zero value is ready to use.
type Reader struct {
	// Exclude, if set, reports whether to ignore a file or directory. path is root or lies below it.
	Exclude func(root, path string) bool
	// Text, if set, returns the content of a file that the caller has read already, or nil. It is called concurrently.
	Text func(name string) []byte
	// Validate, if set, returns additional errors for an object that was decoded from doc. An object with errors is
	// rejected. It is called concurrently.
	Validate func(o *snapshot.Object, doc []byte) []snapshot.Diagnostic
	// Render, if set, is called by Load for each path. If it returns true, its documents replace the content of the path.
	Render func(path string) ([]manifest.Document, bool, error)
	// Prepare, if set, can edit each well-formed document before it is decoded. If it returns false, only the document's
	// Warnings are kept. It is called concurrently.
	Prepare func(d *manifest.Document) bool
	// Unrendered lets Load report kustomize patches, Helm templates and encrypted Secrets as unchecked instead of invalid.
	// Do not set it for a snapshot that will be served: an unchecked file may contain a guard.
	Unrendered bool
	// Namespace, if set, replaces "default" as the namespace of objects that have none.
	Namespace string
	// KeepUnused keeps the objects and values of a streamed file that only policies and Wasm modules can use.
	KeepUnused bool
}

// streamAbove is the size in bytes above which a file is streamed instead of being held in memory.
const streamAbove = 16 << 20

// file reads a file. before is its previous content or nil; it is returned if the file is unchanged.
func (r *Reader) file(name string, named bool, before *fileContent) *fileContent {
	if r.Text != nil {
		if text := r.Text(name); text != nil {
			return r.read(name, named, bytes.NewReader(text), before)
		}
	}
	f, err := os.Open(name)
	if err != nil {
		return &fileContent{name: name, failed: unreadable(name, err)}
	}
	defer f.Close()
	return r.read(name, named, f, before)
}

// read is like file for any input.
func (r *Reader) read(name string, named bool, in io.Reader, before *fileContent) *fileContent {
	defer snapshot.Parsing.Begin()()
	head, whole, err := readSmall(in)
	c := &fileContent{name: name, named: named}
	unchanged := func() bool { return before != nil && before.failed == nil && before.sum == c.sum }
	switch {
	case err != nil:
	case whole:
		c.sum = sum(head)
		if !unchanged() {
			r.decodeAll(c, head, before)
		}
	default:
		err = r.stream(c, io.MultiReader(bytes.NewReader(head), in), before)
	}
	if err != nil {
		return &fileContent{name: name, failed: unreadable(name, err)}
	}
	if unchanged() {
		return before
	}
	return c
}

// decodeAll sets the documents of a file that is held in memory.
func (r *Reader) decodeAll(c *fileContent, data []byte, before *fileContent) {
	known := before.documentsByText()
	var batches [][]document
	isKnown := func(text []byte) bool { return known[sum(text)] != nil }
	manifest.Batches(c.name, data, isKnown, func(docs []manifest.Document) { batches = append(batches, r.decode(docs, known)) })
	c.documents = slices.Concat(batches...)
	c.classify(data, before)
}

// readSmall returns all of the input if it is small enough, and otherwise the part that it consumed.
func readSmall(in io.Reader) (data []byte, whole bool, err error) {
	var b bytes.Buffer
	if f, ok := in.(*os.File); ok {
		if info, err := f.Stat(); err == nil {
			if info.Size() > streamAbove {
				return nil, false, nil
			}
			b.Grow(int(info.Size()) + bytes.MinRead) // with less free space, ReadFrom would grow the buffer again
		}
	}
	_, err = b.ReadFrom(io.LimitReader(in, streamAbove+1))
	return b.Bytes(), b.Len() <= streamAbove, err
}

// stream reads a large file in memory proportional to the objects that it keeps.
func (r *Reader) stream(c *fileContent, in io.Reader, before *fileContent) error {
	defer memo.Pause()() // It would keep the objects that are dropped below.
	var hash maphash.Hash
	hash.SetSeed(seed)
	known := before.documentsByText()
	garbage, retained := 0, 0 // bytes of JSON
	c.dropped = map[snapshot.GroupKind]int{}
	var batches [][]document
	err := manifest.Stream(c.name, io.TeeReader(in, &hash), func(docs []manifest.Document) {
		documents := r.decode(docs, known)
		kept := documents[:0]
		for i, doc := range documents {
			if len(doc.objects) != 1 || len(doc.diagnostics) > 0 {
				kept = append(kept, doc)
				continue
			}
			o := doc.objects[0].object
			switch small := r.compact(o); small {
			case o:
				retained += len(docs[i].JSON)
			case nil:
				garbage += len(docs[i].JSON)
				c.dropped[o.GroupKind()]++
				continue
			default:
				garbage += len(docs[i].JSON)
				doc.objects = []locatedObject{{small, snapshot.Source{Position: docs[i].Position}}}
			}
			kept = append(kept, doc)
		}
		if len(kept) < len(documents) {
			kept = append([]document(nil), kept...) // releases the dropped objects
		}
		batches = append(batches, kept)
		if garbage > max(streamAbove/2, retained) {
			garbage = 0
			runtime.GC() // one-shot commands collect rarely, because they expect most allocations to stay live
		}
	})
	c.sum, c.documents = hash.Sum64(), slices.Concat(batches...)
	return err
}

// IsStreamed reports whether an object may come from a streamed file, so that it can lack the data that Chancery does not use.
func IsStreamed(o *snapshot.Object) bool {
	if o.Source.Text != nil {
		return false
	}
	info, err := os.Stat(o.Source.Position.File)
	if err != nil {
		return o.Source.Position.File == stdinName
	}
	return info.Size() > streamAbove || info.Mode().Type() == os.ModeNamedPipe
}

// compact returns the part of an object that is worth keeping, or nil. It omits the data that the cluster source does not read.
func (r *Reader) compact(o *snapshot.Object) *snapshot.Object {
	kind := o.GroupKind()
	if api.Known(kind) && kind != snapshot.KindSecret && kind != snapshot.KindConfigMap {
		return o
	}
	small := *o
	small.Source.Text = nil
	switch spec := o.Spec.(type) {
	case *snapshot.Secret:
		if strings.HasPrefix(spec.Type, "helm.sh/") {
			return nil // Helm's record of a release
		}
		small.Spec = &snapshot.Secret{Type: spec.Type, Data: usedData(kind, spec.Data)}
	case *snapshot.ConfigMap:
		var whole map[string]any
		rejectsUnknownKeys := o.Name == api.DefaultsName
		if r.KeepUnused || rejectsUnknownKeys || json.Unmarshal(o.Raw, &whole) != nil {
			break
		}
		data := usedData(kind, spec.Data)
		small.Spec = &snapshot.ConfigMap{Data: data}
		whole["data"] = data
		delete(whole, "binaryData")
		small.Raw, _ = json.Marshal(whole, json.Deterministic(true)) // decoded above
	default:
		// A policy of an experimental API, such as gateway.networking.x-k8s.io, can target a served route.
		mayTargetRoutes := strings.HasSuffix(o.Group, ".x-k8s.io") && strings.HasSuffix(o.Kind, "Policy")
		mayHaveDefaults := o.Kind == "CustomResourceDefinition" // for the Wasm module of a Translator
		mayDenyRoutes := strings.Contains(o.Kind, "AdmissionPolicy")
		if builtIn(o.Group) && !r.KeepUnused && !mayTargetRoutes && !mayHaveDefaults && !mayDenyRoutes {
			return nil
		}
	}
	return &small
}

// usedData returns the entries of a Secret or ConfigMap that Chancery can use.
func usedData[V any](kind snapshot.GroupKind, data map[string]V) map[string]V {
	used := map[string]V{}
	for key, value := range data {
		if api.UsesDataKey(kind, key) {
			used[key] = value
		}
	}
	return used
}
