package index

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestValueRejectsExtremeNumbersAndNesting(t *testing.T) {
	t.Parallel()
	const outOfRange = "... is out of range"
	for name, c := range map[string]struct{ text, want string }{
		"exponents":   {"[1e3, 0e0]", "<nil>"},
		"huge":        {"1e999", "number 1e999" + outOfRange},
		"tiny":        {"1e-305", "number 1e-305" + outOfRange},
		"many digits": {strings.Repeat("1", maxDigits+1), "number " + strings.Repeat("1", 20) + outOfRange},
		"deep":        {strings.Repeat("[", maxDepth+2) + strings.Repeat("]", maxDepth+2), "nested more than 1000 deep"},
	} {
		_, err := Value([]byte(c.text))
		testenv.Equal(t, name, fmt.Sprint(err), c.want)
	}
}

func TestDocumentHasPrintsOnlyIfValueCanReadIt(t *testing.T) {
	t.Parallel()
	var fields Fields
	fields.Add(Path{"a"})
	for name, c := range map[string]struct {
		value string
		want  bool
	}{
		"literals":           {"[true, false, 12]", true},
		"exponent in a text": {`"\" 1e9"`, true},
		"many siblings":      {"[" + strings.Repeat("{},[],1,", maxDepth+1) + "1]", true},
		"long indentation":   {strings.Repeat(" ", maxDigits+1) + "1", true},
		"exponent":           {"1e9", false},
		"capital exponent":   {"1E9", false},
		"many digits":        {strings.Repeat("1", maxDigits+1), false},
		"deep lists":         {strings.Repeat("[", maxDepth) + strings.Repeat("]", maxDepth), false},
		"deep objects":       {strings.Repeat(`{"a":`, maxDepth) + "1" + strings.Repeat("}", maxDepth), false},
		"syntax error":       {"[1", false},
	} {
		testenv.Equal(t, name, fields.Prints(NewDocument([]byte(`{"a":`+c.value+"}"))) != nil, c.want)
	}
}

func TestEachWantedFieldHasOnePrint(t *testing.T) {
	t.Parallel()
	var fields Fields
	var places []int
	for _, p := range []Path{{"kind"}, {"spec", "a"}, {"status", "a"}, {"kind"}, {"spec", "a"}} {
		places = append(places, fields.Add(p))
	}
	testenv.Equal(t, "places", places, []int{0, 1, 2, 0, 1})
	got := fields.Prints(NewDocument([]byte(`{"other": 1, "kind": 2, "spec": {"b": 3, "a": 4}, "status": 5}`)))
	testenv.Equal(t, "prints", got, []Print{PrintOf([]byte("2")), PrintOf([]byte("4")), {}})
}
