package checks

import "slices"

// ADSCluster is the bootstrap cluster for the control plane. It has the same name as in Emissary.
const ADSCluster = "xds_cluster"

// ReservedClusters are those of Bootstrap, and the one without endpoints.
var ReservedClusters = []string{ADSCluster, VerifierCluster, UnavailableCluster}

func isReservedCluster(cluster string) bool { return slices.Contains(ReservedClusters, cluster) }

// UnavailableCluster is a cluster without endpoints. It replaces a missing member of a weighted split, so that only that member's share of
// the requests gets 503. It is emitted only while it is referenced.
const UnavailableCluster = "chancery_unavailable"

// VerifierCluster is the bootstrap cluster for the password verifier and the rate limit counter.
const VerifierCluster = "chancery.password_verifier"
