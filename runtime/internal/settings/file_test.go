package settings

import (
	"strings"
	"testing"
	"time"
)

func TestEveryPartOfTheFileIsRead(t *testing.T) {
	s, err := load(t, nil, nil, "---\n---\ndrain-time: &t 7s\nshutdown-grace: *t\n---\nsingle-namespace: yes\n")
	if err != nil || s.ShutdownGrace != 7*time.Second || !s.SingleNamespace {
		t.Errorf("settings %+v, error %v", s, err)
	}
	for text, want := range map[string]string{
		"drain-time: 7s\n---\ndrain-time: 8s\n": "first in line 1",
		"drain-time: 7s\n---\n[\n":              "line 3",
		"drain-time: &a [*a, *a]\n":             "list or map",
		strings.Repeat("#", maxFileSize+1):      "limit of 1048576 bytes",
	} {
		if _, err := load(t, nil, nil, text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: error %v, want %q", text, err, want)
		}
	}
}
