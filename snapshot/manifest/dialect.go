package manifest

import (
	"bytes"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/internal/jsonscan"
)

// dialect selects the rules for YAML that different programs read differently.
type dialect uint8

const (
	// manifestDialect follows kubectl, but rejects duplicate keys.
	manifestDialect dialect = iota
	// annotationDialect follows Emissary: like kubectl, and the last of duplicate keys is used.
	annotationDialect
)

// wholeNumbers rewrites numbers such as 12000.0 and 1.2e4 in valid JSON as integers, as kubectl does by decoding and
// encoding an object.
func wholeNumbers(value []byte) []byte {
	out := make([]byte, 0, len(value))
	for at := 0; at < len(value); {
		end := at + 1
		if c := value[at]; c == '"' || c == '-' || c >= '0' && c <= '9' {
			end = jsonscan.ValueEnd(value, at)
		}
		token := value[at:end]
		if len(token) > 1 && token[0] != '"' && bytes.ContainsAny(token, ".eE") {
			if n, kind, ok := number(nil, string(token)); ok && kind == kindFloat && !bytes.ContainsAny(n, ".e") {
				token = n
			}
		}
		out, at = append(out, token...), end
	}
	return out
}

// attach adds the warnings of a YAML document that starts at line to the documents made from it.
func attach(docs []Document, line int, warnings []problem) {
	for _, p := range warnings {
		for i := len(docs) - 1; i >= 0; i-- {
			if d := &docs[i]; i == 0 || d.Position.Line <= line+p.line {
				d.Warnings = append(d.Warnings, snapshot.Diagnostic{Severity: snapshot.Warning, Code: p.code,
					Position: snapshot.Position{File: d.Position.File, Line: line + p.line}, Message: p.message, Help: p.help})
				break
			}
		}
	}
}
