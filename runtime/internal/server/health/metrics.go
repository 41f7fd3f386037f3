package health

import (
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
)

// serveMetrics handles /metrics.
func (o Options) serveMetrics(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	w.Header().Set("Vary", "Accept-Encoding")
	var out io.Writer = w
	if acceptsGzip(r.Header.Get("Accept-Encoding")) {
		w.Header().Set("Content-Encoding", "gzip")
		compressed, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // the level is valid
		defer compressed.Close()
		out = compressed
	}
	var err error
	switch q := r.URL.Query(); {
	case q.Get("envoy") == "false" && o.OwnMetrics != nil:
		err = o.OwnMetrics(out)
	case q.Has("usedonly") && q.Get("usedonly") != "false" && o.UsedMetrics != nil:
		err = o.UsedMetrics(r.Context(), out)
	default:
		err = o.Metrics(r.Context(), out)
	}
	if err != nil {
		fmt.Fprintf(out, "# incomplete: %q\n", err)
	}
}

func acceptsGzip(header string) bool {
	for item := range strings.SplitSeq(strings.ToLower(strings.ReplaceAll(header, " ", "")), ",") {
		if name, weight, weighted := strings.Cut(item, ";q="); name == "gzip" {
			q, _ := strconv.ParseFloat(weight, 64)
			return !weighted || q > 0
		}
	}
	return false
}
