package endtoend

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// guardedStreams lists the TCP and UDP chains that are closed or have IP lists.
func guardedStreams(p *ir.Program) string {
	var found []string
	for _, l := range p.Listeners {
		for _, c := range l.Chains {
			if access.ClosesConnections(c) {
				found = append(found, c.Name+"=closed")
			} else if lists := ir.GuardsOf(c, nil).Features; len(lists) > 0 {
				found = append(found, fmt.Sprint(c.Name, "=", len(lists)))
			}
		}
	}
	slices.Sort(found)
	return strings.Join(found, " ")
}

func TestAddressListsOnStreams(t *testing.T) {
	t.Parallel()
	const login, allMarked = "externalAuth: {http: {url: 'http://web'}}", "tcp/a.test=1 tcp/db.test=1 tcp=1 udp=1"
	const allListeners, denial = "tcp/*.test=1 tcp/db.test=1 tcp=1", "authorization: {defaultAction: Deny}"
	const withUDP = allListeners + " udp=1"
	base := markedRoutes(t, "")
	for name, c := range map[string]struct {
		metadata, policies, want, diagnostic string
		leftOpen                             int
	}{
		"annotation": {metadata: namesP, policies: routePolicy("app/p", officeOnly), want: allMarked},
		"selector":   {metadata: adminLabel, policies: routePolicy("app/p", byLabel, officeOnly), want: allMarked},
		"routes":     {policies: policyOn("p", "TCPRoute/db TLSRoute/db", officeOnly, "ipDeny: [192.0.2.7]"), want: "tcp/db.test=2 tcp=2"},
		"TCPMapping": {policies: routePolicy("app/p", "targetRefs: [{group: getambassador.io, kind: TCPMapping, name: db}]", officeOnly), want: "tcp/a.test=1"},
		"listener":   {policies: policyOn("p", "Gateway/edge/tls", officeOnly), want: "tcp/*.test=1 tcp/db.test=1"},
		"exemption": {want: "tcp/db.test=1", policies: join(
			policyOn("p", "Gateway/edge/tls", officeOnly, "optionalGuards: [ipAllow]"), policyOn("q", "TLSRoute/other", "skipGuards: [ipAllow]"))},
		"UDP listener":         {policies: policyOn("p", "Gateway/edge/udp", officeOnly), want: "udp=1"},
		"UDPRoute":             {policies: policyOn("p", "UDPRoute/db", officeOnly, "ipDeny: [192.0.2.7]"), want: "udp=2"},
		"HTTP guard on UDP":    {policies: policyOn("p", "UDPRoute/db", login), want: "udp=closed", diagnostic: "CH-ATTACH-012"},
		"invalid list on UDP":  {policies: policyOn("p", "UDPRoute/db", "ipAllow: [office]"), want: "udp=closed", diagnostic: "CH-ATTACH-012"},
		"foreign guard on UDP": {policies: securityPolicy("app/f", "targetRefs: [{kind: UDPRoute, name: db}]", denial), want: "udp=closed"},
		"foreign guard on the UDP listener": {want: "udp=closed",
			policies: securityPolicy("app/f", "targetRefs: [{kind: Gateway, name: edge, sectionName: udp}]", denial)},
		"replaced foreign guard on UDP": {want: "udp=1", policies: join(
			policyOn("p", "UDPRoute/db", officeOnly), securityPolicy("app/f", "targetRefs: [{kind: UDPRoute, name: db}]", denial))},
		"Istio has no UDP": {want: strings.ReplaceAll(allListeners, "1", "closed"),
			policies: istioPolicy("targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: edge}]")},
		"Gateway's two lists": {want: strings.ReplaceAll(allListeners, "1", "2") + " udp=1", leftOpen: 1,
			policies: policyOn("p", "Gateway/edge", officeOnly, "ipDeny: [192.0.2.7]")},
		"Gateway's ipDeny and a list on UDP": {want: withUDP, leftOpen: 1, policies: join(
			policyOn("p", "Gateway/edge", "ipDeny: [192.0.2.7]"), policyOn("q", "UDPRoute/db", officeOnly))},
		"Gateway's ipDeny that names UDP": {policies: policyOn("p", "Gateway/edge Gateway/edge/udp", "ipDeny: [192.0.2.7]"), want: withUDP},
		"HTTP guard":                      {policies: policyOn("p", "Gateway/edge/tcp TLSRoute/db", login), want: "tcp/db.test=closed tcp=closed", diagnostic: "CH-ATTACH-012"},
		"invalid list":                    {policies: policyOn("p", "TCPRoute/db", "ipDeny: [office]"), want: "tcp=closed", diagnostic: "CH-ATTACH-012"},
		"unreadable":                      {policies: policyOn("p", "TCPRoute/db", "ipAlow: [192.0.2.1]"), want: "tcp=closed"},
		"rate limit":                      {policies: policyOn("p", "Gateway/edge TCPRoute/db Gateway/edge/udp", "localRateLimit: {requests: 1, unit: Second}")},
		"HTTP listener":                   {policies: policyOn("p", "Gateway/edge/http", login)},
		"Gateway":                         {policies: policyOn("p", "Gateway/edge", officeOnly), want: withUDP},
		"Gateway's ipDeny":                {policies: policyOn("p", "Gateway/edge", "ipDeny: [192.0.2.7]"), want: allListeners, leftOpen: 1},
		"Gateway's ipDeny and a login":    {policies: policyOn("p", "Gateway/edge", "ipDeny: [192.0.2.7]", login), want: allListeners, leftOpen: 4},
		"Gateway's invalid ipDeny": {want: strings.ReplaceAll(allListeners, "1", "closed") + " udp=1", leftOpen: 1,
			policies: policyOn("p", "Gateway/edge", officeOnly, "ipDeny: [192.0.2.7, office]")},
		"Gateway's skipped ipDeny": {want: "tcp/*.test=1 tcp/db.test=1", leftOpen: 1, policies: join(
			policyOn("p", "Gateway/edge", "ipDeny: [192.0.2.7]", "optionalGuards: [ipDeny]"), policyOn("q", "TCPRoute/db", "skipGuards: [ipDeny]"))},
		"Gateway's ipDeny and a foreign guard": {want: "tcp/*.test=1 tcp/db.test=1 tcp=closed", leftOpen: 1, policies: join(
			policyOn("p", "Gateway/edge", "ipDeny: [192.0.2.7]"), securityPolicy("app/f", "targetRefs: [{kind: TCPRoute, name: db}]", "authorization: {defaultAction: Deny}"))},
		"Gateway's invalid list": {policies: policyOn("p", "Gateway/edge", "ipAllow: [office]"), want: strings.ReplaceAll(withUDP, "1", "closed")},
		"Gateway and listener":   {policies: policyOn("p", "Gateway/edge Gateway/edge/tcp", officeOnly), want: withUDP},
		"Gateway's list and a missing Secret": {want: withUDP,
			policies: policyOn("p", "Gateway/edge", officeOnly, "basicAuth: {secretRef: {name: absent}}")},
		"Gateway's list and an unknown field": {want: strings.ReplaceAll(withUDP, "1", "closed"),
			policies: policyOn("p", "Gateway/edge", officeOnly, "ipDney: [192.0.2.7]")},
		"closed by a foreign guard": {want: "tcp/*.test=1 tcp/db.test=1 tcp=closed udp=1", policies: join(
			policyOn("p", "Gateway/edge", officeOnly), securityPolicy("app/f", "targetRefs: [{kind: TCPRoute, name: db}]", "authorization: {defaultAction: Deny}"))},
		"replaced foreign guard": {want: "tcp=1", policies: join(
			policyOn("p", "TCPRoute/db", officeOnly), securityPolicy("app/f", "targetRefs: [{kind: TCPRoute, name: db}]", "authorization: {defaultAction: Deny}"))},
	} {
		t.Run(name, func(t *testing.T) {
			plane := newKnativePlane(t, "")
			got := guardedStreams(plane.serve(base.with("streams", markedStreams(c.metadata)).with("p", c.policies).load(t)))
			codes := map[string]int{}
			for _, d := range plane.result.Diagnostics {
				codes[d.Code.ID]++
			}
			if got != c.want || codes["CH-ATTACH-015"] != c.leftOpen || codes["CH-ATTACH-003"] > 0 {
				t.Errorf("got %q, want %q and %d routes left open\n%v", got, c.want, c.leftOpen, plane.result.Diagnostics)
			}
			plane.expectDiagnostic(c.diagnostic)
		})
	}
}

