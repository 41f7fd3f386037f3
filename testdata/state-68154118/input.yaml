{"apiVersion": "getambassador.io/v3alpha1", "kind": "Listener", "metadata": {"name": "http", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000000"}, "spec": {"port": 32594, "protocol": "HTTPS", "securityModel": "XFP", "hostBinding": {"namespace": {"from": "ALL"}}}}
---
{"apiVersion": "getambassador.io/v3alpha1", "kind": "Host", "metadata": {"name": "all", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000001"}, "spec": {"hostname": "*", "requestPolicy": {"insecure": {"action": "Route"}}}}
---
{"apiVersion": "getambassador.io/v3alpha1", "kind": "Mapping", "metadata": {"name": "moved", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000002"}, "spec": {"hostname": "*", "prefix": "/moved", "service": "example.com", "host_redirect": true}}
---
{"apiVersion": "example.com/v1", "kind": "Page", "metadata": {"name": "page", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000003"}, "spec": {}}
---
{"apiVersion": "chancery.dev/v1alpha1", "kind": "Translator", "metadata": {"name": "pages", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000004"}, "spec": {"source": {"http": "http://127.0.0.1:36699/pages.wasm"}, "sha256": "2f702bd97ef7ef1ca6999b014f41c0c9636d91318504795c7f19fb69663edc39", "grant": {"phases": ["lower"], "reads": ["Page.example.com"], "writes": [{"kind": "ir/RouteFragment"}], "namespaces": ["*"]}}}
---
{"apiVersion": "getambassador.io/v3alpha1", "kind": "Mapping", "metadata": {"name": "legacy", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000005"}, "spec": {"hostname": "*", "prefix": "/legacy", "service": "example.com", "host_redirect": true}}
---
{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web", "namespace": "default", "annotations": {"getambassador.io/config": "{apiVersion: getambassador.io/v2, kind: Mapping, name: embedded, prefix: /embedded, service: embedded.example.com, host_redirect: true}"}, "uid": "00000000-0000-4000-8000-000000000006"}, "spec": {"clusterIP": "None"}}
---
{"apiVersion": "getambassador.io/v3alpha1", "kind": "Host", "metadata": {"name": "secure", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000007"}, "spec": {"hostname": "secure.test", "tlsSecret": {"name": "secure"}}}
---
{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "secure", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000008"}, "type": "kubernetes.io/tls", "data": {"tls.crt": "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJOakNCM2FBREFnRUNBZ0VCTUFvR0NDcUdTTTQ5QkFNQ01CWXhGREFTQmdOVkJBTU1DM05sWTNWeVpTNTAKWlhOME1DQVhEVEl3TURFd01UQXdNREF3TUZvWUR6SXhNakF3TVRBeE1EQXdNREF3V2pBV01SUXdFZ1lEVlFRRApEQXR6WldOMWNtVXVkR1Z6ZERCWk1CTUdCeXFHU000OUFnRUdDQ3FHU000OUF3RUhBMElBQk40bytzaThkWk9zCjBCRVJYaGtwanlXN0JqeTdqMnZhRUVTOExlUzd4V3B1eGVHbnZoRFNwNm5qeHJYUExOQ09mNGJLQnJMZGJCRUYKSGFtOS9UaytTTFdqR2pBWU1CWUdBMVVkRVFRUE1BMkNDM05sWTNWeVpTNTBaWE4wTUFvR0NDcUdTTTQ5QkFNQwpBMGdBTUVVQ0lIK2M2VkpYWW5lSEZnTVVxemdEZ1VMQldJRnRJNzR1Nnc5aUJROU1lRmJXQWlFQW91dmJwY0pRCkVBWTBhOWtwVnhxOXBFbGxoSGltZWh2eTl3VkEvV01WWEt3PQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==", "tls.key": "LS0tLS1CRUdJTiBFQyBQUklWQVRFIEtFWS0tLS0tCk1IY0NBUUVFSVB0NCszZlJ0cDhQdmQ4dWlGSlVvRzdDRm40bXU5YmZPNFRhL0NVblBKTHJvQW9HQ0NxR1NNNDkKQXdFSG9VUURRZ0FFM2lqNnlMeDFrNnpRRVJGZUdTbVBKYnNHUEx1UGE5b1FSTHd0NUx2RmFtN0Y0YWUrRU5LbgpxZVBHdGM4czBJNS9oc29Hc3Qxc0VRVWRxYjM5T1Q1SXRRPT0KLS0tLS1FTkQgRUMgUFJJVkFURSBLRVktLS0tLQo="}}
---
{"apiVersion": "chancery.dev/v1alpha1", "kind": "Policy", "metadata": {"name": "names", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000009"}, "spec": {"match": {"kinds": ["Mapping"]}, "deadline": "1s", "rego": "package chancery.admission.names\ndeny contains \"the name is taken\" if input.object.metadata.name == \"taken\""}}
---
{"apiVersion": "getambassador.io/v3alpha1", "kind": "Mapping", "metadata": {"name": "guarded", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000010"}, "spec": {"hostname": "*", "prefix": "/guarded", "service": "example.com", "host_redirect": true}}
---
{"apiVersion": "chancery.dev/v1alpha1", "kind": "RoutePolicy", "metadata": {"name": "guarded", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000011"}, "spec": {"targetRefs": [{"group": "getambassador.io", "kind": "Mapping", "name": "guarded"}], "ipAllow": ["127.0.0.0/8"], "apiKey": {"secretRef": {"name": "clients"}, "from": [{"query": "key"}]}, "localRateLimit": {"requests": 1000, "unit": "Hour"}}}
---
{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "clients", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000012"}, "stringData": {"api-keys": "ci:k3y-of-the-ci-client"}}
---
{"apiVersion": "getambassador.io/v3alpha1", "kind": "Mapping", "metadata": {"name": "site", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000013"}, "spec": {"hostname": "*", "prefix": "/site", "service": "127.0.0.1:9"}}
---
{"apiVersion": "chancery.dev/v1alpha1", "kind": "RoutePolicy", "metadata": {"name": "site", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000014"}, "spec": {"targetRefs": [{"group": "getambassador.io", "kind": "Mapping", "name": "site"}], "apiKey": {"secretRef": {"name": "clients"}}}}
---
{"apiVersion": "chancery.dev/v1alpha1", "kind": "RoutePolicy", "metadata": {"name": "admin", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000015"}, "spec": {"targetRefs": [{"group": "getambassador.io", "kind": "Mapping", "name": "admin"}], "ipAllow": ["192.0.2.0/24"]}}
---
{"apiVersion": "getambassador.io/v3alpha1", "kind": "Mapping", "metadata": {"name": "token", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000020"}, "spec": {"hostname": "*", "prefix": "/token", "service": "example.com", "host_redirect": true}}
---
{"apiVersion": "chancery.dev/v1alpha1", "kind": "RoutePolicy", "metadata": {"name": "token", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000021"}, "spec": {"targetRefs": [{"group": "getambassador.io", "kind": "Mapping", "name": "token"}], "jwt": {"providers": [{"issuer": "issuer", "from": [{"query": "jwt"}], "remoteJwks": {"url": "http://127.0.0.2:9/keys"}}]}}}
---
{"apiVersion": "example.com/v1", "kind": "App", "metadata": {"name": "app", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000022"}, "spec": {"state": "fine"}}
---
{"apiVersion": "getambassador.io/v3alpha1", "kind": "Mapping", "metadata": {"name": "discovered", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000023"}, "spec": {"hostname": "*", "prefix": "/discovered", "service": "example.com", "host_redirect": true}}
---
{"apiVersion": "chancery.dev/v1alpha1", "kind": "RoutePolicy", "metadata": {"name": "discovered", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000024"}, "spec": {"targetRefs": [{"group": "getambassador.io", "kind": "Mapping", "name": "discovered"}], "jwt": {"providers": [{"issuer": "http://127.0.0.2:9/id", "audiences": ["api"], "from": [{"query": "jwt"}]}]}}}
---
{"apiVersion": "getambassador.io/v3alpha1", "kind": "Mapping", "metadata": {"name": "login", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000025"}, "spec": {"hostname": "*", "prefix": "/login", "service": "example.com", "host_redirect": true}}
---
{"apiVersion": "chancery.dev/v1alpha1", "kind": "RoutePolicy", "metadata": {"name": "login", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000026"}, "spec": {"targetRefs": [{"group": "getambassador.io", "kind": "Mapping", "name": "login"}], "oidc": {"issuer": "http://127.0.0.2:9/id", "clientSecretRef": {"name": "login"}}}}
---
{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "login", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000027"}, "stringData": {"client-id": "shop", "client-secret": "example-secret"}}
---
{"apiVersion": "getambassador.io/v3alpha1", "kind": "Mapping", "metadata": {"name": "shop", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000028"}, "spec": {"hostname": "*", "prefix": "/shop", "service": "example.com", "host_redirect": true}}
---
{"apiVersion": "chancery.dev/v1alpha1", "kind": "RoutePolicy", "metadata": {"name": "shop", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000029"}, "spec": {"targetRefs": [{"group": "getambassador.io", "kind": "Mapping", "name": "shop"}, {"group": "getambassador.io", "kind": "Mapping", "name": "site-shop"}], "restrictedPaths": {"prefixes": ["/shop/metrics", "/site/shop/metrics"], "ipAllow": ["192.0.2.0/24"]}}}
---
{"apiVersion": "example.com/v1", "kind": "Web", "metadata": {"name": "web", "namespace": "default", "uid": "00000000-0000-4000-8000-000000000030"}, "spec": {}}
