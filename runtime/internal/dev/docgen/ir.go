package docgen

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/invopop/jsonschema"
)

const irIntroduction = "The intermediate representation (IR) is the configuration between the route APIs and Envoy. `chancery compile --emit ir` prints a\n" +
	"[Program](#program), and [schema.json](../../translators/ir/schema.json) is its JSON Schema.\n\n" +
	"A [Wasm module](../../wasm/abi/README.md) of phase `ir` edits a [VirtualHost](#virtualhost), [Listener](#listener) or [Cluster](#cluster). Phases `lower` and `attach`\n" +
	"use a [Route](#route), whose guards are [Features](#feature). Fields in bold are always present in Chancery's output."

// IR returns the page of the intermediate representation, given its JSON Schema.
func IR(schema []byte) (string, error) {
	var program jsonschema.Schema
	if err := json.Unmarshal(schema, &program); err != nil {
		return "", fmt.Errorf("decoding the schema of the IR: %w", err)
	}
	p := newPage("Intermediate representation", irIntroduction)
	p.irNode("Program", &program)
	for _, name := range slices.Sorted(maps.Keys(program.Definitions)) {
		p.irNode(name, program.Definitions[name])
	}
	return p.String(), nil
}

func (p *page) irNode(name string, node *jsonschema.Schema) {
	p.block("## %s", strings.TrimSpace(name+"\n\n"+prose(node.Description)))
	if node.Properties == nil {
		return
	}
	var rows []fieldRow
	for field := node.Properties.Oldest(); field != nil; field = field.Next() {
		label := code(field.Key)
		if slices.Contains(node.Required, field.Key) {
			label = "**" + label + "**"
		}
		rows = append(rows, fieldRow{label, irType(field.Value), describe(field.Key, field.Value.Description)})
	}
	p.fieldTable(rows)
}

func irType(s *jsonschema.Schema) string {
	switch {
	case s.Ref != "":
		name := path.Base(s.Ref)
		return fmt.Sprintf("[%s](#%s)", name, strings.ToLower(name))
	case s.Items != nil:
		return "list of " + irType(s.Items)
	case s.AdditionalProperties != nil:
		return "map of " + irType(s.AdditionalProperties)
	}
	var values []string
	for _, value := range s.Examples {
		values = append(values, fmt.Sprint(value))
	}
	return cmp.Or(code(values...), s.Type, "any")
}
