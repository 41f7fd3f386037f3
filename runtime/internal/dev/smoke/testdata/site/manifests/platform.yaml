apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: chancery}
spec: {controllerName: chancery.dev/gateway-controller}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: public, namespace: chancery}
spec:
  gatewayClassName: chancery
  listeners: [{name: http, port: GATEWAY_PORT, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]
---
# Ingresses and Mappings do not attach to a Gateway.
apiVersion: getambassador.io/v3alpha1
kind: Listener
metadata: {name: other-apis, namespace: chancery}
spec: {port: LISTENER_PORT, protocol: HTTP, securityModel: INSECURE, hostBinding: {namespace: {from: ALL}}}
---
apiVersion: getambassador.io/v3alpha1
kind: Host
metadata: {name: all, namespace: chancery}
spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}
---
apiVersion: getambassador.io/v3alpha1
kind: KubernetesEndpointResolver
metadata: {name: endpoint, namespace: chancery}
---
apiVersion: getambassador.io/v3alpha1
kind: Module
metadata: {name: ambassador, namespace: chancery}
spec: {config: {resolver: endpoint}}
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: chancery}
spec: {controller: chancery.dev/ingress-controller}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: shop}
spec: {owner: shop@example.com, namespaces: [shop], hosts: [shop.test]}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: blog}
spec: {owner: blog@example.com, namespaces: [blog], hosts: [blog.test]}
