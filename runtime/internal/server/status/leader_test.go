package status

import (
	"testing"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
)

func TestLeaderHasTheUsualLeaseTimes(t *testing.T) {
	w, err := New(Options{Config: &rest.Config{}})
	if err != nil {
		t.Fatal(err)
	}
	duration, renewDeadline, retryPeriod := w.leaseTimes()
	if duration != 15*time.Second || renewDeadline != 10*time.Second || retryPeriod != 2*time.Second {
		t.Errorf("got %v, %v and %v", duration, renewDeadline, retryPeriod)
	}
	longestPoll := retryPeriod.Seconds() * (1 + leaderelection.JitterFactor)
	if takeover := duration.Seconds() + 2*longestPoll; takeover > 25 {
		t.Errorf("a takeover can need %.1f s", takeover)
	}
}
