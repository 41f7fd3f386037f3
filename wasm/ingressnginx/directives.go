package main

import (
	"errors"
	"strings"
)

// directive is a statement of nginx's configuration language. block is nil unless it has braces.
type directive struct {
	name  string
	args  []string
	block []directive
	// contentType is set on a return by withReturnSettings.
	contentType string
	// isEmptied is set on a location from which withoutHarmless has removed every directive.
	isEmptied bool
}

const maxDepth = 4

var errSyntax = errors.New("has a syntax error, such as a missing semicolon, brace or quote")

// parseBlock reads directives up to a closing brace or, at depth 0, up to the end of the text.
func parseBlock(text string, depth int) (block []directive, rest string, err error) {
	block = []directive{}
	var words []string
	for {
		switch text = strings.TrimLeft(text, " \t\r\n"); {
		case text == "" || text[0] == '}':
			if len(words) > 0 || (text == "") != (depth == 0) {
				return nil, "", errSyntax
			}
			return block, strings.TrimPrefix(text, "}"), nil
		case text[0] == '#':
			_, text, _ = strings.Cut(text, "\n")
		case text[0] == ';' || text[0] == '{':
			if len(words) == 0 || depth > maxDepth {
				return nil, "", errSyntax
			}
			d, opens := directive{name: words[0], args: words[1:]}, text[0] == '{'
			if text = text[1:]; opens {
				if d.block, text, err = parseBlock(text, depth+1); err != nil {
					return nil, "", err
				}
			}
			block, words = append(block, d), nil
		default:
			var word string
			word, text = cutWord(text)
			words = append(words, word)
		}
	}
}

var unescape = strings.NewReplacer(`\"`, `"`, `\'`, `'`, `\\`, `\`, `\n`, "\n", `\r`, "\r", `\t`, "\t")

// cutWord splits the text after its first word, which may be quoted.
func cutWord(text string) (word, rest string) {
	ends, quotes := " \t\r\n;{", 0
	if text[0] == '"' || text[0] == '\'' {
		ends, quotes = text[:1], 1
	}
	for i := quotes; i < len(text); i++ {
		if text[i] == '\\' || strings.HasPrefix(text[i:], "${") {
			i++
		} else if strings.IndexByte(ends, text[i]) >= 0 {
			return unescape.Replace(text[quotes:i]), text[i+quotes:]
		}
	}
	return text, ""
}
