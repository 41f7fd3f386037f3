package deploy_test

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

const (
	// inNamespace is set in the environment of the test binary that runs in the network namespace.
	inNamespace = "DEPLOY_TEST_IN_NAMESPACE"
	// exitNoNetwork is the exit code of that binary if it may not configure the namespace.
	exitNoNetwork = 77
)

// isolateNetwork runs the tests in a new network namespace, whose only addresses are loopback and podIP.
// The original process exits with their result. It returns, with the reason, only if there can be no namespace.
func isolateNetwork() error {
	if os.Getenv(inNamespace) != "" {
		if err := configureLoopback(); err != nil {
			fmt.Fprintln(os.Stderr, "configuring the network namespace:", err)
			os.Exit(exitNoNetwork)
		}
		return nil
	}
	// Tests build programs and Wasm modules, and cannot download their dependencies in the namespace.
	if out, err := exec.Command("go", "mod", "download").CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "go mod download: %v\n%s", err, out)
	}
	child := exec.Command(os.Args[0], os.Args[1:]...)
	child.Env = append(os.Environ(), inNamespace+"=1", "GOPROXY=off")
	child.Stdin, child.Stdout, child.Stderr = os.Stdin, os.Stdout, os.Stderr
	// A user namespace grants the right to create a network namespace. Root in a container can lack that right too.
	child.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if !mayCreateNetwork() {
		child.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		child.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
		child.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	}
	runtime.LockOSThread() // Pdeathsig is sent when the thread that started the child ends.
	defer runtime.UnlockOSThread()
	if err := child.Start(); err != nil {
		return err
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT)
	defer signal.Stop(signals)
	go func() {
		for s := range signals {
			_ = child.Process.Signal(s) // it may have exited
		}
	}()
	err := child.Wait()
	switch code := child.ProcessState.ExitCode(); {
	case code == exitNoNetwork:
		return errors.New("configuring its loopback interface is not permitted")
	case code < 0:
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	default:
		os.Exit(code)
	}
	return nil
}

// mayCreateNetwork reports whether a child can create and configure a network namespace without a user namespace.
func mayCreateNetwork() bool {
	const needed = 1<<unix.CAP_SYS_ADMIN | 1<<unix.CAP_NET_ADMIN
	var capabilities [2]unix.CapUserData
	err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &capabilities[0])
	return err == nil && os.Geteuid() == 0 && capabilities[0].Effective&needed == needed
}

// configureLoopback brings the loopback interface up and adds podIP to it.
func configureLoopback() error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	device, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	if err := unix.IoctlIfreq(socket, unix.SIOCGIFFLAGS, device); err != nil {
		return err
	}
	if device.Uint16()&unix.IFF_UP != 0 {
		return fmt.Errorf("%s is set outside a new namespace", inNamespace)
	}
	device.SetUint16(unix.IFF_UP)
	alias, err := unix.NewIfreq("lo:pod")
	if err != nil {
		return err
	}
	return errors.Join(unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, device),
		alias.SetInet4Addr(net.ParseIP(podIP).To4()), unix.IoctlIfreq(socket, unix.SIOCSIFADDR, alias),
		alias.SetInet4Addr(net.CIDRMask(32, 32)), unix.IoctlIfreq(socket, unix.SIOCSIFNETMASK, alias))
}

func TestNetworkHasOnlyLoopback(t *testing.T) {
	testenv.Integration(t)
	want := podAddress(t) + "/32"
	addresses, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	var others []string
	for _, a := range addresses {
		if !a.(*net.IPNet).IP.IsLoopback() {
			others = append(others, a.String())
		}
	}
	if len(others) != 1 || others[0] != want {
		t.Errorf("addresses other than loopback: %v, want %s", others, want)
	}
}
