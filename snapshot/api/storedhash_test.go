package api_test

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

const blockMapping = `apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata:
  namespace: shop
  name: quote
  labels:
    z: 'it''s'
    a: "b"
spec:
  service: quote:8080 # a comment
  prefix: /a\d"<b>&/é
  hostname: '*'
  weight: 010
  timeout_ms: 1_000
  case_sensitive: no
  remove_request_headers:
  - x-b
  - x-a
  headers: {}
  add_request_headers:
    x-b:
      value: "a\tb\\"
    x-a:
      value: 2001-12-14
`

const flowModule = `{kind: Module, apiVersion: getambassador.io/v3alpha1, metadata: {name: ambassador}, spec: {config: {
  é: 1.50, z: [1e3, -0, ~, 1e-7], "a b": "\u0001\u007f\u2028\U0001F600/", a: {"\n": 1, "\uFFFD": 2, "\U0001F600": 3}, a!: []}}}
`

// State files and rollbacks hold these hashes, so a new build must compute the same ones.
func TestStoredHashesStayEqual(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ text, want string }{
		"Mapping":       {samples["Mapping"], "b1dc907ac0588bdaac7fba9cd611ff25"},
		"MappingV2":     {samples["MappingV2"], "3f00bd5b73b253881892e541a64c154b"},
		"Service":       {samples["Service"], "35d4f9a57d7cd6340fce58924592289b"},
		"EndpointSlice": {samples["EndpointSlice"], "b28d0962a8e7be2a8af17d9d1a31e217"},
		"Secret":        {samples["Secret"], "243b12c39d0b9ac8bdf942bcec712c7d"},
		"block":         {blockMapping, "762be0595b6e3cd6354dcab5306a1760"},
		"flow":          {flowModule, "4fb5789ff9b3d29e5cf667a7dd981363"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			doc := manifest.Documents("", []byte(c.text))[0]
			o, found := api.Decode(doc.JSON, snapshot.Source{}, nil)
			if o == nil {
				t.Fatal(doc.Err, found)
			}
			if got := o.Hash.String(); got != c.want {
				t.Errorf("the hash is %s, want %s", got, c.want)
			}
		})
	}
}
