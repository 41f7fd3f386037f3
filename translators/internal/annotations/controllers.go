package annotations

// controllers has the annotations that close routes of an adopted class, from each controller's annotation reference. Rate limits are
// not among them. Package products has further guards. docs/reference/other-gateways.md repeats the table.
var controllers = []controller{
	{"traefik", []string{"traefik.ingress.kubernetes.io"}, []guard{
		{"router.middlewares", Paths, nil},
		{"router.entrypoints", Paths, includes("web", "websecure", "http", "https")},
		{"router.tls.options", Host, nil},
		{"service.middlewares", Backend, nil},
		{"whitelist-source-range", Paths, AllowsEveryone}, // Traefik 1
	}},
	// HAProxy Technologies' controller and the community's HAProxy Ingress.
	{"haproxy", []string{"haproxy.org", "haproxy.com", "haproxy-ingress.github.io", "ingress.kubernetes.io"}, []guard{
		{"allow-list whitelist allowlist-source-range whitelist-source-range", Backend, AllowsEveryone},
		{"deny-list blacklist denylist-source-range auth-type auth-secret auth-url oauth waf", Backend, nil},
		{"backend-config-snippet config-backend* cr-backend route-acl", Backend, nil},
		{"auth-tls-secret", Host, nil},
	}},
	{"kong", []string{"konghq.com"}, []guard{
		{"plugins", Backend, nil},
		{"methods headers.* snis override", Paths, nil},
	}},
	// F5's NGINX Ingress Controller.
	{"nginx", []string{"nginx.org", "nginx.com", "appprotect.f5.com", "nsm.nginx.com"}, []guard{
		{"basic-auth-secret jwt-key policies location-snippets", Paths, nil},
		{"server-snippets", Host, nil},
		{"app-protect-enable internal-route", Paths, includes("false")},
		{"listen-ports listen-ports-ssl", Paths, includes("80", "443")},
	}},
	{"alb", []string{"alb.ingress.kubernetes.io"}, []guard{
		{"auth-type", Backend, includes("none")},
		{"jwt-validation conditions.*", Paths, nil},
		{"scheme", LoadBalancer, includes("internet-facing")},
		{"inbound-cidrs", LoadBalancer, AllowsEveryone},
		{"security-groups security-group-prefix-lists", LoadBalancer, nil},
		{"wafv2-acl-arn wafv2-acl-name waf-acl-id web-acl-id", LoadBalancer, includes("none")},
		{"mutual-authentication", LoadBalancer, verifiesNoClient},
	}},
}

// furtherMarkers are parts of both the name and the annotation prefix of the controllers that only package products has.
var furtherMarkers = []string{"apisix", "openshift"}
