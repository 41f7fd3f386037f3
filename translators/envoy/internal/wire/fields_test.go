package wire

import (
	"errors"
	"io"
	"testing"
)

func TestTruncatedFieldHasNoValueAndIsAnError(t *testing.T) {
	t.Parallel()
	for name, field := range map[string][]byte{"in the tag": {0x80}, "in the value": {0x0a, 2, 'a'}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := FieldValue(field); got != nil {
				t.Errorf("FieldValue: got %q", got)
			}
			if _, err := WithoutFields(field, 2); !errors.Is(err, io.ErrUnexpectedEOF) {
				t.Errorf("WithoutFields: got the error %v", err)
			}
		})
	}
}
