package api

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/internal/jsonobject"
	v2 "github.com/chancery-gateway/chancery/snapshot/api/v2"
)

// stored reports whether the object comes from an API server: by a watch, an admission request or a dump.
func (m *metadata) stored() bool {
	return m.ResourceVersion.Kind() == '"' && len(m.ResourceVersion) > len(`""`) || m.ManagedFields != nil || m.lastApplied != nil
}

// authoredVersion returns the version in which a stored Emissary object was declared, and whether that is certain.
//
// Without a conversion webhook, the apiVersion of a stored object is only the version that the client requested, and
// kubectl requests v2 by default. Patches and edits never count as a declaration.
func (r *reader) authoredVersion(spec jsontext.Value) (version string, certain bool) {
	// A conversion webhook leaves markers that identify the version it converted to.
	if _, ok := r.object.Annotations[KeptV2]; ok {
		return "v3alpha1", true
	}
	if _, ok := r.object.Annotations[KeptV3alpha1]; ok || bytes.Contains(member(spec, "ambassador_id"), []byte(v2.Marker)) {
		return "v2", true
	}
	var applied struct {
		APIVersion string `json:"apiVersion"`
		Metadata   struct {
			UID        string `json:"uid"`
			Generation int64  `json:"generation"`
		} `json:"metadata"`
	}
	restored := false
	if text := r.metadata.lastApplied; text != nil && json.Unmarshal([]byte(*text), &applied, lax) == nil {
		isDump := applied.Metadata.UID != "" || applied.Metadata.Generation != 0
		if version := emissaryVersion(applied.APIVersion); version != "" && !isDump {
			return version, true
		}
		restored = isDump && applied.Metadata.UID != r.object.UID
	}
	creator := creatorVersion(r.metadata.ManagedFields)
	if creator != "" && !restored {
		return creator, true
	}
	switch older, newer := v2.Spellings(r.object.Kind, spec); {
	case newer:
		return "v3alpha1", false
	case older && r.version == "v3alpha1" && r.object.Generation > 1 && len(r.object.Labels) > 0 && r.lacksHost(spec):
		// The API server drops managedFields when a patch adds v2 syntax to a v3alpha1 object. This may therefore be a
		// Mapping that Hosts select by label, and reading it as v2 would publish it on every host.
		return "v3alpha1", false
	case older:
		return "v2", false
	case creator != "":
		return creator, false
	}
	return r.version, false
}

// creatorVersion returns the version of the field manager that declared the spec, or "" if there is none. A create
// request owns the spec itself ("."), which no later write takes over. Server-side apply does not, so the applier that
// owns the required fields counts instead. Source: Kubernetes documentation, "Server-Side Apply".
func creatorVersion(managedFields jsontext.Value) string {
	var managers []struct {
		APIVersion  string `json:"apiVersion"`
		Operation   string `json:"operation"`
		Subresource string `json:"subresource"`
		Time        string `json:"time"` // RFC 3339 in UTC, which sorts as text
		Fields      struct {
			Spec jsontext.Value `json:"f:spec"`
		} `json:"fieldsV1"`
	}
	if json.Unmarshal(managedFields, &managers, lax) != nil {
		return ""
	}
	best, bestRank, bestTime := "", 0, ""
	for _, m := range managers {
		version, spec := emissaryVersion(m.APIVersion), m.Fields.Spec
		rank := 1
		switch {
		case version == "" || m.Subresource != "":
			continue
		case member(spec, ".") != nil:
			rank = 3
		case m.Operation != "Apply":
			continue
		case member(spec, "f:prefix") != nil || member(spec, "f:service") != nil:
			rank = 2
		}
		if rank > bestRank || rank == bestRank && (m.Time < bestTime || m.Time == bestTime && version == "v3alpha1") {
			best, bestRank, bestTime = version, rank, m.Time
		}
	}
	return best
}

// emissaryVersion returns the version part of one of Emissary's API versions, and "" for any other.
func emissaryVersion(apiVersion string) string {
	if group, v := splitVersion(apiVersion); group == snapshot.EmissaryGroup && (v == "v1" || v == "v2" || v == "v3alpha1") {
		return v
	}
	return ""
}

// adoptAuthoredVersion replaces the requested version of a stored object with the authored one.
func (r *reader) adoptAuthoredVersion(spec jsontext.Value) {
	version, certain := r.authoredVersion(spec)
	if version != r.version {
		r.version, r.object.APIVersion = version, snapshot.EmissaryGroup+"/"+version
	}
	if certain || r.object.UID == "" || !r.lacksHost(spec) {
		return
	}
	meaning := "every host"
	if version == "v3alpha1" {
		meaning = "only the Hosts that select it"
	}
	r.warn(codeVersionUnknown, "spec.hostname", "the Mapping has no hostname and no record of its original API version; read as "+
		version+", it matches "+meaning, "set spec.hostname, or create the dump with kubectl get --show-managed-fields")
}

func (r *reader) lacksHost(spec jsontext.Value) bool {
	return r.object.Kind == "Mapping" && member(spec, "hostname") == nil && member(spec, "host") == nil
}

// member returns a member of a JSON object, or nil.
func member(object jsontext.Value, name string) jsontext.Value {
	for key, value := range jsonobject.Members(object) {
		if string(key) == name {
			return value
		}
	}
	return nil
}
