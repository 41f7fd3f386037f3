package accesslog

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"regexp"
	"strings"
)

// This file removes the parts that kubectl, container runtimes and log stores add to a line.

// maxWrappers allows for a CRI line in the output of logcli, in an envelope.
const maxWrappers = 8

var errPartialLine = errors.New("the container runtime has split the line; export the log with a tool that joins its parts")

// labels matches those of logcli, such as {pod="gateway-1", stream="stdout"}.
var labels = regexp.MustCompile(`^\{(\w+="(\\.|[^"\\])*"(, )?)*\}`)

// unwrap removes a JSON envelope, logcli's labels, or one word of a prefix, such as a time or a pod's name.
func unwrap(text string) (string, error) {
	if strings.HasPrefix(text, "stdout P ") {
		return "", errPartialLine
	}
	if !strings.HasPrefix(text, "{") {
		word, rest, _ := strings.Cut(text, " ")
		if rest == "" || strings.ContainsAny(word, `",`) || address(word) != "" { // These belong to an access log of another format.
			return "", errOtherLine
		}
		return rest, nil
	}
	if prefix := labels.FindString(text); prefix != "" {
		return text[len(prefix):], nil
	}
	var envelope struct {
		Log     scalar `json:"log"`
		Message scalar `json:"message"`
		Line    scalar `json:"line"`
	}
	if json.Unmarshal([]byte(text), &envelope, jsontext.AllowInvalidUTF8(true)) != nil {
		return "", errOtherLine
	}
	return cmp.Or(envelope.Log.text, envelope.Message.text, envelope.Line.text), nil
}
