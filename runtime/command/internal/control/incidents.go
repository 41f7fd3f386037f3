package control

import (
	"fmt"
	"io"

	"github.com/chancery-gateway/chancery/runtime/internal/server/page"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
)

// These bound the text of the incidents.
const maxIncidents, maxIncidentRoutes, maxIncidentLength = 10, 3, 300

// writeIncidents prints nothing if no cause is known.
func writeIncidents(w io.Writer, incidents []page.Incident) {
	if len(incidents) == 0 {
		return
	}
	fmt.Fprintln(w, "requests that fail or are at risk")
	for _, x := range incidents[:min(len(incidents), maxIncidents)] {
		reportformat.Linef(w, "  %s: %s", x.Kind, abbreviate.Text(x.Message, maxIncidentLength))
		reportformat.Linef(w, "      affects %s", abbreviate.List(x.Routes, ", ", maxIncidentRoutes))
	}
	if more := len(incidents) - maxIncidents; more > 0 {
		fmt.Fprintf(w, "  and %d more; --format json lists all\n", more)
	}
	fmt.Fprintln(w)
}
