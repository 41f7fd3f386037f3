# quick.rego
package chancery.route.quick

deny contains "the timeout is above 5 s" if input.route.timeout_ms > 5000
