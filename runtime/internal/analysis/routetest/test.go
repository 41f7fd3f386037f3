// Package routetest predicts the result of a request, including the decisions of its guards, and compares it with a test's
// expectation. `chancery test`, `explain` and `replay` all use it. The simulator selects the route.
package routetest

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/policies/schema"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/simulator"
)

// document is the content of a test file.
type document struct {
	Tests []Test `json:"tests" doc:"Requests and their expected results."`
}

// Test is a request with its expected result.
type Test struct {
	Name     string            `json:"name" doc:"Name in the output. The default is the request's method and URL."`
	Request  Request           `json:"request" doc:"The request that a client sends."`
	Expect   Expectation       `json:"expect" doc:"The expected result. Each key that is set must hold."`
	Position snapshot.Position `json:"-" yaml:"-"`
}

// Request is a request and its client.
type Request struct {
	Method        string            `json:"method,omitempty" doc:"HTTP method. The default is GET."`
	URL           string            `json:"url" doc:"Absolute http or https URL."`
	Headers       map[string]string `json:"headers,omitempty" doc:"Request headers that the client sends."`
	Gateway       string            `json:"gateway,omitempty" doc:"Gateway that receives the request, as NAMESPACE/NAME. The default is the one that serves the host."`
	ClientAddress string            `json:"clientAddress,omitempty" yaml:"clientAddress" doc:"IP address from which the client connects."`
	As            *Identity         `json:"as,omitempty" doc:"Gives the client valid credentials for every login. By default, it has none."`
	AuthStatus    uint32            `json:"authStatus,omitempty" yaml:"authStatus" doc:"Status with which the HTTP servers of externalAuth guards respond. By default, they admit a client with credentials."`
}

// Identity describes a client with valid credentials.
type Identity struct {
	Claims  map[string]any    `json:"claims,omitempty" doc:"Claims of the client's token, for JWT and OIDC logins."`
	Headers map[string]string `json:"headers,omitempty" doc:"Identity headers that the logins set for the client."`

	SubjectAltNames []string `json:"subjectAltNames,omitzero" yaml:"subjectAltNames" doc:"Names in the client's certificate. By default, it has a name that the listener admits."`
}

// Expectation describes a result. Empty fields are not compared.
type Expectation struct {
	Route      string             `json:"route,omitempty" doc:"Object whose route matches the request, as KIND/NAMESPACE/NAME."`
	Backend    string             `json:"backend,omitempty" doc:"Backend that receives all requests, as SERVICE.NAMESPACE:PORT or HOST:PORT."`
	Backends   map[string]float64 `json:"backends,omitempty" doc:"Percentage of the requests that each backend of a traffic split receives."`
	Path       string             `json:"path,omitempty" doc:"Path that the backend receives. The query is compared only if this has one."`
	Status     uint32             `json:"status,omitempty" doc:"Status of a response that the gateway sends itself."`
	Location   string             `json:"location,omitempty" doc:"URL to which the gateway redirects."`
	RejectedBy string             `json:"rejectedBy,omitempty" yaml:"rejectedBy" doc:"Guard that rejects the request, as in the access log's rejection.guard, or clientCertificate." oneof:"addresses restrictedPaths jwt oidc apiKey basicAuth externalAuth authorization localRateLimit globalRateLimit bodyLimit custom authService script pathTraversal finalRouteCheck closed clientCertificate"`

	AuthRequest string `json:"authRequest,omitempty" yaml:"authRequest" doc:"Last call to the HTTP server of an externalAuth guard, as METHOD HOST/PATH."`
}

// Schema returns the JSON Schema of a test file.
func Schema() schema.Schema {
	property := func(s schema.Schema, name string) schema.Schema {
		return s["properties"].(schema.Schema)[name].(schema.Schema)
	}
	file := schema.Of(reflect.TypeFor[document]())
	test := property(file, "tests")["items"].(schema.Schema)
	request, expect := property(test, "request"), property(test, "expect")
	identity := property(request, "as")
	for _, object := range []schema.Schema{file, test, request, expect, identity} {
		object["additionalProperties"] = false
	}
	for _, headers := range []schema.Schema{property(request, "headers"), property(identity, "headers")} {
		headers["additionalProperties"] = schema.Schema{"type": []string{"string", "number", "boolean"}}
	}
	file["required"], test["required"], request["required"] = []string{"tests"}, []string{"request", "expect"}, []string{"url"}
	expect["minProperties"] = 1
	for _, status := range []schema.Schema{property(expect, "status"), property(request, "authStatus")} {
		maps.Copy(status, schema.Schema{"type": "integer", "minimum": minStatus, "maximum": maxStatus})
	}
	return file
}

const minStatus, maxStatus = 100, 599

// headerLines returns the headers as "name: value", sorted.
func (r *Request) headerLines() (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(r.Headers)) {
		lines = append(lines, name+": "+r.Headers[name])
	}
	return lines
}

// Parse validates the request. headers are further lines of the form "name: value", which can repeat a name.
func (r *Request) Parse(headers ...string) (simulator.Request, error) {
	parsed, err := simulator.ParseRequest(r.Method, r.URL, append(r.headerLines(), headers...))
	if err != nil {
		return parsed, err
	}
	if r.ClientAddress != "" {
		address, err := netip.ParseAddr(r.ClientAddress)
		if err != nil {
			return parsed, fmt.Errorf("client address %q is not a valid IP address, such as 192.0.2.7", r.ClientAddress)
		}
		parsed.Client = address.Unmap().WithZone("").String()
	}
	isFinalStatus := r.AuthStatus >= 200 && r.AuthStatus <= maxStatus
	if r.AuthStatus != 0 && !isFinalStatus {
		return parsed, fmt.Errorf("auth status %d must be from 200 to %d", r.AuthStatus, maxStatus)
	}
	if _, err := json.Marshal(r.As); err != nil {
		return parsed, errors.New("the claims are not valid JSON: write each key as a string")
	}
	return parsed, nil
}

// explainArguments returns the flags and arguments with which `chancery explain` traces the request.
func (r *Request) explainArguments() (words []string) {
	if r.Gateway != "" {
		words = append(words, "--gateway", r.Gateway)
	}
	if r.ClientAddress != "" {
		words = append(words, "--client-address", r.ClientAddress)
	}
	if r.As != nil {
		words = append(words, "--as", flowYAML(r.As))
	}
	if r.AuthStatus != 0 {
		words = append(words, "--auth-status", fmt.Sprint(r.AuthStatus))
	}
	words = append(words, "--", r.method(), r.URL)
	for _, line := range r.headerLines() {
		words = append(words, "-H", line)
	}
	return words
}

func (r *Request) method() string {
	if r.Method == "" {
		return "GET"
	}
	return r.Method
}

func (e *Expectation) isEmpty() bool { return reflect.ValueOf(*e).IsZero() }

// validate reports the values that no result can have.
func (e *Expectation) validate() error {
	if e.isEmpty() {
		return errors.New("expect is empty; set route, backend, backends, path, status, location, authRequest or rejectedBy")
	}
	if e.Route != "" && strings.Count(e.Route, "/") != 2 {
		return fmt.Errorf("expect.route %q must be KIND/NAMESPACE/NAME, such as HTTPRoute/shop/web", e.Route)
	}
	if e.Backends != nil && len(e.Backends) == 0 {
		return errors.New("expect.backends is empty; map each backend to its percentage")
	}
	return nil
}
