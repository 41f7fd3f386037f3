package wasmoutput

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"regexp"
	"strconv"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
)

var (
	positionInError = regexp.MustCompile(`^(?:syntax error )?\(line 1:(\d+)\): `)
	// valueInError matches the messages that end with a written value, which can be a credential. That of an enum is not among them.
	valueInError = regexp.MustCompile(`(?s)^(unexpected token|invalid google\.protobuf\.\w+ value|invalid value for (?:string|bytes|bool|double|float|\w+(?:32|64)) field \w+):? .*`)
)

// describeError replaces the position in an error of protojson by the path of the field, and removes the field's value.
func describeError(err error, text []byte) error {
	message := wire.ErrorText(err)
	found := positionInError.FindStringSubmatch(message)
	if found == nil {
		return errors.New(message)
	}
	message = valueInError.ReplaceAllString(message[len(found[0]):], "$1")
	if message == "unexpected token" {
		message = "the value has the wrong type"
	}
	column, _ := strconv.Atoi(found[1]) // The pattern has only digits.
	return errors.New(pathAt(text, column) + ": " + message)
}

// pathAt returns the JSON pointer of the token at a column, which counts characters from 1.
func pathAt(text []byte, column int) string {
	characters := bytes.Runes(text)
	offset := int64(len(string(characters[:min(column, len(characters))])))
	decoder := jsontext.NewDecoder(bytes.NewReader(text))
	for decoder.InputOffset() < offset {
		if _, err := decoder.ReadToken(); err != nil {
			break
		}
	}
	return string(decoder.StackPointer())
}
