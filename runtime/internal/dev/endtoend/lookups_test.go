package endtoend

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/porttest"
	"github.com/chancery-gateway/chancery/wasm"
)

func TestClaimsCloseWithLookups(t *testing.T) {
	t.Parallel()
	testenv.Slow(t)
	for _, unit := range []string{"object", "namespace"} {
		members := strings.ReplaceAll(withLookups, "object", unit)
		t.Run(unit+"/scenarios", func(t *testing.T) { testFailedCustomObjectClosesItsClaim(t, members) })
		t.Run(unit+"/random edits", func(t *testing.T) { testCustomRouteAdmitsNoMoreThanHandWrittenOne(t, members) })
	}
}

func TestSwapToLookupsAndBackUnderTraffic(t *testing.T) {
	t.Parallel()
	testenv.Integration(t)
	old := bytes.Replace(customRoutesModule(t, ""), []byte(`{"abi": "1.1"`), []byte(`{"abi": "1.0"`), 1)
	if bytes.Contains(old, []byte("chancery\x06lookup")) {
		t.Fatal("a module of ABI 1.0 imports lookup, so an older host cannot load it")
	}
	s, folder := customSite{"HTTPRoute", "error", porttest.Free(t, 1)[0], newBackend(t, "b", nil).port}, customModuleFolder(t, "")
	put(t, filepath.Join(folder, "m.wasm"), old)
	site := s.base() + s.app("shop/admin", "shop.test/admin", "office", "") + customAllowList("shop/office", narrowRange, "") +
		s.app("blog/posts", "blog.test/posts", "all", "") + customAllowList("blog/all", wideRange, "")
	g := start(t, map[string]string{"site.yaml": site}, "--namespace", "app", "--modules", folder)
	status := func(host, path string) int {
		response, _ := sendRequest(t, "GET", fmt.Sprintf("http://127.0.0.1:%d%s", s.port, path), host, nil)
		return response.status
	}
	ctx, stop := context.WithCancel(t.Context())
	var client sync.WaitGroup
	defer client.Wait()
	defer stop()
	client.Go(func() {
		for ; ctx.Err() == nil && !t.Failed(); time.Sleep(10 * time.Millisecond) {
			if posts, admin := status("blog.test", "/posts"), status("shop.test", "/admin"); posts != 200 || admin != 403 {
				t.Errorf("status %d and %d, want 200 and 403", posts, admin)
			}
		}
	})
	for step, module := range [][]byte{customRoutesModule(t, withLookups), old} {
		put(t, filepath.Join(folder, "m.wasm"), module)
		digest := wasm.DigestOf(module).String()
		testenv.Eventually(t, "the swap", func() bool { return g.modulesOf()[0].Live.Digest == digest })
		marker := fmt.Sprint("/step-", step) // It shows when Envoy has the output of this version.
		g.write("site.yaml", site+s.app("blog/step", "blog.test"+marker, "all", ""))
		testenv.Eventually(t, marker, func() bool { return status("blog.test", marker) == 200 })
	}
}
