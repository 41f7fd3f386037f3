package admission

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

// slowCluster has healthy watches, but responds to no read.
type slowCluster struct {
	running atomic.Int64
	onRead  func(running int64)
}

func (*slowCluster) Behind() bool { return false }

func (s *slowCluster) Reread(ctx context.Context, _ *snapshot.Snapshot, _ func(snapshot.GroupKind) (snapshot.Ref, bool)) (*snapshot.Snapshot, error) {
	s.onRead(s.running.Add(1))
	defer s.running.Add(-1)
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestSlowAPIServerAdmitsNoViolation(t *testing.T) {
	t.Parallel()
	c := newCluster(t, routeRule(`deny contains "reserved" if input.route.match.path == "/a"`))
	c.reviewer.Cluster = &slowCluster{onRead: func(running int64) {
		if running > 2 {
			t.Errorf("%d reads run at once", running)
		}
	}}
	var reviews sync.WaitGroup
	for i := range 60 {
		reviews.Go(func() {
			c.expect(httpRoutes.route(fmt.Sprint("namespace: shop, name: r", i), "/a"), "", false, "reserved")
		})
	}
	reviews.Wait()
}

func TestFailedReadDecidesOnTheNewestWatchedObjects(t *testing.T) {
	t.Parallel()
	c := newCluster(t, tenant("shop", 2020, "shop.test"))
	c.reviewer.Cluster = &slowCluster{onRead: func(int64) { c.store(tenant("shop", 2020, "new.test")) }}
	route := httpRoutes.route("name: r, namespace: shop", "/a/")
	if allowed, text := c.review(strings.Replace(route, "shop.test", "new.test", 1), ""); !allowed || strings.Contains(text, "without a decision") {
		t.Errorf("allowed is %t with %q; want a decision to admit", allowed, text)
	}
	c.expect(route, "", false, "shop.test")
}
