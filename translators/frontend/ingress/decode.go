package ingress

import (
	"cmp"
	"encoding/json"
	"runtime"
	"slices"
	"strings"
	"sync"
	"weak"

	networking "k8s.io/api/networking/v1"
	"k8s.io/api/networking/v1beta1"
	strictjson "sigs.k8s.io/json"

	"github.com/chancery-gateway/chancery/snapshot"
)

// oncePerObject caches the results of read for as long as their objects live. A result must not refer to its object.
// Object.Spec cannot hold these results: later stages select the fallbacks and Wasm input of a kind by whether it is nil.
func oncePerObject[T any](read func(*snapshot.Object) T) func(*snapshot.Object) T {
	var results sync.Map
	return func(o *snapshot.Object) T {
		key := weak.Make(o)
		if result, ok := results.Load(key); ok {
			return result.(T)
		}
		result := read(o)
		results.Store(key, result)
		runtime.AddCleanup(o, results.Delete, any(key))
		return result
	}
}

// beta is the version before v1, of networking.k8s.io and of the group extensions before that.
const beta = "v1beta1"

// Spec returns the readable part of an Ingress' spec in version v1. The caller must not change it.
func Spec(o *snapshot.Object) *networking.IngressSpec {
	spec, _, _ := decode(o)
	return cmp.Or(spec, &networking.IngressSpec{})
}

// ExactSpec is like Spec, but returns nil unless the Ingress has version v1 and all of its fields were decoded.
func ExactSpec(o *snapshot.Object) *networking.IngressSpec {
	if d := readIngress(o); d.exact {
		return d.spec
	}
	return nil
}

// decode returns the spec of an Ingress, which callers must not change, and the errors for its unknown fields.
func decode(o *snapshot.Object) (spec *networking.IngressSpec, unknown []error, err error) {
	d := readIngress(o)
	return d.spec, d.unknown, d.err
}

// className returns spec.ingressClassName.
func className(o *snapshot.Object) string { return readIngress(o).className }

type decodedIngress struct {
	spec      *networking.IngressSpec
	unknown   []error
	err       error
	exact     bool
	className string
}

var readIngress = oncePerObject(func(o *snapshot.Object) (d decodedIngress) {
	if strings.HasSuffix(o.APIVersion, "/"+beta) {
		old := &v1beta1.IngressSpec{}
		d.unknown, d.err = decodeStrictly(o, old)
		d.spec = specFromBeta(old)
	} else {
		d.spec = &networking.IngressSpec{}
		d.unknown, d.err = decodeStrictly(o, d.spec)
		d.exact = d.err == nil && len(d.unknown) == 0
	}
	if !d.exact || d.spec.Size() == 0 {
		// A key in the wrong case, such as ingressClassname or Spec, still selects the class, so that the mistake is reported.
		var doc struct {
			Spec struct{ IngressClassName string }
		}
		if json.Unmarshal(o.Raw, &doc) == nil {
			d.className = doc.Spec.IngressClassName
		}
	} else if d.spec.IngressClassName != nil {
		d.className = *d.spec.IngressClassName
	}
	return d
})

// decodeStrictly decodes the spec, and ignores the rest of the object.
func decodeStrictly(o *snapshot.Object, spec any) (unknown []error, err error) {
	unknown, err = strictjson.UnmarshalStrict(o.Raw, &struct {
		Spec any `json:"spec"`
	}{spec})
	return slices.DeleteFunc(unknown, func(e error) bool { return !strings.Contains(e.Error(), `"spec`) }), err
}

// declaredController returns spec.controller of an IngressClass. ok is false if the class is nil or unreadable.
func declaredController(class *snapshot.Object) (name string, ok bool) {
	if class == nil {
		return "", false
	}
	d := readClass(class)
	return d.Spec.Controller, d.err == nil
}

type decodedClass struct {
	Spec struct{ Controller string }
	err  error
}

var readClass = oncePerObject(func(o *snapshot.Object) (d decodedClass) {
	d.err = json.Unmarshal(o.Raw, &d)
	return d
})
