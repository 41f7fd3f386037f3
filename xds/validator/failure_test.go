package validator

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// uninspected returns a route with code that is not marked as risky, like that of an unknown extension.
func uninspected(name, code string) *candidate {
	c := &candidate{unit: luaRoute(name, code)}
	c.key = key([]byte(fmt.Sprintf("%-16.16s", name)))
	return c
}

// TestCrashesAndHangs checks that exactly the units that crash or hang Envoy are rejected, whether or not they are marked
// as risky.
func TestCrashesAndHangs(t *testing.T) {
	testenv.Integration(t)
	v := open(t, nil)
	var units []*ir.Unit
	for i := range 200 {
		units = append(units, prefix(fmt.Sprintf("innocent-%d", i)))
	}
	bad := []unitCase{
		{`Envoy exits when it loads this configuration: exit status 1`, luaRoute("killer", "os.exit(1)")},
		{`Envoy stops responding`, luaRoute("hanger", "while true do end")},
		{`missing \]`, regex("bracket", "/[a-")},
	}
	units = append(units, unitsOf(bad)...)
	out := mustValidate(t, v, units...)
	compare(t, bad, out)
	if len(out.Refused) != len(bad) {
		t.Errorf("%d rejected, want %d: %v", len(out.Refused), len(bad), out.Refused)
	}
	s := v.Status()
	// The number of restarts depends on the load of the machine. The results do not.
	if s.Hangs < 1 || s.Deaths < 1 || s.Starts < 3 {
		t.Errorf("status %+v", s)
	}

	t.Run("disguised", func(t *testing.T) {
		v.runMu.Lock()
		defer v.runMu.Unlock()
		j := &validation{v: v, ctx: t.Context(), out: Verdicts{Refused: map[*ir.Unit]string{}}}
		var all []*candidate
		for i := range 200 {
			all = append(all, uninspected(fmt.Sprintf("harmless-%d", i), fmt.Sprintf("x = %d", i)))
		}
		killer, hanger := uninspected("killer-2", "os.exit(2)"), uninspected("hanger-2", "while 1 do end")
		all[77], all[150] = killer, hanger
		if err := j.validate(all); err != nil {
			t.Fatal(err)
		}
		if len(j.out.Refused) != 2 || !strings.Contains(j.out.Refused[killer.unit], "exit status 2") || !strings.Contains(j.out.Refused[hanger.unit], "stops responding") {
			t.Errorf("rejected %v", j.out.Refused)
		}
	})
}

// TestExternalKill checks that killing Envoy from outside does not change any result.
func TestExternalKill(t *testing.T) {
	v := open(t, nil)
	if err := v.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	for round := range 12 {
		var killer sync.WaitGroup
		killer.Go(func() { // once per validation: a unit that is sent alone is rejected if Envoy exits twice
			time.Sleep(time.Duration(round) * 20 * time.Millisecond)
			if pid := v.Status().PID; pid > 0 {
				syscall.Kill(pid, syscall.SIGKILL) // it may have exited
			}
		})
		var units []*ir.Unit
		for i := range 300 {
			units = append(units, prefix(fmt.Sprintf("r%d-%d", round, i)), eds(fmt.Sprintf("c%d-%d", round, i), nil))
		}
		bad := regex("bad", fmt.Sprintf("/[%d", round))
		units = append(units, bad)
		if out := mustValidate(t, v, units...); len(out.Refused) != 1 || out.Refused[bad] == "" {
			t.Errorf("rejected %v", out.Refused)
		}
		killer.Wait()
	}
	if s := v.Status(); s.Deaths == 0 {
		t.Errorf("nothing died: %+v", s)
	}
	killed := v.Status().PID
	if killed > 0 {
		syscall.Kill(killed, syscall.SIGKILL) // it may have exited
	}
	testenv.Eventually(t, "an idle child is replaced without a call to Judge", func() bool {
		s := v.Status()
		return s.Running && s.PID != killed && s.Starts > s.Deaths
	})
}

func bodyFile(name, file string) *ir.Unit {
	return unit(ir.UnitRoute, name, &routev3.Route{Name: name, Match: &routev3.RouteMatch{PathSpecifier: &routev3.RouteMatch_Prefix{Prefix: "/"}},
		Action: &routev3.Route_DirectResponse{DirectResponse: &routev3.DirectResponseAction{Status: 200, Body: &corev3.DataSource{Specifier: &corev3.DataSource_Filename{Filename: file}}}}})
}

// TestFiles checks that files that would block Envoy are rejected beforehand, and that results that depend on files are not
// cached.
func TestFiles(t *testing.T) {
	v := open(t, nil)
	dir := t.TempDir()
	fifo, file, absent := filepath.Join(dir, "fifo"), filepath.Join(dir, "file"), filepath.Join(dir, "absent")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte("hello"), 0o600); err != nil {
		t.Fatal(err)
	}
	all := []unitCase{{`is not a regular file but a FIFO`, bodyFile("fifo", fifo)}, {`a directory`, bodyFile("dir", dir)}, {"", bodyFile("file", file)}, {`absent`, bodyFile("absent", absent)}}
	compare(t, all, mustValidate(t, v, unitsOf(all)...))
	if err := os.WriteFile(absent, []byte("now"), 0o600); err != nil {
		t.Fatal(err)
	}
	all[3].want = ""
	compare(t, all, mustValidate(t, v, unitsOf(all)...))
}

