// Package crdsource finds the CRDs from which the schemas are generated.
package crdsource

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// module is older than the one in go.mod, because the CRDs of 1.7 reject objects that are valid in a cluster with 1.6, such as a
// sessionPersistence without cookie. `make servers` downloads it for the tests.
const module = "sigs.k8s.io/gateway-api@v1.6.3"

// Find returns the directory of that Go module, and the files of its experimental CRDs.
func Find() (dir string, files []string, err error) {
	download := exec.Command("go", "mod", "download", "-json", module)
	download.Dir = os.TempDir() // Inside the repository, it would change go.sum.
	text, err := download.Output()
	if err != nil {
		return "", nil, fmt.Errorf("downloading %s: %w: %s", module, err, text)
	}
	var found struct{ Dir string }
	if err := json.Unmarshal(text, &found); err != nil {
		return "", nil, err
	}
	files, err = filepath.Glob(filepath.Join(found.Dir, "config/crd/experimental/gateway.networking.k8s.io_*.yaml"))
	isAdmissionPolicy := func(file string) bool { return strings.Contains(filepath.Base(file), "_vap_") }
	return found.Dir, slices.DeleteFunc(files, isAdmissionPolicy), err
}
