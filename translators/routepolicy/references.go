package routepolicy

import (
	"errors"
	"fmt"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/emissary"
	"github.com/chancery-gateway/chancery/translators/feature"
	"github.com/chancery-gateway/chancery/translators/internal/allowlist"
	"github.com/chancery-gateway/chancery/translators/internal/credentials"
	"github.com/chancery-gateway/chancery/translators/internal/policyfield"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// secret adds one entry of a Secret to the fragments.
func (t *translation) secret(path string, from v1alpha1.SecretRef, key string) ir.SecretRef {
	ref := ir.SecretRef{Namespace: t.object.Namespace, Name: from.Name, Key: key}
	if !t.Require(path+".name", from.Name != "") {
		return ref
	}
	help := fmt.Sprintf("set the key %q in the Opaque Secret %s/%s", key, ref.Namespace, ref.Name)
	s, err := feature.ReadSecret(ref, t.view)
	if err == nil && key == v1alpha1.KeyAPIKeys {
		s.Data, err = parseAPIKeys(string(s.Data[key]))
		if err != nil && len(s.Data) > 0 {
			t.report(snapshot.Warning, codeUnresolved, path, err.Error(), help)
			err = nil
		}
	}
	t.addSecret(path, s, err, help)
	return ref
}

func (t *translation) addSecret(path string, s *ir.Secret, err error, help string) {
	if err != nil {
		t.report(snapshot.Error, codeUnresolved, path, err.Error(), help)
		return
	}
	t.out.Join(&ir.Fragments{Secrets: []*ir.Secret{s}})
}

// parseAPIKeys returns the keys of the valid lines. The error describes the other lines without quoting them.
func parseAPIKeys(text string) (map[string][]byte, error) {
	keys, problems := credentials.APIKeys([]byte(text))
	switch {
	case len(problems) > 0:
		return keys, errors.New("API keys: " + allowlist.Summary(problems))
	case len(keys) == 0:
		return nil, errors.New("the list of API keys is empty")
	}
	return keys, nil
}

// server adds the cluster of a server to the fragments.
func (t *translation) server(path string, from *v1alpha1.Server, grpc bool) ir.Service {
	s := ir.Service{URL: from.URL, GRPC: grpc, TimeoutMillis: policyfield.ValueOr(t.Millis(path+".timeout", from.Timeout, time.Millisecond), 0)}
	if !t.Require(path+".url", from.URL != "") {
		return s
	}
	c, err := feature.ClusterFor(&s, t.object.Namespace)
	if err != nil {
		t.invalid(path+".url", err.Error(), "")
		return s
	}
	c.Origins = []ir.Origin{t.object.Ref}
	needs := &ir.Fragments{Clusters: []*ir.Cluster{c}}
	t.add(t.emissary.CheckControlPort(t.object, path+".url", c)...)
	switch {
	case c.TLS == nil && from.CASecretRef != nil:
		t.invalid(path+".caSecretRef", "a CA needs an https URL", "change the URL or remove the field")
	case from.CASecretRef != nil:
		c.TLS.Validation = t.authority(path+".caSecretRef", from.CASecretRef.Name)
		c.Name = emissary.ClusterName(c)
	case c.TLS != nil:
		needs.Secrets = []*ir.Secret{feature.SystemCA(c.Origins)}
	}
	t.out.Join(needs)
	s.Cluster = c.Name
	return s
}

// authority adds the CA certificates of a Secret to the fragments, and returns their name.
func (t *translation) authority(path, name string) string {
	var pem []byte
	if o := t.view.Get(snapshot.KindSecret, t.object.Namespace, name); o != nil {
		if s, ok := o.Spec.(*snapshot.Secret); ok {
			pem = s.Data["ca.crt"]
		}
	}
	name = t.object.Namespace + "/" + name
	id := "routepolicy/" + name + "/ca"
	const help = "store the PEM certificates of the CA under ca.crt"
	pem, problem := allowlist.Certificates(pem)
	if problem != "" {
		t.report(snapshot.Warning, codeUnresolved, path, "ca.crt of the Secret "+name+" "+problem, help)
	}
	s, err := emissary.Anchors(id, pem, t.object.Ref)
	if err != nil {
		err = fmt.Errorf("ca.crt of the Secret %s %w", name, err)
	}
	t.addSecret(path, s, err, help)
	return id
}
