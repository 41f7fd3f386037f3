package jsonscan

import (
	"slices"
	"testing"
)

func TestEach(t *testing.T) {
	for text, want := range map[string][]string{
		`{}`: nil, ` [ ] `: nil, ``: nil,
		` { "a" : 1 , "b\\":[{"}":"\"]"},2],"c":null} `: {`"a"1`, `"b\\"[{"}":"\"]"},2]`, `"c"null`},
		`[-1.5e3,"",true ,[],{}]`:                       {`-1.5e3`, `""`, `true`, `[]`, `{}`},
	} {
		var got []string
		Each([]byte(text), func(name []byte, start, end int) bool {
			got = append(got, string(name)+text[start:end])
			return true
		})
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
		for cut := range len(text) { // truncated text must neither panic nor loop
			Each([]byte(text[:cut]), func(_ []byte, start, end int) bool { return text[:cut][start:end] != "" })
		}
	}
}
