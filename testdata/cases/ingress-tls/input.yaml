# Certificates of Ingresses: who names the same host and certificate stands beside the other, the oldest certificate is served, a missing one costs TLS alone (whoever issues it may ask in clear text). Mappings are not on these hosts, and keep the one that is made up.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: gw}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: https, namespace: gw}, spec: {port: 8443, protocol: HTTPS, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: ambassador}, spec: {controller: getambassador.io/ingress-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: a, namespace: app}, spec: {ports: [{name: http, port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: b, namespace: app}, spec: {ports: [{name: http, port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: c, namespace: app}, spec: {ports: [{name: http, port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: d, namespace: app}, spec: {ports: [{name: http, port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: bare, namespace: app}, spec: {ports: [{name: http, port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: left, namespace: app}, spec: {ports: [{name: http, port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: m, namespace: app}, spec: {ports: [{name: http, port: 80}]}}
---
{apiVersion: v1, kind: Secret, metadata: {name: cert, namespace: app}, type: kubernetes.io/tls, data: {tls.crt: $CERT, tls.key: $KEY}}
---
{apiVersion: v1, kind: Secret, metadata: {name: other, namespace: app}, type: kubernetes.io/tls, data: {tls.crt: $CERT2, tls.key: $KEY2}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: a, namespace: app}, spec: {ingressClassName: ambassador, tls: [{hosts: [a.example.com], secretName: cert}], rules: [{host: "a.example.com", http: {paths: [{path: "/a", pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: b, namespace: app}, spec: {ingressClassName: ambassador, defaultBackend: {service: {name: left, port: {number: 80}}}, tls: [{hosts: [A.example.com, b.example.com], secretName: cert}], rules: [{host: "a.example.com", http: {paths: [{path: "/b", pathType: Prefix, backend: {service: {name: b, port: {number: 80}}}}]}}, {http: {paths: [{path: "/bare", pathType: Prefix, backend: {service: {name: bare, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: c, namespace: app}, spec: {ingressClassName: ambassador, tls: [{hosts: [a.example.com], secretName: other}], rules: [{host: "a.example.com", http: {paths: [{path: "/c", pathType: Prefix, backend: {service: {name: c, port: {number: 80}}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: d, namespace: app}, spec: {ingressClassName: ambassador, tls: [{hosts: [d.example.com, d.example.com], secretName: missing}, {hosts: ["bad_name", e.example.com]}], rules: [{host: "a.example.com", http: {paths: [{path: "/d", pathType: Prefix, backend: {service: {name: d, port: {number: 80}}}}]}}, {host: "d.example.com", http: {paths: [{path: "/", pathType: Prefix, backend: {service: {name: d, port: {number: 80}}}}]}}, {host: "plain.example.com", http: {paths: [{path: "/", pathType: Prefix, backend: {service: {name: d, port: {number: 80}}}}]}}]}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: m, namespace: app}, spec: {hostname: "*", prefix: /m/, service: m}}
