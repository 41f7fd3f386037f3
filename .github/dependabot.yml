version: 2
updates:
  - package-ecosystem: gomod
    directories: [/, /.ci/conformance, /.ci/flux]
    schedule:
      interval: weekly
    groups:
      # These Go modules compile only with matching versions of each other.
      kubernetes:
        patterns: ["k8s.io/*", "sigs.k8s.io/*"]
      others:
        patterns: ["*"]
        exclude-patterns: ["k8s.io/*", "sigs.k8s.io/*"]

  - package-ecosystem: github-actions
    directories: [/, /.github/actions/review]
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]

  - package-ecosystem: pip
    directory: /.ci/site
    schedule:
      interval: monthly
    groups:
      site:
        patterns: ["*"]