func TestFallbackKeepsTheAddressListsOfStreams(t *testing.T) {
	t.Parallel()
	plane, open := newKnativePlane(t, ""), markedStreams("")
	broken := strings.Replace(open, "hostnames: [db.test]\n  rules: [{"+toWeb, "hostnames: [db.test]\n  rules: [{backendRefs: web", 1)
	for i, step := range []struct{ streams, policy, want string }{
		{broken, policyOn("p", "TLSRoute/db", officeOnly), "chancery/fail-closed/db.test=closed"}, // The wildcard route must not get its connections.
		{open, policyOn("p", "TCPRoute/db", officeOnly), "tcp=1"},
		{open, policyOn("p", "TCPRoute/db", officeOnly, "timeouts: soon"), "tcp=1"},
		{open, policyOn("p", "TCPRoute/db", officeOnly, "ipDeny: [192.0.2.7, office]"), "tcp=closed"},
		{open, "", ""},
	} {
		if got := guardedStreams(plane.serve(markedRoutes(t, "").with("streams", step.streams).with("p", step.policy).load(t))); got != step.want {
			t.Errorf("step %d: got %q, want %q\n%v", i, got, step.want, plane.result.Diagnostics)
		}
	}
}

func TestWiderAddressListOfAStreamIsAWidening(t *testing.T) {
	t.Parallel()
	plane, base := newKnativePlane(t, ""), markedRoutes(t, "").with("streams", markedStreams(""))
	for _, route := range []string{"TCPRoute/db", "UDPRoute/db"} {
		narrow := plane.serve(base.with("p", policyOn("p", route, officeOnly)).load(t))
		wide := plane.serve(base.with("p", policyOn("p", route, "ipAllow: [192.0.0.0/16]")).load(t))
		if got := new(access.Comparer).Compare(narrow, wide); len(got) == 0 || got[0].Kind != access.Weakened {
			t.Errorf("a wider list on %s: %+v", route, got)
		}
		if got := new(access.Comparer).Compare(wide, narrow); len(got) > 0 {
			t.Errorf("a narrower list on %s: %+v", route, got)
		}
	}
}

