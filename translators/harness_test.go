package translators_test

import (
	"encoding/base64"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/emissary"
	"github.com/chancery-gateway/chancery/translators/frontend/gatewayapi"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// pair is a self-signed certificate with its key, base64 of PEM as a Secret holds it.
type pair struct{ cert, key string }

var pairs = sync.OnceValue(func() (out [2]pair) {
	for i, domain := range []string{"example.com", "example.net"} {
		cert, key := testenv.Certificate{Names: []string{"*." + domain, domain}}.Issue()
		out[i] = pair{base64.StdEncoding.EncodeToString(cert), base64.StdEncoding.EncodeToString(key)}
	}
	return out
})

// withKeys substitutes certificates in an input: $CERT with $KEY, and $CERT2 with $KEY2. $PEM is the first certificate as plain text,
// and $TRUST is the same in quotes.
func withKeys(text string) string {
	p := pairs()
	plain, err := base64.StdEncoding.DecodeString(p[0].cert)
	if err != nil {
		panic(err)
	}
	quoted := strconv.Quote(string(plain))
	return strings.NewReplacer("$PEM", quoted, `"$TRUST"`, quoted, "$CERT2", p[1].cert, "$KEY2", p[1].key, "$CERT", p[0].cert, "$KEY", p[0].key).Replace(text)
}

// parse decodes manifests, those in annotations included.
func parse(t testing.TB, file, text string) (objects []*snapshot.Object, sourceDiagnostics []snapshot.Diagnostic) {
	t.Helper()
	for _, d := range manifest.Documents(file, []byte(text)) {
		if d.Err != nil {
			t.Fatalf("%s: %v", file, d.Err)
		}
		os, ds := api.DecodeAll(d.JSON, snapshot.Source{Position: d.Position, Text: d.Text}, nil)
		sourceDiagnostics = append(sourceDiagnostics, ds...)
		for _, o := range os {
			objects = append(objects, o)
			for _, a := range manifest.Annotations(o) {
				if a.Err != nil {
					sourceDiagnostics = append(sourceDiagnostics, *a.Err)
					continue
				}
				inner, ds := api.DecodeAll(a.JSON, snapshot.Source{Position: a.Position, Text: a.Text}, o)
				objects, sourceDiagnostics = append(objects, inner...), append(sourceDiagnostics, ds...)
			}
		}
	}
	return objects, sourceDiagnostics
}

func load(t testing.TB, file, text string) *snapshot.Snapshot {
	t.Helper()
	objects, sourceDiagnostics := parse(t, file, withKeys(text))
	return snapshot.Empty().Derive(objects, nil, sourceDiagnostics)
}

// frontEnds are those of an installation with the defaults.
func frontEnds() []translators.FrontEnd {
	f := emissary.New(emissary.Options{})
	return []translators.FrontEnd{f, ingress.New(f), gatewayapi.New(f, gatewayapi.Options{}), routepolicy.New(f)}
}

func newCompiler() *translators.Compiler {
	return translators.New(translators.Options{FrontEnds: frontEnds(), Locate: locate})
}

func locate(o *snapshot.Object, d *snapshot.Diagnostic) { manifest.Resolve(o.Source, d) }

// conditions renders conditions by their reasons; one that is false has a "not" before it.
func conditions(all []ir.Condition) []string {
	out := make([]string, len(all))
	for i, c := range all {
		out[i] = flagged(!c.True, "not ") + c.Type
		if c.Reason != c.Type {
			out[i] += " (" + c.Reason + ")"
		}
	}
	return out
}

func flagged(b bool, s string) string {
	if b {
		return s
	}
	return ""
}
