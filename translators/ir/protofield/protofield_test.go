package protofield

import (
	"bytes"
	"fmt"
	"testing"
)

// message has field 1 as the number 7, then as "a" and "bc", and an empty field 2.
var message = []byte("\x08\x07" + "\x0a\x01a" + "\x0a\x02bc" + "\x12\x00")

func TestValuesAreLengthDelimited(t *testing.T) {
	t.Parallel()
	if got := fmt.Sprintf("%s %s", Values(message, 1), First(message, 1)); got != "[a bc] a" {
		t.Errorf("field 1 is %s", got)
	}
	if First(message, 2) == nil || First(message, 3) != nil {
		t.Error("only an absent field must be nil")
	}
}

func TestTruncatedMessageYieldsItsCompleteFields(t *testing.T) {
	t.Parallel()
	for length, complete := range []int{0, 0, 2, 2, 2, 5, 5, 5, 5, 9, 9, 11} {
		var got []byte
		for f := range All(message[:length]) {
			got = append(got, f.Raw...)
		}
		if !bytes.Equal(got, message[:complete]) {
			t.Errorf("%d bytes yield %q", length, got)
		}
	}
}
