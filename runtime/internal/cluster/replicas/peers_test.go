package replicas

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"
)

func TestPoolsAndListenersOfAPeer(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		lease  string
		pools  []string
		serves bool
	}{
		"main pool":    {`{"ready": true, "configHash": "a", "proxies": 2, "errors": 0}`, []string{""}, true},
		"unready":      {`{"ready": false}`, nil, false},
		"no listeners": {`{"ready": true, "noListeners": true}`, nil, false},
		"only a pool":  {`{"ready": true, "proxies": 2, "pools": {"a": 2}}`, []string{"a"}, true},
		"both pools":   {`{"ready": true, "proxies": 3, "pools": {"a": 2}}`, []string{"", "a"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			var peer Status
			if err := json.Unmarshal([]byte(c.lease), &peer); err != nil {
				t.Fatal(err)
			}
			pools := slices.Sorted(maps.Keys(ConnectedPools(Status{}, []Status{peer})))
			if !slices.Equal(pools, c.pools) || peer.ServesListeners() != c.serves {
				t.Errorf("got %q and %t, want %q and %t", pools, peer.ServesListeners(), c.pools, c.serves)
			}
		})
	}
}
