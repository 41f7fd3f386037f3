package ir

import (
	"bytes"
	"encoding/json"
	"io"
)

// WriteJSON writes the program as JSON with one line for each listener, route, cluster, endpoint set and secret, so that
// two outputs can be compared line by line. The content is the same as that of json.Marshal.
func (p *Program) WriteJSON(w io.Writer) error {
	b := newJSONWriter(w)
	b.literal("{\n  \"version\": ")
	b.value(p.Version)
	writeArrayField(b, 2, "listeners", p.Listeners, func(l *Listener) { b.value(l) })
	writeArrayField(b, 2, "routeConfigs", p.RouteConfigs, b.routeConfig)
	writeArrayField(b, 2, "clusters", p.Clusters, func(c *Cluster) { b.value(c) })
	writeArrayField(b, 2, "endpointSets", p.EndpointSets, func(s *EndpointSet) { b.value(s) })
	writeArrayField(b, 2, "secrets", p.Secrets, func(s *Secret) { b.value(s) })
	if p.Bootstrap != nil {
		b.literal(",\n  \"bootstrap\": ")
		b.value(p.Bootstrap)
	}
	b.literal("\n}\n")
	b.flush()
	return b.err
}

// jsonWriter buffers and writes compact JSON values.
type jsonWriter struct {
	w       io.Writer
	out     bytes.Buffer
	encoder *json.Encoder
	err     error
	// routes has the JSON of the routes so far. Most routes are in several virtual hosts, such as those for HTTP and HTTPS.
	routes map[*Route][]byte
}

func newJSONWriter(w io.Writer) *jsonWriter {
	b := &jsonWriter{w: w, routes: map[*Route][]byte{}}
	b.encoder = json.NewEncoder(&b.out)
	b.encoder.SetEscapeHTML(false)
	return b
}

// value returns the text that it has added, which is valid until the next write.
func (b *jsonWriter) value(v any) []byte {
	b.flushIfFull()
	start := b.out.Len()
	if err := b.encoder.Encode(v); err != nil {
		b.err = err
		return nil
	}
	b.out.Truncate(b.out.Len() - len("\n"))
	return b.out.Bytes()[start:]
}

func (b *jsonWriter) route(r *Route) {
	text, isKnown := b.routes[r]
	if !isKnown {
		b.routes[r] = bytes.Clone(b.value(r))
		return
	}
	b.flushIfFull()
	b.out.Write(text)
}

func (b *jsonWriter) flushIfFull() {
	if b.out.Len() > flushThreshold {
		b.flush()
	}
}

// flushThreshold is the number of buffered bytes above which the buffer is flushed.
const flushThreshold = 128 << 10

// flush writes the buffered bytes.
func (b *jsonWriter) flush() {
	if b.err == nil {
		_, b.err = b.w.Write(b.out.Bytes())
	}
	b.out.Reset()
}

func (b *jsonWriter) literal(s string) { b.out.WriteString(s) }

const blanks = "              "

// writeArrayField writes an array field with one element per line. It omits an empty array.
func writeArrayField[T any](b *jsonWriter, indent int, name string, all []*T, write func(*T)) {
	if len(all) == 0 {
		return
	}
	b.literal(",\n" + blanks[:indent] + "\"" + name + "\": [\n")
	for i, v := range all {
		if i > 0 {
			b.literal(",\n")
		}
		b.literal(blanks[:indent+2])
		write(v)
	}
	b.literal("\n" + blanks[:indent] + "]")
}

func (b *jsonWriter) routeConfig(c *RouteConfig) {
	b.literal("{\n      \"name\": ")
	b.value(c.Name)
	if len(c.VirtualHosts) == 0 {
		b.literal(",\n      \"virtualHosts\": ")
		b.value(c.VirtualHosts)
	}
	writeArrayField(b, 6, "virtualHosts", c.VirtualHosts, b.virtualHost)
	if c.IgnorePort {
		b.literal(",\n      \"ignorePort\": true")
	}
	b.originLine(6, c.Origins)
	b.literal("\n    }")
}

func (b *jsonWriter) virtualHost(v *VirtualHost) {
	b.literal("{\n          \"name\": ")
	b.value(v.Name)
	b.literal(",\n          \"domains\": ")
	b.value(v.Domains)
	writeArrayField(b, 10, "routes", v.Routes, b.route)
	if v.HTTP3Port != 0 {
		b.literal(",\n          \"http3Port\": ")
		b.value(v.HTTP3Port)
	}
	b.originLine(10, v.Origins)
	b.literal("\n        }")
}

func (b *jsonWriter) originLine(indent int, all []Origin) {
	if len(all) > 0 {
		b.literal(",\n" + blanks[:indent] + "\"origins\": ")
		b.value(all)
	}
}
