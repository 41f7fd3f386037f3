# The intended differences from the previous release. .github/CONTRIBUTING.md describes the fields.
[]
