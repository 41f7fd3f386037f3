package command

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/dev/guidetest"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// TestAppExampleRequiresKey serves the input and the Translator of wasm/sdk/examples/app/README.md with that example.
func TestAppExampleRequiresKey(t *testing.T) {
	testenv.Integration(t)
	guides := guidetest.ReadAll(t, "../..")
	setup, guide := guidetest.Find(t, guides, "example-setup"), guidetest.Find(t, guides, "app")
	input := guide.File(t, "manifests/app.yaml")
	for _, name := range []string{"class", "gateway", "service"} {
		input += "---\n" + setup.File(t, "manifests/"+name+".yaml")
	}
	module := writeFile(t, "app.wasm", string(wasmtest.Example(t, "app", "1.0.0")))
	local := strings.NewReplacer("8080", "PORT_CLEAR", "9000", strconv.Itoa(backend(t, "web")), "namespace: chancery", "namespace: default")
	input = local.Replace(input)
	translator := local.Replace(guide.File(t, "translator.yaml"))
	translator = regexp.MustCompile(`source: .*`).ReplaceAllLiteralString(translator, "source: {file: "+module+"}")
	s := start(t, map[string]string{"app.yaml": input, "translator.yaml": translator})
	expect := func(key string, status int) {
		t.Helper()
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d/", s.clear), nil)
		request.Host, request.Close = "shop.localhost", true
		request.Header.Set("x-api-key", key)
		testenv.Eventually(t, fmt.Sprintf("status %d for key %q", status, key), func() bool {
			response, err := http.DefaultClient.Do(request)
			if err != nil {
				return false
			}
			response.Body.Close()
			return response.StatusCode == status
		})
	}
	expect("open-sesame", http.StatusOK)
	expect("wrong", http.StatusUnauthorized)
	s.write("app.yaml", strings.Replace(input, "keysSecret: clients", "keysSecret: absent", 1))
	expect("open-sesame", http.StatusServiceUnavailable)
	s.write("app.yaml", input)
	expect("open-sesame", http.StatusOK)
	_, withoutApp, _ := strings.Cut(input, "---\n")
	s.write("app.yaml", withoutApp)
	expect("open-sesame", http.StatusNotFound)
}
