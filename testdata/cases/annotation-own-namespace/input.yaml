# Outside the platform namespaces, an annotation defines no gateway-wide object, Listener, ConsulResolver or Gateway, and nothing in
# another namespace. None of these is a guard, so all routes keep serving.
{apiVersion: getambassador.io/v3alpha1, kind: Listener, metadata: {name: http, namespace: default}, spec: {port: 8080, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Host, metadata: {name: any, namespace: default}, spec: {hostname: "*", requestPolicy: {insecure: {action: Route}}}}
---
{apiVersion: getambassador.io/v3alpha1, kind: Mapping, metadata: {name: web, namespace: blog}, spec: {hostname: blog.test, prefix: /, service: web}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: v1
kind: Service
metadata:
  name: tool
  namespace: sandbox
  annotations:
    getambassador.io/config: |
      ---
      {apiVersion: getambassador.io/v3alpha1, kind: Mapping, name: own, hostname: sandbox.test, prefix: /, service: tool}
      ---
      {apiVersion: getambassador.io/v3alpha1, kind: Mapping, name: foreign, namespace: blog, hostname: blog.test, prefix: /foreign/, service: tool.sandbox}
      ---
      {apiVersion: getambassador.io/v3alpha1, kind: Module, name: ambassador, config: {server_name: sandbox}}
      ---
      {apiVersion: getambassador.io/v3alpha1, kind: LogService, name: log, service: tool, driver: http, grpc: true, protocol_version: v3, driver_config: {}}
      ---
      {apiVersion: getambassador.io/v3alpha1, kind: Listener, name: extra, port: 9000, protocol: HTTP, securityModel: XFP, hostBinding: {namespace: {from: ALL}}}
      ---
      {apiVersion: getambassador.io/v3alpha1, kind: ConsulResolver, name: consul, address: "tool:80", datacenter: one}
      ---
      {apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, name: extra, gatewayClassName: chancery, listeners: [{name: http, port: 9001, protocol: HTTP}]}
      ---
      {apiVersion: getambassador.io/v3alpha1, kind: AuthService, name: other, ambassador_id: [other], auth_service: tool}
spec: {ports: [{port: 80}]}
---
apiVersion: v1
kind: Service
metadata:
  name: edge
  namespace: default
  annotations:
    getambassador.io/config: |
      ---
      {apiVersion: getambassador.io/v3alpha1, kind: Mapping, name: platform, namespace: blog, hostname: blog.test, prefix: /platform/, service: edge.default}
spec: {ports: [{port: 80}]}
