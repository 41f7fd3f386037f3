# quick.rego
package chancery.route.quick

import rego.v2

deny contains "the timeout is above 5 s" if input.route.timeout_ms > 5000
