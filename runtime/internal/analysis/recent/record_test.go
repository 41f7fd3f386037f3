package recent

import (
	"fmt"
	"reflect"
	"testing"
	"time"
)

func TestRecordKeepsEveryRouteInFewBytes(t *testing.T) {
	t.Parallel()
	const routes, maxBytesPerRoute = 1000, 40
	want := Change{Time: time.Unix(1000, 0).UTC(), Cause: Team}
	for i := range routes {
		route := Item{Text: fmt.Sprintf("Ingress/preview-%d/web", i), Team: fmt.Sprint("namespace preview-", i)}
		want.Objects.add(Item{Text: "+ " + route.Text, Team: route.Team})
		want.Started.add(route)
	}
	want.Settings.add(Item{Text: "timeout on 1000 routes", WithoutCounts: "timeout", Routes: want.Started.First})
	r, err := newRecord(want)
	if err != nil {
		t.Fatal(err)
	}
	if size := cap(r.compressed); size > routes*maxBytesPerRoute {
		t.Errorf("the record has %d bytes", size)
	}
	if got, err := r.change(); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("the change differs, with the error %v", err)
	}
}
