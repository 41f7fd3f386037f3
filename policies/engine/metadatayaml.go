package engine

import (
	"bytes"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// checkMetadataExpansion applies the YAML expansion limit to the METADATA comments of a Rego module, before OPA expands
// them. A block extends from a METADATA line over the following comments in the first column.
func checkMetadataExpansion(m *Module) error {
	mayHaveAliases := bytes.Contains(m.Text, []byte("&")) && bytes.Contains(m.Text, []byte("*"))
	if !mayHaveAliases {
		return nil
	}
	// Syntax errors are reported by the parse that follows.
	parser := ast.NewParser().WithReader(bytes.NewReader(m.Text)).WithRegoVersion(m.RegoVersion()).WithCapabilities(TestCapabilities())
	_, comments, _ := parser.Parse()
	for i, first := range comments {
		if !ast.IsMetadataComment(first) {
			continue
		}
		var block []byte
		for n, c := range comments[i+1:] {
			continuesBlock := c.Location.Col == 1 && c.Location.Row == first.Location.Row+n+1
			if !continuesBlock || ast.IsMetadataComment(c) {
				break
			}
			block = append(block, bytes.TrimPrefix(c.Text, []byte(" "))...)
			block = append(block, '\n')
		}
		if err := manifest.CheckExpansion(block); err != nil {
			return err
		}
	}
	return nil
}
