package evaluate

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/translators/simulator"
	"github.com/chancery-gateway/chancery/translators/simulator/simtest"
)

// addressSite has 2,000 Ingresses and 1,000 HTTPRoutes, all served over HTTP and HTTPS. Half of the HTTPRoutes have the host of an Ingress.
type addressSite struct {
	// ownCertificates gives each Ingress a Secret. Otherwise all hosts have the Gateway's wildcard certificate.
	ownCertificates bool
	isShared        bool
}

const (
	siteIngresses = 2000
	siteRoutes    = 1000
	// firstRouteHost is the number of the first HTTPRoute's host.
	firstRouteHost = siteIngresses - siteRoutes/2
)

func siteHost(n int) string { return fmt.Sprintf("h%d.example.com", n) }

func (s addressSite) ingress(n int, host, path string) string {
	ingress := teamRoute("Ingress", fmt.Sprint("app/i", n), host, path, "web")
	if !s.ownCertificates {
		return ingress
	}
	return strings.Replace(withTLS(ingress, host), "secretName: s", fmt.Sprint("secretName: s", n), 1)
}

func siteRoute(n int, host, path string) string {
	return teamRoute("HTTPRoute", fmt.Sprint("app/r", n), host, path, "web")
}

// gatewayPorts returns the Gateway's ports for HTTP and HTTPS.
func (s addressSite) gatewayPorts() (plain, secure int) {
	if s.isShared {
		return 8080, 8443
	}
	return 9080, 9443
}

func (s addressSite) gateway() string {
	id := "default/edge"
	if s.isShared {
		id += `, annotations: {chancery.dev/serves-ingresses: "true"}`
	}
	const fromAll = "allowedRoutes: {namespaces: {from: All}}"
	plain, secure := s.gatewayPorts()
	return line("Gateway", id, fmt.Sprintf("gatewayClassName: c, listeners: [{name: http, port: %d, protocol: HTTP, %s}, "+
		"{name: https, port: %d, protocol: HTTPS, hostname: '*.example.com', tls: {certificateRefs: [{name: s}]}, %[2]s}]", plain, fromAll, secure))
}

// start returns an evaluator that has evaluated the site.
func (s addressSite) start(b *testing.B) *sharedCluster {
	options := defaultSettings(b)
	options.DefaultListeners = true
	if !s.isShared && !s.ownCertificates {
		options.DefaultCertificate = "default/s" // On separate ports, the Gateway's certificate does not cover the Ingresses.
	}
	c := newEmptyCluster(b, options, false)
	c.put(line("GatewayClass", "/c", "controllerName: chancery.dev/gateway-controller") +
		line("IngressClass", "/c", "controller: chancery.dev/ingress-controller") +
		line("Service", "app/web", onePort) + tlsSecret("default") + s.gateway())
	var objects strings.Builder
	secret := tlsSecret("app")
	for n := range siteIngresses {
		objects.WriteString(s.ingress(n, siteHost(n), "/"))
		if s.ownCertificates {
			objects.WriteString(strings.Replace(secret, "name: s,", fmt.Sprintf("name: s%d,", n), 1))
		}
	}
	for n := range siteRoutes {
		objects.WriteString(siteRoute(n, siteHost(firstRouteHost+n), "/api"))
	}
	c.put(objects.String())
	result := c.evaluate()
	plain, secure := s.gatewayPorts()
	host := siteHost(firstRouteHost)
	requireServedBy(b, result, "Ingress", "http://"+host+":8080/", "https://"+host+":8443/")
	requireServedBy(b, result, "HTTPRoute", fmt.Sprintf("http://%s:%d/api", host, plain), fmt.Sprintf("https://%s:%d/api", host, secure))
	return c
}

func requireServedBy(b *testing.B, r *translators.Result, kind string, urls ...string) {
	for _, url := range urls {
		request, err := simtest.Parse("GET " + url)
		if err != nil {
			b.Fatal(err)
		}
		route := simulator.Simulate(r.Program, request).Outcomes[0].Matched
		if route == nil || route.Forward == nil || route.Origins[0].Kind != kind {
			b.Fatalf("no %s serves %s: %+v, %v", kind, url, route, r.Diagnostics[:min(3, len(r.Diagnostics))])
		}
	}
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// changedRouteBytes returns the size of the route configurations that Envoy must load after an edit.
func changedRouteBytes(before, after *translators.Result) (size int) {
	versions := map[string]string{}
	for _, r := range before.Resources[ir.TypeRouteConfig] {
		versions[r.Name] = r.Version
	}
	for _, r := range after.Resources[ir.TypeRouteConfig] {
		if versions[r.Name] != r.Version {
			size += len(r.Value)
		}
	}
	return size
}

func (s addressSite) benchmarkEdits(b *testing.B) {
	c, both := s.start(b), siteHost(firstRouteHost)
	version := 0
	for _, edit := range []struct {
		name   string
		object func() string
	}{
		{"HTTPRoutePath", func() string { return siteRoute(0, both, fmt.Sprint("/api", version)) }},
		{"HTTPRouteHost", func() string { return siteRoute(1, siteHost(-version), "/api") }},
		{"IngressPath", func() string { return s.ingress(firstRouteHost, both, fmt.Sprint("/v", version)) }},
		{"IngressHost", func() string { return s.ingress(0, siteHost(-version), "/") }},
	} {
		b.Run(edit.name, func(b *testing.B) {
			b.ReportAllocs()
			var spent time.Duration
			last, changedBytes := c.evaluate(), 0
			for b.Loop() {
				version++
				c.put(edit.object())
				start := cpuTime(b)
				result := c.evaluate()
				spent += cpuTime(b) - start
				changedBytes += changedRouteBytes(last, result)
				last = result
			}
			b.ReportMetric(spent.Seconds()*1000/float64(b.N), "cpu-ms/op")
			b.ReportMetric(float64(changedBytes)/1000/float64(b.N), "RDS-kB/op")
		})
	}
}

// BenchmarkSharedAddressEdit evaluates an edit of one object, on separate ports and on a shared address. Envoy does not validate it.
func BenchmarkSharedAddressEdit(b *testing.B) {
	for _, ownCertificates := range []bool{false, true} {
		for _, isShared := range []bool{false, true} {
			site := addressSite{ownCertificates: ownCertificates, isShared: isShared}
			b.Run(fmt.Sprintf("ownCertificates=%t/shared=%t", ownCertificates, isShared), site.benchmarkEdits)
		}
	}
}
