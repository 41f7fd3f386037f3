package podinput

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/policies"
	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/source"
)

func TestOtherTranslatorsHaveOnlyAName(t *testing.T) {
	t.Parallel()
	for _, from := range []source.Source{source.File{Path: "/opt/modules/ingress-nginx.wasm"}, source.HTTP{URL: "https://a.test/m?token=x"}, nil} {
		text, err := json.Marshal(TranslatorOf(wasm.Spec{Name: "edge/ingress-nginx", Source: from, Settings: []byte(`{"key":"x"}`)}))
		if want := `{"namespace":"edge","name":"ingress-nginx"}`; err != nil || string(text) != want {
			t.Errorf("%v: got %s, %v; want %s", from, text, err, want)
		}
	}
}

func TestTenantsGetNoPrivateSettings(t *testing.T) {
	t.Parallel()
	for settings, isShown := range map[string]bool{
		`{"classes":["nginx"],"config":{}}`:                            true,
		`{"classes":["nginx"],"config":{"proxy-real-ip-cidr":"::/0"}}`: false,
	} {
		text := ForTenants([]Translator{{Name{Name: "ingress-nginx"}, &wasm.Document{Settings: []byte(settings)}}})
		if strings.Contains(text, "classes") != isShown || !strings.Contains(text, "ingress-nginx") {
			t.Errorf("%s: got %s", settings, text)
		}
	}
}

func TestPolicyNamesLeaveOutTestsAndLibraries(t *testing.T) {
	t.Parallel()
	got := PolicyNames(&policies.Supply{Modules: []engine.Module{
		{File: "a.rego", Text: []byte("# package other\npackage chancery.route.a # comment\n")},
		{File: "more.rego", Text: []byte("package chancery.route.a\n")},
		{File: "a_test.rego", Text: []byte("package chancery.route.a_test\n")},
		{File: "lib.rego", Text: []byte("package chancery.lib.names\n")},
	}})
	if want := []Name{{Name: "chancery.route.a"}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
