package kube_test

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/source/kube"
)

const oneSecret = "---\n{apiVersion: v1, kind: Secret, metadata: {name: %s, namespace: %s}, type: %s, stringData: {tls.crt: %s, tls.key: k}}\n"

func crt(s *snapshot.Snapshot, ns, name string) string {
	o := s.Get(snapshot.KindSecret, ns, name)
	if o == nil {
		return ""
	}
	return string(o.Spec.(*snapshot.Secret).Data["tls.crt"])
}

// A Secret's content is in the first snapshot in which an object mentions it, and stays as long as one does.
func TestSecretsAreReadWhenTheyAreMentioned(t *testing.T) {
	c, client, ns := newFixture(t)
	host := "---\n{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: %s, namespace: " + ns + "}, spec: {hostname: %s.example.com, tlsSecret: {name: %s}}}\n"
	client.Apply(fmt.Sprintf(oneSecret, "first", ns, "kubernetes.io/tls", "one") + fmt.Sprintf(oneSecret, "idle", ns, "kubernetes.io/tls", "idle") +
		fmt.Sprintf(oneSecret, "dotted", ns, "Opaque", "dotted") + fmt.Sprintf(oneSecret, "annotated", ns, "Opaque", "annotated") +
		fmt.Sprintf(oneSecret, "module", ns, "Opaque", "module") + fmt.Sprintf(oneSecret, "ingress", ns, "Opaque", "ingress") +
		fmt.Sprintf(oneSecret, "fallback-self-signed-cert", ns, "kubernetes.io/tls", "fallback") + fmt.Sprintf(host, "h", "h", "first") + fmt.Sprintf(`---
{apiVersion: getambassador.io/v3alpha1, kind: TLSContext, metadata: {name: t, namespace: %[1]s}, spec: {hosts: [x], secret: dotted.%[1]s}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Module, metadata: {name: tls, namespace: %[1]s}, spec: {config: {server: {secret: module}}}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: i, namespace: %[1]s}, spec: {tls: [{secretName: ingress}], defaultBackend: {service: {name: s, port: {number: 80}}}}}
---
apiVersion: v1
kind: Service
metadata:
  name: s
  namespace: %[1]s
  annotations:
    getambassador.io/config: |
      {apiVersion: getambassador.io/v3alpha1, kind: Host, name: noted, hostname: noted.example.com, tlsSecret: {name: annotated}}
spec: {ports: [{port: 80}]}
`, ns))
	w := start(t, kube.Options{Config: c.Config(), Namespace: ns, Patience: waitTimeout})
	first := w.first()
	if s := first; s.Get(v3alpha1.KindHost, ns, "h") == nil {
		t.Error("the first snapshot lacks the Host")
	}
	for name, want := range map[string]string{
		"first": "one", "dotted": "dotted", "annotated": "annotated", "module": "module", "ingress": "ingress", "fallback-self-signed-cert": "fallback", "idle": "",
	} {
		if got := crt(first, ns, name); got != want {
			t.Errorf("the first snapshot has %q of Secret %s, not %q", got, name, want)
		}
	}

	client.Apply(fmt.Sprintf(host, "later", "later", "idle"))
	w.until("a Host comes", func(s *snapshot.Snapshot) bool { return s.Get(v3alpha1.KindHost, ns, "later") != nil })
	client.Apply(fmt.Sprintf(oneSecret, "first", ns, "kubernetes.io/tls", "two"))
	w.until("the Secret changes", func(s *snapshot.Snapshot) bool { return crt(s, ns, "first") == "two" })
	client.Apply(fmt.Sprintf(host, "h", "renamed", "first"))
	w.until("its Host changes", func(s *snapshot.Snapshot) bool {
		return s.Get(v3alpha1.KindHost, ns, "h").Spec.(*v3alpha1.HostSpec).Hostname == "renamed.example.com"
	})
	for i, s := range w.since(0) {
		if s.Get(v3alpha1.KindHost, ns, "later") != nil && crt(s, ns, "idle") != "idle" {
			t.Errorf("snapshot %d has the Host without its Secret", i)
		}
		if crt(s, ns, "first") == "" {
			t.Errorf("snapshot %d has lost a Secret", i)
		}
	}

	client.Delete(fmt.Sprintf(host, "later", "later", "idle"))
	w.until("no object refers to it any more", func(s *snapshot.Snapshot) bool { return crt(s, ns, "idle") == "" })
	client.Delete(fmt.Sprintf(oneSecret, "first", ns, "kubernetes.io/tls", "two"))
	w.until("the Secret is gone", func(s *snapshot.Snapshot) bool { return crt(s, ns, "first") == "" })
	client.Apply(fmt.Sprintf(oneSecret, "first", ns, "kubernetes.io/tls", "three"))
	w.until("it is back", func(s *snapshot.Snapshot) bool { return crt(s, ns, "first") == "three" })
	client.Apply(fmt.Sprintf("{apiVersion: v1, kind: Namespace, metadata: {name: %s-2}}", ns))

	all := start(t, kube.Options{Config: c.Config(), Namespace: ns, AllSecrets: true})
	all.until("all Secrets", func(s *snapshot.Snapshot) bool { return crt(s, ns, "idle") == "idle" && crt(s, ns, "first") == "three" })
}

