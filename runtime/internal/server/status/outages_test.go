package status

import (
	"fmt"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestNoEnvoyEventIsScheduledAfterADelay(t *testing.T) {
	t.Parallel()
	gateway := func(name, pool string, adopted bool) *ir.Status {
		ref := snapshot.Ref{Group: gatewayGroup, Kind: "Gateway", Name: name}
		return &ir.Status{Object: ref, Service: &ir.GatewayService{Pool: pool}, Adopted: adopted}
	}
	statuses := []*ir.Status{gateway("adopted", "a", true), gateway("internal", "a", false), gateway("public", "", false)}
	var schedule outageSchedule
	for _, step := range []struct {
		name      string
		second    int64
		connected bool
		want      string
	}{
		{"a new leader waits for Envoys to reconnect", 0, false, "[internal 60]"},
		{"they reconnect", 30, true, "[]"},
		{"they end", 31, false, "[internal 51]"},
		{"they stay away", 40, false, "[internal 51]"},
	} {
		o := &Observation{Statuses: statuses, ConnectedPools: map[string]bool{"": true, "a": step.connected}}
		schedule = schedule.next(o, time.Unix(step.second, 0))
		var got []any
		for x, due := range schedule {
			got = append(got, x.object.Name, due.Unix())
		}
		if fmt.Sprint(got) != step.want {
			t.Errorf("%s: got %v, want %s", step.name, got, step.want)
		}
	}
}

func TestBriefConnectionEndsTheWaitForReconnects(t *testing.T) {
	t.Parallel()
	statuses := []*ir.Status{{Object: snapshot.Ref{Group: gatewayGroup, Kind: "Gateway", Name: "public"}, Service: &ir.GatewayService{}}}
	var w Writer
	w.Observe(Observation{Statuses: statuses, ConnectedPools: map[string]bool{}})
	first := outageSchedule(nil).next(w.latest.Load(), time.Unix(0, 0))
	w.Observe(Observation{Statuses: statuses, ConnectedPools: map[string]bool{"": true}})
	w.Observe(Observation{Statuses: statuses, ConnectedPools: map[string]bool{}})
	for _, schedule := range []outageSchedule{nil, first} {
		var got []int64
		for _, due := range schedule.next(w.latest.Load(), time.Unix(1, 0)) {
			got = append(got, due.Unix())
		}
		if fmt.Sprint(got) != "[21]" {
			t.Errorf("after %v: Events are due at %v, want [21]", schedule, got)
		}
	}
}