func TestHeaderPatternsOfAnAuthService(t *testing.T) {
	t.Parallel()
	for field, closed := range map[string]bool{"allowed_request_headers": false, "allowed_authorization_headers": true} {
		plane := newKnativePlane(t, "")
		p := plane.serve(shop(t).with("auth", object("AuthService", "auth", "auth_service: web, "+field+": ['x-user-*']")).load(t))
		got := ir.GuardsOf(p.Listeners[0].Chains[0], &ir.Route{}).Closed()
		if got != closed || !strings.Contains(fmt.Sprint(plane.result.Diagnostics), "is a pattern") {
			t.Errorf("%s: closed = %v\n%v", field, got, plane.result.Diagnostics)
		}
	}
}

func TestTenantCannotEscapeTheListOfATLSListener(t *testing.T) {
	t.Parallel()
	base := markedRoutes(t, "").with("tenant", join(tenantRoute,
		inNamespace("t", v1Object("Gateway", "own", "gatewayClassName: ours, listeners: [{name: tls, port: 8086, hostname: t.test, protocol: TLS, tls: {mode: Passthrough}}]"))))
	for target, rejected := range map[string]bool{"Gateway/edge/tls": true, "Gateway/edge/tcp": false, "Gateway/edge": false} {
		plane := newKnativePlane(t, "")
		plane.serve(base.with("p", policyOn("p", target, officeOnly)).load(t))
		if report := fmt.Sprint(plane.result.Diagnostics); strings.Contains(report, "listener tls is not served") != rejected {
			t.Errorf("%s: %s", target, report)
		}
	}
}

