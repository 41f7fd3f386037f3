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
