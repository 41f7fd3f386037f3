# Require HTTPS in production
#
# `match` selects namespaces by their labels, so a check of files needs the Namespace objects.

# METADATA
# custom:
#   match: {namespaceSelector: {matchLabels: {stage: production}}}
package chancery.route.https

import rego.v2

deny contains "a production route must use HTTPS" if {
	input.route.action == "forward"
	not input.route.challenge
	input.route.cleartext
}
