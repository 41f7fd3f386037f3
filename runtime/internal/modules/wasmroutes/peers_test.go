package wasmroutes

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestPartialRedirects(t *testing.T) {
	type site struct {
		namespace, host, sslRedirect string
		tls, redirects               bool
	}
	recordOf := func(s site) *record {
		o := &snapshot.Object{}
		o.Namespace, o.Annotations = s.namespace, map[string]string{"nginx.ingress.kubernetes.io/ssl-redirect": s.sslRedirect}
		f := &ir.RouteFragment{Route: &ir.Route{}}
		f.Hosts.Value = s.host
		if s.redirects {
			f.Route.Redirect = &ir.Redirect{HTTPS: true}
		}
		r := &record{object: o.Ref, source: o, hosts: []string{s.host}}
		r.recordRedirects([]*ir.RouteFragment{f}, []ingress.Host{{Name: s.host, TLS: s.tls}})
		return r
	}
	owner := recordOf(site{namespace: "a", host: "a.test", tls: true, redirects: true})
	for other, want := range map[site]int{
		{namespace: "b", host: "a.test"}:                       1,
		{namespace: "b", host: "a.test", redirects: true}:      0,
		{namespace: "b", host: "a.test", tls: true}:            0,
		{namespace: "b", host: "a.test", sslRedirect: "false"}: 0,
		{namespace: "b", host: "b.test"}:                       0,
		{namespace: "a", host: "a.test"}:                       0,
	} {
		s := &Stage{records: []*record{owner, recordOf(other)}}
		if got := s.partialRedirects(); len(got) != want {
			t.Errorf("%+v: got %v, want %d warnings", other, got, want)
		}
	}
}
