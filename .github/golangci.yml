# `make golangci-lint` applies this to the lines that changed since LAST_RELEASE in .ci/checks.mk.
version: "2"

run:
  relative-path-mode: gomod
  allow-parallel-runners: true

linters:
  default: standard
  # `make lint` runs these separately on all code, old and new. staticcheck includes unused as U1000.
  disable: [govet, staticcheck, unused]
  exclusions:
    # Allows unchecked errors from calls such as Close, Fprintf and os.Remove.
    presets: [std-error-handling]

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
