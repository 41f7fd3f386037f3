package auditlog

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// identify sets the keys that join an admission to its change. o may be nil.
func (r *record) identify(o *snapshot.Object) {
	if o == nil {
		return
	}
	r.UID = o.UID
	if o.GroupKind() == snapshot.KindSecret { // A digest would let a reader test guesses of a password.
		return
	}
	r.Hash = o.Hash.String()
	r.Revision = revisionOf(o)
}

// revisionOf identifies one stored version of an object. Unlike its hash, it is the same in each API version: the webhook gets the
// API version of the request, and the watch gets Chancery's.
func revisionOf(o *snapshot.Object) string {
	annotations := map[string]string{}
	maps.Copy(annotations, o.Annotations)
	delete(annotations, api.KeptV2)
	delete(annotations, api.KeptV3alpha1)
	parts := []any{o.UID, o.Generation, o.Labels, annotations}
	// A conversion webhook can change the body, so only the generation stands for it. For other kinds, the body also tells a stored
	// edit from one that another admission webhook has rejected.
	mayBeConverted := o.Group == snapshot.EmissaryGroup || !api.Known(o.GroupKind())
	if !mayBeConverted || o.Generation == 0 {
		parts = append(parts, bodyOf(o))
	}
	return fmt.Sprintf("%.16x", sha256.Sum256(encode(parts)))
}

func bodyOf(o *snapshot.Object) map[string]json.RawMessage {
	var members map[string]json.RawMessage
	_ = json.Unmarshal(o.Raw, &members) // Raw is canonical JSON, or nil for an object without a body.
	delete(members, "apiVersion")
	delete(members, "metadata")
	return members
}

// raisesOnlyGeneration reports whether an update has changed nothing else. The API server does so when a deletion starts to wait for
// finalizers. old and now may be nil.
func raisesOnlyGeneration(old, now *snapshot.Object) bool {
	if old == nil || now == nil || old.Generation == now.Generation || old.UID != now.UID {
		return false
	}
	hasSameMetadata := maps.Equal(old.Labels, now.Labels) && maps.Equal(old.Annotations, now.Annotations)
	return hasSameMetadata && bytes.Equal(encode(bodyOf(old)), encode(bodyOf(now)))
}
