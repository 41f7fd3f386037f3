package clusterpolicy

import (
	"bytes"
	"os"

	admission "k8s.io/api/admissionregistration/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gatewayschema"
	"github.com/chancery-gateway/chancery/runtime/internal/input/objects"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

// parameterReader finds the parameter objects in files. Those of a cluster would lack the keys that Chancery does not use.
type parameterReader struct {
	in *input.Revision
	// wholeFiles caches readWhole.
	wholeFiles map[string]*snapshot.Snapshot
}

// parameterKind implements gatewayschema.KindReader.
type parameterKind snapshot.GroupKind

func (k parameterKind) Kinds() []snapshot.GroupKind {
	return []snapshot.GroupKind{snapshot.GroupKind(k)}
}

// selected returns binding.parameters, which is nil if the binding passes none.
func (r *parameterReader) selected(paramKind *admission.ParamKind, ref *admission.ParamRef) map[string][]*snapshot.Object {
	if paramKind == nil || ref == nil {
		return nil
	}
	kind := snapshot.GroupKind{Group: api.GroupOf(paramKind.APIVersion), Kind: paramKind.Kind}
	defaulted := new(gatewayschema.CustomDefaults).Apply(r.in.Snapshot, parameterKind(kind))
	byNamespace := map[string][]*snapshot.Object{}
	for _, o := range fromFiles(defaulted, kind) {
		hasName := ref.Name == "" || ref.Name == o.Name
		selection := selects(ref.Selector, o.Labels, IsDeployerLabel)
		if !hasName || !selection.applies || selection.unknown != "" || o.APIVersion != paramKind.APIVersion {
			continue
		}
		if kind == snapshot.KindConfigMap && files.IsStreamed(o) {
			o = objects.Get(r.readWhole(o.Source.Position.File), o.Ref)
			if o == nil || bytes.Contains(o.Raw, []byte("${")) { // readWhole replaces no variables.
				continue
			}
		}
		if o.Raw != nil { // The content of a Secret is not kept.
			byNamespace[o.Namespace] = append(byNamespace[o.Namespace], o)
		}
	}
	return byNamespace
}

// readWhole reads a large file again, with all keys of its ConfigMaps. For a pipe, it returns no objects.
func (r *parameterReader) readWhole(file string) *snapshot.Snapshot {
	if whole := r.wholeFiles[file]; whole != nil {
		return whole
	}
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return snapshot.Empty()
	}
	reader := files.Reader{KeepUnused: true, Namespace: r.in.DefaultNamespace()}
	whole, err := reader.Load([]string{file}, nil)
	if err != nil {
		return snapshot.Empty() // The policy is then reported as not checked.
	}
	r.wholeFiles[file] = whole
	return whole
}
