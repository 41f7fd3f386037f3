package wasm

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/source"
)

// fingerprintDocument is the JSON that specFingerprint hashes. It is a stored format: accepted.json keeps a rollback only while
// the fingerprint stays the same. Keep the keys and their order, and give a new key `omitzero`.
type fingerprintDocument struct {
	From        string          `json:"From"`
	Name        string          `json:"Name"`
	Source      *struct{}       `json:"Source"` // always null
	Digest      *Digest         `json:"Digest"`
	Phases      []abi.Phase     `json:"Phases"`
	Grant       Grant           `json:"Grant"`
	Settings    json.RawMessage `json:"Settings"`
	Failure     FailurePolicy   `json:"Failure"`
	Priority    int             `json:"Priority"`
	Interpreter bool            `json:"Interpreter"`
	Fresh       bool            `json:"Fresh"`
	Shadow      Shadow          `json:"Shadow"`
	Force       bool            `json:"Force"`
	Origin      string          `json:"Origin"`  // always empty
	Invalid     *struct{}       `json:"Invalid"` // always null
}

// specFingerprint hashes the source and every field of the spec that affects the module's behavior.
func specFingerprint(s *Spec) [sha256.Size]byte {
	text, err := json.Marshal(fingerprintDocument{
		From: describeSource(s.Source), Name: s.Name, Digest: s.Digest, Phases: s.Phases, Grant: s.Grant, Settings: s.Settings,
		Failure: s.Failure, Priority: s.Priority, Interpreter: s.Interpreter, Fresh: s.Fresh, Shadow: s.Shadow, Force: s.Force,
	})
	if err != nil { // The settings are not valid JSON, and are rejected later.
		text = fmt.Append(nil, err, s.Settings)
	}
	return sha256.Sum256(text)
}

// describeSource returns the kind and address of a source. The kinds are part of the stored format, so they stay as they are when
// a type is renamed or moved.
func describeSource(from source.Source) string {
	switch from.(type) {
	case nil:
		return ""
	case source.File:
		return "source.File " + from.String()
	case source.HTTP:
		return "source.HTTP " + from.String()
	case source.Layout:
		return "source.Layout " + from.String()
	case *source.Registry:
		return "*source.Registry " + from.String()
	case regoSource:
		return "wasm.regoSource " + from.String()
	}
	return from.String()
}
