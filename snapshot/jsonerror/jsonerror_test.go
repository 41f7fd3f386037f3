package jsonerror

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"fmt"
	"io"
	"testing"
)

func TestExplain(t *testing.T) {
	type mode string
	var into struct {
		Spec struct {
			Mode  *mode    `json:"mode"`
			Port  uint16   `json:"port"`
			Tries int      `json:"tries"`
			Hosts []string `json:"hosts"`
		} `json:"spec"`
	}
	for input, want := range map[string]string{
		`[]`:                        "expected an object, found a list",
		`{"spec": {"mode": true}}`:  "spec.mode: expected a string, found a boolean",
		`{"spec": {"tries": "3"}}`:  "spec.tries: expected an integer, found a string",
		`{"spec": {"hosts": {}}}`:   "spec.hosts: expected a list, found an object",
		`{"spec": {"port": 70000}}`: "spec.port: expected a non-negative integer, found a number that is fractional or out of range",
		`{}`:                        "<nil>",
	} {
		for i, err := range []error{json.Unmarshal([]byte(input), &into), jsonv2.Unmarshal([]byte(input), &into)} {
			if got := fmt.Sprint(Explain(err)); got != want {
				t.Errorf("version %d, %s: got %q, want %q", i+1, input, got, want)
			}
		}
	}
	err := jsonv2.Unmarshal([]byte(`{"spec": {"prot": 1}}`), &into, jsonv2.RejectUnknownMembers(true))
	if got := fmt.Sprint(Explain(err)); got != "spec.prot: unknown field; the fields are hosts, mode, port, tries" {
		t.Errorf("unknown field: got %q", got)
	}
	if got := Explain(io.EOF); got != io.EOF {
		t.Errorf("an unrelated error became %v", got)
	}
}
