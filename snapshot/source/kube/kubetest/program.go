package kubetest

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

// usesNewest reports whether the tests take the newest servers, as in the release run. The gate takes those of conda-forge.
func usesNewest() bool { return os.Getenv("NEWEST_SERVERS") != "" }

// serverVersions returns the name of the directory of .ci/servers.
func serverVersions() string {
	if usesNewest() {
		return "kube-1.36.3-etcd-3.6.8"
	}
	return "kube-1.34.3-etcd-3.6.8"
}

// HelmVersion returns the version of Helm 3 that most tests use. .ci/helm installs it.
func HelmVersion() string {
	if usesNewest() {
		return "3.22.1"
	}
	return "3.19.0"
}

// Program returns the path of a program that one of the scripts of .ci has built, such as ("helm", "helm-4.2.0"). The test
// is skipped where it has not been built; in continuous integration (CI is set) it fails.
func Program(t testing.TB, name, folder string) string {
	t.Helper()
	testenv.Integration(t)
	cache := os.Getenv("XDG_CACHE_HOME")
	if cache == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			t.Fatal(err)
		}
		cache = filepath.Join(home, ".cache")
	}
	path := filepath.Join(cache, "chancery", "servers", folder, name)
	if _, err := os.Stat(path); err != nil {
		testenv.Missing(t, name+" has not been built; run `make servers`, or for a slow test `make release-servers`")
	}
	return path
}

// Helm returns the path of the Helm that most tests use.
func Helm(t testing.TB) string {
	t.Helper()
	return Program(t, "helm", "helm-"+HelmVersion())
}

// Background runs a program until kill is called or the test ends. output returns the end of what it wrote.
func Background(t testing.TB, path string, args ...string) (kill func(), output func() []byte) {
	t.Helper()
	p, err := run(path, args...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.kill)
	return p.kill, p.output.tail
}
