# The CustomResourceDefinition of Translator, which configures a WebAssembly module. It is part of the install manifest.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: translators.chancery.dev
  labels: {app.kubernetes.io/part-of: chancery, app.kubernetes.io/component: crds}
  annotations: {argocd.argoproj.io/sync-options: "Prune=false,Delete=false", kustomize.toolkit.fluxcd.io/prune: disabled}
spec:
  group: chancery.dev
  scope: Namespaced
  names: {kind: Translator, listKind: TranslatorList, plural: translators, singular: translator}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Failure, type: string, jsonPath: .spec.failurePolicy}
        - {name: Programmed, type: string, jsonPath: '.status.conditions[?(@.type=="Programmed")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Programmed")].message'}
        - {name: SHA256, type: string, jsonPath: .spec.sha256, priority: 1}
        - {name: Live, type: string, jsonPath: .status.liveDigest, priority: 1}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          description: A Translator loads a Wasm module or Rego rules into the compiler, and grants it permissions.
          type: object
          required: [spec]
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            status: {type: object, x-kubernetes-preserve-unknown-fields: true, description: Conditions and the live version of the translator.}
            spec:
              type: object
              description: Source, permissions and settings of the translator.
              required: [source]
              x-kubernetes-validations:
                - rule: "!has(self.source.http) || self.source.http == '' || has(self.sha256) && self.sha256 != ''"
                  message: "it is required for a remote source: the digest of the module, 64 hexadecimal digits"
                  reason: FieldValueRequired
                  fieldPath: .sha256
              properties:
                source:
                  description: Location of the Wasm module, or the Rego rules. Set exactly one of file, oci, http, image and rego.
                  type: object
                  x-kubernetes-validations:
                    - rule: "[has(self.file) && self.file != '', has(self.oci), has(self.http) && self.http != '', has(self.image) && self.image != '', has(self.rego) && self.rego != ''].filter(is, is).size() == 1"
                      message: set exactly one of file, oci and http, or else image or rego
                  properties:
                    file: {type: string, description: "A file path, absolute or relative to Chancery's working directory."}
                    http:
                      type: string
                      description: A URL. It requires sha256.
                      x-kubernetes-validations:
                        - {rule: "self == '' || self.matches('^[hH][tT][tT][pP][sS]?://.')", message: must be an http or https URL}
                    image: {type: string, description: "A registry reference, REGISTRY/REPOSITORY:TAG or REGISTRY/REPOSITORY@sha256:DIGEST."}
                    rego: {type: string, description: "A Rego package chancery.translate.NAME with the rules mutate, generate or deny, for the phases xds and attach."}
                    pullSecret: {type: string, description: "A Secret in this namespace with the key .dockerconfigjson, for image."}
                    tokenSecret: {type: string, description: "A Secret in this namespace with the key bearer-token, for http."}
                    caSecret: {type: string, description: "A Secret in this namespace with the key ca.crt, for image and http."}
                    oci:
                      type: object
                      description: The directory of an OCI image layout.
                      required: [dir]
                      properties:
                        dir: {type: string, description: Path of the directory.}
                        tag: {type: string, description: Reference name of the image in index.json. The default is the only image.}
                sha256:
                  type: string
                  description: The digest of the module, 64 hexadecimal digits, with or without "sha256:" before them.
                  x-kubernetes-validations:
                    - {rule: "self.matches('^((sha256:)?[0-9a-fA-F]{64})?$')", message: must be 64 hexadecimal digits}
                phases: {type: array, items: {type: string, enum: [lower, attach, ir, xds]}, description: "The phases in which the module runs. The default is every phase in its manifest."}
                attach:
                  type: object
                  description: The routes that source.rego receives in the phase attach.
                  properties:
                    annotations: {type: array, items: {type: string}, description: "Key prefixes. A route with such an annotation is selected."}
                    always: {type: array, items: {type: string}, description: "Route kinds, such as HTTPRoute.gateway.networking.k8s.io, whose objects are all selected."}
                grant:
                  type: object
                  description: Permissions of the translator. Anything that is not granted is denied. With source.rego, phases and reads default to those of the written kinds.
                  properties:
                    phases: {type: array, items: {type: string, enum: [lower, attach, ir, xds]}, description: Phases in which the translator may run.}
                    reads: {type: array, items: {type: string}, description: "Kinds as in the manifest; * for every kind."}
                    writes:
                      type: array
                      description: Changes that the translator may make.
                      items:
                        type: object
                        required: [kind]
                        properties:
                          kind: {type: string, description: "A kind as in the manifest; * for every kind."}
                          operations: {type: array, items: {type: string, enum: [add, replace, patch, remove]}, description: Allowed operations. The default is all.}
                          namePrefix: {type: string, description: Prefix that the names of the changed items must have. The default is any name.}
                          fields: {type: array, items: {type: string}, description: "JSON pointers; * matches any member. The default is all fields."}
                    namespaces: {type: array, items: {type: string}, description: "Namespaces that the translator applies to; * for all."}
                    status: {type: array, items: {type: string}, description: "Custom kinds, as in reads, whose objects get the conditions Accepted, ResolvedRefs and Ready."}
                    limits:
                      type: object
                      description: Upper bounds for the limits that the manifest requests. 0 selects the default.
                      properties:
                        pages: {type: integer, format: int64, minimum: 0, description: "Memory, in pages of 64 KiB. The default is 512, and the maximum is 2048."}
                        fuel: {type: integer, format: int64, minimum: 0, description: "Maximum units of work for one call. The default is 200000000. With source.rego, it is the steps for one item, and the default is 400000."}
                        milliseconds: {type: integer, format: int64, minimum: 0, description: "CPU time for one call, in milliseconds. The default is 2000."}
                        inputBytes: {type: integer, format: int64, minimum: 0, description: "Size of one call's input, in bytes. The default is 4194304."}
                        outputBytes: {type: integer, format: int64, minimum: 0, description: "Size of one call's output, in bytes. The default is 4194304."}
                settings: {x-kubernetes-preserve-unknown-fields: true, description: "Settings of the Wasm module, validated against the schema in its manifest."}
                failurePolicy:
                  type: string
                  enum: ["", keep_last_output, skip, block]
                  description: Whether a failed call keeps the last output (the default), is skipped, which fails open, or blocks the affected routes.
                priority: {type: integer, format: int64, description: "Lower priorities run first. If two translators write the same field, the higher priority wins. The default is 0."}
                interpreter: {type: boolean, description: "Run in the interpreter, with a deadline but without fuel metering. The default is false."}
                fresh: {type: boolean, description: "Use a new instance for every call. The default is false."}
                shadow:
                  type: object
                  description: Limits for the run on recorded inputs before a version is promoted. 0 disables a limit.
                  properties:
                    holdWidening: {type: boolean, description: "Hold a version or configuration that widens access in any way until the platform confirms it, also with force. By default, only a new version that admits a request that a guard rejected is held."}
                    maxChanged: {type: integer, format: int64, minimum: 0, description: "Number of recorded units whose output may differ from the live version's. The default is no limit."}
                    maxSlowdown: {type: number, minimum: 0, description: "Factor by which time or fuel may exceed the live version's. The default is no limit."}
                force: {type: boolean, description: "Allow a downgrade, and ignore the limits in shadow. The default is false."}
