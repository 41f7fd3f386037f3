package lastgood

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

type storedObject struct {
	// APIVersion is the version before conversion.
	APIVersion string          `json:"apiVersion"`
	JSON       json.RawMessage `json:"json"`
}

// storedSecret is the JSON form of a Secret, whose data is not in Object.Raw.
type storedSecret struct {
	APIVersion string            `json:"apiVersion"`
	Kind       string            `json:"kind"`
	Metadata   metadata          `json:"metadata"`
	Type       string            `json:"type,omitempty"`
	Data       map[string][]byte `json:"data,omitempty"`
}

type metadata struct {
	Name        string            `json:"name"`
	Namespace   string            `json:"namespace,omitempty"`
	Labels      map[string]string `json:"labels,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
	UID         string            `json:"uid,omitempty"`
	Created     time.Time         `json:"creationTimestamp,omitzero"`
}

// tlsKeys are the stored entries of a Secret. Only certificates fall back to a previous version, so other credentials stay off the disk.
var tlsKeys = []string{"tls.crt", "tls.key", "ca.crt", "user.key", "crl.pem", "cert-chain.pem", "key.pem", "root-cert.pem", "cert_required"}

// encodeObject returns the object as JSON, or nil if it never falls back to a previous version.
func encodeObject(o *snapshot.Object) []byte {
	switch spec := o.Spec.(type) {
	case *snapshot.EndpointSlice:
		return nil
	case *snapshot.Secret:
		data := maps.Clone(spec.Data)
		maps.DeleteFunc(data, func(key string, _ []byte) bool { return !slices.Contains(tlsKeys, key) })
		if len(data) == 0 {
			return nil
		}
		stored := storedSecret{"v1", "Secret", metadata{o.Name, o.Namespace, o.Labels, o.Annotations, o.UID, o.Created}, spec.Type, data}
		text, _ := json.Marshal(stored) // Its values were decoded from JSON.
		return text
	}
	return o.Raw
}

func encodeWithParents(o *snapshot.Object) (chain []storedObject) {
	for ; o != nil; o = o.Parent {
		data := encodeObject(o)
		if data == nil {
			return nil
		}
		chain = slices.Insert(chain, 0, storedObject{o.APIVersion, data})
	}
	return chain
}

// decodeWithParents returns nil unless the chain ends with a readable object of this name.
func decodeWithParents(chain []storedObject, ref snapshot.Ref) (last *snapshot.Object) {
	for _, stored := range chain {
		o, _ := api.Decode(stored.JSON, snapshot.Source{}, nil)
		if o == nil {
			return nil
		}
		o.APIVersion, o.Parent = stored.APIVersion, last
		last = o
	}
	if last == nil || last.Ref != ref {
		return nil
	}
	return last
}
