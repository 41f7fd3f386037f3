package routepolicy

import (
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/feature"
	"github.com/chancery-gateway/chancery/translators/internal/cabundle"
	"github.com/chancery-gateway/chancery/translators/internal/policyfield"
	"github.com/chancery-gateway/chancery/translators/internal/tlssecret"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// protocol is how a guard calls a server.
type protocol int

const (
	plainHTTP protocol = iota
	forwardAuth
	grpc
)

// server adds the cluster of a server to the fragments.
func (t *translation) server(path string, from *v1alpha1.Server, p protocol) ir.Service {
	timeout := t.Millis(path+".timeout", from.Timeout, time.Millisecond)
	s := t.connect(path+".url", path+".caSecretRef", from, p)
	s.TimeoutMillis = policyfield.ValueOr(timeout, 0)
	return s
}

// connect is server without the timeout, for a URL and a CA in any fields.
func (t *translation) connect(urlPath, caPath string, from *v1alpha1.Server, p protocol) ir.Service {
	s := ir.Service{URL: from.URL, GRPC: p == grpc}
	if !t.Require(urlPath, from.URL != "") {
		return s
	}
	target, err := feature.ClusterFor(&s, t.object.Namespace)
	if err != nil {
		t.invalid(urlPath, err.Error(), "")
		return s
	}
	t.checkFragment(urlPath, s.URL)
	if u, _ := url.Parse(s.URL); p == grpc && u.RequestURI() != "/" {
		t.noEffect(urlPath, "a gRPC call cannot have the path or query of the URL", "end the URL after the port")
	}
	target.Origins, target.ForwardAuth = []ir.Origin{t.object.Ref}, p == forwardAuth
	t.add(t.emissary.CheckControlPort(t.object, urlPath, target)...)
	switch {
	case target.TLS == nil && from.CASecretRef != nil:
		t.invalid(caPath, "a CA needs an https URL", "change the URL or remove the field")
	case from.CASecretRef != nil:
		target.TLS.Validation = t.authority(caPath, from.CASecretRef.Name)
	case target.TLS != nil:
		t.out.Join(&ir.Fragments{Secrets: []*ir.Secret{feature.SystemCA(target.Origins)}})
	}
	needs := t.emissary.Server(t.object, target, t.view)
	for _, d := range needs.Diagnostics {
		t.report(d.Severity, d.Code, urlPath, d.Message, d.Help)
	}
	needs.Diagnostics = nil
	t.out.Join(needs)
	s.Cluster = needs.Clusters[0].Name
	return s
}

// addBackendCA adds the system CAs to the fragments if backend.tls verifies with them.
func (t *translation) addBackendCA() {
	if tls := t.policy.Settings.TLS; tls != nil && tls.Validation != "" {
		t.out.Join(&ir.Fragments{Secrets: []*ir.Secret{feature.SystemCA([]ir.Origin{t.object.Ref})}})
	}
}

func (t *translation) checkFragment(path, address string) {
	if strings.Contains(address, "#") {
		t.noEffect(path, "a server does not receive the fragment of a URL", `remove the fragment, or write "#" as "%23"`)
	}
}

// authority adds the CA certificates of a Secret to the fragments, and returns their name.
func (t *translation) authority(path, name string) string {
	id := "routepolicy/" + t.object.Namespace + "/" + name + "/ca"
	if !t.requireReach(path, name) {
		return id
	}
	var pem []byte
	var sources []ir.Origin
	if o := t.view.Get(snapshot.KindSecret, t.object.Namespace, name); o != nil {
		if s, ok := o.Spec.(*snapshot.Secret); ok {
			pem, sources = s.Data["ca.crt"], []ir.Origin{o.Ref}
		}
	}
	name = t.object.Namespace + "/" + name
	const help = "store the PEM certificates of the CA under ca.crt"
	pem, problem := cabundle.Certificates(pem, t.emissary.Options().Now(), t.view)
	if problem != "" {
		t.report(snapshot.Warning, codeUnresolved, path, "ca.crt of the Secret "+name+" "+problem, help)
	}
	s, err := tlssecret.Anchors(id, pem, t.object.Ref)
	if err != nil {
		err = fmt.Errorf("ca.crt of the Secret %s %w", name, err)
	} else {
		s.Sources = sources
	}
	t.addSecret(path, s, err, help)
	return id
}
