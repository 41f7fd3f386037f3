package httptext

import (
	"strings"
	"testing"
)

func TestChecksNameTheMistake(t *testing.T) {
	t.Parallel()
	label := strings.Repeat("a", 63)
	for _, c := range []struct {
		name       string
		check      func(string) error
		text, want string
	}{
		{"escaped percent sign", CheckFormat, "100%%", ""},
		{"single percent sign", CheckFormat, "50%", `"%" does not start a command operator; write a literal percent sign as %%`},
		{"end after the name", CheckFormat, "%PROTOCOL", `command "%PROTOCOL" lacks its closing %`},
		{"text after the name", CheckFormat, "%PROTOCOL a", `command "%PROTOCOL a" lacks its closing %`},
		{"long command", CheckFormat, "%REQ(" + label, `command "%REQ(` + label[:25] + `..." lacks its ')'`},
		{"no length", CheckFormat, "%REQ(A):%", `command "%REQ(A):%": expected a maximum length after ':'`},
		{"unknown command", CheckFormat, "%NONE%", "unknown Envoy command operator %NONE%"},
		{"no argument", CheckFormat, "%REQ()%", "command %REQ% needs an argument in parentheses"},
		{"empty header name", CheckHeaderName, "", "a header name is missing"},
		{"pseudo-header", CheckHeaderName, ":path", `header ":path" cannot be changed here`},
		{"Host", CheckHeaderName, "Host", `header "Host" cannot be changed here`},
		{"only a colon", CheckMatchName, ":", "a header name is missing"},
		{"tab in a value", CheckHeaderText, "a\tb", ""},
		{"DEL in a value", CheckHeaderText, "a\x7f", `control character '\x7f' in a header value`},
		{"characters of a host", CheckHostname, "Az_0-9." + label, ""},
		{"empty host", CheckHostname, "", "invalid host: the host is empty"},
		{"long host", CheckHostname, strings.Repeat("a.", 126) + "aa", "invalid host: longer than 253 characters"},
		{"empty label", CheckHostname, "a..b", `invalid host: "a..b" has an empty label`},
		{"long label", CheckHostname, label + "a", `invalid host: a label of "` + label + `a" is longer than 63 characters`},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			got := ""
			if err := c.check(c.text); err != nil {
				got = err.Error()
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