func TestAddressListOutlivesItsStream(t *testing.T) {
	t.Parallel()
	const tcpRoute, tlsRoute = "kind: TCPRoute\nmetadata:\n  name: db", "kind: TLSRoute\nmetadata:\n  name: db"
	base := markedRoutes(t, "").with("streams", markedStreams(""))
	renameListener := func(m manifests, name, port string) manifests {
		return m.edited(t, "edge", "name: "+name+", port: "+port, "name: v2, port: "+port).
			with("streams", strings.ReplaceAll(m["streams"], "sectionName: "+name, "sectionName: v2"))
	}
	retarget := func(target string) func(manifests) manifests {
		return func(m manifests) manifests { return m.with("p", policyOn("p", target, officeOnly)) }
	}
	renameRoute := func(kind string) func(manifests) manifests {
		return func(m manifests) manifests { return m.edited(t, "streams", kind, kind+"2") }
	}
	for name, c := range map[string]struct {
		target, guard string
		edit          func(manifests) manifests
		want          string
	}{
		"TCPRoute":                           {"TCPRoute/db", officeOnly, renameRoute(tcpRoute), "tcp=closed"},
		"closed TCPRoute":                    {"TCPRoute/db", "externalAuth: {http: {url: 'http://web'}}", renameRoute(tcpRoute), "tcp=closed"},
		"TLSRoute":                           {"TLSRoute/db", officeOnly, renameRoute(tlsRoute), "tcp/db.test=closed"},
		"UDPRoute":                           {"UDPRoute/db", officeOnly, renameRoute("kind: UDPRoute\nmetadata:\n  name: db"), "udp=closed"},
		"UDP listener":                       {"Gateway/edge/udp", officeOnly, func(m manifests) manifests { return renameListener(m, "udp", "8085") }, "udp=closed"},
		"UDPRoute on the port of a TCPRoute": {"UDPRoute/db", officeOnly, retarget("UDPRoute/bd"), "udp=closed"},
		"typo in the target":                 {"TCPRoute/db", officeOnly, retarget("TCPRoute/bd"), "tcp=closed"},
		"typo in the listener":               {"Gateway/edge/tcp", officeOnly, retarget("Gateway/edge/tpc"), "tcp=closed"},
		"TLSRoute that falls to a wildcard": {"TLSRoute/db", officeOnly,
			func(m manifests) manifests {
				return renameRoute(tlsRoute)(m).edited(t, "streams", "[db.test]", "[db.example]")
			}, ir.ClosedCluster + "/db.test=closed"},
		"wildcard TLSRoute": {"TLSRoute/other", officeOnly, renameRoute("kind: TLSRoute\nmetadata:\n  name: other"), "tcp/*.test=closed"},
		"TCP listener":      {"Gateway/edge/tcp", officeOnly, func(m manifests) manifests { return renameListener(m, "tcp", "8084") }, "tcp=closed"},
		"TCP listener on a new port": {"Gateway/edge/tcp", officeOnly,
			func(m manifests) manifests { return renameListener(m, "tcp", "8084").edited(t, "edge", "8084", "8094") }, "tcp=closed"},
		"TLS listener": {"Gateway/edge/tls", officeOnly, func(m manifests) manifests { return renameListener(m, "tls", "8086") }, "tcp/*.test=closed tcp/db.test=closed"},
	} {
		t.Run(name, func(t *testing.T) {
			base := base
			if strings.Contains(name, "port of a TCPRoute") {
				base = base.edited(t, "edge", "port: 8085", "port: 8084")
			}
			guarded, state, stale := base.with("p", policyOn("p", c.target, c.guard)), t.TempDir(), t.TempDir()
			lost := c.edit(guarded)
			running, stopped := newControlPlane(t, state, nil), newControlPlane(t, stale, nil)
			running.serve(guarded.load(t))
			stopped.serve(guarded.load(t))
			stopped.save()
			check := func(p *controlPlane) {
				t.Helper()
				if got := guardedStreams(p.serve(lost.load(t))); got != c.want {
					t.Errorf("got %q, want %q", got, c.want)
				}
				p.expectDiagnostic(lostTargetCode)
			}
			check(running)
			check(running)
			running.save()
			check(newControlPlane(t, state, nil))
			check(newControlPlane(t, stale, nil))
			check(running.newPod())
			running.newPod().expectNothingLost("the policy is deleted", lost.with("p", ""))
			running.expectNothingLost("the target returns", guarded)
		})
	}
}

