package demo

import (
	"embed"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

//go:embed all:tour
var tour embed.FS

// WriteTour writes two tenants, a guardrail and a Wasm module to the directories manifests, policies and modules in dir, and the
// files for TourGuide to try. The tenants use the quickstart's Gateway.
func WriteTour(dir string) error {
	return fs.WalkDir(tour, "tour", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		target := filepath.Join(dir, strings.TrimPrefix(name, "tour"))
		if entry.IsDir() {
			return os.MkdirAll(target, 0o700)
		}
		data, err := tour.ReadFile(name)
		if err != nil {
			return err
		}
		text := string(data)
		for _, b := range Backends {
			text = strings.ReplaceAll(text, "PORT("+b.Name+")", strconv.Itoa(b.Port))
		}
		return os.WriteFile(target, []byte(text), 0o600)
	})
}

// TourGuide returns the steps of the README, which use the files that WriteTour wrote to dir.
func TourGuide(dir string) string {
	return fmt.Sprintf(`The README explains these steps. Run them in a second terminal, which starts in Chancery's checkout:

  export PATH="$PWD/bin:$(echo "$PWD"/.cache/venv/lib/python3*/site-packages/envoy/_bin):$PATH"
  cd %q

1. Send a request, and list the routes that need no authentication:

  curl http://music.localhost:8080/store/
  chancery routes --public

2. Check a Rego guardrail. It denies a route with a long timeout:

  chancery check --policies quick.rego

3. Let the tenant music claim a path on the host of books. The route is rejected, and books keeps its traffic:

  cp .try/other-host.yaml manifests/
  chancery check
  curl http://books.localhost:8080/store/checkout
  rm manifests/other-host.yaml

4. Review a change that deletes a list of allowed addresses, which fails, and a timeout that routes inherit:

  chancery check
  git init -q && git add . && git commit -qm 'Add the demo'
  rm manifests/local-only.yaml
  chancery review --base HEAD
  git checkout -q manifests && cp .try/gateway-timeout.yaml manifests/
  chancery review --base HEAD

5. Set an Envoy field with a Translator in Rego. Each response then has its x-request-id:

  cp .try/request-id.yaml manifests/
  curl -i http://music.localhost:8080/store/

6. Add a kind with a Wasm module. The demo loads it within a few seconds:

  cp .try/hello.yaml manifests/
  chancery module new hello && make -C hello
  cp hello/module.wasm modules/hello.wasm
  curl http://localhost:8080/hello

`, dir)
}