// downloads records the bodies of the API server's responses as the client reads them.
type downloads struct {
	http.RoundTripper
	mu     sync.Mutex
	bodies []*download
}

type download struct {
	io.ReadCloser
	mu   *sync.Mutex
	read []byte
}

func (d *downloads) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := d.RoundTripper.RoundTrip(r)
	if err == nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		body := &download{ReadCloser: response.Body, mu: &d.mu}
		d.bodies, response.Body = append(d.bodies, body), body
	}
	return response, err
}

func (d *download) Read(p []byte) (int, error) {
	n, err := d.ReadCloser.Read(p)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.read = append(d.read, p[:n]...)
	return n, err
}

// contain reports whether a response had this Secret value, in protobuf or in JSON.
func (d *downloads) contain(value string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(d.bodies, func(body *download) bool {
		return bytes.Contains(body.read, []byte(value)) || bytes.Contains(body.read, base64.StdEncoding.AppendEncode(nil, []byte(value)))
	})
}

// Neither the list nor the watch downloads the content of a Secret that no object mentions. AllSecrets is the control.
func TestUnmentionedSecretsAreNotDownloaded(t *testing.T) {
	for _, all := range []bool{false, true} {
		c, client, ns := newFixture(t)
		secret := func(name string) string { return fmt.Sprintf(oneSecret, name, ns, "Opaque", "content-of-"+name) }
		client.Apply(secret("listed") + fmt.Sprintf(`---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: h, namespace: %s}, spec: {hostname: h.example.com, tlsSecret: {name: mentioned}}}
`, ns))
		responses, config := &downloads{}, c.Config()
		config.Wrap(func(next http.RoundTripper) http.RoundTripper {
			responses.RoundTripper = next
			return responses
		})
		w := start(t, kube.Options{Config: config, Namespace: ns, AllSecrets: all})
		w.first()
		// Watch events are ordered, so the source has seen the first Secret once it has the second.
		client.Apply(secret("watched"))
		client.Apply(secret("mentioned"))
		w.until("the Secrets are read", func(s *snapshot.Snapshot) bool {
			return crt(s, ns, "mentioned") != "" && (!all || s.Len(snapshot.KindSecret) == 3)
		})
		for name, want := range map[string]bool{"listed": all, "watched": all, "mentioned": true} {
			downloaded, kept := responses.contain("content-of-"+name), w.now().Get(snapshot.KindSecret, ns, name) != nil
			if downloaded != want || kept != want {
				t.Errorf("AllSecrets=%t: Secret %s: downloaded=%t, kept=%t, want %t", all, name, downloaded, kept, want)
			}
		}
	}
}

