package deploy_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// fillDisk makes every write of the program to a file fail. As on a full disk, it can still create and remove files.
func (g *gateway) fillDisk() (free func()) {
	pid := g.process.PID()
	var before unix.Rlimit
	if err := unix.Prlimit(pid, unix.RLIMIT_FSIZE, nil, &before); err != nil {
		g.t.Fatal(err)
	}
	limit := func(l unix.Rlimit) {
		if err := unix.Prlimit(pid, unix.RLIMIT_FSIZE, &l, nil); err != nil {
			g.t.Fatal(err)
		}
	}
	limit(unix.Rlimit{Cur: 0, Max: before.Max})
	return func() { limit(before) }
}

// stateFile returns nil if the file does not exist.
func (g *gateway) stateFile(name string) os.FileInfo {
	paths, _ := filepath.Glob(filepath.Join(g.state, "*", name))
	if len(paths) == 0 {
		return nil
	}
	info, _ := os.Stat(paths[0])
	return info
}

func TestFullDiskBringsBackNoUnguardedRoute(t *testing.T) {
	f := newGuardedRoutes(t)
	f.client.Apply(f.route("admin"))
	config := f.cluster.Config()
	network := newLink(t, strings.TrimPrefix(config.Host, "https://"))
	config.Host = "https://" + network.address
	g := f.start(config)
	g.awaitResponse("/admin/", 200, "web")
	others := []string{"last-good.objects", "last-bootstrap.json", "listed-kinds.json"}
	for _, name := range append(others, "last-good.xds") {
		testenv.Eventually(t, name+" is stored", func() bool { return g.stateFile(name) != nil })
	}

	free := g.fillDisk()
	f.client.Apply(f.guard("admin"))
	g.awaitResponse("/admin/", 403, "")
	testenv.Eventually(t, "the outdated configuration is removed", func() bool { return g.stateFile("last-good.xds") == nil })
	for _, name := range others {
		if g.stateFile(name) == nil {
			t.Errorf("%s was removed too", name)
		}
	}

	t.Log("The save is repeated without another change.")
	objects := g.stateFile("last-good.objects")
	free()
	testenv.Eventually(t, "the state is stored again", func() bool {
		return g.stateFile("last-good.xds") != nil && !os.SameFile(objects, g.stateFile("last-good.objects"))
	})
	g.stop()
	stored := g.stateFile("last-good.xds")
	network.cut()
	g.start()
	g.ready()
	if status, _ := g.get("/admin/"); status != 403 {
		t.Errorf("after a restart without the API server, /admin/ returns %d, want 403", status)
	}

	t.Log("A stored configuration that is still current survives a full disk.")
	failures := func() int { return strings.Count(g.log.String(), "cannot store the last known good configuration") }
	before := failures()
	g.fillDisk()
	network.reconnect()
	testenv.Eventually(t, "the objects cannot be stored", func() bool { return failures() > before })
	if !os.SameFile(stored, g.stateFile("last-good.xds")) {
		t.Error("the current configuration was removed")
	}
}
