package routepolicy

import (
	"fmt"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/feature"
	"github.com/chancery-gateway/chancery/translators/internal/credentials"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// secret adds one entry of a Secret to the fragments.
func (t *translation) secret(path string, from v1alpha1.SecretRef, key string) ir.SecretRef {
	ref := ir.SecretRef{Namespace: t.object.Namespace, Name: from.Name, Key: key}
	if !t.Require(path+".name", from.Name != "") || !t.requireReach(path, from.Name) {
		return ref
	}
	help := fmt.Sprintf("set the key %q in the Opaque Secret %s/%s", key, ref.Namespace, ref.Name)
	s, err := feature.ReadSecret(ref, t.view)
	if err == nil && key == v1alpha1.KeyAPIKeys {
		s.Data, err = credentials.ParseAPIKeys(s.Data[key])
		if err != nil && len(s.Data) > 0 {
			t.report(snapshot.Warning, codeUnresolved, path, err.Error(), help)
			err = nil
		}
	}
	if err == nil && key == v1alpha1.KeyHeaderValue {
		err = checkHeaderSecret(ref, s)
	}
	t.addSecret(path, s, err, help)
	return ref
}

// requireReach reports an error and returns false if Chancery may not read the named Secret of the policy's namespace.
func (t *translation) requireReach(path, name string) bool {
	err := t.emissary.CheckSecretReach(t.view, t.object.Namespace, name)
	if err != nil {
		help := "give Chancery that access, or put the policy and its Secret on a Gateway in namespace " + t.options.Namespace
		t.report(snapshot.Error, codeUnresolved, path, err.Error(), help)
	}
	return err == nil
}

func (t *translation) addSecret(path string, s *ir.Secret, err error, help string) {
	if err != nil {
		t.report(snapshot.Error, codeUnresolved, path, err.Error(), help)
		return
	}
	t.out.Join(&ir.Fragments{Secrets: []*ir.Secret{s}})
}