func TestDetachedStreamDoesNotFallToAWildcard(t *testing.T) {
	t.Parallel()
	const tlsRoute = "kind: TLSRoute\nmetadata:\n  name: db"
	for metadata, policy := range map[string]string{namesP: routePolicy("app/p", officeOnly), adminLabel: routePolicy("app/p", byLabel, officeOnly)} {
		guarded := markedRoutes(t, "").with("streams", markedStreams(metadata)).with("p", policy)
		plane := newControlPlane(t, "", nil)
		plane.serve(guarded.load(t))
		plane.expectNothingLost("a rename keeps the binding", guarded.edited(t, "streams", tlsRoute, tlsRoute+"2"))
		plane.serve(guarded.load(t))
		detached := guarded.edited(t, "streams", "hostnames: [db.test]\n  rules: [{"+toWeb+"}]\n  parentRefs: [{name: edge", "hostnames: [db.test]\n  rules: [{"+toWeb+"}]\n  parentRefs: [{name: egde")
		if got := guardedStreams(plane.serve(detached.load(t))); !strings.Contains(got, ir.ClosedCluster+"/db.test=closed") || strings.Contains(got, "*.test") {
			t.Errorf("with %s: got %q", metadata, got)
		}
	}
}

func TestGuardedStreamMoveClosesNothing(t *testing.T) {
	t.Parallel()
	const tcpRoute = "kind: TCPRoute\nmetadata:\n  name: db"
	base := markedRoutes(t, "").with("streams", markedStreams("")).
		edited(t, "edge", "{name: udp,", "{name: public, port: 8094, protocol: TCP}, {name: udp,")
	onRoute, onListener := base.with("p", policyOn("p", "TCPRoute/db", officeOnly)), base.with("p", policyOn("p", "Gateway/edge/tcp", officeOnly))
	renamed := onRoute.edited(t, "streams", tcpRoute, tcpRoute+"2")
	for name, c := range map[string]struct {
		before, after manifests
		want          string
	}{
		"name and reference":            {onRoute, renamed.edited(t, "p", "name: db", "name: db2"), "tcp=1"},
		"another policy with the list":  {onRoute, renamed.with("q", policyOn("q", "TCPRoute/db2", officeOnly)), "tcp=1"},
		"port":                          {onRoute, onRoute.edited(t, "edge", "8084", "8095"), "tcp=1"},
		"route leaves guarded listener": {onListener, onListener.edited(t, "streams", "sectionName: tcp", "sectionName: public"), ""},
	} {
		plane := newControlPlane(t, "", nil)
		plane.serve(c.before.load(t))
		if got := guardedStreams(plane.serve(c.after.load(t))); got != c.want || plane.reports(lostTargetCode) {
			t.Errorf("%s: got %q, want %q\n%v", name, got, c.want, plane.result.Diagnostics)
		}
	}
}
