// Package golden runs the cases of testdata/cases through the evaluator, with their policies, Tenants, fallbacks and Rego
// translators. It has only tests, and they need no Envoy. .github/CONTRIBUTING.md describes the files of a case.
package golden
