# After the deletion of a guarded Gateway, the Ingresses on its ports stay closed, also those outside its listeners' hostnames.
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: chancery}, spec: {controller: chancery.dev/ingress-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: open, namespace: shop},
 spec: {ingressClassName: chancery, rules: [{host: "shop.test", http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: office, namespace: default},
 spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: main}], ipAllow: [10.0.0.0/8]}}
