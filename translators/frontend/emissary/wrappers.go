package emissary

import (
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/clustername"
	"github.com/chancery-gateway/chancery/translators/internal/re2check"
	"github.com/chancery-gateway/chancery/translators/internal/tlssecret"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// These functions make parts of translators/internal available to other top-level directories.

// ClusterName derives a name from all fields of the cluster except Name and Origins.
func ClusterName(c *ir.Cluster) string { return clustername.Of(c) }

// StreamClusterName names the cluster of a TCP or TLS route by its destination and route. tag may be empty.
func StreamClusterName(c *ir.Cluster, route ir.Origin, tag string) string {
	return clustername.OfStream(c, route, tag)
}

// CheckRegex validates the syntax and size of a regular expression as Envoy does, and returns the number of capture
// groups.
func CheckRegex(expr string, maxSize uint32) (groups int, err error) {
	return re2check.Validate(expr, maxSize)
}

// UnusableKeyPair returns the reference that a translation reads if it fails for the key pair of the Secret.
func UnusableKeyPair(secret snapshot.Ref) snapshot.Ref { return tlssecret.UnusableKeyPair(secret) }

// CheckKeyPairRenewal returns an error if the previous version of a Secret has a usable key pair, and the next version does not.
func CheckKeyPairRenewal(previous, next *snapshot.Object) error {
	return tlssecret.CheckKeyPairRenewal(previous, next)
}

// CheckCARenewal is CheckKeyPairRenewal for the CA bundle. A version with a usable key pair passes.
func CheckCARenewal(previous, next *snapshot.Object) error {
	return tlssecret.CheckCARenewal(previous, next)
}