// TestCachedResultsSurviveARestart checks that cached results survive a restart, unless Envoy or its settings changed or the file is damaged.
func TestCachedResultsSurviveARestart(t *testing.T) {
	dir := t.TempDir()
	bad := regex("bad", "/[a")
	run := func(change func(*Options)) Metrics {
		t.Helper()
		v := open(t, func(o *Options) {
			o.Dir = dir
			if change != nil {
				change(o)
			}
		})
		out := mustValidate(t, v, prefix("a"), prefix("b"), bad, prefix("b"))
		if len(out.Refused) != 1 || !strings.Contains(out.Refused[bad], "missing ]") {
			t.Errorf("rejected %v", out.Refused)
		}
		if err := v.Close(); err != nil {
			t.Fatal(err)
		}
		return v.Status().Metrics
	}
	if m := run(nil); m.CacheHits != 0 || m.Judged != 3 {
		t.Errorf("first: %+v", m)
	}
	if m := run(nil); m.CacheHits != 4 || m.Judged != 0 || m.Starts != 0 {
		t.Errorf("second: %+v", m)
	}
	if m := run(func(o *Options) { o.Version = "1.41.0" }); m.CacheHits != 0 {
		t.Errorf("another version: %+v", m)
	}
	if m := run(func(o *Options) { o.Version = "1.41.0"; o.Runtime = nil }); m.CacheHits != 0 {
		t.Errorf("another runtime: %+v", m)
	}
	path := filepath.Join(dir, "verdicts")
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	data[len(data)-1] ^= 1
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	if m := run(func(o *Options) { o.Version = "1.41.0"; o.Runtime = nil }); m.CacheHits != 0 {
		t.Errorf("damaged: %+v", m)
	}
}

// TestNoEnvoy checks that without an Envoy, all units are reported as not validated and none as rejected.
func TestNoEnvoy(t *testing.T) {
	for name, script := range map[string]string{"ends": "#!/bin/sh\necho no such option >&2\nexit 1\n", "absent": ""} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "envoy")
			if script != "" {
				if err := os.WriteFile(path, []byte(script), 0o700); err != nil {
					t.Fatal(err)
				}
			}
			v, err := New(Options{Envoy: path})
			if err != nil {
				t.Fatal(err)
			}
			defer v.Close()
			out, err := v.Judge(t.Context(), []*ir.Unit{prefix("a"), prefix("a"), regex("b", "[")})
			if err == nil || len(out.Unjudged) != 3 || len(out.Refused) != 0 {
				t.Errorf("%v %+v", err, out)
			}
			if s := v.Status(); s.Running || s.Problem == "" || script != "" && !strings.Contains(s.Problem, "no such option") {
				t.Errorf("status %+v", s)
			}
		})
	}
}

func TestMetrics(t *testing.T) {
	testenv.Integration(t)
	v := open(t, nil)
	is := func(when string, want Metrics) {
		t.Helper()
		got := v.Status().Metrics
		if got.Took <= 0 && got.Responses > 0 {
			t.Errorf("%s: no time has passed", when)
		}
		got.Took = 0
		if got != want {
			t.Errorf("%s: %+v, want %+v", when, got, want)
		}
	}
	is("at first", Metrics{})
	units := []*ir.Unit{prefix("a"), prefix("b"), regex("bad", "/[a")}
	mustValidate(t, v, units...)
	is("three routes", Metrics{Judged: 3, Refused: 1, Starts: 1, Responses: 4}) // together, then each alone
	took := v.Status().Took
	mustValidate(t, v, units...)
	is("again", Metrics{Judged: 3, Refused: 1, Starts: 1, Responses: 4, CacheHits: 3})
	if v.Status().Took <= took {
		t.Error("the total validation time did not grow")
	}
	old := v.Status().PID
	if old <= 0 {
		t.Fatalf("none runs: %+v", v.Status())
	}
	syscall.Kill(old, syscall.SIGKILL) // it may have exited
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		if s := v.Status(); s.Running && s.PID != old {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("it does not come back: %+v", v.Status())
		}
	}
	is("killed", Metrics{Judged: 3, Refused: 1, Starts: 2, Deaths: 1, Responses: 4, CacheHits: 3})
	mustValidate(t, v, prefix("c"), eds("one", nil), eds("two", nil)) // equal after normalization
	is("later", Metrics{Judged: 5, Refused: 1, Starts: 2, Deaths: 1, Responses: 6, CacheHits: 3})
	mustValidate(t, v, luaRoute("hanger", "(function() while true do end end)()"))
	for deadline := time.Now().Add(30 * time.Second); v.Status().Hangs < 2 && time.Now().Before(deadline); {
		time.Sleep(5 * time.Millisecond) // supervise counts the exit asynchronously
	}
	if s := v.Status(); s.Hangs != 2 || s.Deaths != 1 || s.Refused != 2 || s.Judged != 6 {
		t.Errorf("hung: %+v", s.Metrics)
	}
}

// TestBackOff checks that frequent calls do not restart a failing Envoy each time.
func TestBackOff(t *testing.T) {
	dir := t.TempDir()
	starts, path := filepath.Join(dir, "starts"), filepath.Join(dir, "envoy")
	if err := os.WriteFile(path, []byte("#!/bin/sh\necho >> "+starts+"\nexit 1\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	v, err := New(Options{Envoy: path})
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	begun := time.Now()
	count := func() int {
		if _, err := v.Judge(t.Context(), []*ir.Unit{prefix("a")}); err == nil {
			t.Fatal("validation succeeds without an Envoy")
		}
		text, err := os.ReadFile(starts)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Count(string(text), "\n")
	}
	n := 0
	for range 200 {
		n = count()
	}
	for n < 2 && time.Since(begun) < time.Minute { // wait for the second attempt
		time.Sleep(minBackoff / 20)
		n = count()
	}
	longest := 1
	for pause, at := minBackoff, time.Duration(0); at+pause <= time.Since(begun); pause *= 2 {
		at += pause
		longest++
	}
	if n < 2 || n > longest {
		t.Errorf("%d starts within %s, want 2 to %d", n, time.Since(begun), longest)
	}
}
