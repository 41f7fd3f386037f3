package modulecmd

import (
	"cmp"
	"embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
)

var labelName = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]*[a-z0-9])?$`)

// goldenCases holds the golden case of each phase: PHASE.json is its want.json, and PHASE.yaml its input.yaml.
//
//go:embed scaffold
var goldenCases embed.FS

// scaffold is the project template for a Wasm module of one phase.
type scaffold struct {
	reads, writes, code string
	// request is the request.json of the golden case.
	request string
	// test replaces requestTest if the golden case has an input.yaml.
	test string
	// These members of the manifest are optional. options is the member that has the name of the phase.
	abi, features, fields, options string
}

var scaffolds = map[string]scaffold{
	"lower": {
		reads: `"Greeting.example.com"`,
		writes: `
    {"kind": "HTTPRoute.gateway.networking.k8s.io", "operations": ["add"], "namePrefix": "greeting-"},
    {"kind": "RoutePolicy.chancery.dev", "operations": ["add"], "namePrefix": "greeting-"}
  `,
		abi:      "1.1",
		features: `"json", "lookup"`,
		options:  `{"Greeting.example.com": {"unit": "object"}}`,
		code: `// translate turns a Greeting into an HTTPRoute that responds with its text. See testdata/first/input.yaml.
// A field that it does not read is an error. To read another object, call greeting.Require.
var translate = sdk.Lower(func(greeting *sdk.Object) {
	path := greeting.Spec.At("path")
	text := greeting.Spec.At("text").Text()
	if path.Text() == "" {
		greeting.Error(path, "the path is missing", "set a path such as /hello")
		return // After any other error, still add the route, so that it returns 503.
	}
	match := sdk.HTTPMatch{Path: sdk.PathMatch{Value: path.Text()}}
	greeting.AddRoute(sdk.HTTPRoute{
		Name:     "greeting-" + greeting.Name,
		Parents:  []sdk.ParentRef{{Namespace: "chancery", Name: "public"}},
		Rules:    []sdk.HTTPRule{{Matches: []sdk.HTTPMatch{match}}},
		Policies: []sdk.RoutePolicy{sdk.RoutePolicy{}.Response(200, text)},
	})
})
`,
		test: `package main

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// TestMissingPath runs natively, without WebAssembly.
func TestMissingPath(t *testing.T) {
	request := ` + "`" + `{"phase": "lower", "items": [{"kind": "Greeting.example.com", "name": "hello", "value": {"spec": {}}}]}` + "`" + `
	if response := string(sdk.Run([]byte(request))); !strings.Contains(response, "the path is missing") {
		t.Errorf("the response has no error: %s", response)
	}
}
`,
	},
	"attach": {
		reads:    `"ir/Target", "ResponseHeader.example.com"`,
		writes:   `{"kind": "ir/Target", "operations": ["patch"], "fields": ["/routes/*/route/responseHeaders"]}`,
		features: `"json", "patch", "attach"`,
		options:  `{"extensionRefs": ["ResponseHeader.example.com"], "targetRefs": ["ResponseHeader.example.com"]}`,
		code: `// translate applies each ResponseHeader to the routes that name it in an ExtensionRef, or that it names in spec.targetRefs.
// See testdata/first/input.yaml.
var translate = sdk.Attach("a ResponseHeader is attached to the route", func(t *sdk.Target, out *sdk.Output) error {
	for _, route := range t.Routes {
		for _, header := range t.Attached(route, "ResponseHeader.example.com") {
			addHeader(&route.Route, header, out)
		}
	}
	return nil
})

// addHeader applies one ResponseHeader. After out.Error, Chancery closes the routes that use it.
func addHeader(route *sdk.Route, header sdk.Item, out *sdk.Output) {
	name, _ := header.Text("spec", "name")
	value, _ := header.Text("spec", "value")
	if name == "" {
		out.Error(header, "spec.name", "the name is missing", "set a name such as x-team")
		return
	}
	route.ResponseHeaders.Set(name, value)
}
`,
		test: `package main

