# The intended differences from the previous release. .github/CONTRIBUTING.md describes the fields.

- changeLog: A Gateway of another controller with a guarded HTTPS listener
  class: adopted
  change: "routes: unlisted -> public"
  inputs:
    [https-listener-claims, https-listener-client-certificates, https-listener-policies,
     listeners-1, listeners-2, listeners-3, listeners-5, listeners-9, listeners-10, listeners-11, listeners-13]
- changeLog: A Gateway of another controller with a guarded HTTPS listener
  class: adopted
  change: "diff: 0 -> 1"
  inputs: [listeners-1, listeners-2, listeners-5]

- changeLog: "`clientValidation` whose CA is missing"
  class: chancery
  change: "request: served -> rejected"
  inputs: [listeners-7]

- changeLog: "`chancery routes`, the diagnostics page, `review` and the audit record no longer list a wildcard route"
  class: chancery
  change: "routes: public -> unlisted"
  inputs: [tenant-except]
- changeLog: "`chancery routes`, the diagnostics page, `review` and the audit record no longer list a wildcard route"
  class: adopted
  change: "routes: public -> unlisted"
  inputs: [tenant-except]

- changeLog: A route that gains another route's host and match
  class: chancery
  change: "diff: 0 -> 1"
  inputs: [routepolicy-stream-gateway-guards]
- changeLog: A route that gains another route's host and match
  class: adopted
  change: "diff: 2 -> 1"
  inputs: [routepolicy-stream-gateway-guards]
