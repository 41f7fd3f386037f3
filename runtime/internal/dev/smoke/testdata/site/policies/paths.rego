package chancery.route.paths

import rego.v2

deny contains "the path is retired" if input.route.match.path == "/retired"