import (
	"testing"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// TestAddHeader runs natively, without WebAssembly.
func TestAddHeader(t *testing.T) {
	var route sdk.Route
	var header sdk.Item
	header.Value = []byte(` + "`" + `{"spec": {"name": "x-team", "value": "red"}}` + "`" + `)
	addHeader(&route, header, new(sdk.Output))
	if added := route.ResponseHeaders.Add; len(added) != 1 || added[0].Value != "red" {
		t.Errorf("the route adds %+v", added)
	}
}
`,
	},
	"ir": {
		reads:  `"ir/VirtualHost"`,
		writes: `{"kind": "ir/VirtualHost", "operations": ["patch"], "fields": ["/routes/*/responseHeaders"]}`,
		code: `// translate adds a response header to every route.
func translate(in *sdk.Input, out *sdk.Output) error {
	for _, item := range in.Of("ir/VirtualHost") {
		err := sdk.Edit(out, item, "responses name the module", func(host *sdk.VirtualHost) error {
			for _, route := range host.Routes {
				route.ResponseHeaders.Set("x-module", "NAME")
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
`,
		request: `{"phase": "ir", "unit": "any", "items": [
  {"kind": "ir/VirtualHost", "name": "*", "value": {"name": "*", "domains": ["*"], "routes": [{"name": "r", "match": {"pathKind": "prefix", "path": "/"}, "direct": {"status": 200}, "origins": []}]}}
]}
`,
	},
	"xds": {
		reads:    `"xds/envoy.config.cluster.v3.Cluster"`,
		writes:   `{"kind": "xds/envoy.config.cluster.v3.Cluster", "operations": ["patch"], "fields": ["/perConnectionBufferLimitBytes"]}`,
		features: `"json", "patch", "fields"`,
		fields:   `{"xds/envoy.config.cluster.v3.Cluster": ["/name"]}`,
		code: `// translate bounds the buffer of every upstream connection. An item has only the fields that manifest.json lists in "fields" and
// "writes". Keep those lists short: a patch that needs the virtual hosts of a route configuration slows every edit of a route.
func translate(in *sdk.Input, out *sdk.Output) error {
	for _, item := range in.Of("xds/envoy.config.cluster.v3.Cluster") {
		out.Patch(item, "upstream connections buffer at most 64 KiB", sdk.Add("/perConnectionBufferLimitBytes", 65536))
	}
	return nil
}
`,
		request: `{"phase": "xds", "unit": "any", "items": [
  {"kind": "xds/envoy.config.cluster.v3.Cluster", "name": "c", "value": {"name": "c", "connectTimeout": "3s"}}
]}
`,
	},
}

func newCommand(env *cli.Env) *cobra.Command {
	var phase string
	c := &cobra.Command{
		Use:   "new DIR",
		Short: "Create a Wasm module project in Go",
		Long: `Writes a working Wasm module with tests and a copy of the SDK to a new directory. Nothing is downloaded.
"make" builds module.wasm with the standard Go toolchain, and "make test" runs its tests and golden cases.`,
		Example: `  chancery module new pages && cd pages && make test
  chancery module new headers --phase attach
  chancery module new team-header --phase ir`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) != 1 {
				return cli.Usage("module new takes the directory to create; see %q", c.CommandPath()+" --help")
			}
			return nil
		},
		RunE: func(_ *cobra.Command, args []string) error {
			s, known := scaffolds[phase]
			if !known {
				return cli.Usage("--phase %q must be lower, attach, ir or xds", phase)
			}
			dir := args[0]
			name := filepath.Base(filepath.Clean(dir))
			if !labelName.MatchString(name) {
				return cli.Usage("%q is not a valid Wasm module name: use lower-case letters, digits and dashes", name)
			}
			if err := os.Mkdir(dir, 0o755); err != nil {
				return cli.Usage("%w", err)
			}
			self, err := os.Executable()
			if installed, _ := exec.LookPath("chancery"); err != nil || installed == self || strings.Contains(self, " ") {
				self = "chancery"
			}
			if err := s.write(dir, name, phase, self, env.Version); err != nil {
				return cli.Failure("%w", err)
			}
			fmt.Fprintf(env.Out, "%s is ready: cd %s && make test\n", dir, dir)
			return nil
		},
	}
	c.Flags().StringVar(&phase, "phase", "lower", "The `phase` to run in: lower (custom kinds), attach (settings attached to routes), ir (the intermediate representation) or xds (Envoy resources).")
	return c
}

const requestTest = `package main

import (
	"os"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/wasm/sdk"
)

// TestTranslate runs the translator natively, without WebAssembly.
func TestTranslate(t *testing.T) {
	request, err := os.ReadFile("testdata/first/request.json")
	if err != nil {
		t.Fatal(err)
	}
	if response := string(sdk.Run(request)); !strings.Contains(response, "\"operations\"") {
		t.Errorf("the response has no operations: %s", response)
	}
}
`

func (s scaffold) write(dir, name, phase, self, version string) error {
	want, err := goldenCases.ReadFile("scaffold/" + phase + ".json")
	if err != nil {
		return err
	}
	options := ""
	if s.fields != "" {
		options = ",\n  \"fields\": " + s.fields
	}
	if s.options != "" {
		options += fmt.Sprintf(",\n  %q: %s", phase, s.options)
	}
	files := map[string]string{
		"testdata/first/want.json": strings.ReplaceAll(string(want), "NAME", name),
		"main.go": "// " + name + " is a Wasm module for Chancery.\npackage main\n\nimport (\n\t\"github.com/chancery-gateway/chancery/wasm/sdk\"\n)\n\n" +
			"func main() {} // never runs: the module is a library\n\nfunc init() {\n\tsdk.Register(sdk.Translator{Translate: translate})\n}\n\n" + strings.ReplaceAll(s.code, "NAME", name),
		"main_test.go": cmp.Or(s.test, requestTest),
		"manifest.json": fmt.Sprintf(`{
  "abi": %q,
  "name": %q,
  "version": "0.1.0",
  "description": "Describe the Wasm module here.",
  "features": [%s],
  "phases": [%q],
  "reads": [%s],
  "writes": [%s]%s
}
`, cmp.Or(s.abi, "1.0"), name, cmp.Or(s.features, `"json"`), phase, s.reads, s.writes, options),
		"Makefile": `CHANCERY ?= ` + self + `

module.wasm: $(wildcard *.go) manifest.json chancery/VERSION
	GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -trimpath -ldflags "-s -w" -o $@ .
	$(CHANCERY) module pack $@ --manifest manifest.json

test: module.wasm
	go test .
	$(CHANCERY) module test .

clean:
	rm -f module.wasm

.PHONY: test clean
# Without its manifest, the file is unusable, but would count as up to date.
.DELETE_ON_ERROR:
`,
		"go.mod": "module example.com/" + name + "\n\ngo 1.27\n\nrequire github.com/chancery-gateway/chancery v0.0.0\n\nreplace github.com/chancery-gateway/chancery => ./chancery\n",
	}
	if s.request != "" {
		files["testdata/first/request.json"] = s.request
	} else {
		input, err := goldenCases.ReadFile("scaffold/" + phase + ".yaml")
		if err != nil {
			return err
		}
		files["testdata/first/input.yaml"] = string(input)
	}
	if err := writeFiles(dir, files); err != nil {
		return err
	}
	return writeSDK(filepath.Join(dir, sdkDir), version)
}

// writeFiles writes files, given by their slash-separated paths, below a directory.
func writeFiles(dir string, files map[string]string) error {
	for path, text := range files {
		at := filepath.Join(dir, filepath.FromSlash(path))
		if err := os.MkdirAll(filepath.Dir(at), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(at, []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}
