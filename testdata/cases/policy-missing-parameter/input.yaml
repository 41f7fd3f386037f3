# A missing parameter is an error of spec.parameters as a whole.
apiVersion: chancery.dev/v1alpha1
kind: Policy
metadata: {name: a, namespace: default}
spec:
  rego: |
    # METADATA
    # custom: {parameters: {type: object, required: [max]}}
    package chancery.admission.p
    deny contains "no"
