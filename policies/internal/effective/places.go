package effective

import (
	"encoding/json/v2"
	"fmt"
)

// Places returns an opaque key for each combination of the input's parents, hosts and match. The keys do not depend on the
// position of a rule, or on its backends and settings.
func (in *Input) Places() (keys []string) {
	var document struct {
		Route Route `json:"route"`
		Host  Host  `json:"host"`
	}
	if json.Unmarshal(in.JSON, &document) != nil {
		return []string{string(in.JSON)} // Any edit then counts as a new place.
	}
	// The served hosts of a wildcard route change whenever another team adds a Host.
	parents, hosts := document.Route.Parents, document.Route.RequestedHosts
	if in.IsHost {
		parents, hosts = document.Host.Parents, []string{document.Host.Name}
	}
	match := marshal(document.Route.Match)
	for _, parent := range orZero(parents) {
		for _, host := range orZero(hosts) {
			keys = append(keys, fmt.Sprintf("%v %s %s", parent, host, match))
		}
	}
	return keys
}

// orZero replaces an empty list with one zero element. A TCP route has no hosts, and an unattached route no parents.
func orZero[T any](list []T) []T {
	if len(list) == 0 {
		return make([]T, 1)
	}
	return list
}
