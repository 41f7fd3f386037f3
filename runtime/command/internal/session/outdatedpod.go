package session

import (
	"fmt"
	"io"
	"strings"

	"golang.org/x/mod/semver"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/replicas"
)

// oldestPodVersion is the oldest release whose pods this one can inspect and replace.
const oldestPodVersion = "0.18.0"

// noteOutdatedPod reports the first replica that is older than oldestPodVersion.
func noteOutdatedPod(w io.Writer, members []replicas.Member) {
	for _, m := range members {
		if isOutdated(m.Version) {
			fmt.Fprintf(w, "note: pod %s/%s runs version %s, which this version does not support, so the result can be wrong; upgrade to %s first\n",
				m.Namespace, m.Name, m.Version, oldestPodVersion)
			return
		}
	}
}

// isOutdated is false for the version of a custom build, such as a commit hash, whose age is unknown.
func isOutdated(version string) bool {
	v := "v" + strings.TrimPrefix(version, "v")
	return semver.IsValid(v) && semver.Compare(semver.MajorMinor(v), "v"+oldestPodVersion) < 0
}
