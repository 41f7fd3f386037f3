# The platform team gives each tenant a namespace and a host.
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: books}
spec: {owner: books@example.com, namespaces: [books], hosts: [books.localhost]}
---
apiVersion: chancery.dev/v1alpha1
kind: Tenant
metadata: {name: music}
spec: {owner: music@example.com, namespaces: [music], hosts: [music.localhost]}
