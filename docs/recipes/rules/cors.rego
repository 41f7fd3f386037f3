# Forbid CORS for every origin
#
# `any_origin` covers `*` and patterns such as `https://*`.

package chancery.route.cors

import rego.v2

deny contains "list the allowed origins" if input.route.cors.any_origin
