package recent

import (
	"strings"
	"testing"
	"time"
)

func TestWrittenChangeHasItsDate(t *testing.T) {
	t.Parallel()
	list := List{Changes: []Change{{Time: time.Date(2027, 1, 4, 14, 32, 15, 0, time.UTC)}}}
	var out strings.Builder
	if err := list.Write(&out); err != nil {
		t.Fatal(err)
	}
	if want := "\n  2027-01-04 14:32:15  "; !strings.Contains(out.String(), want) {
		t.Errorf("want %q in %s", want, &out)
	}
}

func TestNewestKeepsEveryChangeThatWidens(t *testing.T) {
	t.Parallel()
	// A change is a letter: p is the platform's, and w widens access. The newest comes first.
	for all, want := range map[string]string{"": "", "abcd": "abc", "abcdwew": "abcww", "abcdp": "abp", "abwdp": "abwp", "abcwp": "abwp"} {
		var list List
		for name := range strings.SplitSeq(all, "") {
			c := Change{Cause: Team, Guards: Excerpt{First: []Item{{Text: name, Widens: name == "w"}}}}
			if name == "p" {
				c.Cause = Platform
			}
			list.Changes = append(list.Changes, c)
		}
		got := ""
		for _, c := range list.Newest(3) {
			got += c.Guards.String()
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", all, got, want)
		}
	}
}
