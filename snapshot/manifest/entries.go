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
	mayExceed := len(document) > 2*maxEntries // Each entry has a value and a separator.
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
	for line := range bytes.FieldsFuncSeq(document, isLineBreak) {
		content := bytes.TrimLeft(line, " ")
		indent := len(line) - len(content)
		content = bytes.TrimSpace(content)
		isInBlockScalar := headerIndent != none && indent > headerIndent
		if isInBlockScalar || len(content) == 0 || content[0] == '#' {
			continue
		}
		headerIndent = none
		if bytes.ContainsAny(content, "|>") && blockScalarHeader.Match(content) {
			headerIndent = indent + keyOffset(content)
		}
		entries += max(unquotedCommas(content), 1)
	}
	return entries
}

// keyOffset returns the position of the key in a line such as "- script: |". The item's further keys are indented as far, so they are
// not a part of the block scalar. It returns 0 for "- |".
func keyOffset(line []byte) int {
	key := bytes.TrimLeft(line, "- ")
	if key[0] == '|' || key[0] == '>' {
		return 0
	}
	return len(line) - len(key)
}

// isLineBreak has the characters at which the parser ends a line.
func isLineBreak(r rune) bool {
	return r == '\n' || r == '\r' || r == '\u0085' || r == '\u2028' || r == '\u2029'
}

// unquotedCommas counts the commas outside the quoted values that start and end in the line.
func unquotedCommas(line []byte) (commas int) {
	atValue := true // A quote opens only at the start of a value, and so not in [it's, 1, 2].
	for i := 0; i < len(line); i++ {
		endsWord := i+1 == len(line) || isSpace(line[i+1])
		switch c := line[i]; c {
		case ' ', '\t':
		case ',':
			commas++
			atValue = true
		case '[', '{':
			atValue = true
		case ':':
			atValue = atValue || endsWord
		case '-', '?':
			atValue = atValue && endsWord
		case '&', '!': // An anchor or a tag comes before its value.
			if atValue {
				i += len(nodeProperty.Find(line[i:])) - 1
			}
		case '"', '\'':
			if atValue { // It stays set, because the quoted text can go on, as in 'it''s' and {"a":"b"}.
				i += closingQuote(line[i:])
			}
		default:
			atValue = false
		}
	}
	return commas
}

var nodeProperty = regexp.MustCompile(`^[&!][^\s,\[{]*`)

// closingQuote returns the index of the quote that closes the one at the start of the text, or 0 if there is none.
func closingQuote(text []byte) int {
	quote := text[0]
	for i := 1; i < len(text); i++ {
		switch {
		case text[i] == quote:
			return i
		case text[i] == '\\' && quote == '"':
			i++
		}
	}
	return 0
}
