package kube

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"net/http"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/snapshot"
)

// newShallowClient returns a client whose lists and watches use shallowDecoder.
func newShallowClient(config *rest.Config, client *http.Client) (dynamic.Interface, error) {
	config = dynamic.ConfigFor(config)
	config.NegotiatedSerializer = shallowSerializer{config.NegotiatedSerializer}
	c, err := rest.UnversionedRESTClientForConfigAndClient(config, client)
	return dynamic.New(c), err
}

type shallowSerializer struct{ runtime.NegotiatedSerializer }

// SupportedMediaTypes implements runtime.NegotiatedSerializer.
func (s shallowSerializer) SupportedMediaTypes() []runtime.SerializerInfo {
	types := slices.Clone(s.NegotiatedSerializer.SupportedMediaTypes())
	for i, info := range types {
		if info.MediaType == runtime.ContentTypeJSON {
			stream := *info.StreamSerializer
			stream.Serializer = shallowDecoder{stream.Serializer}
			types[i].Serializer, types[i].StreamSerializer = shallowDecoder{info.Serializer}, &stream
		}
	}
	return types
}

// shallowDecoder decodes only the type and metadata of an object, and keeps its other members as jsontext.Value. client-go would
// parse a response several times, into maps of about ten times its size. Errors and unusual responses are left to client-go.
type shallowDecoder struct{ runtime.Serializer }

type shallowObject struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Metadata   struct {
		Generation    int64          `json:"generation"`
		ManagedFields jsontext.Value `json:"managedFields"`
		Others        map[string]any `json:",embed"`
	} `json:"metadata"`
	Others map[string]jsontext.Value `json:",embed"`
}

// Decode implements runtime.Decoder.
func (d shallowDecoder) Decode(data []byte, kind *schema.GroupVersionKind, into runtime.Object) (runtime.Object, *schema.GroupVersionKind, error) {
	switch out := into.(type) {
	case *metav1.WatchEvent:
		var event struct {
			Type   string         `json:"type"`
			Object jsontext.Value `json:"object"`
		}
		if json.Unmarshal(data, &event) == nil && event.Type != "" {
			out.Type, out.Object.Raw = event.Type, event.Object
			return out, new(metav1.Unversioned.WithKind(metav1.WatchEventKind)), nil
		}
	case nil: // the object of an event
		var o shallowObject
		if json.Unmarshal(data, &o) == nil && o.Kind != "" && o.Kind != "Status" {
			u := o.unstructured()
			return &u, new(u.GroupVersionKind()), nil
		}
	case *unstructured.UnstructuredList:
		var list struct {
			APIVersion string          `json:"apiVersion"`
			Kind       string          `json:"kind"`
			Metadata   map[string]any  `json:"metadata"`
			Items      []shallowObject `json:"items"`
		}
		if json.Unmarshal(data, &list) == nil && strings.HasSuffix(list.Kind, "List") {
			out.Object = map[string]any{"apiVersion": list.APIVersion, "kind": list.Kind, "metadata": list.Metadata}
			for _, o := range list.Items { // The items of built-in kinds lack their type.
				o.APIVersion, o.Kind = cmp.Or(o.APIVersion, list.APIVersion), cmp.Or(o.Kind, strings.TrimSuffix(list.Kind, "List"))
				out.Items = append(out.Items, o.unstructured())
			}
			return out, new(out.GroupVersionKind()), nil
		}
	}
	return d.Serializer.Decode(data, kind, into)
}

func (o *shallowObject) unstructured() unstructured.Unstructured {
	metadata := o.Metadata.Others
	if metadata == nil {
		metadata = map[string]any{}
	}
	if o.Metadata.Generation != 0 {
		metadata["generation"] = o.Metadata.Generation
	}
	// They are half of most objects, and are needed only to find the version in which one of Emissary's objects was written.
	if o.Metadata.ManagedFields != nil && strings.HasPrefix(o.APIVersion, snapshot.EmissaryGroup+"/") {
		metadata["managedFields"] = o.Metadata.ManagedFields
	}
	members := map[string]any{"apiVersion": o.APIVersion, "kind": o.Kind, "metadata": metadata}
	for name, text := range o.Others {
		members[name] = text
	}
	return unstructured.Unstructured{Object: members}
}

// memberText returns a top-level member of an object from either decoder as JSON. It is "null" if the member is absent.
func memberText(u *unstructured.Unstructured, name string) jsontext.Value {
	text, isText := u.Object[name].(jsontext.Value)
	if !isText {
		text, _ = json.Marshal(u.Object[name], json.Deterministic(true)) // It was decoded from JSON.
	}
	return text
}
