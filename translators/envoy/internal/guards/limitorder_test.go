package guards

import (
	"fmt"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestLongerLimitFollowsOnlyTheShorterOneOfItsClients(t *testing.T) {
	t.Parallel()
	const second, minute, hour = 1000, 60_000, 3_600_000
	forAll := func(requests uint32, millis int64) ir.LocalRateLimit {
		return ir.LocalRateLimit{Requests: requests, IntervalMillis: millis}
	}
	perUser := func(requests uint32, millis int64) ir.LocalRateLimit {
		return ir.LocalRateLimit{Requests: requests, IntervalMillis: millis, PerHeader: "x-user"}
	}
	// The keys list the requests of each stage's limits.
	for want, limits := range map[string][]ir.LocalRateLimit{
		"[[2] [60]]":             {forAll(60, hour), forAll(2, second)},
		"[[2] [30] [60]]":        {forAll(60, hour), forAll(30, minute), forAll(2, second)},
		"[[60 2]]":               {perUser(60, hour), forAll(2, second)},
		"[[1 9000]]":             {forAll(1, second), forAll(9000, hour)},
		"[[2] [60 100] [10000]]": {forAll(100, second), forAll(10000, hour), perUser(2, second), perUser(60, hour)},
		"[[100 10] [1000]]":      {forAll(10, second), forAll(1000, hour), perUser(100, minute)},
	} {
		var filters []*featureFilter
		for i := range limits {
			filters = append(filters, &featureFilter{limit: &limits[i]})
		}
		var got [][]uint32
		for _, stage := range inStages(filters) {
			var requests []uint32
			for _, x := range stage {
				requests = append(requests, x.limit.Requests)
			}
			got = append(got, requests)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}
