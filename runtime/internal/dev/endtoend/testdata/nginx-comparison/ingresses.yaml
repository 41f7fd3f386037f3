apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: paths, namespace: app}
spec:
  ingressClassName: nginx
  rules:
  - host: paths.test
    http:
      paths:
      - {path: /prefix, pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}
      - {path: /slash/, pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}
      - {path: /exact, pathType: Exact, backend: {service: {name: a, port: {number: 80}}}}
      - {path: /exact-slash/, pathType: Exact, backend: {service: {name: a, port: {number: 80}}}}
      - {path: /plain, pathType: ImplementationSpecific, backend: {service: {name: a, port: {number: 80}}}}
      - {path: /v1.0/, pathType: ImplementationSpecific, backend: {service: {name: a, port: {number: 80}}}}
      - {path: /pair/, pathType: ImplementationSpecific, backend: {service: {name: a, port: {number: 80}}}}
      - {path: /both, pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}
      - {path: /down, pathType: Prefix, backend: {service: {name: down, port: {number: 80}}}}
      - {path: /, pathType: Prefix, backend: {service: {name: b, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: paths, namespace: bank}
spec:
  ingressClassName: nginx
  rules:
  - host: paths.test
    http:
      paths:
      - {path: /pair, pathType: ImplementationSpecific, backend: {service: {name: c, port: {number: 80}}}}
      - {path: /both, pathType: ImplementationSpecific, backend: {service: {name: c, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: rewrite, namespace: app, annotations: {nginx.ingress.kubernetes.io/rewrite-target: /$2}}
spec:
  ingressClassName: nginx
  rules:
  - host: regex.test
    http:
      paths:
      - {path: "/api(/|$)(.*)", pathType: ImplementationSpecific, backend: {service: {name: a, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: regex-neighbor, namespace: app}
spec:
  ingressClassName: nginx
  rules:
  - host: regex.test
    http:
      paths:
      - {path: /other/, pathType: Prefix, backend: {service: {name: b, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop, namespace: app}
spec:
  ingressClassName: nginx
  defaultBackend: {service: {name: b, port: {number: 80}}}
  rules:
  - host: shop.test
    http:
      paths:
      - {path: /api, pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}
  - host: empty-default.test
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: api, namespace: bank}
spec:
  ingressClassName: nginx
  rules:
  - host: bank.test
    http:
      paths:
      - {path: /api, pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: no-host, namespace: app}
spec:
  ingressClassName: nginx
  rules:
  - http:
      paths:
      - {path: /status, pathType: Prefix, backend: {service: {name: c, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: catch-all, namespace: app}
spec:
  ingressClassName: nginx
  defaultBackend: {service: {name: c, port: {number: 80}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: wildcard, namespace: app}
spec:
  ingressClassName: nginx
  rules:
  - host: "*.any.test"
    http:
      paths:
      - {path: /, pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: empty, namespace: bank}
spec:
  ingressClassName: nginx
  rules:
  - host: empty.any.test
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: moved, namespace: app, annotations: {nginx.ingress.kubernetes.io/permanent-redirect: "https://new.test/"}}
spec:
  ingressClassName: nginx
  rules:
  - host: moved.test
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: own, namespace: app}
spec:
  ingressClassName: nginx
  tls: [{secretName: own}]
  rules:
  - host: own.test
    http:
      paths:
      - {path: /app, pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: own-sibling, namespace: app}
spec:
  ingressClassName: nginx
  rules:
  - host: own.test
    http:
      paths:
      - {path: /sibling, pathType: Prefix, backend: {service: {name: b, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: no-secret, namespace: app}
spec:
  ingressClassName: nginx
  tls: [{hosts: [no-secret.test]}]
  rules:
  - host: no-secret.test
    http:
      paths:
      - {path: /, pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}
  - host: unlisted.test
    http:
      paths:
      - {path: /, pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: wild, namespace: app}
spec:
  ingressClassName: nginx
  tls: [{hosts: ["*.wild.test"], secretName: wild}]
  rules:
  - host: one.wild.test
    http:
      paths:
      - {path: /, pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: wild, namespace: bank}
spec:
  ingressClassName: nginx
  tls: [{hosts: ["*.wild.test"], secretName: wild}]
  rules:
  - host: two.wild.test
    http:
      paths:
      - {path: /, pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: cors, namespace: app, annotations: {nginx.ingress.kubernetes.io/enable-cors: "true"}}
spec:
  ingressClassName: nginx
  rules:
  - host: cors.test
    http:
      paths:
      - {path: /, pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: tuned
  namespace: app
  annotations:
    nginx.ingress.kubernetes.io/server-snippet: |
      location /api { client_max_body_size 100m; }
      location /peer { gzip on; }
      location ^~ /docs { gzip on; }
      location /files { gzip on; }
      location = /api/one { gzip on; }
      location ~ \.css$ { gzip on; }
      location ~* \.png$ { gzip on; }
      location ~ \.key$ { deny all; }
      location ~ /old { return 410; }
      location /files/moved { return 204; }
      location /files/locked { deny all; }
spec:
  ingressClassName: nginx
  rules:
  - host: tuned.test
    http:
      paths:
      - {path: /, pathType: Prefix, backend: {service: {name: b, port: {number: 80}}}}
      - {path: /api, pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}
      - {path: /files/exact, pathType: Exact, backend: {service: {name: a, port: {number: 80}}}}
      - {path: /files/plain, pathType: ImplementationSpecific, backend: {service: {name: a, port: {number: 80}}}}
      - {path: /exact.css, pathType: Exact, backend: {service: {name: a, port: {number: 80}}}}
      - {path: /prefix.css, pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: tuned-neighbor, namespace: app}
spec:
  ingressClassName: nginx
  rules:
  - host: tuned.test
    http:
      paths:
      - {path: /peer, pathType: Prefix, backend: {service: {name: c, port: {number: 80}}}}
      - {path: /docs/v1, pathType: Prefix, backend: {service: {name: c, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: tuned-regex
  namespace: app
  annotations:
    nginx.ingress.kubernetes.io/use-regex: "true"
    nginx.ingress.kubernetes.io/server-snippet: |
      location /api { gzip on; }
      location /none { gzip on; }
      location ^~ /api/docs { gzip on; }
      location = /api/one { gzip on; }
      location ~ \.css$ { gzip on; }
spec:
  ingressClassName: nginx
  rules:
  - host: tuned-regex.test
    http:
      paths:
      - {path: /a, pathType: ImplementationSpecific, backend: {service: {name: a, port: {number: 80}}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: tuned-regex-neighbor, namespace: app}
spec:
  ingressClassName: nginx
  rules:
  - host: tuned-regex.test
    http:
      paths:
      - {path: "/api/docs/v[12]", pathType: ImplementationSpecific, backend: {service: {name: c, port: {number: 80}}}}
      - {path: /app.css, pathType: Prefix, backend: {service: {name: c, port: {number: 80}}}}
