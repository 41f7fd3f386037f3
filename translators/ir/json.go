package ir

import (
	"bytes"
	"io"

	"github.com/goccy/go-json"
)

// WriteJSON writes the program's JSON form with each listener, route, cluster, endpoint set and secret on a line of its
// own, so that two outputs can be compared line by line. It says the same as json.Marshal.
func (p *Program) WriteJSON(w io.Writer) error {
	b := newLines(w)
	b.lit("{\n  \"version\": ")
	b.value(p.Version)
	lineEach(b, 2, "listeners", p.Listeners, func(l *Listener) { b.value(l) })
	lineEach(b, 2, "routeConfigs", p.RouteConfigs, b.routeConfig)
	lineEach(b, 2, "clusters", p.Clusters, func(c *Cluster) { b.value(c) })
	lineEach(b, 2, "endpointSets", p.EndpointSets, func(s *EndpointSet) { b.value(s) })
	lineEach(b, 2, "secrets", p.Secrets, func(s *Secret) { b.value(s) })
	if p.Bootstrap != nil {
		b.lit(",\n  \"bootstrap\": ")
		b.value(p.Bootstrap)
	}
	b.lit("\n}\n")
	b.flush()
	return b.err
}

// lines writes values, each compact. goccy/go-json writes the same text as encoding/json in a third of the time.
type lines struct {
	w       io.Writer
	out     bytes.Buffer
	encoder *json.Encoder
	err     error
}

func newLines(w io.Writer) *lines {
	b := &lines{w: w}
	b.encoder = json.NewEncoder(&b.out)
	b.encoder.SetEscapeHTML(false)
	return b
}

func (b *lines) value(v any) {
	if err := b.encoder.Encode(v); err != nil {
		b.err = err
		return
	}
	if b.out.Truncate(b.out.Len() - len("\n")); b.out.Len() > chunk {
		b.flush()
	}
}

// chunk is how many bytes are gathered for one write.
const chunk = 128 << 10

// flush hands what has been gathered to the writer.
func (b *lines) flush() {
	if b.err == nil {
		_, b.err = b.w.Write(b.out.Bytes())
	}
	b.out.Reset()
}

func (b *lines) lit(s string) { b.out.WriteString(s) }

const blanks = "              "

// lineEach writes a member that is an array, one element to a line; an empty one is left out.
func lineEach[T any](b *lines, indent int, name string, all []*T, write func(*T)) {
	if len(all) == 0 {
		return
	}
	b.lit(",\n" + blanks[:indent] + "\"" + name + "\": [\n")
	for i, v := range all {
		if i > 0 {
			b.lit(",\n")
		}
		b.lit(blanks[:indent+2])
		write(v)
	}
	b.lit("\n" + blanks[:indent] + "]")
}

func (b *lines) routeConfig(c *RouteConfig) {
	b.lit("{\n      \"name\": ")
	b.value(c.Name)
	if len(c.VirtualHosts) == 0 {
		b.lit(",\n      \"virtualHosts\": ")
		b.value(c.VirtualHosts)
	}
	lineEach(b, 6, "virtualHosts", c.VirtualHosts, b.virtualHost)
	if c.IgnorePort {
		b.lit(",\n      \"ignorePort\": true")
	}
	b.originLine(6, c.Origins)
	b.lit("\n    }")
}

func (b *lines) virtualHost(v *VirtualHost) {
	b.lit("{\n          \"name\": ")
	b.value(v.Name)
	b.lit(",\n          \"domains\": ")
	b.value(v.Domains)
	lineEach(b, 10, "routes", v.Routes, func(r *Route) { b.value(r) })
	if v.HTTP3Port != 0 {
		b.lit(",\n          \"http3Port\": ")
		b.value(v.HTTP3Port)
	}
	b.originLine(10, v.Origins)
	b.lit("\n        }")
}

func (b *lines) originLine(indent int, all []Origin) {
	if len(all) > 0 {
		b.lit(",\n" + blanks[:indent] + "\"origins\": ")
		b.value(all)
	}
}
