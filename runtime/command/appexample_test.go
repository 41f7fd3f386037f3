package command

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/wasm/wasmtest"
)

// TestAppExampleRequiresKey serves the input of docs/guides/wasm-app.md.
func TestAppExampleRequiresKey(t *testing.T) {
	testenv.Integration(t)
	page, err := os.ReadFile("../../docs/guides/wasm-app.md")
	if err != nil {
		t.Fatal(err)
	}
	input := regexp.MustCompile("# app.yaml[^`]*").FindString(string(page))
	input = strings.NewReplacer("8080", "PORT_CLEAR", "9000", strconv.Itoa(backend(t, "web"))).Replace(input)
	module := writeFile(t, "app.wasm", string(wasmtest.Example(t, "app", "1.0.0")))
	translator := regexp.MustCompile("apiVersion: chancery.dev/v1alpha1[^`]*").FindString(string(page))
	translator = strings.NewReplacer("/modules", filepath.Dir(module), "namespace: chancery", "namespace: default").Replace(translator)
	s := start(t, map[string]string{"app.yaml": input, "translator.yaml": translator})
	expect := func(key string, status int) {
		t.Helper()
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d/", s.clear), nil)
		request.Host, request.Close = "shop.example.com", true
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
