package session

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/replicas"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestOnlyAnOutdatedPodGetsANoteToUpgrade(t *testing.T) {
	t.Parallel()
	for version, wantsNote := range map[string]bool{
		"0.9.0": true, "0.17.2": true, "v0.17.0": true, "0.17.0-dev": true,
		"0.18.0": false, "0.18.0-company.1": false, "0.18.0-dev": false, "0.19.0-dev": false, "1.0.0": false, "68aac356": false,
	} {
		t.Run(version, func(t *testing.T) {
			var out strings.Builder
			noteOutdatedPod(&out, []replicas.Member{{Name: "new", Version: "0.19.0"}, {Name: "other", Namespace: "edge", Version: version}})
			want := ""
			if wantsNote {
				want = "note: pod edge/other runs version " + version +
					", which this version does not support, so the result can be wrong; upgrade to 0.18.0 first\n"
			}
			testenv.Same(t, "output", out.String(), want)
		})
	}
}
