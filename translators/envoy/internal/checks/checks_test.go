package checks

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// errorText returns one line for each error.
func errorText(f Errors) string {
	var lines []string
	for _, e := range f {
		lines = append(lines, strings.TrimPrefix(e.Path+": "+e.Message, ": "))
	}
	return strings.Join(lines, "\n")
}

// checkErrors runs a check on each input, and compares its errors with the input's value in want.
func checkErrors(t *testing.T, check func(input string, f *Errors), want map[string]string) {
	t.Helper()
	for input, text := range want {
		t.Run(fmt.Sprintf("%.50s", input), func(t *testing.T) {
			t.Parallel()
			var f Errors
			check(input, &f)
			if got := errorText(f); got != text {
				t.Errorf("got %q, want %q", got, text)
			}
		})
	}
}

func TestDomainHasAtMostOneWildcardAtAnEnd(t *testing.T) {
	t.Parallel()
	checkErrors(t, func(domain string, f *Errors) { Domain("", domain, f) }, map[string]string{
		"*":        "",
		"*.a.test": "",
		"a.*":      "",
		"a.*.test": `the * in "a.*.test" must be first or last; Envoy would match it literally`,
		"*.a.*":    `the * in "*.a.*" must be first or last; Envoy would match it literally`,
	})
}

func TestHeaderNameMustBeAModifiableToken(t *testing.T) {
	t.Parallel()
	checkErrors(t, func(name string, f *Errors) { HeaderName("", name, f) }, map[string]string{
		"x-a":   "",
		":path": `Envoy does not allow modifying the header ":path"`,
		"Host":  `Envoy does not allow modifying the header "Host"`,
		"x a":   `"x a" is not a valid header name`,
	})
}

func TestHeaderValueLimitsBothLengthsAndLineBreaks(t *testing.T) {
	t.Parallel()
	longest := strings.Repeat("a", 16384)
	checkErrors(t, func(header string, f *Errors) {
		name, value, _ := strings.Cut(header, "=")
		HeaderValue("", &ir.HeaderValue{Name: name, Value: value}, f)
	}, map[string]string{
		longest + "=" + longest: "",
		longest + "a=1":         `header "` + longest[:40] + `" is longer than 16384 bytes`,
		"x=" + longest + "a":    `header "x" is longer than 16384 bytes`,
		"x=a\nb":                `the value of header "x" has a zero byte or a line break`,
	})
}

func TestSubstitutionRefersOnlyToGroupsOfItsPattern(t *testing.T) {
	t.Parallel()
	checkErrors(t, func(text string, f *Errors) {
		Substitution("rewrite", &ir.RegexRewrite{Pattern: "(a)", Substitution: text}, f)
	}, map[string]string{
		`\0\1`: "",
		`\\2`:  "",
		`a\`:   "rewrite.substitution: the text ends in a single backslash",
		`\.`:   `rewrite.substitution: \. is not a valid group reference`,
		`\n`:   `rewrite.substitution: \n is not a valid group reference`,
		`\2`:   `rewrite.substitution: \2 is referenced, but the pattern has 1 groups`,
	})
}

func TestFormatRejectsUnclosedCommands(t *testing.T) {
	t.Parallel()
	checkErrors(t, func(value string, f *Errors) { Format("", value, f) }, map[string]string{
		"100%%":                               "",
		"%DOWNSTREAM_PEER_FINGERPRINT_256%":   "",
		"%REQ(a):10%":                         "",
		"%CEL(size(request.path) > size(a))%": "",
		"a%PROTOCOL":                          `the value has no valid command at position 1`,
		"%REQ(a):10":                          `the value has no valid command at position 0`,
		"%REQ(a)":                             `the value has no valid command at position 0`,
		"%REQ(a%":                             `the value has no valid command at position 0`,
		"%(a)%":                               `the value has no valid command at position 0`,
		"%A b":                                `the value has no valid command at position 0`,
	})
}

func TestSnakeCaseKeepsMapKeys(t *testing.T) {
	t.Parallel()
	if got, want := snakeCase("Http2FilterConfig[X-Name]"), "http2_filter_config[X-Name]"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestProgramSizesCoverEachRegularExpressionOfARoute(t *testing.T) {
	t.Parallel()
	const large, tooLarge = "a{10}", ": it needs at least 11 instructions, and the limit is 10"
	regex, exact := []ir.ValueMatch{{Kind: ir.ValueRegex, Value: large}}, []ir.ValueMatch{{Kind: ir.ValueExact, Value: large}}
	for want, r := range map[string]ir.Route{
		"":                                    {Match: ir.Match{PathKind: ir.PathExact, Path: large, Headers: exact, Query: exact}},
		"match.safe_regex" + tooLarge:         {Match: ir.Match{PathKind: ir.PathRegex, Path: "abcdefghi[j]"}},
		"match.headers.safe_regex" + tooLarge: {Match: ir.Match{Headers: regex}},
		"match.query_parameters.safe_regex" + tooLarge: {Match: ir.Match{Query: regex}},
		"cors.allow_origin_string_match" + tooLarge:    {CORS: &ir.CORS{OriginRegex: []string{large}}},
	} {
		var f Errors
		ProgramSizes(&r, 10, &f)
		if got := errorText(f); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
