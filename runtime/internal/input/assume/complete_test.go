package assume

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/input/objects"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
)

const ingressOfWeb = "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: a}, spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}}\n---\n"

func TestCompleteAssumesOnlyMissingObjects(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		options    Options
		more, want string
	}{
		"class and Service":    {Options{Assume: true}, "", "IngressClass Service"},
		"Service in the input": {Options{Assume: true}, "{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {ports: [{port: 80}]}}", "IngressClass"},
		"live cluster":         {Options{Assume: true, HasCluster: true}, "", ""},
		"turned off":           {Options{}, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := files.Load([]string{"-"}, strings.NewReader(ingressOfWeb+c.more))
			if err != nil {
				t.Fatal(err)
			}
			r := &Revision{Snapshot: s}
			Join(c.options, r)
			if err := r.Complete(); err != nil {
				t.Fatal(err)
			}
			var kinds []string
			for _, o := range objects.Of(r.Snapshot) {
				if o.Assumed {
					kinds = append(kinds, o.Kind)
				}
			}
			slices.Sort(kinds)
			got := strings.Join(kinds, " ")
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
