// Package browser runs headless Chromium for tests.
package browser

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// Tab drives one tab of headless Chromium over the DevTools pipe.
type Tab struct {
	t        *testing.T
	requests *os.File
	replies  *bufio.Reader
	id       int
	session  string
}

// Reply has the fields of DevTools results that tests use.
type Reply struct {
	TargetID, SessionID string
	FrameID, ErrorText  string
	Data                []byte
	Result              struct{ Value any }
}

// Start opens a tab in a new profile. Names below .test resolve to 127.0.0.1, and no other name resolves.
func Start(t *testing.T) *Tab {
	testenv.Integration(t)
	binary, err := exec.LookPath("chromium")
	if err != nil {
		testenv.Missing(t, "chromium is not on the PATH")
	}
	// Not t.TempDir, which fails the test if one of Chromium's processes writes a file while it exits.
	profile, err := os.MkdirTemp("", "chromium-")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(binary, "--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--disable-dev-shm-usage", "--no-proxy-server", "--ignore-certificate-errors",
		"--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--remote-debugging-pipe", "--user-data-dir="+profile)
	if os.Geteuid() == 0 {
		cmd.Args = append(cmd.Args, "--no-sandbox")
	}
	pipe := func() (r, w *os.File) {
		if r, w, err = os.Pipe(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { r.Close(); w.Close() })
		return r, w
	}
	input, requests := pipe()
	replies, output := pipe()
	cmd.ExtraFiles, cmd.SysProcAttr = []*os.File{input, output}, &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	output.Close()
	t.Cleanup(func() {
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		cmd.Wait()
		os.RemoveAll(profile)
	})
	replies.SetReadDeadline(time.Now().Add(10 * time.Minute))
	b := &Tab{t: t, requests: requests, replies: bufio.NewReader(replies)}
	tab := b.Call("Target.createTarget", `{"url": "about:blank"}`).TargetID
	b.session = b.Call("Target.attachToTarget", `{"targetId": %q, "flatten": true}`, tab).SessionID
	return b
}

// Call returns an empty reply if the command fails, as it does during a navigation.
func (b *Tab) Call(method, params string, args ...any) Reply {
	b.id++
	fmt.Fprintf(b.requests, `{"id": %d, "sessionId": %q, "method": %q, "params": %s}`+"\x00", b.id, b.session, method, fmt.Sprintf(params, args...))
	for {
		var message struct {
			ID     int
			Result Reply
		}
		data, err := b.replies.ReadBytes(0)
		if err == nil {
			err = json.Unmarshal(data[:len(data)-1], &message)
		}
		if err != nil {
			b.t.Fatalf("%s: %v", method, err)
		}
		if message.ID == b.id {
			return message.Result
		}
	}
}

// Open starts to load a URL, which is given as a format. Chromium does not repeat a navigation that it has given up, as after a
// change of the network, so Open does. The log has the reason.
func (b *Tab) Open(format string, args ...any) {
	b.t.Helper()
	url := fmt.Sprintf(format, args...)
	logged := ""
	testenv.Eventually(b.t, "the navigation to "+url, func() bool {
		reply := b.Call("Page.navigate", `{"url": %q}`, url)
		if reply.ErrorText != logged {
			logged = reply.ErrorText
			b.t.Logf("navigation to %s: %s", url, cmp.Or(logged, "no error"))
		}
		return reply.FrameID != "" && reply.ErrorText == ""
	})
}

// Eval returns the value of a script. It waits for a promise.
func (b *Tab) Eval(script string) string {
	return fmt.Sprint(b.Call("Runtime.evaluate", `{"expression": %q, "awaitPromise": true}`, script).Result.Value)
}

// WaitFor waits until a page whose URL contains part has loaded.
func (b *Tab) WaitFor(part string) {
	testenv.Eventually(b.t, "page "+part, func() bool {
		return strings.Contains(b.Eval(`document.readyState == "complete" && location.href`), part)
	})
}

// Screenshot saves the page in the directory CHANCERY_SCREENSHOTS, if that is set.
func (b *Tab) Screenshot(name string) {
	if screenshots != "" {
		image := b.Call("Page.captureScreenshot", `{"captureBeyondViewport": true}`).Data
		if err := os.WriteFile(filepath.Join(screenshots, name+".png"), image, 0o600); err != nil {
			b.t.Fatal(err)
		}
	}
}

var screenshots = os.Getenv("CHANCERY_SCREENSHOTS")
