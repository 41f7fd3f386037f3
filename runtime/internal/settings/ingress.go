package settings

import (
	"errors"
	"strings"
)

func init() {
	register(flag("emissary-ingress-behavior", "Give Ingresses of chancery.dev/ingress-controller the behavior of Emissary's classes, such as removing the matched path prefix.",
		func(s *Settings) *bool { return &s.EmissaryIngress }))
	register(text("adopt-ingress-classes", "", "Comma-separated `list` of other controllers' Ingress classes to serve too, such as nginx. The status of their Ingresses is not written.",
		func(s *Settings) *string { return &s.AdoptIngressClasses }))
	register(&Definition{Name: "default-certificate", Want: "a Secret such as ingress/default-tls",
		Usage: "The Secret, as namespace/name, for the TLS connections of hosts without a certificate. It applies to Ingress rules, unless one of Emissary's Hosts covers their name.",
		read: func(s *Settings, v string) error {
			if namespace, name, _ := strings.Cut(v, "/"); v != "" && (namespace == "" || name == "" || strings.Contains(name, "/")) {
				return errors.New("is not a valid reference to a Secret")
			}
			s.DefaultCertificate = v
			return nil
		}})
	register(flag("serve-without-sni", "Serve every host outside Gateways, such as that of an Ingress, on the TLS connections of the default certificate, unless it has client certificates or stricter TLS settings.",
		func(s *Settings) *bool { return &s.ServeWithoutSNI }))
	register(text("ingress-secret-namespaces", "", "Comma-separated `list` of namespaces whose Secrets the annotations of any Ingress may name, such as auth-secret of ingress-nginx.",
		func(s *Settings) *string { return &s.IngressSecretNamespaces }))
}
