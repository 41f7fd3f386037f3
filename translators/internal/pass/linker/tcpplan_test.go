package linker

import (
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

func TestPassthroughYieldsToOtherClaims(t *testing.T) {
	t.Parallel()
	route := stream("app/t", "a.test", passingThrough)
	base := input{httpsListener(), route}
	const passed, conflict = "https tcp/a.test", "warning CH-LINK-035 TCPMapping/app/t"
	const empty = "warning CH-LINK-004 Listener/gw/https"
	runScenarios(t, map[string]scenario{
		"alone":                         {base, passed},
		"a listener without TLS":        {input{httpsListener(func(l *listenerF) { l.TLS = false }), route}, empty},
		"a listener without HTTP":       {input{httpsListener(func(l *listenerF) { l.HTTP = false }), route}, empty},
		"a listener of other hosts":     {input{httpsListener(onlyNamespace("gw")), route}, empty},
		"a TCP route of another port":   {input{httpsListener(), stream("app/t", "a.test", func(f *streamF) { f.Port = 1 })}, empty},
		"a newer route":                 {base.and(stream("app/u", "a.test", passingThrough)), passed + "; warning CH-LINK-035 TCPMapping/app/u"},
		"a wildcard with client checks": {base.and(host("gw/h", "*.test", demanding("h", "ca"))), "https tls/*.test h+ca; " + conflict},
		"a host of another namespace":   {base.and(host("gw/h", "a.test", secured("h"))), "https tls/a.test h; " + conflict},
		"a wildcard":                    {base.and(host("gw/h", "*.test", secured("h"))), passed + "; https tls/*.test h"},
		"a host of its namespace":       {base.and(host("app/h", "a.test", secured("h"))), passed},
		"a default host":                {base.and(host("gw/h", "a.test", secured("h"), synthesized)), passed},
		"a host without an object":      {base.and(host("gw/h", "a.test", secured("h"), withoutOrigin)), passed},
	}, chains, reports)
}

func TestTCPChainsOfAListener(t *testing.T) {
	t.Parallel()
	tcp := input{httpsListener(func(l *listenerF) { l.HTTP = false })}
	share := func(percent int) func(*streamF) { return func(f *streamF) { f.Weight = &percent } }
	noObject := func(f *streamF) { f.Origin = nil }
	newer := func(f *streamF) { createdIn(2999, f.Origin) }
	older := func(l *listenerF) { createdIn(2000, l.Origin) }
	wide := host("gw/wide", "*", secured("wide"))
	const empty = "warning CH-LINK-004 Listener/gw/https"
	runScenarios(t, map[string]scenario{
		"a closed host supplies no certificate": {tcp.and(stream("gw/t", "a.test"), wide, host("gw/a", "a.test", secured("a"), closedHost)), "https tcp/a.test wide"},
		"a host without TLS":                    {tcp.and(stream("gw/t", "a.test"), wide, host("gw/a", "a.test")), "https tcp/a.test wide"},
		"the route of a Gateway":                {tcp.and(stream("gw/t", "", streamOn("gw/g"))), empty},
		"weight 0":                              {tcp.and(stream("gw/t", "", share(0))), empty + "; warning CH-LINK-009 TCPMapping/gw/t"},
		"valid weights":                         {tcp.and(stream("gw/a", "", share(10)), stream("gw/b", "")), "https tcp"},
		"only written weights are reported": {tcp.and(stream("gw/a", "", share(90)), stream("gw/b", ""), stream("gw/c", "", share(90), noObject), stream("gw/d", "", noObject)),
			"https tcp; warning CH-LINK-008 TCPMapping/gw/a"},
		"an older TCP listener":          {input{httpsListener(older, func(l *listenerF) { l.HTTP = false }), stream("gw/t", "", newer)}, "https tcp"},
		"an older HTTP listener and SNI": {input{httpsListener(older), wide, stream("gw/t", "a.test", newer)}, "https tcp/a.test wide; https tls/* wide"},
		"an undated HTTP listener":       {input{httpsListener(), stream("gw/t", "", newer)}, "https tcp"},
		"a route without an object":      {input{httpsListener(older), stream("gw/t", "", noObject)}, "https tcp"},
		"a listener without an object":   {input{httpsListener(func(l *listenerF) { l.Origin = nil }), stream("gw/t", "", newer)}, "https tcp"},
	}, chains, reports)
}

func TestObjectsPrecedeSynthesizedClaimsInAge(t *testing.T) {
	t.Parallel()
	o := source("Host", "gw/a")
	testenv.Equal(t, "result", []bool{older(o, nil), older(nil, o), older(nil, nil)}, []bool{true, false, false})
	testenv.Equal(t, "result", []int{compareOrigins(o, nil), compareOrigins(nil, o), compareOrigins(nil, nil)}, []int{1, -1, 0})
}
