package manifest

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
)

// maxEntries is the greatest number of list items and mapping entries in a YAML document. Its syntax tree
// takes about 200 bytes for each value, although "1," has only two.
const maxEntries = 2_000_000

// CheckEntries returns an error if a document of a YAML stream has too many entries. Call it before parsing all of the stream.
func CheckEntries(text []byte) (err error) {
	split(text, func(_ int, document []byte) {
		if p := checkEntries(document); p != nil {
			err = errors.New(p.message)
		}
	})
	return err
}

func checkEntries(document []byte) *problem {
	mayExceed := bytes.Count(document, []byte(","))+bytes.Count(document, []byte("\n")) > maxEntries
	if !mayExceed || estimateEntries(document) <= maxEntries {
		return nil
	}
	message := fmt.Sprintf("the document has more than %d list items and mapping entries, which is the limit", maxEntries)
	return &problem{code: TooBig, message: message, help: "split the document"}
}

// blockScalarHeader matches the end of a line such as "script: |-".
var blockScalarHeader = regexp.MustCompile(`(^|\s)[|>][-+\d]*\s*(#.*)?\s*$`)

// estimateEntries counts the commas of each line, and at least one entry. It skips quoted text and block scalars, because an embedded
// file is only one value.
func estimateEntries(document []byte) (entries int) {
	const none = -1
	headerIndent := none // of the line that has started the current block scalar
	for line := range bytes.Lines(document) {
		content := bytes.TrimLeft(line, " ")
		indent := len(line) - len(content)
		content = bytes.TrimSpace(content)
		isInBlockScalar := headerIndent != none && indent > headerIndent
		if isInBlockScalar || len(content) == 0 || content[0] == '#' {
			continue
		}
		headerIndent = none
		if bytes.ContainsAny(content, "|>") && blockScalarHeader.Match(content) {
			headerIndent = indent
		}
		entries += max(unquotedCommas(content), 1)
	}
	return entries
}

func unquotedCommas(line []byte) (commas int) {
	var quote byte // 0 outside quotes
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case quote == '"' && c == '\\':
			i++
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0:
		case c == '"', c == '\'':
			quote = c
		case c == ',':
			commas++
		}
	}
	return commas
}
