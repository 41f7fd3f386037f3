package losttarget

import (
	"bytes"
	"encoding/json"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/snapshot"
)

// Set holds lost targets.
type Set map[binding]*record

// record holds the requests that a policy guarded through a target that is now missing or unattached. It is immutable. Its
// JSON form is stored in the state directory and in the cluster.
type record struct {
	binding
	// Source is the custom object that the policy was generated from, if any.
	Source    snapshot.Ref `json:"source,omitzero"`
	PolicyUID string       `json:"policyUID,omitempty"`
	By        string       `json:"by"`
	// Version is the hash that the target had while it was attached. Labels are those by which it was selected.
	Version string            `json:"version"`
	Labels  map[string]string `json:"labels,omitempty"`
	// Tenant is the one that a selected target belonged to, if any. See tenants.go.
	Tenant string `json:"tenant,omitempty"`
	// Awaits are the policy's entries without a match that keep a former target lost. See unmatched.go.
	Awaits []string   `json:"awaits,omitempty"`
	Areas  []lostArea `json:"areas"`
}

type lostArea struct {
	// Parent is the Host or listener that served the area.
	Parent target `json:"parent"`
	access.Area
}

// add records areas of a lost target, in addition to those that the set has for it.
func (s Set) add(l *record, areas []lostArea) {
	if len(areas) == 0 {
		return
	}
	merged := *l
	if first := s[l.binding]; first != nil {
		isRecorded := func(a lostArea) bool {
			return slices.ContainsFunc(first.Areas, func(other lostArea) bool { return reflect.DeepEqual(a, other) })
		}
		areas = slices.Concat(first.Areas, slices.DeleteFunc(areas, isRecorded))
		merged = *first
	}
	merged.Areas = areas
	s[l.binding] = &merged
}

// recordPrefix starts a stored record. It is not JSON, so builds that do not know the format skip the entry.
const recordPrefix = "lost-target/1 "

// Encoded is the stored form of one lost target.
type Encoded struct {
	// Name is the key under which replicas share it. Data is one line.
	Name string
	Data []byte
}

// Encode returns the lost targets in a stable order.
func (s Set) Encode() (out []Encoded) {
	for _, b := range sortedBindings(s) {
		data, _ := json.Marshal(s[b]) // It holds only plain values.
		out = append(out, Encoded{b.storedName(), append([]byte(recordPrefix), data...)})
	}
	return out
}

func (b binding) storedName() string {
	target := strings.ReplaceAll(object.StoredName(b.Target.Object), "/", "_")
	return path.Join(b.Policy.Namespace, strings.Join([]string{"lost-target", b.Policy.Name, target, b.Target.Section}, "_"))
}

// Decode adds an encoded lost target to the set. It returns false for any other data.
func (s Set) Decode(data []byte) bool {
	data, ok := bytes.CutPrefix(data, []byte(recordPrefix))
	if !ok {
		return false
	}
	l := &record{}
	if json.Unmarshal(data, l) != nil {
		return false
	}
	s[l.binding] = l
	return true
}
