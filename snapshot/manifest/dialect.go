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
		if c := value[at]; c == '"' || c == '-' || isDigit(c) { // a string is skipped as a whole, because it can contain digits
			end = jsonscan.ValueEnd(value, at)
		}
		token := value[at:end]
		if isFloat := len(token) > 1 && token[0] != '"' && bytes.ContainsAny(token, ".eE"); isFloat {
			n, kind, ok := resolveNumber(nil, string(token))
			if isWhole := ok && kind == kindFloat && !bytes.ContainsAny(n, ".e"); isWhole {
				token = n
			}
		}
		out = append(out, token...)
		at = end
	}
	return out
}

// attachWarnings adds the warnings of a YAML document that starts at line to the documents made from it. In a List, a warning
// belongs to the last item that starts at or before its line.
func attachWarnings(docs []Document, line int, warnings []problem) {
	for _, p := range warnings {
		at := line + p.line
		for i := len(docs) - 1; i >= 0; i-- {
			if d := &docs[i]; i == 0 || d.Position.Line <= at {
				d.Warnings = append(d.Warnings, snapshot.Diagnostic{
					Severity: snapshot.Warning,
					Code:     p.code,
					Position: snapshot.Position{File: d.Position.File, Line: at},
					Message:  p.message,
					Help:     p.help,
				})
				break
			}
		}
	}
}
