package modules

import (
	"cmp"
	"encoding/json"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/oci"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/fault"
	"github.com/chancery-gateway/chancery/wasm/source"
)

// authorize adds credentials and trust to the source of a Translator's spec. It requires Modules.mu.
func (m *Modules) authorize(spec *wasm.Spec, translator *snapshot.Object, s *snapshot.Snapshot) error {
	var doc struct {
		Spec wasm.Document `json:"spec"`
	}
	err := json.Unmarshal(translator.Raw, &doc)
	read := func(field, name, key string) string {
		if name == "" {
			return ""
		}
		if check := m.options.CheckSecret; check != nil {
			view := snapshot.NewView(s)
			why := check(view, translator.Namespace, name)
			records, _ := view.Reads() // They have the kind Secret too, and change with the namespace's RoleBinding.
			for _, ref := range records {
				m.specs.secrets[ref] = s.Get(snapshot.KindSecret, ref.Namespace, ref.Name)
			}
			if why != nil {
				err = fault.New(fault.Spec, "source.%s: %v", field, why)
				return ""
			}
		}
		o := s.Get(snapshot.KindSecret, translator.Namespace, name)
		m.specs.secrets[snapshot.Ref{Namespace: translator.Namespace, Name: name}] = o
		if o != nil {
			if secret, ok := o.Spec.(*snapshot.Secret); ok && len(secret.Data[key]) > 0 {
				return strings.TrimSpace(string(secret.Data[key]))
			}
		}
		err = fault.New(fault.Spec, "source.%s: Secret %s/%s must exist and have the key %q", field, translator.Namespace, name, key)
		return ""
	}
	names := doc.Spec.Source
	ca := cmp.Or(read("caSecret", names.CASecret, "ca.crt"), m.options.CA)
	switch from := spec.Source.(type) {
	case *source.Registry:
		from.Access = oci.Access{DockerConfig: read("pullSecret", names.PullSecret, ".dockerconfigjson"), CA: ca}
		from.Cosign = m.options.Trust != nil
	case source.HTTP:
		from.Token, from.CA = read("tokenSecret", names.TokenSecret, "bearer-token"), ca
		spec.Source = from
	}
	return err
}

// secretsChanged reports whether a Secret that authorize read is different in s. It requires Modules.mu.
func (m *Modules) secretsChanged(s *snapshot.Snapshot) bool {
	for ref, o := range m.specs.secrets {
		if s.Get(snapshot.KindSecret, ref.Namespace, ref.Name) != o {
			return true
		}
	}
	return false
}
