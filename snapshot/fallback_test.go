package snapshot

import "testing"

func TestFallback(t *testing.T) {
	for class, want := range map[Class]Fallback{
		0: FailClosed, Unreadable: FailClosed, Invalid: FailClosed, Unresolved: FailClosed, Closed: FailClosed,
		Notice: DropPart, Denied: DropPart, Forbidden: DropPart,
	} {
		if got := class.Fallback(false); got != want {
			t.Errorf("class %s without a previous version: got fallback %d, want %d", class, got, want)
		}
		if got := class.Fallback(true); got != UsePrevious {
			t.Errorf("class %s with a previous version: got fallback %d, want UsePrevious", class, got)
		}
	}
}
