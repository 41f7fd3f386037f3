package istio

import "github.com/chancery-gateway/chancery/snapshot"

var (
	codeBroken = snapshot.Notice.Code("CH-ISTIO-001", "Invalid Istio certificate",
		"cert-chain.pem or key.pem in AMBASSADOR_ISTIO_SECRET_DIR is missing or is not valid PEM, or the two do not match.",
		"Check that the Istio agent writes to the directory. The last valid pair stays active unless its files are removed.")
	codeFolder = snapshot.Notice.Code("CH-ISTIO-002", "Cannot watch the Istio certificate directory",
		"AMBASSADOR_ISTIO_SECRET_DIR does not exist or does not support change notifications.",
		"Mount the directory into the container. Chancery keeps polling it.")
)