// lateSlices delays the body of responses about EndpointSlices. It also makes every discovery but the first take longer than the
// wait for a denied kind.
type lateSlices struct {
	http.RoundTripper
	looks *atomic.Int64
	until time.Time
}

func (l lateSlices) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == "/apis" && l.looks.Add(1) > 1 {
		time.Sleep(time.Until(l.until))
	}
	answer, err := l.RoundTripper.RoundTrip(r)
	if err == nil && strings.HasSuffix(r.URL.Path, "/endpointslices") && answer.StatusCode == http.StatusOK {
		answer.Body = &late{ReadCloser: answer.Body}
	}
	return answer, err
}

type late struct {
	io.ReadCloser
	once sync.Once
}

func (l *late) Read(p []byte) (int, error) {
	l.once.Do(func() { time.Sleep(time.Second) })
	return l.ReadCloser.Read(p)
}

// The role of Emissary's chart cannot read EndpointSlices. Endpoints are the fallback until it can.
func TestSlicesFallBackToEndpoints(t *testing.T) {
	c, client, ns := newFixture(t)
	const role = `
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: %[1]s}, rules: [
  {apiGroups: [""], resources: [services, namespaces, secrets, configmaps, endpoints], verbs: [get, list, watch]}, %[2]s
  {apiGroups: [networking.k8s.io, getambassador.io, gateway.networking.k8s.io, apiextensions.k8s.io, chancery.dev], resources: ["*"], verbs: [get, list, watch]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, metadata: {name: %[1]s}, roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: %[1]s}, subjects: [{kind: User, name: %[1]s}]}
`
	client.Apply(fmt.Sprintf(role, ns, ""))
	client.Apply(fmt.Sprintf(`
{apiVersion: v1, kind: Endpoints, metadata: {name: quote, namespace: %[1]s}, subsets: [{addresses: [{ip: 10.9.8.7}], ports: [{name: http, port: 8080}]}]}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: quote-1, namespace: %[1]s, labels: {kubernetes.io/service-name: quote}}, addressType: IPv4, ports: [{name: http, port: 8080}], endpoints: [{addresses: [10.9.8.6]}]}
`, ns))
	config := c.Config()
	config.Impersonate = rest.ImpersonationConfig{UserName: ns}
	client.Allows(ns, "", "watch", "", "endpoints")
	var looks atomic.Int64
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		return lateSlices{next, &looks, time.Now().Add(5 * time.Second)}
	})
	w := start(t, kube.Options{Config: config})
	endpoints := func(s *snapshot.Snapshot) string {
		var all []string
		for o := range s.EndpointSlices(ns, "quote") {
			all = append(all, o.Kind+" "+o.Spec.(*snapshot.EndpointSlice).Endpoints[0].Addresses[0])
		}
		return strings.Join(all, ", ")
	}
	w.until("Endpoints are read", func(s *snapshot.Snapshot) bool { return endpoints(s) == "Endpoints 10.9.8.7" })
	forbidden := func(s *snapshot.Snapshot) bool {
		for _, d := range s.Findings() {
			if d.Code.ID == "CH-KUBE-001" && d.Object.Kind == "EndpointSlice" {
				return true
			}
		}
		return false
	}
	if !forbidden(w.now()) {
		t.Errorf("no diagnostic reports the fallback: %v", w.now().Findings())
	}
	client.Apply(fmt.Sprintf(role, ns, `{apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch]},`))
	w.until("EndpointSlices are read", func(s *snapshot.Snapshot) bool { return endpoints(s) == "EndpointSlice 10.9.8.6" && !forbidden(s) })
	for i, s := range w.since(0) {
		if endpoints(s) == "" {
			t.Errorf("snapshot %d has no endpoints", i)
		}
	}
}
