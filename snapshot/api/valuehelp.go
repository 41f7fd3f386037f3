package api

import (
	"encoding/json/jsontext"
	"regexp"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/api/internal/jsonobject"
)

var (
	// integers matches "502" and "502, 503".
	integers = regexp.MustCompile(`^\d+(\s*,\s*\d+)*$`)
	// sizeField matches the fields that count bytes. In another field, "10m" is more likely a duration.
	sizeField = regexp.MustCompile(`(Bytes|_bytes|\.maxSize)$`)
	// sizeWithUnit matches the sizes of Kubernetes and nginx, such as 10Mi and 10m.
	sizeWithUnit = regexp.MustCompile(`^(\d{1,6}(?:\.\d+)?) ?([kmg])i?b?$`)
	bytesOfUnit  = map[string]float64{"k": 1 << 10, "m": 1 << 20, "g": 1 << 30}
)

// listHelp returns the help for a string in place of a list, or "". It does not repeat a private or long value.
func listHelp(v jsontext.Value, expected string, isPrivate bool) string {
	const maxLength = 500
	text, _ := jsonobject.Text(v) // The caller has checked the kind.
	hasStrings := expected == "a list of strings"
	switch {
	case !hasStrings && !integers.MatchString(text):
		return ""
	case isPrivate || len(text) > maxLength:
		return "write it as a list, with one entry for each value"
	case !hasStrings:
		return "write it as a list: [" + text + "]"
	case strings.ContainsAny(text, "{="): // The commas of a{1,3} and CN=a,O=b are a part of one value.
		return "write it as a list: [" + string(v) + "]"
	}
	var entries []string
	for entry := range strings.SplitSeq(strings.TrimRight(text, ", \n"), ",") {
		entries = append(entries, strconv.Quote(strings.TrimSpace(entry)))
	}
	return "write it as a list: [" + strings.Join(entries, ", ") + "]"
}

// integerHelp returns the help for a string in place of an integer, or "".
func integerHelp(v jsontext.Value, path string) string {
	text, _ := jsonobject.Text(v) // The caller has checked the kind.
	_, err := strconv.ParseInt(text, 10, 64)
	isEntryWithSeveralNumbers := strings.HasSuffix(path, "]") && integers.MatchString(text)
	if err == nil || isEntryWithSeveralNumbers {
		return "write it without quotes: " + text
	}
	size := sizeWithUnit.FindStringSubmatch(strings.ToLower(text))
	if size == nil || !sizeField.MatchString(path) {
		return ""
	}
	count, _ := strconv.ParseFloat(size[1], 64) // The pattern admits only numbers.
	return "write the number of bytes without a unit: " + strconv.FormatInt(int64(count*bytesOfUnit[size[2]]), 10)
}
