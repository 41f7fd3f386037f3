package manifest

import (
	"bytes"
	"fmt"
	"unicode"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
)

// sniffSize is the number of bytes in which kubectl looks for the "{" that makes a file a stream of JSON values.
const sniffSize = 4096

// kubectlReader follows a file as kubectl's decoder does (YAMLOrJSONDecoder in k8s.io/apimachinery), to find the values that kubectl
// does not apply. That decoder splits YAML only at "---", and reads only the first value of each part. Argo CD and Flux use it too.
type kubectlReader struct {
	// isJSON is set while kubectl reads a stream of JSON values, and jsonValues counts those.
	isJSON     bool
	jsonValues int
	// obstacle is the reason why kubectl does not apply the next value, or "".
	obstacle string
}

// newKubectlReader returns the reader for a file that starts with head.
func newKubectlReader(head []byte) kubectlReader {
	head = bytes.TrimLeftFunc(head[:min(len(head), sniffSize)], unicode.IsSpace)
	return kubectlReader{isJSON: bytes.HasPrefix(head, []byte("{"))}
}

// marker reads a line that starts with a document marker.
func (k *kubectlReader) marker(line []byte) {
	k.isJSON = false
	switch rest := bytes.TrimSpace(line[3:]); {
	case k.jsonValues > 1: // kubectl switches to YAML only after the first value.
		k.obstacle = "it follows a document marker in a file that starts with several JSON values"
	case line[0] == '.':
		k.obstacle = `it follows "..." instead of "---"`
	case len(rest) > 0 && rest[0] != '#':
		k.obstacle = `it starts on the line of its "---"`
	default:
		k.obstacle = ""
	}
}

// value reads a top-level value, and returns the reason why kubectl does not apply it, or "".
func (k *kubectlReader) value() (obstacle string) {
	obstacle = k.obstacle
	if k.isJSON {
		k.jsonValues++
	} else if obstacle == "" {
		k.obstacle = `it follows another value without "---"`
	}
	return obstacle
}

// reportUnapplied adds a warning to each Kubernetes object among the documents.
func reportUnapplied(docs []Document, obstacle string) {
	for i := range docs {
		d := &docs[i]
		kind := stringAt(d.JSON, "kind")
		if kind == "" || member(d.JSON, "apiVersion") == nil { // such as the settings of another program
			continue
		}
		name := stringAt(member(d.JSON, "metadata"), "name")
		d.IsStandalone = false
		d.Warnings = append(d.Warnings, snapshot.Diagnostic{
			Severity: snapshot.Warning,
			Code:     NotApplied,
			Position: d.Position,
			Message:  fmt.Sprintf("kubectl does not apply %s %q, because %s", abbreviate.Text(kind, 64), abbreviate.Text(name, 253), obstacle),
			Help:     `put a line with only "---" before each object`,
		})
	}
}

// member returns a member of a checked JSON value, in any spelling of its key. It returns nil unless the value is an object with that key.
func member(object []byte, name string) []byte {
	if !bytes.HasPrefix(object, []byte("{")) {
		return nil
	}
	for key, at := range fields(object) {
		if unescape(key) == name {
			return object[at.start:at.end]
		}
	}
	return nil
}

// stringAt is like member, and returns "" unless the value is a string.
func stringAt(object []byte, name string) string {
	if value := member(object, name); bytes.HasPrefix(value, []byte(`"`)) {
		return unescape(value)
	}
	return ""
}

// mayHaveKey is false only if no key of the JSON text is the quoted name. kubectl also reads "\u0069tems" as "items".
func mayHaveKey(text []byte, quoted string) bool {
	return bytes.Contains(text, []byte(quoted)) || bytes.Contains(text, []byte(`\u00`))
}
