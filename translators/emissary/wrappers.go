package emissary

import (
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/internal/clustername"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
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

// CheckHeaderName rejects the names of headers that a route cannot modify: invalid tokens, pseudo-headers and Host.
func CheckHeaderName(name string) error { return httptext.CheckHeaderName(name) }

// CheckMatchName rejects a header name that is not valid in a match. Pseudo-headers are allowed.
func CheckMatchName(name string) error { return httptext.CheckMatchName(name) }

// CheckHeaderText rejects a header value with control characters.
func CheckHeaderText(value string) error { return httptext.CheckHeaderText(value) }

// CheckHostname rejects an invalid DNS name.
func CheckHostname(name string) error { return httptext.CheckHostname(name) }

// Anchors builds an IR Secret from PEM CA certificates. An error message has no subject, as in "is empty or missing".
func Anchors(name string, text []byte, origins ...ir.Origin) (*ir.Secret, error) {
	return tlssecret.Anchors(name, text, origins...)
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
