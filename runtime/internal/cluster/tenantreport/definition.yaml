apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: tenantreports.reports.chancery.dev
  labels: {app.kubernetes.io/part-of: chancery, app.kubernetes.io/component: crds}
  annotations: {argocd.argoproj.io/sync-options: "Prune=false,Delete=false", kustomize.toolkit.fluxcd.io/prune: disabled}
spec:
  group: reports.chancery.dev
  scope: Namespaced
  names: {kind: TenantReport, listKind: TenantReportList, plural: tenantreports, singular: tenantreport}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      additionalPrinterColumns:
        - {name: Tenant, type: string, jsonPath: .tenant}
        - {name: Installation, type: string, jsonPath: .installation.id}
        - {name: Hosts, type: string, jsonPath: .grants.hosts}
        - {name: Usage, type: string, jsonPath: .usage}
        - {name: Limits, type: string, jsonPath: .grants.limits}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          description: A TenantReport shows a tenant its grants and usage. Chancery writes one to each of the tenant's namespaces.
          type: object
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            tenant: {type: string, description: Name of the Tenant.}
            grants:
              description: The active part of the Tenant's spec. namespaces includes the selected namespaces.
              type: object
              x-kubernetes-preserve-unknown-fields: true
            usage:
              description: Number of objects in the tenant's namespaces, by kind.
              type: object
              additionalProperties: {type: integer}
            platform:
              description: For each platform namespace, the kinds of its objects that can affect the tenant's routes.
              type: object
              additionalProperties: {type: array, items: {type: string}}
            gateways:
              description: The platform's and the tenant's Gateways that accept routes from this namespace.
              type: array
              items:
                type: object
                properties:
                  name: {type: string, description: Its namespace and name.}
                  addresses: {type: array, items: {type: string}, description: The addresses in its status.}
                  listeners:
                    description: The listeners that admit this namespace, and serve a host or port of the tenant.
                    type: array
                    items:
                      type: object
                      properties:
                        name: {type: string, description: The sectionName for a parentRef.}
                        port: {type: integer, description: Its port.}
                        protocol: {type: string, description: Its protocol.}
                        hostname: {type: string, description: 'Its hostname, if it has one.'}
                        kinds: {type: array, items: {type: string}, description: 'The route kinds, if it limits them.'}
            ingressClasses:
              description: The IngressClasses that the tenant can use.
              type: array
              items: {type: string}
            inherited:
              description: Up to 50 distinct guards and settings that the platform gives to the tenant's routes. It omits mutations, most settings of routes that fail closed, and the settings of listeners, including an AuthService and the Module resource's ip_allow.
              type: array
              items:
                type: object
                properties:
                  field: {type: string, description: 'Name of the setting, as in a RoutePolicy.'}
                  value: {type: string, description: 'Its value, only for a duration, size or count.'}
                  from: {type: string, description: The object that sets it.}
            policies:
              description: The platform's policies that can match objects in this namespace.
              type: array
              items: {type: string}
            findings:
              description: Up to 50 policies that objects of this namespace violate, with the denials first.
              type: array
              items:
                type: object
                properties:
                  object: {type: string, description: 'Its kind, namespace and name.'}
                  policy: {type: string, description: The policy's ID. It is absent for a policy source that did not load.}
                  result: {type: string, description: 'denied, reported, warned or waived.'}
                  expires: {type: string, description: The expiry of the PolicyException that waives it.}
            totalFindings: {type: integer, description: 'The number of findings, including those that are not listed.'}
            installation:
              description: The installation that wrote the report.
              type: object
              properties:
                id: {type: string, description: Its ambassador_id.}
                namespace: {type: string, description: Its namespace.}
                policies: {type: boolean, description: True if it runs with --policies.}
                settings:
                  description: The contact of the platform team, and the settings that commands with --cluster inherit.
                  type: object
                  additionalProperties: {type: string}
