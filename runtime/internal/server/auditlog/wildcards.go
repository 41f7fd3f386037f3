package auditlog

import (
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/inventory"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/listutil"
)

// withoutWildcardCopies leaves out the rows of an object that repeat a row of its nearest wildcard. A route for *.example.com also has
// rows for each host that another route names below it, so each new host would write all of them again. A host keeps a row that
// differs, for example by the guard of its own listener.
func withoutWildcardCopies(rows []inventory.Route) []inventory.Route {
	// ports has the ports of each wildcard's rows, by their other content.
	ports := map[string]map[string][]string{}
	for _, row := range rows {
		if !hostname.IsWildcard(row.Host) {
			continue
		}
		if ports[row.Host] == nil {
			ports[row.Host] = map[string][]string{}
		}
		content := contentOf(row)
		ports[row.Host][content] = append(ports[row.Host][content], row.Ports...)
	}
	if len(ports) == 0 {
		return rows
	}
	return slices.DeleteFunc(rows, func(row inventory.Route) bool {
		if row.Compiled() == nil { // The host of a stream is a list of names.
			return false
		}
		for wildcard := range hostname.Covering(row.Host) {
			if wildcard != row.Host && ports[wildcard] != nil {
				return listutil.Subset(row.Ports, ports[wildcard][contentOf(row)])
			}
		}
		return false
	})
}

// contentOf returns a row without its host and ports.
func contentOf(row inventory.Route) string {
	row.Host = ""
	row.Ports = nil
	return string(encode(row))
}
