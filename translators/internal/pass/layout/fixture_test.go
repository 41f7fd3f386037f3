package layout

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func exactHost(name string) ir.ValueMatch {
	return ir.ValueMatch{Name: ir.HostHeader, Kind: ir.ValueExact, Value: name, IgnoreCase: true}
}

func hostPrefix(prefix string) ir.ValueMatch {
	return ir.ValueMatch{Name: ir.HostHeader, Kind: ir.ValuePrefix, Value: prefix, IgnoreCase: true}
}

func hostSuffix(suffix string) ir.ValueMatch {
	return ir.ValueMatch{Name: ir.HostHeader, Kind: ir.ValueSuffix, Value: suffix, IgnoreCase: true}
}

func hostRegex(pattern string) ir.ValueMatch {
	return ir.ValueMatch{Name: ir.HostHeader, Kind: ir.ValueRegex, Value: pattern}
}

func inverted(c ir.ValueMatch) ir.ValueMatch {
	c.Invert = true
	return c
}

// route returns a route of the Mapping that is named after the path.
func route(path string, conditions ...ir.ValueMatch) *ir.Route {
	return &ir.Route{
		Name:    path,
		Match:   ir.Match{PathKind: ir.PathPrefix, Path: path, Headers: conditions},
		Direct:  &ir.DirectResponse{Status: 200},
		Origins: []ir.Origin{{Kind: "Mapping", Name: path}},
	}
}

// numbered returns routes for the paths prefix0, prefix1 and so on.
func numbered(prefix string, count int) (routes []*ir.Route) {
	for i := range count {
		routes = append(routes, route(fmt.Sprint(prefix, i)))
	}
	return routes
}

// virtualHost takes its domains separated by spaces.
func virtualHost(domains string, routes ...*ir.Route) *ir.VirtualHost {
	list := strings.Fields(domains)
	return &ir.VirtualHost{Name: list[0], Domains: list, Routes: routes}
}

func config(name string, hosts ...*ir.VirtualHost) *ir.RouteConfig {
	return &ir.RouteConfig{Name: name, VirtualHosts: hosts}
}

func ignoringPort(c *ir.RouteConfig) *ir.RouteConfig {
	c.IgnorePort = true
	return c
}

// edited returns a changed copy of the value.
func edited[T any](value *T, edit func(*T)) *T {
	out := *value
	edit(&out)
	return &out
}

func programOf(configs ...*ir.RouteConfig) *ir.Program { return &ir.Program{RouteConfigs: configs} }

// describeHosts returns a line such as "*: /a(a.test) /b" for each virtual host. The parentheses hold the conditions on the host.
func describeHosts(hosts []*ir.VirtualHost) (lines []string) {
	for _, v := range hosts {
		line := strings.Join(v.Domains, " ") + ":"
		for _, r := range v.Routes {
			line += " " + r.Name
			for _, c := range r.Match.Headers {
				if c.Name == ir.HostHeader {
					line += "(" + c.Value + ")"
				}
			}
		}
		lines = append(lines, line)
	}
	return lines
}

// runRows runs a parallel subtest for each row.
func runRows[Row any](t *testing.T, rows map[string]Row, test func(*testing.T, Row)) {
	t.Helper()
	for name, row := range rows {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, row)
		})
	}
}

// newTable returns the table of a route configuration, with empty caches.
func newTable(c *ir.RouteConfig) *table {
	l := new(Layout)
	l.Apply(programOf())
	return &table{Layout: l, config: c, domainIndex: &domainIndex{}}
}
