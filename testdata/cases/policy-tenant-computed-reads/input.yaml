# Objects share the decision of a tenant's policy only if they agree in each field that it can read.
# In each pair of routes, only the annotation of the second violates the rule.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: edge, namespace: default}
spec:
  gatewayClassName: chancery
  listeners:
  - {name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: shop}
spec:
  owner: anna@example.com
  namespaces: [shop]
  hosts: [shop.test]
---
# The key of object.get is a path.
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: path, namespace: shop}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: path}}
  rego: |
    package chancery.tenants["shop"].path

    deny contains "the route is a draft" if object.get(input.object, ["metadata", "annotations", "stage"], "") == "draft"
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: path-a, namespace: shop, labels: {policy: path}, annotations: {stage: live}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /path-a}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: path-b, namespace: shop, labels: {policy: path}, annotations: {stage: draft}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /path-b}}], backendRefs: [{name: web, port: 80}]}]
---
# The key of object.get is a variable.
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: key, namespace: shop}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: key}}
  rego: |
    package chancery.tenants["shop"].key

    deny contains "the route is a draft" if {
      key := concat("", ["annot", "ations"])
      object.get(input.object.metadata, key, {}).stage == "draft"
    }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: key-a, namespace: shop, labels: {policy: key}, annotations: {stage: live}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /key-a}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: key-b, namespace: shop, labels: {policy: key}, annotations: {stage: draft}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /key-b}}], backendRefs: [{name: web, port: 80}]}]
---
# The object is the result of a call.
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: call, namespace: shop}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: call}}
  rego: |
    package chancery.tenants["shop"].call

    deny contains "the route is a draft" if object.get(object.get(input.object, "metadata", {}), "annotations", {}).stage == "draft"
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: call-a, namespace: shop, labels: {policy: call}, annotations: {stage: live}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /call-a}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: call-b, namespace: shop, labels: {policy: call}, annotations: {stage: draft}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /call-b}}], backendRefs: [{name: web, port: 80}]}]
---
# The field comes from a list.
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: list, namespace: shop}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: list}}
  rego: |
    package chancery.tenants["shop"].list

    deny contains "the route is a draft" if {
      some field in ["labels", "annotations"]
      input.object.metadata[field].stage == "draft"
    }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: list-a, namespace: shop, labels: {policy: list}, annotations: {stage: live}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /list-a}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: list-b, namespace: shop, labels: {policy: list}, annotations: {stage: draft}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /list-b}}], backendRefs: [{name: web, port: 80}]}]
---
# The rule iterates over all fields.
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: any, namespace: shop}
spec:
  match: {kinds: [HTTPRoute], labels: {policy: any}}
  rego: |
    package chancery.tenants["shop"].any

    deny contains "the route is a draft" if {
      some field
      input.object.metadata[field].stage == "draft"
    }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: any-a, namespace: shop, labels: {policy: any}, annotations: {stage: live}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /any-a}}], backendRefs: [{name: web, port: 80}]}]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: any-b, namespace: shop, labels: {policy: any}, annotations: {stage: draft}}
spec:
  parentRefs: [{name: edge, namespace: default}]
  hostnames: [shop.test]
  rules: [{matches: [{path: {value: /any-b}}], backendRefs: [{name: web, port: 80}]}]
