# With their default parameters, require_auth and no_bypass_auth deny an exempt route that serves the whole backend.
{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: require-auth, namespace: default}, spec: {library: require_auth}}
---
{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: no-bypass, namespace: default}, spec: {library: no_bypass_auth}}
---
apiVersion: getambassador.io/v3alpha1
kind: Listener
metadata: {name: http, namespace: default}
spec: {port: 8080, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}}
---
apiVersion: getambassador.io/v3alpha1
kind: Host
metadata: {name: all, namespace: default}
spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}
---
apiVersion: getambassador.io/v3alpha1
kind: AuthService
metadata: {name: auth, namespace: default}
spec: {auth_service: auth}
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: to-root, namespace: shop}
spec: {hostname: "*", prefix: /healthz/root/, service: web, bypass_auth: true}
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: keeps-path, namespace: shop}
spec: {hostname: "*", prefix: /healthz/kept/, rewrite: "", service: web, bypass_auth: true}
---
apiVersion: getambassador.io/v3alpha1
kind: Mapping
metadata: {name: exact, namespace: shop}
spec: {hostname: "*", prefix: /healthz/exact, prefix_exact: true, service: web, bypass_auth: true}
