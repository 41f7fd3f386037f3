package api

import (
	"encoding/json/jsontext"
	"strconv"
	"testing"
)

func TestHelpForAStringInPlaceOfAList(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		text, expected string
		isPrivate      bool
		want           string
	}{
		"commas":             {"a, b,c,", "a list of strings", false, `write it as a list: ["a", "b", "c"]`},
		"regular expression": {"a{1,3}", "a list of strings", false, `write it as a list: ["a{1,3}"]`},
		"private value":      {"a,b", "a list of strings", true, "write it as a list, with one entry for each value"},
		"numbers":            {"502, 503", "a list", false, "write it as a list: [502, 503]"},
		"objects":            {"web", "a list", false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := listHelp(jsontext.Value(strconv.Quote(c.text)), c.expected, c.isPrivate); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestHelpForAStringInPlaceOfAnInteger(t *testing.T) {
	t.Parallel()
	const inBytes = "write the number of bytes without a unit: "
	for name, c := range map[string]struct{ path, text, want string }{
		"Kubernetes quantity": {"spec.bodyLimit.maxBytes", "10Mi", inBytes + "10485760"},
		"nginx size":          {"spec.retry.maxBodyBytes", "64k", inBytes + "65536"},
		"fraction":            {"spec.include_body.max_bytes", "1.5 GiB", inBytes + "1610612736"},
		"duration":            {"spec.timeout_ms", "10m", ""},
		"entry with commas":   {"spec.retry.codes[0]", "502,503", "write it without quotes: 502,503"},
		"thousands":           {"spec.bodyLimit.maxBytes", "1,000", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := integerHelp(jsontext.Value(strconv.Quote(c.text)), c.path); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
