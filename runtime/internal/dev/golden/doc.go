// Package golden runs the cases of testdata/cases through the evaluator, with their policies, Tenants, fallbacks and Rego
// translators. Its tests need no Envoy. testdata/README.md describes the files of a case, which the comparison of releases
// reads too.
package golden
