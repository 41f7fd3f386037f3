# An exception with another installation's ID waives only a Policy with the same ID.
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: chancery}, spec: {controllerName: chancery.dev/gateway-controller}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop}, spec: {gatewayClassName: chancery, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {ports: [{port: 80}]}}
---
{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: shared, namespace: default}, spec: {match: {kinds: [HTTPRoute]}, rego: "package chancery.admission.shared\ndeny contains \"denied\" if input.object.metadata.name in {`other`, `plain`, `own`}"}}
---
{apiVersion: chancery.dev/v1alpha1, kind: Policy, metadata: {name: inner, namespace: default, annotations: {getambassador.io/ambassador-id: internal}}, spec: {match: {kinds: [HTTPRoute]}, rego: "package chancery.admission.inner\ndeny contains \"denied\" if input.object.metadata.name in {`paired`}"}}
---
{apiVersion: chancery.dev/v1alpha1, kind: PolicyException, metadata: {name: other, namespace: default, annotations: {getambassador.io/ambassador-id: internal}}, spec: {policy: shared, target: {group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: shop, name: other}, owner: a@example.com, reason: a test, expires: "2999-01-01T00:00:00Z"}}
---
{apiVersion: chancery.dev/v1alpha1, kind: PolicyException, metadata: {name: plain, namespace: default}, spec: {policy: shared, target: {group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: shop, name: plain}, owner: a@example.com, reason: a test, expires: "2999-01-01T00:00:00Z"}}
---
{apiVersion: chancery.dev/v1alpha1, kind: PolicyException, metadata: {name: own, namespace: default, annotations: {getambassador.io/ambassador-id: default}}, spec: {policy: shared, target: {group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: shop, name: own}, owner: a@example.com, reason: a test, expires: "2999-01-01T00:00:00Z"}}
---
{apiVersion: chancery.dev/v1alpha1, kind: PolicyException, metadata: {name: paired, namespace: default, annotations: {getambassador.io/ambassador-id: internal}}, spec: {policy: inner, target: {group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: shop, name: paired}, owner: a@example.com, reason: a test, expires: "2999-01-01T00:00:00Z"}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: other, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [other.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: plain, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [plain.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: own, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [own.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: paired, namespace: shop}, spec: {parentRefs: [{name: edge}], hostnames: [paired.test], rules: [{backendRefs: [{name: web, port: 80}]}]}}
