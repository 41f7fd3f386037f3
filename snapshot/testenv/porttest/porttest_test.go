package porttest

import (
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
)

// TestFree checks that concurrent callers get distinct ports, and can listen on all of them.
func TestFree(t *testing.T) {
	var mu sync.Mutex
	var all []int
	var callers sync.WaitGroup
	for range 20 {
		callers.Go(func() {
			ports := Free(t, 20)
			mu.Lock()
			defer mu.Unlock()
			all = append(all, ports...)
		})
	}
	callers.Wait()
	slices.Sort(all)
	if n := len(slices.Compact(slices.Clone(all))); len(all) != 400 || n != 400 {
		t.Fatalf("%d ports, of which %d differ", len(all), n)
	}
	for _, port := range all {
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			t.Error(err)
			continue
		}
		l.Close()
		if again, err := net.Listen("unix", fmt.Sprintf("@chancery-port-%d", port)); err == nil {
			again.Close()
			t.Errorf("port %d is not kept", port)
		}
	}
}

// TestRelease checks that a released port can be reserved again.
func TestRelease(t *testing.T) {
	ports, release, err := Reserve(3)
	if err != nil {
		t.Fatal(err)
	}
	release()
	for _, port := range ports {
		l, err := net.Listen("unix", fmt.Sprintf("@chancery-port-%d", port))
		if err != nil {
			t.Error(err)
			continue
		}
		l.Close()
	}
}
